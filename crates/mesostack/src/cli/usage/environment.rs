//! All environment variables of mesostack.

use std::path::{Path, PathBuf};

use mesostack_config::{DeadlineFactor, HIDDEN_SECRET, MISPLACED_SECRET_HELP, expand_path};

use crate::cli::terminal::report::UserError;

/// An environment variable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Variable {
    /// Name of the variable.
    pub(crate) name: &'static str,
    /// Description in the help.
    pub(crate) purpose: &'static str,
}

/// Path of `mesostack.toml`.
pub(crate) const FILE: Variable = Variable {
    name: "MESOSTACK_FILE",
    purpose: "The file that describes the image and the cluster; --file overrides it",
};

/// Path of the operator's own key.
pub(crate) const SSH_KEY: Variable = Variable {
    name: "MESOSTACK_SSH_KEY",
    purpose: "The file of your private SSH key, or the .pub file of a key in ssh-agent; it overrides access.private_key",
};

/// The login with which `apps` uses the gateways: a file, or its four parts.
pub(crate) const LOGIN_FILE: Variable = Variable {
    name: "MESOSTACK_LOGIN_FILE",
    purpose: "A file with a login for `mesostack apps` and `open`; --login-file overrides it",
};
pub(crate) const ADDRESS: Variable = Variable {
    name: "MESOSTACK_ADDRESS",
    purpose: "The cluster's public address, for `mesostack apps` without a login file",
};
pub(crate) const USER: Variable =
    Variable { name: "MESOSTACK_USER", purpose: "The name of the login at that address" };
pub(crate) const PASSWORD: Variable =
    Variable { name: "MESOSTACK_PASSWORD", purpose: "The password of that login" };
pub(crate) const CERTIFICATE: Variable = Variable {
    name: "MESOSTACK_CERTIFICATE",
    purpose: "The certificate of the cluster's authority, or a file with it [default: the authorities of this computer]",
};

/// Address of a dead man's switch.
pub(crate) const PING_URL: Variable = Variable {
    name: "MESOSTACK_PING_URL",
    purpose: "An address that `heal --watch` calls each minute, with /fail and the reason while the cluster is not well",
};

/// Filter for the log.
pub(crate) const LOG: Variable = Variable {
    name: "MESOSTACK_LOG",
    purpose: "What to log to standard error, such as info or mesostack=debug,cloudstack=trace; it overrides --verbose",
};

/// Factor for all time limits.
const DEADLINE_FACTOR: Variable = Variable {
    name: "MESOSTACK_DEADLINE_FACTOR",
    purpose: "For a slow cloud: a whole number up to 100 that multiplies the time limits, except for --deadline [default: 1]",
};

/// Address of the API.
pub(crate) const API_URL: Variable = Variable {
    name: "CLOUDSTACK_API_URL",
    purpose: "Address of the API, if neither the file nor the source of the keys has one",
};

/// API key.
pub(crate) const API_KEY: Variable =
    Variable { name: "CLOUDSTACK_API_KEY", purpose: "API key, if the file names no other source of keys" };

/// API key with the name that Ansible and Python's `cs` use.
const OTHER_API_KEY: Variable = Variable {
    name: "CLOUDSTACK_KEY",
    purpose: "API key as Ansible and cs name it, with CLOUDSTACK_SECRET and CLOUDSTACK_ENDPOINT",
};

/// The variables that one family of programs has for a cloud.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyVariables {
    pub(crate) address: &'static str,
    pub(crate) key: &'static str,
    secret: &'static str,
}

impl KeyVariables {
    pub(crate) fn names(self) -> [&'static str; 3] {
        [self.address, self.key, self.secret]
    }
}

const OF_TERRAFORM: KeyVariables =
    KeyVariables { address: API_URL.name, key: API_KEY.name, secret: "CLOUDSTACK_SECRET_KEY" };
const OF_ANSIBLE: KeyVariables =
    KeyVariables { address: "CLOUDSTACK_ENDPOINT", key: OTHER_API_KEY.name, secret: "CLOUDSTACK_SECRET" };

