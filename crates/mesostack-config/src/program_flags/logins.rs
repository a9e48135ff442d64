//! Flags for authentication: whether they replace mesostack's own, and whether agents and Marathon can log in with them.

use serde_json::Value;

use super::{FlagValue, FlagValues, ProgramFlags, section_of};
use crate::{AgentGroup, Spec};

/// Flags that say who logs in, how, and with which rights. Time limits of authentication are not among them.
const SET_UP_AUTHENTICATION: [&str; 15] = [
    "acls",
    "authenticate_agents",
    "authenticate_frameworks",
    "authenticate_http_frameworks",
    "authenticatee",
    "authenticators",
    "credential",
    "credentials",
    "http_authenticators",
    "http_credentials",
    "http_framework_authenticators",
    "mesos_authentication",
    "mesos_authentication_principal",
    "mesos_authentication_secret",
    "mesos_authentication_secret_file",
];

/// Flags that need a login when they are on.
const NEED_LOGIN: [&str; 4] = [
    "authenticate_agents",
    "authenticate_frameworks",
    "authenticate_http_frameworks",
    "mesos_authentication",
];

/// A flag that does not fit the rest of the file.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Conflict {
    /// Path of the flag, such as `mesos.agent.isolation`.
    pub(crate) path: String,
    /// The rest of a sentence that starts with the path.
    pub(crate) reason: String,
    pub(crate) help: String,
}

impl Conflict {
    pub(crate) fn new(section: &str, flag: &str, reason: impl Into<String>, help: impl Into<String>) -> Self {
        Self { path: format!("{section}.{flag}"), reason: reason.into(), help: help.into() }
    }
}

impl ProgramFlags {
    /// Returns the first flag that replaces mesostack's authentication, such as `mesos.master.credentials`.
    pub fn first_about_authentication(&self) -> Option<String> {
        if self.first_without_logins().is_some() {
            return None;
        }
        self.first(|name, _| SET_UP_AUTHENTICATION.contains(&name))
    }

    /// Returns the first flag that needs logins, if the file brings none. Only mesostack's authentication has them then.
    pub(crate) fn first_without_logins(&self) -> Option<String> {
        let is_own = |name: &str, value: &FlagValue| match name {
            "credential"
            | "credentials"
            | "mesos_authentication_secret"
            | "mesos_authentication_secret_file" => true,
            "mesos_authentication_principal" => value.text() != "marathon",
            "authenticators" | "authenticatee" => value.text() != "crammd5",
            "http_framework_authenticators" => value.text() != "basic",
            _ => false,
        };
        if self.first(is_own).is_some() {
            return None;
        }
        self.first(|name, value| NEED_LOGIN.contains(&name) && value.is_on())
    }

    /// Returns the path of the first flag for which `wanted` is true.
    fn first(&self, wanted: impl Fn(&str, &FlagValue) -> bool) -> Option<String> {
        self.programs().into_iter().find_map(|(program, flags)| {
            let (name, _) = flags.iter().find(|(name, value)| wanted(name, value))?;
            Some(format!("{}.{name}", section_of(program)))
        })
    }
}

/// Lists the flags with which agents or Marathon cannot log in. Logins are compared once their files are read.
pub(crate) fn conflicts(spec: &Spec) -> Vec<Conflict> {
    let ProgramFlags { master, agent, marathon } = &spec.program_flags;
    // A module can have logins from anywhere.
    if master.text("authenticators").is_some_and(|name| name != "crammd5") {
        return Vec::new();
    }
    let mut conflicts = Vec::new();
    let mut add = |path: &str, reason: &str, help: &str| {
        conflicts.push(Conflict { path: path.into(), reason: reason.into(), help: help.into() })
    };
    let groups = spec.cluster.groups.iter().filter(|group| group.agents > 0);
    let groups =
        groups.map(|group| (AgentGroup::path_of(&group.name, "mesos"), &group.flags)).collect::<Vec<_>>();
    let is_own = !spec.security.measures.authentication;
    let accepted = master.logins("credentials");
    let mut check_login = |path: &str, login: Option<Login>| {
        if !master.contains("credentials") {
            add(
                path,
                "is a login that the masters do not know",
                "add `credentials` to [mesos.master], or remove the flag",
            );
        } else if accepted.as_ref().zip(login).is_some_and(|(accepted, login)| !accepted.contains(&login)) {
            let help = "the masters' file needs the same principal with the same secret";
            add(path, "is a login that `mesos.master.credentials` does not have", help);
        }
    };
    for (section, flags) in groups.iter().chain([&("mesos.agent".to_owned(), agent)]) {
        if flags.contains("credential") {
            check_login(
                &format!("{section}.credential"),
                flags.logins("credential").and_then(|mut one| one.pop()),
            );
        }
    }
    let principal = marathon.text("mesos_authentication_principal");
    if is_own && marathon.is_on("mesos_authentication") {
        let secret = marathon.contents("mesos_authentication_secret");
        let login = principal
            .zip(secret)
            .map(|(principal, secret)| Login { principal: principal.to_owned(), secret: secret.to_owned() });
        check_login("marathon.mesos_authentication", login);
    }
    if !is_own {
        return conflicts;
    }
    if marathon.is_on("mesos_authentication") && !marathon.contains("mesos_authentication_principal") {
        add("marathon.mesos_authentication", "needs a principal", "add `mesos_authentication_principal`");
    }
    let lacks_login =
        spec.cluster.agents > 0 || groups.iter().any(|(_, flags)| !flags.contains("credential"));
    if master.is_on("authenticate_agents") && !agent.contains("credential") && lacks_login {
        let help = "add `credential` to [mesos.agent], or leave authentication to `security.authentication`";
        add("mesos.master.authenticate_agents", "keeps out agents, which have no login", help);
    }
    if master.is_on("authenticate_frameworks") && !marathon.is_on("mesos_authentication") {
        let help = "add `mesos_authentication` with a principal and a secret to [marathon], or leave authentication to \
                    `security.authentication`";
        add("mesos.master.authenticate_frameworks", "keeps out Marathon, which has no login", help);
    }
    let authenticators = master.text("http_framework_authenticators");
    let can_check = authenticators.is_some_and(|name| name != "basic" || master.contains("credentials"));
    if master.is_on("authenticate_http_frameworks") && !can_check {
        let help = "add `credentials` and `http_framework_authenticators = \"basic\"`";
        add("mesos.master.authenticate_http_frameworks", "keeps the masters from starting by itself", help);
    }
    conflicts
}

/// A principal and its secret.
#[derive(PartialEq, Eq)]
struct Login {
    principal: String,
    secret: String,
}

impl FlagValues {
    /// Lists the logins in a flag's file. Returns `None` if the file is on the nodes, or is not read yet.
    fn logins(&self, flag: &str) -> Option<Vec<Login>> {
        let text = self.contents(flag)?;
        let Ok(json) = serde_json::from_str::<Value>(text) else {
            let lines = text.lines().filter_map(|line| line.trim().split_once(char::is_whitespace));
            return Some(
                lines
                    .map(|(principal, secret)| Login {
                        principal: principal.into(),
                        secret: secret.trim().into(),
                    })
                    .collect(),
            );
        };
        let logins = json["credentials"].as_array().map_or(std::slice::from_ref(&json), Vec::as_slice);
        let field = |login: &Value, name: &str| login[name].as_str().unwrap_or_default().to_owned();
        Some(
            logins
                .iter()
                .map(|login| Login { principal: field(login, "principal"), secret: field(login, "secret") })
                .collect(),
        )
    }
}
