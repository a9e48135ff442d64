//! `mesostack credentials`: the password for Mesos and Marathon, and named logins.
//!
//! `credentials remove` fails for an unknown name even after it has finished the interrupted removal of that name,
//! because the command cannot tell that name from a mistyped name.

use std::{path::Path, time::Duration};

use mesos::BasicCredentials;
use mesostack_apps::GatewayLogin;
use mesostack_cluster::{self as cluster, Entrance, Output};
use mesostack_config::{NodeName, lengthened, write_whole};
use mesostack_node::{
    GATEWAY_USER,
    nodes::NodeSecrets as _,
    protection::{LoginGroup, LoginKind, LoginName, Protection, Secrets, TaskSecrets},
    teams::RootAccess,
};
use mesostack_operations::{
    RootLogins,
    commands::logins::{LoginChange, change_logins},
    root_logins,
};
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};

use crate::cli::{
    arguments::{Credentials, Kind, LoginFiles, Logins},
    cluster::Cluster,
    run::Run,
    terminal::{
        Terminal,
        report::{ErrorContext, UserError},
        table::table,
    },
    usage::exit::Exit,
};

/// Time limit for the command.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for asking all nodes, of which many may not answer.
const ALL_NODES_TIMEOUT: Duration = Duration::from_secs(600);

/// The addresses and the secrets of a protected cluster.
struct ProtectedCluster {
    cluster: Cluster,
    observed: cluster::Observed,
    output: Output,
    protection: Protection,
    secrets: Secrets,
}

impl ProtectedCluster {
    /// Returns the cluster's names and addresses for a login file. Marathon's URL has the first of them, and the scheme.
    fn addresses(&self) -> String {
        let addresses = Entrance::of_clients(&self.observed).into_iter().map(|address| address.to_string());
        let others = self.cluster.spec().public_names.iter().cloned().chain(addresses).skip(1);
        others.fold(self.output.marathon_url.clone(), |all, host| format!("{all},{host}"))
    }

    /// Makes the certificate that a browser can trust without trusting the cluster for other sites.
    fn certificate_for_browsers(&self) -> miette::Result<String> {
        let spec = self.cluster.spec();
        let of_ingress = spec.ingress.iter().flat_map(|ingress| &ingress.names);
        let names = Vec::from_iter(spec.public_names.iter().chain(of_ingress).cloned());
        let addresses = Vec::from_iter(Entrance::of_clients(&self.observed));
        self.secrets.certificate_for_browsers(&addresses, &names).context("could not make the certificate")
    }

    async fn root_logins(&self, run: &Run) -> miette::Result<RootLogins> {
        let nodes = self.cluster.nodes()?;
        let inventory = self.cluster.inventory(&self.observed);
        let asking =
            async { Ok(root_logins(inventory, &nodes, &self.secrets.logins, self.protection).await) };
        run.within(ALL_NODES_TIMEOUT, asking).await
    }
}

/// A login in both forms of the output.
struct ShownLogin {
    json: Value,
    text: String,
}

