//! The section `[tasks]`: limits, Docker, the tasks' user and Marathon's role.

use std::{collections::BTreeMap, fmt, path::PathBuf};

use secrecy::{ExposeSecret, SecretString};

use super::{
    FlagValues, Packages, base_path::BasePath, mistake::Mistake, section::Section, text_file::read_for_nodes,
};

/// The largest file with logins, in bytes.
const MAX_LOGINS_SIZE: u64 = 64 * 1024;

/// Settings for the applications of a production cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tasks {
    /// Agents enforce the memory and the processors that a task asks for.
    pub limits: bool,
    /// Agents run Docker images, with host and bridge networks.
    pub docker: bool,
    /// User of the tasks that name none.
    pub user: String,
    /// Further users that every agent has, with their ids.
    pub users: BTreeMap<String, u32>,
    /// Role of Marathon. Persistent volumes need one.
    pub role: String,
    /// Logins for private registries.
    pub registry_logins: Option<RegistryLogins>,
}

/// The parts of `[tasks]` that an image provides. An agent has those of its image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TaskFeatures {
    /// Memory and processor limits.
    pub limits: bool,
    /// Docker images and bridge networks.
    pub docker: bool,
}

/// A file as `docker login` writes it. [`Debug`](fmt::Debug) prints only its path.
#[derive(Clone)]
pub struct RegistryLogins {
    path: PathBuf,
    /// The file's `auths`, without its other settings. Empty until [`load`](Self::load).
    contents: SecretString,
}

impl Tasks {
    /// Reads the section. Marathon's flags `mesos_user` and `mesos_role` take the place of the defaults.
    pub(super) fn read(
        mut keys: Section<'_, '_>,
        marathon: &FlagValues,
        base_path: &BasePath,
    ) -> Option<Self> {
        let limits = keys.boolean("limits", true);
        let docker = keys.boolean("docker", true);
        let mut name = |key, default, flag: &str, check: fn(&str) -> Result<(), &'static str>| {
            let text = keys.text(key, default);
            let path = keys.path_of(key);
            let span = keys.found.spans.of(&path);
            let own = marathon.text(flag);
            if let Err(rule) = check(&text) {
                let problem = Mistake::new(span, format!("`{path}` cannot be `{text}`"));
                keys.found.add_problem(problem.help(rule));
            } else if keys.contains(key) && own.is_some_and(|own| own != text) {
                let problem = Mistake::new(span, format!("`{path}` and `marathon.{flag}` differ"));
                keys.found.add_problem(problem.help("remove one of them"));
            }
            own.map_or(text, str::to_owned)
        };
        let user = name("user", super::UNPRIVILEGED_USER, "mesos_user", check_user);
        let role = name("role", "marathon", "mesos_role", check_role);
        let logins = keys.optional_text("registry_logins");
        if let Some(logins) = logins.as_ref()
            && !docker
        {
            let problem = Mistake::new(logins.span.clone(), "`tasks.registry_logins` needs `tasks.docker`");
            keys.found.add_problem(problem.help("remove one of the two keys"));
        }
        let registry_logins = logins.map(|text| RegistryLogins::at(base_path.resolve(&text.value)));
        let users = super::task_users::read(&mut keys);
        let exists = keys.exists();
        keys.reject_unknown_keys();
        exists.then_some(Self { limits, docker, user, users, role, registry_logins })
    }

    /// Returns the settings that act with these packages. The stand-ins have no limits and no Docker.
    #[must_use]
    pub fn effective(&self, packages: &Packages) -> Self {
        let is_real = *packages != Packages::StandIn;
        Self { limits: self.limits && is_real, docker: self.docker && is_real, ..self.clone() }
    }

    /// Returns the parts that the image has to provide.
    pub fn features(&self) -> TaskFeatures {
        TaskFeatures { limits: self.limits, docker: self.docker }
    }

    /// Returns the user that agents have to create. Every image has `root` and `nobody`.
    pub fn user_to_create(&self) -> Option<&str> {
        let user = self.user.as_str();
        (!matches!(user, "root" | "nobody") && check_user(user).is_ok()).then_some(user)
    }

    /// Returns the user to create if `users` lacks that user, so that each agent chooses the id.
    pub fn user_without_id(&self) -> Option<&str> {
        self.user_to_create().filter(|user| !self.users.contains_key(*user))
    }
}

