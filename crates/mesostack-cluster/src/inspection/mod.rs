//! The part of a plan that only the running cluster knows: its effects on persistent volumes and applications. These
//! effects decide how many machines the command needs, so the last check of the account's limits is here too.

mod instances;
pub(crate) mod validation;

use cloudstack::{
    Client,
    resource::{ListCapabilities, ListProjects, ListZones},
};
use futures::try_join;
use mesos::FrameworkInfo;
use mesostack_config::{Role, Spec};
use mesostack_node::{DEFAULT_ROLE, Nodes, RoleChange, RoleConflict, marathon_role, marathon_user};

use crate::{
    desired::{Desired, WantedMachine},
    discovery::{Error, MachineRows},
    inspection::instances::inspect_service,
    plan::Plan,
    planner::{limits, machine_differences, new_id_reason},
    state::{Observed, Obstacle},
    steps::Action,
    storage::{lost_disks::LostDisk, volumes::VolumeSearch},
};

/// Asks the nodes about the effects of a plan, and adds them to it. Nothing can be checked without `nodes`.
///
/// `later` has the machines that the command replaces after the plan. Nodes are asked only if the plan can have such effects.
pub async fn inspect(
    plan: &mut Plan,
    (desired, observed): (&Desired, &Observed),
    nodes: Option<&dyn Nodes>,
    later: &[String],
) {
    if let Some(nodes) = nodes {
        name_lost_volumes(plan, &LostDisk::find_all(desired, observed, nodes).await);
    }
    if !plan.obstacles.is_empty() {
        return;
    }
    let mut host_names = machines_losing_volumes(plan, desired, observed);
    host_names.extend(later.iter().map(String::as_str));
    host_names.retain(|name| {
        !desired.has_volumes_on_data_disk(name, observed) || deletes_data_disk(plan, observed, name)
    });
    host_names.sort_unstable();
    host_names.dedup();
    let mut found = VolumeSearch::new(desired, observed, nodes).on(host_names).await;
    // A broken cluster can be destroyed. The volumes of a stopped cluster are expected back, and so keep their guard.
    if observed.stopped_since().is_none()
        && plan.steps.iter().any(|step| matches!(step.action, Action::Destroy(_)))
    {
        found.loss.unchecked_agents.clear();
    }
    plan.volume_loss = found.loss;
    plan.remarks.extend(found.remark);
    if let Some(nodes) = nodes.filter(|_| configures_marathon(plan, desired, observed, later)) {
        let frameworks = nodes.frameworks(&desired.running_masters(observed)).await.unwrap_or_default();
        plan.obstacles.extend(user_obstacle(&desired.spec, &frameworks));
        add_role_change(plan, (desired, observed), nodes).await;
    }
    if let Some(nodes) = nodes {
        inspect_service(plan, (desired, observed), nodes, later).await;
    }
    if !plan.obstacles.is_empty() {
        plan.steps.clear();
    }
}

/// Adds the obstacles of the account's limits for a whole command, after [`inspect`] has chosen the extra agents. Without an
/// obstacle, adds the ways in which the new machines differ from the machines that they replace.
///
/// A plan knows neither the machines `later`, nor whether the account may expunge. Makes calls only if machines are created.
pub async fn inspect_limits(
    client: &Client,
    plan: &mut Plan,
    (desired, observed): (&Desired, &mut Observed),
    later: &[String],
) -> Result<(), Error> {
    let created = plan.steps.iter().filter(|step| step.action.creates_machine());
    let created = created.filter_map(|step| step.action.host_name()).map(str::to_owned).collect::<Vec<_>>();
    let replaces = !later.is_empty() || created.iter().any(|name| observed.counted_machine(name).is_some());
    let is_refused = plan.obstacles.iter().any(|obstacle| obstacle.is_limit) && observed.network.is_some();
    if !replaces && !is_refused && plan.service.extra_agents.is_empty() {
        return Ok(());
    }
    let capabilities = ListCapabilities::new();
    let zones = ListZones::new();
    let project = async {
        let Some(id) = client.project() else { return Ok(None) };
        Ok(client.list(&ListProjects::new().id(id).details("min")).await?.pop())
    };
    let (capabilities, zones, project, ()) =
        try_join!(client.call(&capabilities), client.list(&zones), project, observed.read_limits(client))?;
    let machines = (later, plan.service.extra_agents.as_slice());
    let mut found =
        limits::of_command((desired, observed), machines, capabilities.allow_user_expunge_recover_vm);
    // Users do not see a disabled zone, and can create no machine in it.
    let zone = observed.catalogue.zone.as_ref().filter(|own| zones.iter().all(|zone| zone.id != own.id));
    found.extend(zone.map(|zone| {
        let message = format!("the zone {} is disabled, so no machine can be created", zone.name);
        Obstacle::new("cloud.zone", message).with_help("ask the cloud's administrator to enable the zone")
    }));
    found.extend(project.filter(|project| project.state == "Suspended").map(|project| {
        let message = format!("the project {} is suspended, so no machine can be created", project.name);
        Obstacle::new("cloud.project", message)
            .with_help("ask the project's administrator to activate the project")
    }));
    if !found.is_empty() {
        plan.obstacles.retain(|obstacle| !obstacle.is_limit && !found.contains(obstacle));
        plan.obstacles.extend(found);
        plan.steps.clear();
    }
    if let Some(network) = observed.network.as_ref().filter(|_| replaces && plan.obstacles.is_empty()) {
        let rows = MachineRows::read(client, network).await?;
        let may_expunge = capabilities.allow_user_expunge_recover_vm;
        plan.remarks.extend(machine_differences::remarks(
            (desired, observed),
            (&created, later),
            &rows,
            may_expunge,
        ));
    }
    Ok(())
}