pub(super) async fn credentials(run: &Run, arguments: Credentials) -> miette::Result<Exit> {
    match arguments.logins {
        None => {
            let read = read(run).await?;
            let ProtectedCluster { output, protection, secrets, .. } = &read;
            let user = arguments.login.as_ref().map_or_else(|| GATEWAY_USER.to_owned(), ToString::to_string);
            let password = match &arguments.login {
                Some(name) => &secrets.logins.get(name).ok_or_else(|| no_such_login(name))?.password,
                None => own_password(secrets, *protection)?,
            };
            let ShownLogin { json: answer, text } = hand_out(run, &read, &user, password, &arguments.files)?;
            run.print_answer(&answer, || text)?;
            print_hint(run, output, *protection, &arguments.files);
        }
        Some(Logins::List) => list(run).await?,
        Some(Logins::Add { name, kind, group, may_become_root, files, options }) => {
            let confined_group =
                (matches!(kind, Kind::Deploy) && !may_become_root).then(|| group.clone().unwrap_or_default());
            let change = match (LoginKind::from(kind), group) {
                (kind, None) => LoginChange::Add(name.clone(), kind),
                (LoginKind::Deploy, Some(group)) => LoginChange::AddForGroup(name.clone(), group),
                (kind, Some(_)) => {
                    let message = format!("a login of the kind {kind} cannot be limited to a group");
                    return Err(UserError::new(message, "add --kind deploy, or leave out --group").into());
                }
            };
            // A wrong address is refused before the login exists.
            if let Some(address) = &files.address {
                GatewayLogin::new(
                    address,
                    BasicCredentials { user: name.to_string(), password: "".into() },
                    None,
                )?;
            }
            if let Some(group) = &confined_group {
                check_confined(run, &name, group).await?;
            }
            let terminal = Terminal::open(run, options).await?;
            let Some(changed) = change_logins(&terminal.operation("credentials"), &change).await? else {
                return Ok(run.unconfirmed());
            };
            if run.is_dry_run {
                return Ok(Exit::Done);
            }
            let read = read(run).await?;
            let access = read.root_logins(run).await?.ways.remove(&name);
            let ProtectedCluster { output, protection, secrets, .. } = &read;
            let login = secrets.logins.get(&name).ok_or_else(|| no_such_login(&name))?;
            let ShownLogin { json: mut result, mut text } =
                hand_out(run, &read, &name.to_string(), &login.password, &files)?;
            result["changed"] = json!(changed);
            add_root_access(&mut result, access.as_ref());
            if login.kind == LoginKind::Framework {
                result["frameworks_url"] = output.frameworks_url().into();
                text += &format!("\nframeworks {}", output.frameworks_url());
            }
            run.print_result(&result, || text)?;
            match &access {
                Some(access) => run.print_note(&root_note(&name, access)),
                None => run.print_note(&format!("the login {name} cannot become root")),
            }
            print_hint(run, output, *protection, &files);
        }
        Some(Logins::Remove { name, options }) => {
            let terminal = Terminal::open(run, options).await?;
            match change_logins(&terminal.operation("credentials"), &LoginChange::Remove(name.clone()))
                .await?
            {
                None => return Ok(run.unconfirmed()),
                Some(false) => return Err(no_such_login(&name).into()),
                Some(true) => run.print_result(&json!({ "user": name }), || {
                    format!("the cluster has no login {name} any more")
                })?,
            }
        }
    }
    Ok(Exit::Done)
}

/// Refuses a new login for deployments that could become root.
async fn check_confined(run: &Run, name: &LoginName, group: &LoginGroup) -> miette::Result<()> {
    let mut read = read(run).await?;
    if read.secrets.logins.get(name).is_some() {
        return Ok(());
    }
    read.secrets.logins.add(name, LoginKind::Deploy, group);
    let Some(access) = read.root_logins(run).await?.ways.remove(name) else { return Ok(()) };
    let is_unknown = matches!(access, RootAccess::NodesBehind(_) | RootAccess::NotReviewed);
    let safe_way = match access {
        RootAccess::ByKind => "a confined login needs `--group` with the group of a team".to_owned(),
        other => other.to_string(),
    };
    if is_unknown {
        let message = format!("the login {name} was not added, since its limits could not be checked");
        return Err(UserError::new(message, safe_way).into());
    }
    let message = format!(
        "the login {name} was not added, since it could become root on the agents, and read all secrets"
    );
    Err(UserError::new(message, format!("{safe_way}. Or allow that with --may-become-root")).into())
}