impl TaskFeatures {
    /// Lists the features by their keys in the file.
    pub fn names(self) -> Vec<&'static str> {
        let all = [("limits", self.limits), ("docker", self.docker)];
        all.into_iter().filter_map(|(name, on)| on.then_some(name)).collect()
    }

    /// Parses a list of names. Unknown ones are ignored, since a later release can add some.
    pub fn from_names(names: &[String]) -> Self {
        let has = |wanted: &str| names.iter().any(|name| name == wanted);
        Self { limits: has("limits"), docker: has("docker") }
    }

    /// Returns true if no feature is on.
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

impl RegistryLogins {
    pub(super) fn at(path: PathBuf) -> Self {
        Self { path, contents: "".into() }
    }

    /// Reads the logins now, for a command that only sometimes needs them.
    ///
    /// # Errors
    /// The reason why the file cannot be used.
    pub fn read(&self) -> Result<SecretString, String> {
        let mut logins = self.clone();
        logins.load()?;
        Ok(logins.contents)
    }

    /// Returns the text of the agents' `config.json`.
    pub fn contents(&self) -> &SecretString {
        &self.contents
    }

    /// Reads the file, and keeps its logins. Its other settings describe the user's machine.
    ///
    /// Returns a warning for each registry whose login only a credential helper has.
    pub(super) fn load(&mut self) -> Result<Vec<String>, String> {
        let path = self.path.display();
        let json = serde_json::from_str::<serde_json::Value>(&read_for_nodes(&self.path, MAX_LOGINS_SIZE)?)
            .map_err(|error| {
            format!("{path} is not JSON: line {}, column {}", error.line(), error.column())
        })?;
        let advice =
            "write the file with `docker --config FOLDER login REGISTRY`, without a credential helper";
        let Some(auths) = json["auths"].as_object().filter(|auths| !auths.is_empty()) else {
            return Err(format!("{path} has no logins in `auths`; {advice}"));
        };
        let has_secret = |login: &serde_json::Value| {
            ["auth", "password", "identitytoken"]
                .iter()
                .any(|key| login[key].as_str().is_some_and(|text| !text.is_empty()))
        };
        if let Some((registry, _)) = auths.iter().find(|(_, login)| !has_secret(login)) {
            return Err(format!("{path} has no password for {registry:?}; {advice}"));
        }
        self.contents = format!("{}\n", serde_json::json!({ "auths": auths })).into();
        let helped = json["credHelpers"].as_object().into_iter().flat_map(|helpers| helpers.keys());
        let why = format!("since {path} names a credential helper for it; {advice}");
        let warning = |registry| format!("agents get no login for {registry:?}, {why}");
        Ok(helped.filter(|registry| !auths.contains_key(*registry)).map(warning).collect())
    }
}

impl PartialEq for RegistryLogins {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path && self.contents.expose_secret() == other.contents.expose_secret()
    }
}

impl Eq for RegistryLogins {}

impl fmt::Debug for RegistryLogins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path.display())
    }
}

pub(super) fn check_user(name: &str) -> Result<(), &'static str> {
    let is_legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
    if name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.len() <= 31
        && name.chars().all(is_legal)
    {
        Ok(())
    } else {
        Err("a user has up to 31 lower-case letters, digits, - and _, with a letter first")
    }
}

fn check_role(name: &str) -> Result<(), &'static str> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.len() <= 100
        && name.chars().all(is_legal)
    {
        Ok(())
    } else {
        Err("a role has up to 100 letters, digits, -, _ and dots, with a letter or digit first")
    }
}
