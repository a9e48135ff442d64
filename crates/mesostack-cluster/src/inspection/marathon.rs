//! The changes of Marathon's user and role that a new configuration of the masters would make.

use mesos::FrameworkInfo;
use mesostack_config::{Role, Spec};
use mesostack_node::{
    RoleChange, RoleConflict, has_role, marathon_role, marathon_user,
    nodes::{MarathonRoles, Nodes},
};

use crate::{
    desired::{Desired, WantedMachine},
    plan::{Plan, Remark},
    state::{Observed, Obstacle},
    steps::Action,
};

/// Adds the changes of the role and of the teams, and the obstacles, to the plan, if the command configures Marathon.
pub(super) async fn inspect(
    plan: &mut Plan,
    desired: &Desired,
    observed: &Observed,
    nodes: &dyn Nodes,
    later: &[String],
) {
    if !configures_marathon(plan, desired, observed, later) {
        return;
    }
    let frameworks = nodes.frameworks(&desired.running_masters(observed)).await.unwrap_or_default();
    plan.add_obstacles(user_obstacle(&desired.clone().with_safe_defaults(observed).spec, &frameworks));
    add_role_change(plan, desired, observed, nodes).await;
    super::teams::inspect(plan, desired, observed, nodes).await;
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
    let users = frameworks
        .iter()
        .filter(|framework| framework.name == name)
        .map(|framework| framework.user.as_str())
        .collect::<Vec<_>>();
    if users.contains(&wanted) {
        return None;
    }
    let user = users.first()?;
    let obstacle = if spec.tasks.is_some() && flags.text("mesos_user").is_none() {
        MarathonObstacle::OtherUser { user, wanted, section: "tasks", key: "user" }
    } else {
        MarathonObstacle::OtherUser { user, wanted, section: "marathon", key: "mesos_user" }
    };
    Some(obstacle.into())
}

/// Adds the change of Marathon's role to the plan, or the obstacle to it.
async fn add_role_change(plan: &mut Plan, desired: &Desired, observed: &Observed, nodes: &dyn MarathonRoles) {
    let role = marathon_role(&desired.spec);
    let Ok(stored) = nodes.stored_roles(&desired.running_masters(observed)).await else {
        if has_role(&desired.spec) {
            plan.add_remark(Remark::UnknownRoles { role: role.to_owned() });
        }
        return;
    };
    let Some(change) = RoleChange::of(&stored, role) else { return };
    let is_flag = desired.spec.program_flags.marathon.text("mesos_role").is_some();
    let path = if is_flag { "marathon.mesos_role" } else { "tasks.role" };
    if desired.changes.only.is_some() {
        // The masters would have different roles, and Marathon would refuse all changes after its next election.
        if change.from != role {
            plan.add_obstacle(MarathonObstacle::OtherRoleInRepair { path, present: &change.from, role });
        }
        return;
    }
    match change.check() {
        Ok(()) => plan.role_change = Some(change),
        Err(conflict) => plan.add_obstacle(MarathonObstacle::ConflictingRoles { path, conflict }),
    }
}

/// A configuration with which Marathon would not work.
#[derive(Debug, thiserror::Error)]
enum MarathonObstacle<'a> {
    #[error("Marathon's tasks run as {user}, and Mesos does not let a framework change its user to {wanted}")]
    OtherUser { user: &'a str, wanted: &'a str, section: &'a str, key: &'a str },
    #[error("Marathon has the role {present}, but the file says {role}")]
    OtherRoleInRepair { path: &'a str, present: &'a str, role: &'a str },
    #[error("{conflict}")]
    ConflictingRoles { path: &'a str, conflict: RoleConflict },
}

impl From<MarathonObstacle<'_>> for Obstacle {
    fn from(obstacle: MarathonObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            MarathonObstacle::OtherUser { user, section, key, .. } => Self::new(
                &format!("{section}.{key}"),
                message,
            )
            .with_help(format!(
                "write `{key} = {user:?}` in [{section}]. An application can name another `user`; another \
                 default needs a new cluster, to which `mesostack restore --apps-only` brings the \
                 applications"
            )),
            MarathonObstacle::OtherRoleInRepair { path, .. } => Self::new(path, message)
                .with_help("`mesostack apply` changes the role, and repairs the master"),
            MarathonObstacle::ConflictingRoles { path, .. } => {
                Self::new(path, message).with_help(RoleConflict::HELP)
            }
        }
    }
}