async fn list(run: &Run) -> miette::Result<()> {
    let read = read_with_warnings(run).await?;
    let RootLogins { ways: to_root, privileged } = read.root_logins(run).await?;
    let logins = &read.secrets.logins;
    let mut answer = Vec::new();
    let mut rows = Vec::new();
    for (name, login) in logins.iter() {
        let group = logins.groups().get(name);
        let access = to_root.get(name);
        let mut entry = json!({ "name": name, "kind": login.kind, "group": group });
        add_root_access(&mut entry, access);
        answer.push(entry);
        rows.push([
            name.to_string(),
            login.kind.to_string(),
            group.map_or("-".to_owned(), ToString::to_string),
            if access.is_some() { "yes" } else { "no" }.to_owned(),
        ]);
    }
    run.print_answer(&answer, || {
        if rows.is_empty() {
            "there are no named logins; `mesostack credentials add` makes one".to_owned()
        } else {
            table(["NAME", "KIND", "GROUP", "CAN BECOME ROOT"], &rows)
        }
    })?;
    for (name, access) in to_root.iter().filter(|(_, access)| **access != RootAccess::ByKind) {
        run.print_note(&root_note(name, access));
    }
    if !privileged.is_empty() {
        run.print_note(&format!(
            "these applications of teams are not confined, so whoever controls their images or downloads can become root: {}",
            privileged.join(", ")
        ));
    }
    Ok(())
}

fn add_root_access(login: &mut Value, access: Option<&RootAccess>) {
    login["can_become_root"] = access.is_some().into();
    login["root_reason"] = access.map(ToString::to_string).into();
}

fn root_note(name: &LoginName, access: &RootAccess) -> String {
    format!("the login {name} can become root on the agents, and read all secrets: {access}")
}

fn no_such_login(name: &LoginName) -> UserError {
    UserError::new(
        format!("the cluster has no login {name}"),
        "`mesostack credentials list` shows its logins",
    )
}

fn own_password(secrets: &Secrets, protection: Protection) -> Result<&SecretString, UserError> {
    let passwords = secrets.passwords(protection.generation);
    let missing =
        || UserError::new("a master lacks the present password", "`mesostack apply` gives it to all masters");
    passwords.map(|passwords| &passwords.gateway).ok_or_else(missing)
}

/// Writes a name and a password to the files. Returns them as JSON and as text.
fn hand_out(
    run: &Run,
    read: &ProtectedCluster,
    user: &str,
    password: &SecretString,
    files: &LoginFiles,
) -> miette::Result<ShownLogin> {
    let ProtectedCluster { output, secrets, .. } = read;
    let password = password.expose_secret();
    let certificate = secrets.authority_certificate();
    if let Some(path) = &files.certificate {
        std::fs::write(path, read.certificate_for_browsers()?)
            .context(format!("could not write {}", path.display()))?;
    }
    if let Some(path) = &files.password {
        write_whole(path, password, 0o600).context(format!("could not write {}", path.display()))?;
    }
    if let Some(path) = &files.curl {
        write_curl_config(path, &format!("{user}:{password}"), certificate)
            .context(format!("could not write {}", path.display()))?;
    }
    let marathon = &output.marathon_url;
    if let Some(path) = &files.login_file {
        // Clients check the user's own certificate with their computers' authorities.
        let is_given =
            run.document.get().is_some_and(|document| document.spec.security.certificate.is_some());
        let credentials = BasicCredentials { user: user.to_owned(), password: password.into() };
        let login = GatewayLogin::new(
            files.address.as_ref().unwrap_or(&read.addresses()),
            credentials,
            (!is_given).then_some(certificate),
        )?;
        write_whole(path, login.to_text().expose_secret(), 0o600)
            .context(format!("could not write {}", path.display()))?;
    }
    let file = files.password.as_ref().or(files.login_file.as_ref()).or(files.curl.as_ref());
    let shown = file.map_or(password.to_owned(), |path| format!("in {}", path.display()));
    let password = file.is_none().then_some(password);
    let mesos = &output.mesos_url;
    Ok(ShownLogin {
        json: json!({ "mesos_url": mesos, "marathon_url": marathon, "user": user, "password": password, "certificate": certificate }),
        text: format!("Mesos      {mesos}\nMarathon   {marathon}\nuser       {user}\npassword   {shown}"),
    })
}

fn print_hint(run: &Run, output: &Output, protection: Protection, files: &LoginFiles) {
    if let Some(path) = &files.login_file {
        return run.print_note(&format!("try: mesostack apps --login-file {}", path.display()));
    }
    run.print_note(&match (&files.certificate, &files.curl) {
        (Some(path), _) => format!("{} has the certificate of the cluster's authority", path.display()),
        (None, Some(path)) => format!("try: curl --config {} {}", path.display(), output.marathon_url),
        (None, None) if protection.required.tls => {
            "`--certificate FILE` writes the certificate for browsers, `--curl FILE` a configuration for curl"
                .to_owned()
        }
        (None, None) => return,
    });
}

