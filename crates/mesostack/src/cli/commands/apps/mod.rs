//! `mesostack apps` and its subcommands.

mod change;
mod exec;
pub(super) mod failed_task;
mod ingress;
mod job;
mod list;
mod login;
mod logs;
mod new_agents;
pub(super) mod open;
mod schedules;
mod show;
mod snapshots;
mod task_choice;
mod top;
mod volumes;

use std::{net::Ipv4Addr, path::Path, time::Duration};

use mesos::RunSpec;
use mesostack_apps::{
    Activity, Client, DefinitionFiles, FileError, GatewayLogin, Job, PlannedCalls, Task, Variables,
};
use mesostack_cluster::{Entrance, Observed};
use serde_json::json;

use self::{
    change::Allowed,
    login::{GivenLogin, addresses_of},
};
use crate::cli::{
    arguments::{Apps, FileSource},
    cluster::Cluster,
    run::Run,
    terminal::report::UserError,
    usage::exit::Exit,
};

/// Time limit for the cloud and the masters together.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A cluster whose Marathon answers.
struct Opened {
    client: Client,
    /// The cluster's name, or its address for a login.
    name: String,
    public_address: Ipv4Addr,
    has_ingress: bool,
    /// The cluster as an operator knows it. A login has only the gateways.
    of_operator: Option<ObservedCluster>,
}

/// The file of a cluster, with its resources in the cloud.
struct ObservedCluster {
    cluster: Cluster,
    observed: Observed,
}

pub(super) async fn apps(
    run: &Run,
    login_file: Option<&Path>,
    command: Option<Apps>,
) -> miette::Result<Exit> {
    let command = command.unwrap_or(Apps::List);
    let files = read_files(&command)?;
    for warning in &files.warnings {
        run.warn(warning.clone());
    }
    let opening = open_target(run, login::given(run, login_file)?, matches!(command, Apps::Exec { .. }));
    let mut opened = run.within(TIMEOUT, Box::pin(opening)).await?;
    let client = &opened.client;
    let find = async |id: &str| run.within(TIMEOUT, client.find(id)).await;
    let options = match command {
        Apps::List => return list::list(run, &opened).await,
        Apps::Show { id, yaml: true, .. } => return show::show_yaml(run, client, &find(&id).await?).await,
        Apps::Show { id, definition: true, .. } => {
            return show::show_definition(run, client, &find(&id).await?).await;
        }
        Apps::Show { id, .. } => return show::show(run, &opened, &find(&id).await?).await,
        Apps::Logs(arguments) => {
            let of = find(&arguments.id).await?;
            return logs::logs(run, &mut opened.client, &of, &arguments).await;
        }
        Apps::Run { id, command, .. } => {
            let job = Job::new(&files.definitions, id.as_deref(), &command, job::time_limit(run))?;
            let ended = job::run_job(run, &mut opened.client, job).await;
            return ended.map_err(|error| files.with_line_of_job(error, id.as_deref()));
        }
        Apps::Start { id } => {
            let of = find(&id).await?;
            return schedules::start(run, &mut opened.client, &of).await;
        }
        Apps::Top { id } => return top::top(run, client, id.as_deref()).await,
        Apps::Exec { id, task, command } => {
            return exec::exec(run, &opened, &find(&id).await?, task.as_deref(), command).await;
        }
        Apps::Remove { ids, framework: true, options, .. } => {
            return change::end_frameworks(run, client, &ids, options).await;
        }
        Apps::Remove { options, .. }
        | Apps::Deploy { options, .. }
        | Apps::Scale { options, .. }
        | Apps::Pause { options, .. }
        | Apps::Resume { options, .. }
        | Apps::Restart { options, .. }
        | Apps::Rollback { options, .. } => options,
    };
    let plan = async |Opened { client, has_ingress, .. }: &Opened| -> miette::Result<PlannedCalls> {
        let planned = match &command {
            Apps::Remove { ids, .. } => client.plan_removal(ids).await,
            Apps::Scale { id, instances, .. } => {
                client.plan_scaling(&client.find(id).await?, *instances).await
            }
            Apps::Pause { id, .. } => client.plan_activity(&client.find(id).await?, Activity::Paused).await,
            Apps::Resume { id, .. } => client.plan_activity(&client.find(id).await?, Activity::Active).await,
            Apps::Restart { id, .. } => client.plan_restart(&client.find(id).await?).await,
            Apps::Rollback { id, to, .. } => {
                client.plan_rollback(&client.find(id).await?, to.as_deref()).await
            }
            _ => client.plan_deployment(files.definitions.clone(), *has_ingress).await,
        };
        let mut planned = planned.map_err(|error| files.with_line(error))?;
        client.check(&planned, options.force).await.map_err(|error| files.with_line(error))?;
        client.plan_volumes(&mut planned).await?;
        Ok(planned)
    };
    let ids = match &command {
        Apps::Scale { id, .. } | Apps::Restart { id, .. } | Apps::Rollback { id, .. } => vec![id.clone()],
        _ => files.definitions.iter().map(|definition| definition.id.clone()).collect(),
    };
    let destroy_volumes = matches!(
        command,
        Apps::Remove { destroy_volumes: true, .. } | Apps::Deploy { destroy_volumes: true, .. }
    );
    if !ids.is_empty()
        && !volumes::await_earlier(run, &mut opened.client, &ids, options, destroy_volumes).await?
    {
        return Ok(run.unconfirmed());
    }
    let rolls_back = matches!(command, Apps::Deploy { rollback_on_failure: true, .. });
    change::carry_out(run, &mut opened, plan, options, Allowed { destroy_volumes, rolls_back }).await
}

