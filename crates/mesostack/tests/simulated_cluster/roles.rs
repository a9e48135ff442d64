//! Marathon's applications follow its role.

use std::{collections::BTreeMap, sync::MutexGuard, time::Duration};

use mesostack_cluster::{RequestedChanges, planner::plan};
use mesostack_node::{Configuration, NodeEndpoint, StoredRoles};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::{
    request::Request,
    runs::inspect,
    test_cluster::{TestCluster, file},
};

/// The roles of the simulated Marathon and of its applications.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roles {
    /// The role on each master. The first one leads.
    masters: BTreeMap<u16, String>,
    /// The user of the tasks. It is `None` in a cluster of an earlier release, whose tasks run as root.
    pub(crate) user: Option<String>,
    apps: Vec<Value>,
    pods: Vec<Value>,
    /// The number of requests that have changed applications.
    requests: usize,
}

impl Roles {
    pub(crate) fn configure(&mut self, at: &NodeEndpoint, configuration: &Configuration) {
        let lines = configuration.files.iter().flat_map(|file| file.contents.lines());
        let value = |start: &str| lines.clone().find_map(|line| line.strip_prefix(start));
        self.user = value("MARATHON_MESOS_USER=").map(str::to_owned).or(self.user.take());
        let role = value("MARATHON_MESOS_ROLE=");
        self.masters.insert(at.node.number, role.unwrap_or("*").to_owned());
    }

    pub(crate) fn stored(&self) -> StoredRoles {
        StoredRoles {
            role: self.masters.values().next().cloned(),
            apps: self.apps.clone(),
            pods: self.pods.clone(),
        }
    }

    /// Changes applications. Panics where a real Marathon would refuse.
    pub(crate) fn update(&mut self, updates: &[Value]) {
        for update in updates {
            let app = self.apps.iter_mut().find(|app| app["id"] == update["id"]).expect("an application");
            app["role"] = update["role"].clone();
        }
        assert!(self.accepts_changes(), "{self:?}");
        self.requests += 1;
    }

    fn accepts_changes(&self) -> bool {
        self.apps.iter().chain(&self.pods).all(|one| one["role"] == self.masters[&1])
    }
}

impl TestCluster {
    async fn with_two_applications() -> Self {
        let cluster = Self::new().await;
        cluster.apply(file(3, 1)).await;
        cluster.roles().apps =
            vec![json!({ "id": "/web", "role": "*" }), json!({ "id": "/worker", "role": "*" })];
        cluster
    }

    fn roles(&self) -> MutexGuard<'_, Roles> {
        self.nodes.roles.lock().expect("no panic")
    }
}

fn file_with_role() -> String {
    file(3, 1) + "[tasks]\nrole = \"apps\"\n"
}

#[tokio::test(start_paused = true)]
async fn applications_move_to_a_new_role_and_back() {
    let cluster = TestCluster::with_two_applications().await;
    let replacement = Request::replacing(file_with_role(), "master-1");
    for (request, change) in [(replacement, "from * to apps"), (file(3, 1).into(), "from apps to *")] {
        let (plan, ..) = cluster.inspected(&request).await;
        let line =
            format!("  ~ Marathon's role changes {change}; these applications restart: /web, /worker\n");
        assert!(plan.to_string().contains(&line), "{plan}");
        cluster.apply(request).await;
        assert!(cluster.roles().accepts_changes());
    }
    assert_eq!(cluster.roles().requests, 2);
}

#[tokio::test(start_paused = true)]
async fn a_killed_change_of_the_role_is_finished_or_taken_back_by_the_next_run() {
    let before = TestCluster::with_two_applications().await;
    let mut refusing = 0;
    for (seconds, next) in (1..).step_by(3).zip([file_with_role(), file(3, 1)].into_iter().cycle()) {
        let cluster = before.fork().await;
        let ended = timeout(Duration::from_secs(seconds), Box::pin(cluster.apply(file_with_role()))).await;
        refusing += usize::from(!cluster.roles().accepts_changes());
        Box::pin(cluster.apply(next)).await;
        assert!(cluster.roles().accepts_changes(), "killed after {seconds} s");
        if ended.is_ok() {
            break;
        }
    }
    assert!(refusing > 0, "no run was killed between the change of the role and the move");
}

#[tokio::test(start_paused = true)]
async fn a_pod_is_an_obstacle() {
    let cluster = TestCluster::with_two_applications().await;
    cluster.roles().pods.push(json!({ "id": "/pod", "role": "*" }));
    let (plan, ..) = cluster.inspected(file_with_role()).await;
    assert!(
        plan.is_empty() && plan.obstacles()[0].message.ends_with("the pod /pod has the role *"),
        "{plan}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_repair_does_not_give_one_master_another_role() {
    let cluster = TestCluster::with_two_applications().await;
    let (_, desired, observed) = cluster.plan(&cluster.client(), file_with_role()).await;
    let master = || ["master-2".parse().expect("a node's name")].into();
    let changes = RequestedChanges { replace: master(), only: Some(master()), ..RequestedChanges::default() };
    let desired = desired.with_changes(changes);
    let mut repair = plan(&desired, &observed);
    inspect(&mut repair, &desired, &observed, &*cluster.nodes).await;
    assert_eq!(repair.obstacles()[0].message, "Marathon has the role *, but the file says apps");
}

#[tokio::test(start_paused = true)]
async fn another_user_than_marathon_has_registered_with_is_an_obstacle() {
    let cluster = TestCluster::with_two_applications().await;
    let (plan, ..) = cluster.inspected(file(3, 1) + "[tasks]\nuser = 'root'\n").await;
    let help = plan.obstacles()[0].help.clone().unwrap_or_default();
    assert!(plan.is_empty() && help.starts_with("write `user = \"nobody\"` in [tasks]"), "{plan}{help}");
}