/// Writes a configuration for curl, and the certificate beside it. Only the user can read the password.
fn write_curl_config(path: &Path, login: &str, certificate: &str) -> std::io::Result<()> {
    let path = std::path::absolute(path)?;
    let mut certificate_path = path.clone().into_os_string();
    certificate_path.push(".pem");
    std::fs::write(&certificate_path, certificate)?;
    // curl reads backslashes and quotes in these texts as escapes.
    let quoted = certificate_path.to_string_lossy().replace('\\', "\\\\").replace('"', "\\\"");
    write_whole(&path, format!("user = \"{login}\"\ncacert = \"{quoted}\"\n"), 0o600)
}

async fn read(run: &Run) -> miette::Result<ProtectedCluster> {
    let reading = async {
        let (cluster, observed) = Cluster::open_existing(run).await?;
        read_from_masters(cluster, observed).await
    };
    run.within(TIMEOUT, reading).await
}

/// Reads the secrets of applications, with those that teams have set.
pub(super) async fn read_task_secrets(run: &Run) -> miette::Result<TaskSecrets> {
    let ProtectedCluster { cluster, observed, secrets, .. } = read_with_warnings(run).await?;
    let nodes = cluster.nodes()?;
    let reading = cluster.inventory(&observed).team_secrets(&nodes, run.deadline(TIMEOUT));
    Ok(run.within(TIMEOUT, reading).await?.over(&secrets.of_tasks))
}

/// Reads the cluster's secrets, and names the nodes that may have other logins or secrets.
async fn read_with_warnings(run: &Run) -> miette::Result<ProtectedCluster> {
    let reading = async {
        let (cluster, observed) = Cluster::open_existing(run).await?;
        let read = read_from_masters(cluster, observed).await?;
        let ProtectedCluster { cluster, observed, .. } = &read;
        for problem in
            cluster.inventory(observed).outdated_secrets(&cluster.nodes()?, run.deadline(TIMEOUT)).await
        {
            run.warn(format!("{problem}: {}", problem.next_step()));
        }
        Ok(read)
    };
    run.within(TIMEOUT, reading).await
}

/// Reads the cluster's secrets from the first master that answers and has the present logins.
async fn read_from_masters(
    cluster: Cluster,
    observed: cluster::Observed,
) -> miette::Result<ProtectedCluster> {
    let protection = observed.protection();
    if !protection.has_secrets() {
        let message =
            format!("Mesos and Marathon in cluster {} have no password", cluster.spec().cluster.name);
        return Err(UserError::new(message, "`mesostack apply --secure` protects them").into());
    }
    let output = cluster::output::output(&cluster.desired, &observed).ok_or_else(|| cluster.no_address())?;
    let nodes = cluster.nodes()?;
    let mut masters = cluster.inventory(&observed).masters()?;
    masters.retain(|at| {
        let host_name = NodeName::from(&at.node).host_name(&cluster.spec().cluster.name);
        !observed.record().node(&host_name).has_outdated_logins
    });
    let mut problem = None;
    for master in &masters {
        let deadline = tokio::time::Instant::now() + lengthened(TIMEOUT) / 4;
        match nodes.read_secrets(master, deadline).await {
            Ok(Some(text)) => {
                let secrets = Secrets::parse(&text);
                let secrets =
                    secrets.context(format!("the secrets of {} cannot be used", master.node.name()))?;
                return Ok(ProtectedCluster { cluster, observed, output, protection, secrets });
            }
            Ok(None) => {}
            Err(error) => problem = Some(error),
        }
    }
    let missing =
        UserError::new("no master has the password", "`mesostack apply` finishes the set-up of the masters");
    Err(match problem {
        Some(error) => missing.caused_by(error).into(),
        None => missing.into(),
    })
}
