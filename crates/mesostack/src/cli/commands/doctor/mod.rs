//! `mesostack doctor`: checks this machine, the cloud and the cluster. It changes nothing.

mod check;
mod packages;
mod plan;
mod project;
mod role;

use std::{fmt::Write, net::IpAddr, sync::OnceLock, time::Duration};

use cloudstack::{Client, Effect, Proxy, resource::ListZones};
use futures::{StreamExt, stream};
use jiff::Timestamp;
use mesostack_cluster::{
    self as cluster, Desired, Entrance, Observed, OperatorKey, Validation, find_key, in_project,
};
use mesostack_config::{Document, SLOW_MACHINE_HELP, lengthened};
use mesostack_messages::counted;
use remote::{Identity, KeyError};
use tokio::{
    net::UdpSocket,
    time::{Instant, timeout},
};

use self::{
    check::{Check, Rating, Seen, listed, own_address},
    role::Place,
};
use super::config::messages;
use crate::cli::{
    cloud::{self, connection::ConnectionSettings, connection_errors::explain, key_errors::cause},
    cluster::Cluster,
    run::Run,
    terminal::report::check_machines_are_real,
    usage::exit::Exit,
};

/// Time limit for a program that prints the API keys.
const KEYS_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for the first answer of the API.
const SERVER_TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the list of commands, which is long for administrators, and for the lists of names.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for all nodes together.
const NODES_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of nodes that are connected at the same time.
const CONCURRENT_NODES: usize = 64;

/// Checks that need an answer of the API.
const NEED_API: [&str; 5] = ["permissions", "names and limits", "packages", "nodes", "access.allow"];

pub(super) async fn doctor(run: &Run) -> miette::Result<Exit> {
    let longest = KEYS_TIMEOUT + SERVER_TIMEOUT + 3 * LIST_TIMEOUT + NODES_TIMEOUT.max(plan::TIMEOUT);
    let checks = run.within(longest, async { Ok(examine(run).await) }).await?;
    run.print_answer(&checks, || text(&checks))?;
    let has_failed = checks.iter().any(|check| check.outcome == Rating::Failed);
    Ok(if has_failed { Exit::Failed } else { Exit::Done })
}

async fn examine(run: &Run) -> Vec<Check> {
    let mut checks = vec![ssh_program()];
    let document = match run.read_file() {
        Ok(document) => document,
        Err(error) => {
            let cure = if run.options.file.is_file() {
                "`mesostack validate --offline` shows the lines".to_owned()
            } else {
                help_of(&error).unwrap_or_default()
            };
            checks.insert(0, Check::failed("file", messages(&error), cure));
            return checks;
        }
    };
    checks.insert(0, file(&document));
    let CheckedKey { key, identity, check: key_check } = private_key(&document).await;
    checks.push(key_check);
    match connect(&document, &mut checks).await {
        Ok(client) => {
            let desired = Desired::of(&document.spec, key);
            let identity = identity.map(OnceLock::from).unwrap_or_default();
            let cluster = Cluster { document, client, identity, desired, logins: run.logins.clone() };
            let found = examine_cloud(run, &cluster).await;
            // Keys that were found can still be rejected.
            checks.retain(|earlier| found.iter().all(|later| later.name != earlier.name));
            checks.extend(found);
        }
        Err(failed) => {
            checks.push(failed);
            checks.extend(NEED_API.map(|name| Check::not_checked(name, "needs the API")));
        }
    }
    checks
}

fn file(document: &Document) -> Check {
    let source = &document.source;
    let cluster = &document.spec.cluster;
    let message = format!(
        "{} is valid: {}, {}",
        source.name(),
        counted(cluster.masters, "master"),
        counted(cluster.all_agents(), "agent")
    );
    if document.warnings.is_empty() {
        return Check::ok("file", message);
    }
    let warnings = document.warnings.iter().map(ToString::to_string).collect::<Vec<_>>();
    Check::warning("file", message, warnings.join("; "))
}

/// Looks for ssh, which the printed commands and other tools need. mesostack itself does not.
fn ssh_program() -> Check {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    match std::env::split_paths(&folders).map(|folder| folder.join("ssh")).find(|path| path.is_file()) {
        Some(path) => Check::ok("ssh", path.display().to_string()),
        None => {
            let message = "there is no `ssh` here; `mesostack ssh` works without it";
            Check::warning(
                "ssh",
                message,
                "install the package openssh-client for the commands of `mesostack output`",
            )
        }
    }
}

/// The check of the operator's key, with the parts of the key that could be read.
struct CheckedKey {
    key: Option<OperatorKey>,
    identity: Option<Identity>,
    check: Check,
}