/// Adds the applications to each text of the plan that ends with the loss of their disk.
fn name_lost_volumes(plan: &mut Plan, lost: &[LostDisk]) {
    let messages = plan.obstacles.iter_mut().map(|obstacle| &mut obstacle.message);
    for text in messages.chain(plan.drift.iter_mut().map(|drift| &mut drift.what)).chain(&mut plan.remarks) {
        let longer = lost
            .iter()
            .find_map(|disk| Some(text.strip_suffix(&disk.loss_in_cloud())?.to_owned() + &disk.loss()));
        *text = longer.unwrap_or(std::mem::take(text));
    }
}

/// Returns true if the command configures masters of a cluster that serves.
fn configures_marathon(plan: &Plan, desired: &Desired, observed: &Observed, later: &[String]) -> bool {
    let configured = plan.steps.iter().filter_map(|step| match &step.action {
        Action::MarkSetUp(step) => Some(&step.host_names),
        _ => None,
    });
    let is_master = |name: &String| desired.masters().any(|master| master.host_name == *name);
    let serves = |master: &WantedMachine| {
        observed.runs(&master.host_name) && !observed.lacks_set_up(Role::Master, &master.host_name)
    };
    configured.flatten().chain(later).any(is_master) && desired.masters().any(serves)
}

/// Refuses another user than Marathon has registered with. Mesos rejects it, and Marathon then exits at each start.
fn user_obstacle(spec: &Spec, frameworks: &[FrameworkInfo]) -> Option<Obstacle> {
    let flags = &spec.program_flags.marathon;
    let wanted = marathon_user(spec);
    let name = flags.text("framework_name").unwrap_or("marathon");
    // Mesos can still list the framework of a Marathon whose data was lost.
    let users =
        frameworks.iter().filter(|one| one.name == name).map(|one| one.user.as_str()).collect::<Vec<_>>();
    let user = users.first().filter(|_| !users.contains(&wanted))?;
    let (section, key) = if spec.tasks.is_some() && flags.text("mesos_user").is_none() {
        ("tasks", "user")
    } else {
        ("marathon", "mesos_user")
    };
    let message = format!(
        "Marathon's tasks run as {user}, and Mesos does not let a framework change its user to {wanted}"
    );
    let help = format!(
        "write `{key} = {user:?}` in [{section}]. An application can name another `user`; another default needs a new cluster, \
         to which `mesostack restore --apps-only` brings the applications"
    );
    Some(Obstacle::new(&format!("{section}.{key}"), message).with_help(help))
}

/// Adds the change of Marathon's role to the plan, or the obstacle to it.
async fn add_role_change(plan: &mut Plan, (desired, observed): (&Desired, &Observed), nodes: &dyn Nodes) {
    let role = marathon_role(&desired.spec);
    let Ok(stored) = nodes.stored_roles(&desired.running_masters(observed)).await else {
        let remark = format!(
            "Marathon does not answer: applications directly under / restart unless they have the role {role}"
        );
        if role != DEFAULT_ROLE {
            plan.remarks.push(remark);
        }
        return;
    };
    let Some(change) = RoleChange::of(&stored, role) else { return };
    let (message, help) = match (&desired.changes.only, change.check()) {
        (Some(_), _) if change.from == role => return,
        // The masters would have different roles, and Marathon would refuse all changes after its next election.
        (Some(_), _) => (
            format!("Marathon has the role {}, but the file says {role}", change.from),
            "`mesostack apply` changes the role, and repairs the master",
        ),
        (None, Err(conflict)) => (conflict.to_string(), RoleConflict::HELP),
        (None, Ok(())) => {
            plan.role_change = Some(change);
            return;
        }
    };
    let is_flag = desired.spec.program_flags.marathon.text("mesos_role").is_some();
    let path = if is_flag { "marathon.mesos_role" } else { "tasks.role" };
    plan.obstacles.push(Obstacle::new(path, message).with_help(help));
}

/// Returns true if the plan deletes the data disk that the agent mounts.
fn deletes_data_disk(plan: &Plan, observed: &Observed, host_name: &str) -> bool {
    observed.mounted_data_disk(host_name).is_some_and(|disk| {
        let mut actions = plan.steps.iter().map(|step| &step.action);
        actions.any(|action| matches!(action, Action::DeleteDataDisk(step) if step.disk == disk.reference))
    })
}

/// Lists the machines that the plan destroys, and the agents that get a new id. Marathon gives up the volumes of the old id.
fn machines_losing_volumes<'a>(plan: &'a Plan, desired: &Desired, observed: &Observed) -> Vec<&'a str> {
    let actions = plan.steps.iter().map(|step| &step.action);
    let losing = actions.filter(|action| match action {
        Action::Discard(_) | Action::Destroy(_) => true,
        Action::SetUp(step) => !step.fresh && new_id_reason(desired, observed, &step.node).is_some(),
        _ => false,
    });
    losing.filter_map(Action::host_name).collect()
}