fn read_files(command: &Apps) -> Result<DefinitionFiles, FileError> {
    let (paths, options) = match command {
        Apps::Deploy { files, variables, .. } => (&files[..], variables),
        Apps::Run { definition, variables, .. } => (std::slice::from_ref(definition), variables),
        _ => return Ok(DefinitionFiles::default()),
    };
    DefinitionFiles::read(paths, &Variables::read(&options.variable_files, &options.assignments)?)
}

/// Connects with the login of the option. Without a mesostack.toml, the login of the variables counts too.
pub(super) async fn client_of_login(run: &Run, login_file: Option<&Path>) -> miette::Result<Option<Client>> {
    if login_file.is_none() && !run.lacks_default_file() {
        return Ok(None);
    }
    let Some(given) = login::given(run, login_file)? else { return Ok(None) };
    let opened = run.within(TIMEOUT, Box::pin(open_target(run, Some(given), false))).await?;
    Ok(Some(opened.client))
}

/// Connects to the cluster of a login, or else to that of the file. A command that enters a task needs SSH, and so the file,
/// unless the login is a team's.
async fn open_target(run: &Run, given: Option<GivenLogin>, enters_task: bool) -> miette::Result<Opened> {
    let Some(given) = given else { return open(run).await };
    let of_team = if enters_task { client_of_team(run, &given.login).await? } else { None };
    let needs_ssh = enters_task && of_team.is_none();
    if !needs_ssh && !given.competes_with_file(run) {
        return log_in(run, &given.login, of_team).await;
    }
    if needs_ssh && run.lacks_default_file() {
        return Err(needs_operator().into());
    }
    // The file's cluster is the target only if the comparison says so.
    let comparing = &Run { names_target: false, ..run.clone() };
    let (cluster, observed) = match Cluster::open_existing(comparing).await {
        Err(error) if run.stop.is_cancelled() => return Err(error),
        // A job that only reads can have the variable for other commands, and no API keys.
        Err(error) if !run.has_target && run.options.file_source == FileSource::Variable => {
            run.warn(format!(
                "the login is used, since the cluster of {} is not known: {error}",
                run.options.file.display()
            ));
            return log_in(run, &given.login, of_team).await;
        }
        Err(error) => return Err(given.conflict(run, &format!("may name another one: {error}")).into()),
        Ok(found) => found,
    };
    given.check_cluster(run, &cluster, &observed).await?;
    if !needs_ssh {
        return log_in(run, &given.login, of_team).await;
    }
    run.note_target(&format!("cluster {} at {}", cluster.desired.cluster(), given.login.host()));
    connect(cluster, observed).await
}