/// Checks the private key without asking for its passphrase.
async fn private_key(document: &Document) -> CheckedKey {
    const NAME: &str = "private key";
    let path = &document.spec.access.private_key;
    let shown = path.display();
    let usable = |check, identity: Identity| CheckedKey {
        key: Some(OperatorKey::of(&identity)),
        identity: Some(identity),
        check,
    };
    let without_key = |check| CheckedKey { key: None, identity: None, check };
    if let Some(identity) = crate::cli::cluster::private_key::listed_in_agent(&document.spec.access).await {
        let check = Check::ok(NAME, format!("{} is in the SSH agent", identity.fingerprint()));
        return usable(check, identity);
    }
    match find_key(path) {
        Ok(None) if !document.spec.access.operators.is_empty() => {
            let message = "neither ssh-agent nor ~/.ssh has a key of `access.operators`";
            without_key(Check::failed(NAME, message, "name your key in the variable MESOSTACK_SSH_KEY"))
        }
        Ok(None) => without_key(Check::ok(NAME, format!("{shown} does not exist yet; `apply` creates it"))),
        Ok(Some(identity)) => {
            usable(Check::ok(NAME, format!("{shown}, {}", identity.fingerprint())), identity)
        }
        Err(error @ (KeyError::Encrypted { .. } | KeyError::Public { .. })) => {
            match Identity::in_agent(path).await {
                Some(identity) => usable(Check::ok(NAME, format!("{shown} is in the SSH agent")), identity),
                None if matches!(error, KeyError::Public { .. }) => without_key(Check::failed(
                    NAME,
                    error.to_string(),
                    "name the private key, or add that key to ssh-agent",
                )),
                None => {
                    let message = format!("{shown} has a passphrase, which each command asks for");
                    let check = Check::warning(NAME, message, format!("run `ssh-add {shown}`"));
                    let key = Identity::public_key_of(path).map(OperatorKey::from_public);
                    CheckedKey { key, identity: None, check }
                }
            }
        }
        Err(error) => {
            without_key(Check::failed(NAME, error.to_string(), "name another key in `access.private_key`"))
        }
    }
}

/// Checks keys, proxy, TLS and clock, and adds the results to `checks`. Returns the client if the server answers,
/// and otherwise the check that has failed.
async fn connect(document: &Document, checks: &mut Vec<Check>) -> Result<Client, Check> {
    let Ok(found) = timeout(KEYS_TIMEOUT, ConnectionSettings::find(document)).await else {
        return Err(Check::failed(
            "API keys",
            "their source does not answer",
            "run `cloud.command` yourself",
        ));
    };
    let settings = found.map_err(|error| {
        let cure = help_of(&error)
            .unwrap_or_else(|| "docs/reference/settings.md lists the sources of keys".to_owned());
        Check::failed("API keys", messages(&error), cure)
    })?;
    if let Err(error) = cloud::check_one_cloud(&document.spec.cloud, &settings) {
        let error = miette::Report::new(error);
        return Err(Check::failed("API keys", messages(&error), help_of(&error).unwrap_or_default()));
    }
    checks.push(Check::ok("API keys", format!("from {}", settings.credentials.source)));
    let client = cloud::client(&settings, &document.spec.cloud).map_err(|error| {
        Check::failed("connection", messages(&error), "correct the setting that the message names")
    })?;
    let asked = Timestamp::now();
    let time = timeout(lengthened(SERVER_TIMEOUT), client.server_time()).await;
    let received = Timestamp::now();
    let time = match time {
        Ok(Ok(time)) => Ok(error_of_other_server(&client).await.map_or(Ok(time), Err)),
        failed => failed,
    };
    let address = settings.endpoint.to_string();
    let answered = match time {
        Ok(Ok(time)) => time,
        Ok(Err(error)) => {
            let why = explain(&error, &settings.endpoint.value);
            let (message, cure) =
                why.map_or_else(|| (error.to_string(), String::new()), |why| (why.message, why.help));
            return Err(Check::failed("connection", format!("{address}: {message}"), cure));
        }
        Err(_) => {
            let cure =
                "check whether a firewall is in between, or whether this machine needs a VPN or a proxy";
            return Err(Check::failed("connection", format!("{address} does not answer"), cure));
        }
    };
    let proxy = Proxy::of_environment(&settings.endpoint.value).ok().flatten();
    let through = proxy.map(|proxy| format!(", through the proxy {} ({})", proxy.address(), proxy.variable));
    let address = format!("{address}{}", through.unwrap_or_default());
    checks.push(match settings.warning() {
        None => Check::ok("connection", address),
        Some(warning) => Check::warning("connection", address, warning),
    });
    checks.push(match answered {
        Some(time) => check::clock(check::ahead_by(asked, received, time)),
        // CloudStack's own web server sends no date.
        None => match timeout(lengthened(LIST_TIMEOUT), client.clock_ahead_by()).await {
            Ok(Ok(Some(ahead))) => check::clock(ahead),
            _ => Check::not_checked("clock", "the server does not tell its time"),
        },
    });
    Ok(client)
}