/// All variables for keys and addresses. The `cloudstack` library reads them.
pub(crate) const CONNECTION: &[&str] = &[
    OF_TERRAFORM.address,
    OF_TERRAFORM.key,
    OF_TERRAFORM.secret,
    OF_ANSIBLE.address,
    OF_ANSIBLE.key,
    OF_ANSIBLE.secret,
];

/// Lists the sets of variables that the search for keys passes over, since they lack their key.
pub(crate) fn sets_without_key(
    variable: &dyn Fn(&str) -> Option<String>,
) -> impl Iterator<Item = KeyVariables> {
    [OF_TERRAFORM, OF_ANSIBLE].into_iter().take_while(|set| variable(set.key).is_none())
}

/// Returns the value of a variable, unless it is empty. `docker --env-file` keeps quotation marks, which are removed.
pub(crate) fn value(name: &str) -> Option<String> {
    let value = std::env::var(name).ok()?;
    // Windows programs write a byte order mark before a text.
    let value = value.trim_matches(|letter: char| letter.is_whitespace() || "\"'\u{feff}".contains(letter));
    (!value.is_empty()).then(|| value.to_owned())
}

/// Says which of these variables are set to an empty text, such as `the variable A is empty`. Returns `None` if none is.
pub(crate) fn empty_variables(names: &[&str]) -> Option<String> {
    let is_empty = |name: &&str| std::env::var(name).is_ok() && value(name).is_none();
    match Vec::from_iter(names.iter().copied().filter(is_empty)).as_slice() {
        [] => None,
        [name] => Some(format!("the variable {name} is empty")),
        several => Some(format!("the variables {} are empty", several.join(", "))),
    }
}

/// Returns the expanded path in a variable. Fails if the variable has a secret instead.
pub(crate) fn path(Variable { name, .. }: Variable) -> Result<Option<PathBuf>, UserError> {
    match value(name).map(expand_path) {
        Some(path) if path == Path::new(HIDDEN_SECRET) => Err(UserError::new(
            format!("the variable {name} has a secret instead of a path"),
            MISPLACED_SECRET_HELP,
        )),
        path => Ok(path),
    }
}

/// Sets the factor for all time limits, if the environment has a factor.
pub(crate) fn install_deadline_factor() -> Result<(), UserError> {
    let name = DEADLINE_FACTOR.name;
    let Some(text) = value(name) else { return Ok(()) };
    DeadlineFactor::parse(&text).map(DeadlineFactor::install).ok_or_else(|| {
        UserError::new(
            format!("the variable {name} is not a whole number from 1 to {}", DeadlineFactor::MAX),
            format!("{name}=10 makes the time limits ten times as long"),
        )
    })
}

/// Returns true if the environment has an API key or a secret key.
pub(crate) fn has_api_key() -> bool {
    CONNECTION
        .iter()
        .any(|name| !name.ends_with("URL") && !name.ends_with("ENDPOINT") && value(name).is_some())
}

/// Returns whether the terminal may get colours: not with `NO_COLOR`, and not if it is `dumb`.
pub(crate) fn allows_colours() -> bool {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    !is_set("NO_COLOR") && std::env::var_os("TERM").is_none_or(|terminal| terminal != "dumb")
}

/// All variables, in the order of the help. Libraries and other crates of the workspace read some of them.
pub(crate) const ALL: &[Variable] = &[
    FILE,
    SSH_KEY,
    LOGIN_FILE,
    ADDRESS,
    USER,
    PASSWORD,
    CERTIFICATE,
    PING_URL,
    LOG,
    DEADLINE_FACTOR,
    API_URL,
    API_KEY,
    Variable {
        name: "CLOUDSTACK_SECRET_KEY",
        purpose: "Secret key, if the file names no other source of keys",
    },
    OTHER_API_KEY,
    Variable {
        name: mesostack_image::recipe::STANDIN_VARIABLE,
        purpose: "Path of the stand-in program, if it is not in the same folder as mesostack",
    },
    Variable { name: "NO_COLOR", purpose: "Print errors without colours" },
    Variable {
        name: "XDG_STATE_HOME",
        purpose: "Folder for the journals of the last runs [default: ~/.local/state]",
    },
    Variable {
        name: "XDG_DATA_HOME",
        purpose: "Folder for local zones of users other than root [default: ~/.local/share]",
    },
];