async fn open(run: &Run) -> miette::Result<Opened> {
    let (cluster, observed) = Cluster::open_existing(run).await?;
    connect(cluster, observed).await
}

async fn connect(cluster: Cluster, observed: Observed) -> miette::Result<Opened> {
    let masters = cluster.inventory(&observed).masters()?;
    let public_address = Entrance::of_clients(&observed).first().copied().unwrap_or(Ipv4Addr::UNSPECIFIED);
    let client = Client::connect(cluster.nodes()?, masters).await?;
    let name = cluster.desired.cluster().to_owned();
    let has_ingress = cluster.spec().ingress.is_some();
    Ok(Opened {
        client,
        name,
        public_address,
        has_ingress,
        of_operator: Some(ObservedCluster { cluster, observed }),
    })
}

/// Logs in, unless there is a `client` with that login already.
async fn log_in(run: &Run, login: &GatewayLogin, client: Option<Client>) -> miette::Result<Opened> {
    run.note_target(&format!("the cluster at {}", login.host()));
    let client = match client {
        Some(client) => client,
        None => Client::log_in(login).await?,
    };
    let public_address = addresses_of(login).await.first().copied().unwrap_or(Ipv4Addr::UNSPECIFIED);
    let has_ingress = client.routes().await.is_some();
    Ok(Opened { client, name: login.host().to_owned(), public_address, has_ingress, of_operator: None })
}

/// Returns a client if the login is a team's. An operator with the file does not depend on a login that works.
async fn client_of_team(run: &Run, login: &GatewayLogin) -> miette::Result<Option<Client>> {
    let asking = async {
        let client = Client::log_in(login).await?;
        Ok(client.is_of_team().await?.then_some(client))
    };
    let answer = asking.await;
    if run.lacks_default_file() { answer } else { Ok(answer.unwrap_or_default()) }
}

fn needs_operator() -> UserError {
    let help =
        "an operator can run the command in a folder with mesostack.toml, or give the login's group limits";
    UserError::new("without the login of a team, the way into a task needs SSH", help)
}

/// Lists the tasks of an application or a pod, or those with this text in their names. Names the agents that do not answer.
async fn tasks(run: &Run, client: &Client, of: &RunSpec, name: Option<&str>) -> miette::Result<Vec<Task>> {
    let (mut tasks, silent) = run.within(TIMEOUT, client.tasks(of)).await?;
    note_silent_agents(run, &silent);
    tasks.retain(|task| name.is_none_or(|name| task.is_called(name)));
    Ok(tasks)
}

/// Prints the reason for which a change still waits.
fn print_deploying(run: &Run, line: &str) -> miette::Result<()> {
    run.print_event("deploying", &json!({ "message": line }), || line.to_owned())
}

fn note_silent_agents(run: &Run, silent: &[String]) {
    if !silent.is_empty() {
        run.print_note(&format!(
            "these agents do not answer, so their tasks are missing: {}",
            silent.join(", ")
        ));
    }
}

/// Returns the error for an application or a pod without a task of this kind.
fn no_task(of: &RunSpec, kind: &str, name: Option<&str>) -> UserError {
    let named = name.map(|name| format!(" with `{name}` in its name")).unwrap_or_default();
    let help = format!("`mesostack apps show {}` lists its tasks, and says why they do not start", of.id);
    UserError::new(format!("{} has no {kind}{named}", of.id), help)
}