/// Returns the error of a call if another server than the API answers it. Any web server tells its time.
async fn error_of_other_server(client: &Client) -> Option<cloudstack::Error> {
    let zones = ListZones::new();
    let listed = timeout(lengthened(LIST_TIMEOUT), client.list(&zones)).await.ok()?;
    listed.err().filter(|error| explain(error, client.endpoint()).is_some())
}

/// Checks what needs valid keys. The calls run at the same time.
async fn examine_cloud(run: &Run, cluster: &Cluster) -> Vec<Check> {
    let client = &cluster.client;
    let of_project = async {
        let name = cluster.spec().cloud.project.as_deref()?;
        Some((name, project::rights(client, name).await))
    };
    let (allowed, of_project, validated) = tokio::join!(
        timeout(lengthened(LIST_TIMEOUT), client.raw("listApis", Effect::Read, &[])),
        of_project,
        timeout(lengthened(LIST_TIMEOUT), validate(cluster)),
    );
    let rejects_keys = matches!(&allowed, Ok(Err(error)) if error.is_unauthorized());
    let observed =
        validated.as_ref().ok().and_then(|read| read.as_ref().ok()).map(|validation| &validation.observed);
    let network = &cluster.spec().network;
    let place = match observed {
        _ if network.vpc.is_some() => Some(Place::Vpc),
        Some(observed) if observed.is_in_shared_network() => Some(Place::Shared),
        _ if network.existing && !observed.is_some_and(Observed::is_in_existing_network) => None,
        _ => Some(Place::Isolated),
    };
    let mut checks = vec![match allowed {
        Ok(Ok(reply)) => match (place, of_project) {
            (None, _) => Check::not_checked(
                role::PERMISSIONS,
                "the needed commands depend on the network, which could not be read",
            ),
            (Some(place), Some((name, rights))) => {
                role::in_project(place, &command_names(&reply), name, rights)
            }
            (Some(place), None) => role::of_account(place, &command_names(&reply)),
        },
        Ok(Err(error)) => Check::not_checked(role::PERMISSIONS, error.to_string()),
        Err(_) => Check::not_checked(role::PERMISSIONS, "the list of commands takes too long"),
    }];
    match validated {
        Ok(Ok(validation)) => {
            let mut names = check::names(&validation);
            let planning = async {
                if let Some(passed) =
                    names.iter_mut().find(|it| it.name == check::PLAN && it.outcome == Rating::Ok)
                {
                    *passed = plan::examine(run, cluster).await;
                }
            };
            let ((), packages, nodes) = tokio::join!(
                planning,
                packages::examine(cluster, &validation),
                examine_nodes(cluster, &validation.observed),
            );
            checks.extend(names);
            checks.push(packages);
            checks.extend(nodes);
        }
        Ok(Err(error)) => {
            let cause = cause::<cloudstack::Error>(&error);
            let explained = cause.and_then(|error| explain(error, client.endpoint()));
            let cure = explained.map(|explained| explained.help).or_else(|| help_of(&error));
            let name = if rejects_keys { "API keys" } else { "names and limits" };
            checks.push(Check::failed(name, messages(&error), cure.unwrap_or_default()));
        }
        Err(_) => {
            checks.push(Check::failed("names and limits", "the cloud answers too slowly", "try again later"))
        }
    }
    checks
}

async fn validate(cluster: &Cluster) -> miette::Result<Validation> {
    let client = match &cluster.spec().cloud.project {
        None => cluster.client.clone(),
        Some(project) => match in_project(&cluster.client, project).await? {
            Ok(client) => client,
            Err(problem) => return Ok(Validation { problems: vec![problem], ..Validation::default() }),
        },
    };
    Ok(cluster::inspection::validate(&client, &cluster.desired).await?)
}

/// Returns the names in a reply to `listApis`.
fn command_names(reply: &serde_json::Value) -> std::collections::BTreeSet<String> {
    let commands = reply["api"].as_array().into_iter().flatten();
    commands.filter_map(|command| command["name"].as_str()).map(str::to_owned).collect()
}

