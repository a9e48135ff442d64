//! The login with which `mesostack apps` uses the gateways instead of SSH, and the choice between logins and mesostack.toml.
//!
//! An option overrides the variables for the same thing, and a login overrides a mesostack.toml that nobody has named. All other
//! sources have to lead to the same cluster.

use std::{
    net::{IpAddr, Ipv4Addr},
    path::Path,
    time::Duration,
};

use mesos::BasicCredentials;
use mesostack_apps::{GatewayLogin, hosts_of_login, login_accepts_server};
use mesostack_cluster::{Entrance, Observed};
use mesostack_config::{expand_path, lengthened, read_text};
use tokio::time::timeout;

use crate::cli::{
    arguments::FileSource,
    cluster::Cluster,
    run::Run,
    terminal::report::{ErrorContext, Interrupted, UserError},
    usage::environment::{
        ADDRESS, CERTIFICATE, FILE, LOGIN_FILE, PASSWORD, USER, Variable, empty_variables, path, value,
    },
};

/// The variables for a login. If one of them is set, the command uses a login.
const VARIABLES: [&str; 4] = [LOGIN_FILE.name, ADDRESS.name, USER.name, PASSWORD.name];

/// Time limit for a master to show its certificate.
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(15);

/// A login, and the place that names it.
pub(super) struct GivenLogin {
    pub(super) login: GatewayLogin,
    source: LoginSource,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LoginSource {
    Option,
    Variable(&'static str),
}

impl GivenLogin {
    /// Returns true if the user has named a mesostack.toml too, which this login does not override.
    pub(super) fn competes_with_file(&self, run: &Run) -> bool {
        match run.options.file_source {
            FileSource::Option => true,
            FileSource::Variable => self.source != LoginSource::Option,
            FileSource::Default => false,
        }
    }

    /// Checks that the file's cluster is the cluster of this login.
    pub(super) async fn check_cluster(
        &self,
        run: &Run,
        cluster: &Cluster,
        observed: &Observed,
    ) -> miette::Result<()> {
        if hosts_of_login(&self.login).iter().any(|host| cluster.spec().public_names.contains(host)) {
            return Ok(());
        }
        let other =
            || self.conflict(run, &format!("names the other cluster {}", cluster.desired.cluster())).into();
        let of_file = Entrance::of_clients(observed);
        if !addresses_of(&self.login).await.iter().any(|address| of_file.contains(address)) {
            return Err(other());
        }
        if observed.public_address().is_some() {
            return Ok(());
        }
        // In a shared network, the address of a lost or removed master can belong to another cluster by now.
        let of_file = of_file.into_iter().map(IpAddr::from).collect::<Vec<_>>();
        let asking = timeout(lengthened(CERTIFICATE_TIMEOUT), login_accepts_server(&self.login, &of_file));
        let answer = run.stop.run_until_cancelled(asking).await.ok_or_else(Interrupted::default)?;
        match answer.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(true) => Ok(()),
            Ok(false) => Err(other()),
            Err(error) => {
                let finding = format!(
                    "may name another one, since the masters' certificate could not be checked: {error}"
                );
                Err(self.conflict(run, &finding).into())
            }
        }
    }

    /// Returns the error for a file that is not known to describe the login's cluster. `finding` says why.
    pub(super) fn conflict(&self, run: &Run, finding: &str) -> UserError {
        let of_login = match self.source {
            LoginSource::Option => "--login-file",
            LoginSource::Variable(name) => name,
        };
        let file = run.options.file.display();
        let of_file = match run.options.file_source {
            FileSource::Option => format!("--file {file}"),
            FileSource::Variable => format!("{}={file}", FILE.name),
            FileSource::Default => file.to_string(),
        };
        UserError::new(
            format!("{of_login} names the cluster at {}, and {of_file} {finding}", self.login.host()),
            "nothing has been changed; name only the login or only the file, and unset the other's variables",
        )
    }
}

/// Returns the login of the option, or else that of the variables. Returns `None` if there is neither.
pub(super) fn given(run: &Run, file: Option<&Path>) -> miette::Result<Option<GivenLogin>> {
    if let Some(file) = file {
        let login = GatewayLogin::read(file)?;
        if has_other_address(&login) {
            run.warn(format!("{} names another cluster, and --login-file overrides it", ADDRESS.name));
        }
        return Ok(Some(GivenLogin { login, source: LoginSource::Option }));
    }
    if let Some(file) = path(LOGIN_FILE)? {
        let login = GatewayLogin::read(&file)?;
        check_same_login(&login)?;
        return Ok(Some(GivenLogin { login, source: LoginSource::Variable(LOGIN_FILE.name) }));
    }
    if VARIABLES.iter().any(|name| value(name).is_some()) {
        return Ok(Some(GivenLogin { login: of_variables()?, source: LoginSource::Variable(ADDRESS.name) }));
    }
    // CI systems set the variables of missing secrets to empty texts.
    let would_guess =
        run.options.file_source == FileSource::Default && (run.has_target || run.lacks_default_file());
    match empty_variables(&VARIABLES) {
        Some(empty) if would_guess => {
            let help = "give the job its secrets; to use a mesostack.toml instead, name it with --file";
            Err(UserError::new(format!("there is no login, since {empty}"), help).into())
        }
        _ => Ok(None),
    }
}

/// Returns true if the variables have an address that is not that of a login file.
fn has_other_address(of_file: &GatewayLogin) -> bool {
    let credentials = BasicCredentials { user: USER.name.to_owned(), password: PASSWORD.name.into() };
    value(ADDRESS.name).is_some_and(|address| {
        !GatewayLogin::new(&address, credentials, None)
            .is_ok_and(|other| hosts_of_login(of_file).iter().any(|host| host == other.host()))
    })
}

/// Refuses an address or a user in the variables that differs from the login file in the variables.
fn check_same_login(of_file: &GatewayLogin) -> Result<(), UserError> {
    let file = LOGIN_FILE.name;
    let message = if has_other_address(of_file) {
        format!("{file} names the cluster at {}, and {} another one", of_file.host(), ADDRESS.name)
    } else if value(USER.name).is_some_and(|user| user != of_file.user()) {
        format!("{file} has the login {}, and {} names another one", of_file.user(), USER.name)
    } else {
        return Ok(());
    };
    Err(UserError::new(message, "nothing has been changed; unset one of these variables"))
}

fn of_variables() -> miette::Result<GatewayLogin> {
    let required = |Variable { name, .. }| {
        let help = format!("a login needs {}, {} and {}", ADDRESS.name, USER.name, PASSWORD.name);
        let problem = empty_variables(&[name]).unwrap_or_else(|| format!("the variable {name} is not set"));
        // Forms for the variables of CI jobs turn a last line end into `\n`.
        let value = value(name).map(|text| text.trim_end_matches("\\n").trim_end_matches("\\r").to_owned());
        value.ok_or_else(|| UserError::new(problem, help))
    };
    let credentials = BasicCredentials { user: required(USER)?, password: required(PASSWORD)?.into() };
    // The second text is the beginning of the first in Base64.
    let is_certificate = |text: &str| text.contains("-----BEGIN") || text.starts_with("LS0tLS1CRUdJ");
    let certificate = value(CERTIFICATE.name).map(|text| {
        if is_certificate(&text) {
            Ok(text)
        } else {
            read_text(&expand_path(text))
                .context(format!("could not read the file that {} names", CERTIFICATE.name))
        }
    });
    Ok(GatewayLogin::new(&required(ADDRESS)?, credentials, certificate.transpose()?.as_deref())?)
}

/// Resolves the names of a login.
pub(super) async fn addresses_of(login: &GatewayLogin) -> Vec<Ipv4Addr> {
    let mut addresses = Vec::new();
    for host in hosts_of_login(login) {
        let found = tokio::net::lookup_host((host.as_str(), 0)).await.into_iter().flatten();
        addresses.extend(
            found.filter_map(|found| if let IpAddr::V4(address) = found.ip() { Some(address) } else { None }),
        );
    }
    addresses
}