/// Connects to the nodes, and compares the address of this machine with `access.allow`.
async fn examine_nodes(cluster: &Cluster, observed: &Observed) -> Vec<Check> {
    const NAME: &str = "nodes";
    if let Err(simulated) = check_machines_are_real(observed) {
        return [NAME, "access.allow"].map(|name| Check::not_checked(name, simulated.to_string())).into();
    }
    let allow = &cluster.spec().access.allow;
    let deadline = Instant::now() + lengthened(NODES_TIMEOUT);
    let nodes = [cluster.spec().masters(), cluster.desired.agents(observed)].concat();
    let existing =
        nodes.into_iter().filter_map(|node| cluster.endpoint(observed, node).ok()).collect::<Vec<_>>();
    let mut checks = Vec::new();
    let mut seen = None;
    match cluster.nodes() {
        _ if existing.is_empty() => checks.push(Check::not_checked(NAME, "there is no cluster yet")),
        Err(_) => checks.push(Check::not_checked(NAME, "needs the private key")),
        Ok(ssh) => {
            let ssh = &ssh;
            let reach = |endpoint| async move {
                (ssh.reach(endpoint, deadline).await.map(drop), endpoint.node.name())
            };
            let (results, caller) = tokio::join!(
                stream::iter(&existing).map(reach).buffer_unordered(CONCURRENT_NODES).collect::<Vec<_>>(),
                cluster.caller_address(observed, deadline),
            );
            seen = caller;
            let failed =
                results.iter().filter_map(|(result, node)| Some((result.as_ref().err()?, node.clone())));
            let mut failed = failed.collect::<Vec<_>>();
            failed.sort_by(|(_, one), (_, other)| one.cmp(other));
            checks.push(match failed.first() {
                None => Check::ok(NAME, format!("all {} answer over SSH", existing.len())),
                Some((error, _)) => {
                    let names = failed.iter().map(|(_, node)| node.clone()).collect::<Vec<_>>();
                    let message = format!("{} of {} do not answer: {}; {error}", names.len(), existing.len(), listed(&names));
                    let cure = match names.len() == existing.len() {
                        true if error.is_slow() => SLOW_MACHINE_HELP,
                        true => "check `access.allow`, and whether the cluster's machines run (`mesostack plan`)",
                        false => "`mesostack plan` shows stopped machines; `mesostack replace NODE` replaces a broken one",
                    };
                    Check::failed(NAME, message, cure)
                }
            });
        }
    }
    let here = match seen {
        Some(address) => Some((address, Seen::ByMaster)),
        None => local_address(cluster, observed).await.map(|address| (address, Seen::Here)),
    };
    checks.push(match here {
        Some((address, seen)) => own_address(address, seen, allow),
        None => Check::not_checked("access.allow", "the address of this machine is not known"),
    });
    checks
}

/// Returns the address that this machine uses on the way to the cluster, or to the API. Nothing is sent.
async fn local_address(cluster: &Cluster, observed: &Observed) -> Option<std::net::Ipv4Addr> {
    let endpoint = cluster.client.endpoint();
    let target = match Entrance::of_clients(observed).first() {
        Some(address) => address.to_string(),
        None => endpoint.host_str()?.to_owned(),
    };
    let socket = UdpSocket::bind("0.0.0.0:0").await.ok()?;
    timeout(lengthened(SERVER_TIMEOUT), socket.connect((target, endpoint.port_or_known_default()?)))
        .await
        .ok()?
        .ok()?;
    match socket.local_addr().ok()?.ip() {
        IpAddr::V4(address) => Some(address),
        IpAddr::V6(_) => None,
    }
}

/// Returns the advice in an error or in its first problem.
fn help_of(error: &miette::Report) -> Option<String> {
    let first = || error.related()?.find_map(|problem| Some(problem.help()?.to_string()));
    error.help().map(|help| help.to_string()).or_else(first)
}

fn text(checks: &[Check]) -> String {
    let width = |cell: fn(&Check) -> usize| checks.iter().map(cell).max().unwrap_or_default();
    let outcome = width(|check| check.outcome.word().len());
    let name = width(|check| check.name.len());
    let mut text = String::new();
    for check in checks {
        let _ = writeln!(text, "{:outcome$}  {:name$}  {}", check.outcome.word(), check.name, check.message);
        if let Some(cure) = check.cure.as_ref().filter(|cure| !cure.is_empty()) {
            let _ = writeln!(text, "{:outcome$}  {:name$}  > {cure}", "", "");
        }
    }
    text
}
