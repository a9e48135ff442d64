//! Unsafe conditions that the file does not name: a new cluster is refused, and an existing cluster keeps working.

use cloudstack::{
    TagList,
    resource::{DeleteTags, ListSnapshotPolicies},
};
use devcloud::{Limits, ZoneConfig};
use mesostack_cluster::{OpenChoice, Plan};
use mesostack_config::{Measures, SafeDefault, Spec};
use mesostack_node::{marathon_user, protection::LoginKind, volume_placement::ClosedAgents};
use mesostack_operations::{
    backup_keys::default_recipients,
    commands::{
        logins::{LoginChange, change_logins},
        protect::Change,
        revoke::revoke,
    },
};

use crate::{
    command::TestCommand,
    crashes::operations::kill_operation,
    data_disks::file_with_disks,
    operators::{file_with, new_key},
    request::Request,
    runs::{apply_or_replace, preview},
    shared_network::Filtering,
    test_cluster::{TestCluster, file, stock_settings},
    upgrade::OPTIONS,
};

const HTTP: &str = "http://zone.invalid/client/api";
const OPEN: &str = "[security]\ntls = false\npassword = false\nauthentication = false\nfirewall = false\n";

pub(crate) fn accepting(file: &str, risk: &str) -> String {
    format!("risks.{risk} = true\n{file}")
}

impl TestCluster {
    pub(crate) async fn plan_of_apply(&self, file: &str) -> Plan {
        let command = TestCommand::of(self);
        let operation = command.operation(self, self.client(), file);
        Box::pin(preview(&operation)).await.expect("a plan").plan().clone()
    }

    /// Runs `apply`, and returns the choices that stay open.
    pub(crate) async fn open_after_apply(&self, file: &str) -> miette::Result<Vec<OpenChoice>> {
        let command = TestCommand::of(self);
        let operation = command.operation(self, self.client(), file);
        let outcome = Box::pin(apply_or_replace(&operation)).await?.expect("a confirmation");
        Ok(outcome.planned.plan().open_choices().to_vec())
    }

    /// Checks that a new cluster needs the line of this risk, and that its removal blocks no work afterwards.
    async fn assert_needs_line(&self, file: impl Fn(u16, u16) -> String, risk: &str, choice: OpenChoice) {
        let obstacles = self.plan_of_apply(&file(1, 1)).await.obstacles();
        assert_eq!(obstacles, [choice.obstacle()]);
        assert!(obstacles[0].with_its_help().ends_with(&format!("write `{risk} = true` into [risks]")));
        assert!(self.open_after_apply(&file(1, 1)).await.is_err());
        assert_eq!(self.nodes.change_counts().len(), 0);

        assert_eq!(self.open_after_apply(&accepting(&file(1, 1), risk)).await.expect("a cluster"), []);

        assert_eq!(self.open_after_apply(&file(1, 2)).await.expect("a second agent"), [choice]);
        let plan = self.plan_of_apply(&file(1, 2)).await;
        assert!(
            plan.is_empty() && plan.to_string().ends_with("differs from the file, 1 open choice"),
            "{plan}"
        );
        let plan = self.plan_of_apply(&accepting(&file(1, 2), risk)).await;
        assert!(plan.to_string().ends_with("no changes"), "{plan}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_api_without_tls_needs_its_line() {
    let mut cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.api_url = HTTP.to_owned();
    cluster.assert_needs_line(file, "api_without_tls", OpenChoice::ApiWithoutTls).await;
}

#[tokio::test(start_paused = true)]
async fn a_shared_network_without_a_config_drive_needs_its_line_also_with_security_groups() {
    let file =
        |masters, agents| format!("[network]\nexisting = true\nname = 'shared'\n{}", file(masters, agents));
    for filtering in Filtering::BOTH {
        let cluster = TestCluster::for_operations(stock_settings()).await;
        cluster.add_shared_network(filtering).await;
        let choice = OpenChoice::ForgingNeighbours { network: "shared".to_owned() };
        cluster.assert_needs_line(file, "neighbours_can_pose_as_nodes", choice).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_user_of_tasks_with_the_rights_of_a_system_group_needs_its_line() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    let file = |masters, agents| {
        format!("risks.volumes_on_root_disks = true\n{}[tasks]\nusers = ['docker']\n", file(masters, agents))
    };
    let choice = OpenChoice::TaskUsersWithSystemRights { names: vec!["docker".to_owned()] };
    cluster.assert_needs_line(file, "task_users_with_system_rights", choice).await;
}

#[tokio::test(start_paused = true)]
async fn a_key_that_is_only_in_the_agent_needs_the_line_for_backups() {
    let mut cluster = TestCluster::for_operations(stock_settings()).await;
    cluster.key.is_only_in_agent = true;
    cluster.assert_needs_line(file, "unencrypted_backups", OpenChoice::NoKeyForBackups).await;

    // The colleague's key can be in an agent too, so only the own key is a reason to encrypt.
    let operators = format!(
        "[access.operators]
ada = '{}'
bob = '{}'
",
        cluster.key.public,
        new_key().public
    );
    let file = file(1, 2) + &operators;
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [OpenChoice::NoKeyForBackups]);
    for (is_only_in_agent, recipients) in [(true, 0), (false, 2)] {
        cluster.key.is_only_in_agent = is_only_in_agent;
        let (_, desired, observed) = cluster.plan(&cluster.client(), &file).await;
        assert_eq!(default_recipients(&desired, &observed).len(), recipients);
    }
}

#[tokio::test(start_paused = true)]
async fn other_protection_than_the_files_stays_open_until_one_of_both_ways_is_taken() {
    let cluster = TestCluster::running(&(file(1, 1) + OPEN)).await;
    assert_eq!(cluster.open_after_apply(&file(1, 2)).await.unwrap().len(), 1);
    let plan = cluster.plan_of_apply(&file(1, 2)).await.to_string();
    let lines = "write `tls = false`, `password = false`, `authentication = false`, `firewall = false` into [security]";
    assert!(plan.contains(lines) && !plan.contains("no changes"), "{plan}");
    assert_eq!(cluster.open_after_apply(&(file(1, 2) + OPEN)).await.unwrap(), []);

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file(1, 2), Change::ToFile).await;
    assert_eq!(cluster.open_after_apply(&file(1, 2)).await.unwrap(), []);

    let plan =
        cluster.plan_of_apply(&(file(1, 2) + "[security]\nencryption = true\nfirewall = false\n")).await;
    let text = plan.to_string();
    assert!(text.contains("write `encryption = false`, `firewall = true` into [security]"), "{text}");
    assert!(plan.leaves_differences());
}

impl TestCluster {
    /// Removes tags that the clusters of 0.1.8 lack, also from the record's copy.
    pub(crate) async fn forget_defaults(&self, defaults: impl IntoIterator<Item = SafeDefault>) {
        let keys = defaults.into_iter().map(|one| format!("mesostack.default.{}", one.name()));
        let tags = TagList::keys(Vec::from_iter(keys));
        let network = self.network().await.expect("a network").id;
        self.delete_tags(DeleteTags::new(vec![network], "Network").tags(tags)).await;
        self.delete_copy().await;
    }

    /// Returns the settings that the nodes get.
    pub(crate) async fn settings_of_nodes(&self, file: &str) -> Spec {
        let (_, desired, observed) = self.plan(&self.client(), file).await;
        desired.with_existing_agents(&observed).spec().clone()
    }

    /// Lists the numbers of snapshots that the cloud's policies keep.
    async fn kept_snapshots(&self) -> Vec<u32> {
        let policies = self.client().list(&ListSnapshotPolicies::new()).await.expect("a list");
        policies.iter().map(|policy| policy.max_snaps).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn an_older_cluster_keeps_root_and_only_its_new_applications_can_get_another_user() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    assert_eq!(marathon_user(&cluster.settings_of_nodes(&file(1, 1)).await), "nobody");

    cluster.forget_defaults([SafeDefault::UnprivilegedTasks]).await;
    cluster.nodes.roles.lock().unwrap().user = None;
    assert_eq!(
        cluster.open_after_apply(&file(1, 2)).await.unwrap(),
        [OpenChoice::TasksRunAsRoot { has_adopted_nodes: false }]
    );
    assert_eq!(marathon_user(&cluster.settings_of_nodes(&file(1, 2)).await), "root");
    let keeping = cluster.plan_of_apply(&(file(1, 2) + "[marathon]\nmesos_user = 'root'\n")).await;
    assert_eq!(keeping.open_choices(), []);

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file(1, 2), Change::ToFile).await;
    assert!(cluster.plan_of_apply(&file(1, 2)).await.to_string().ends_with("no changes"));
    let spec = cluster.settings_of_nodes(&file(1, 2)).await;
    assert_eq!(marathon_user(&spec), "root");
    assert!(spec.safe_defaults.contains(&SafeDefault::UnprivilegedNewApplications));
}

#[tokio::test(start_paused = true)]
async fn root_disks_of_an_older_cluster_stay_open_to_volumes_until_the_user_chooses() {
    let file = file(1, 1) + "[tasks]\n";
    let cluster = TestCluster::running(&file).await;
    assert_eq!(ClosedAgents::of(&cluster.settings_of_nodes(&file).await).groups, [None]);

    cluster.forget_defaults([SafeDefault::UnprivilegedTasks, SafeDefault::ClosedRootDisks]).await;
    let open = OpenChoice::OpenRootDisks { has_own_plugins: false };
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [open]);
    assert_eq!(ClosedAgents::of(&cluster.settings_of_nodes(&file).await).groups, []);
    assert_eq!(cluster.plan_of_apply(&accepting(&file, "volumes_on_root_disks")).await.open_choices(), []);
    let with_disks = cluster.plan_of_apply(&(file_with_disks(1) + "[tasks]\n")).await;
    assert_eq!(
        with_disks.open_choices(),
        [OpenChoice::MissingDataDisks { host_names: vec!["mesos-agent-1".into()], are_closed: false }]
    );

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file, Change::ToFile).await;
    assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"));
    assert_eq!(ClosedAgents::of(&cluster.settings_of_nodes(&file).await).groups, [None]);
}

#[tokio::test(start_paused = true)]
async fn agents_of_an_older_cluster_get_the_filter_only_on_request() {
    let file = file(1, 1);
    let cluster = TestCluster::running(&file).await;
    let closes = async |file: &str| cluster.settings_of_nodes(file).await.closes_mesos_ports(Measures::ALL);
    let accepted = accepting(&file, "tasks_can_command_mesos");
    assert!(closes(&file).await && !closes(&accepted).await);

    cluster.forget_defaults([SafeDefault::ClosedMesosPorts]).await;
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [OpenChoice::OpenMesosPorts]);
    assert!(!closes(&file).await);
    assert!(cluster.plan_of_apply(&accepted).await.to_string().ends_with("no changes"));

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file, Change::ToFile).await;
    assert!(closes(&file).await);
    assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"));
}

#[tokio::test(start_paused = true)]
async fn only_apply_ends_the_filter_and_only_secure_brings_it_back() {
    let file = file(3, 1);
    let cluster = TestCluster::running(&file).await;
    let outdated = accepting(&file, "tasks_can_command_mesos");
    let addition = LoginChange::Add("ann".parse().unwrap(), LoginKind::ReadOnly);
    // The second line changes no node of a cluster without logins.
    for risk in ["tasks_can_command_mesos", "read_only_logins_see_variables"] {
        let command = TestCommand::of(&cluster);
        let operation = command.operation(&cluster, cluster.client(), &accepting(&file, risk));
        let refusal = Box::pin(change_logins(&operation, &addition)).await.unwrap_err();
        assert!(refusal.to_string().contains(&format!("+ risks.{risk}")), "{refusal}");
    }
    assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"));

    assert_eq!(cluster.open_after_apply(&outdated).await.unwrap(), []);
    assert_eq!(cluster.open_after_apply(&file).await.unwrap(), [OpenChoice::OpenMesosPorts]);
}

#[tokio::test(start_paused = true)]
async fn a_killed_addition_of_the_filter_continues() {
    let file = file(1, 2);
    let prepared = TestCluster::running(&file).await;
    prepared.open_after_apply(&accepting(&file, "tasks_can_command_mesos")).await.unwrap();
    let run = async |cluster: &TestCluster, client| {
        cluster.protect(&TestCommand::of(cluster), client, &file, Change::ToFile).await;
    };
    let finish = async |cluster: &TestCluster, at: &str| {
        run(cluster, cluster.client()).await;
        assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"), "{at}");
    };
    kill_operation("apply --secure with the filter", &prepared, 20, &run, finish).await;
}

#[tokio::test(start_paused = true)]
async fn offered_ports_of_executors_need_their_line() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    let file = |masters, agents| file(masters, agents) + "[mesos.agent]\nresources = 'ports:[20000-63000]'\n";
    cluster.assert_needs_line(file, "tasks_can_command_executors", OpenChoice::OfferedExecutorPorts).await;
}

#[tokio::test(start_paused = true)]
async fn an_older_cluster_gets_the_filter_with_its_first_protection() {
    let cluster = TestCluster::running(&(file(1, 1) + OPEN)).await;
    cluster.forget_defaults([SafeDefault::ClosedMesosPorts]).await;
    assert_eq!(cluster.open_after_apply(&(file(1, 1) + OPEN)).await.unwrap(), []);
    assert_eq!(cluster.open_after_apply(&file(1, 1)).await.unwrap().len(), 1);

    cluster.protect(&TestCommand::of(&cluster), cluster.client(), &file(1, 1), Change::ToFile).await;
    assert!(cluster.settings_of_nodes(&file(1, 1)).await.closes_mesos_ports(Measures::ALL));
}

#[tokio::test(start_paused = true)]
async fn an_agent_stays_closed_to_volumes_until_it_has_its_new_disk() {
    let cluster = TestCluster::running(&(file(1, 2) + "[tasks]\n")).await;
    let with_disks = file_with_disks(2) + "[tasks]\n";
    for (replaced, closed) in
        [("agent-1", &["mesos-agent-1", "mesos-agent-2"][..]), ("agent-2", &["mesos-agent-2"])]
    {
        let host_names = Vec::from_iter(closed.iter().map(|name| (*name).to_owned()));
        let open = OpenChoice::MissingDataDisks { host_names, are_closed: true };
        assert_eq!(cluster.open_after_apply(&with_disks).await.unwrap(), [open]);
        let spec = cluster.settings_of_nodes(&with_disks).await;
        assert_eq!(ClosedAgents::of(&spec).host_names, closed);
        assert_eq!(ClosedAgents::of(&spec).groups, []);
        assert_eq!(spec.awaited_disks.are_all_disks, closed.len() == 2);
        cluster.apply(Request::replacing(with_disks.clone(), replaced)).await;
    }
    assert_eq!(cluster.open_after_apply(&with_disks).await.unwrap(), []);
    assert!(ClosedAgents::of(&cluster.settings_of_nodes(&with_disks).await).is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_gives_closed_agents_their_disks_with_snapshots_and_opens_them() {
    let tasks = "[tasks]\nlimits = false\ndocker = false\n";
    let cluster = TestCluster::with_upgrade_model(&(file(3, 2) + tasks)).await;
    let with_disks = file(3, 2) + "agent_data_disk = '10GB'\n" + tasks;
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.try_upgrade(cluster.client(), &with_disks, &OPTIONS).await.expect("an upgrade");
    assert_eq!(cluster.data_disks().await.len(), 2);
    let plan = cluster.plan_of_apply(&with_disks).await.to_string();
    assert!(plan.ends_with("no changes"), "{plan}");
}

#[tokio::test(start_paused = true)]
async fn the_first_disk_of_a_cluster_gets_the_default_snapshots_from_any_command() {
    let cluster = TestCluster::running(&file(1, 1)).await;
    cluster.apply(Request::replacing(file_with_disks(1), "agent-1")).await;
    assert_eq!(cluster.kept_snapshots().await, [3]);
}

#[tokio::test(start_paused = true)]
async fn only_apply_gives_existing_disks_the_default_snapshots() {
    let cluster = TestCluster::running(&(file_with_disks(1) + "[snapshots]\nweekly = 4\n")).await;
    cluster
        .protect(
            &TestCommand::of(&cluster),
            cluster.client(),
            &file_with_disks(1),
            Change::NewPasswords { all: false },
        )
        .await;
    assert_eq!(cluster.kept_snapshots().await, [4]);
    assert_eq!(cluster.open_after_apply(&file_with_disks(1)).await.unwrap(), []);
    assert_eq!(cluster.kept_snapshots().await, [3]);
}

#[tokio::test(start_paused = true)]
async fn the_removal_of_an_operator_is_an_open_choice_until_the_revocation() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    let alone = file_with(1, &[("ada", &cluster.key)]);
    let team = file_with(1, &[("ada", &cluster.key), ("bob", &new_key())]);
    cluster.apply(&team).await;
    // Nobody leaves if an operator gets another key or another name.
    let bob = new_key();
    for name in ["bob", "robert"] {
        let changed = file_with(1, &[("ada", &cluster.key), (name, &bob)]);
        cluster.apply(&changed).await;
        assert_eq!(cluster.plan_of_apply(&changed).await.open_choices(), []);
    }
    cluster.nodes.unreachable.lock().unwrap().insert("agent-1".to_owned());
    cluster.open_after_apply(&alone).await.expect_err("the agent keeps the key");
    cluster.nodes.unreachable.lock().unwrap().clear();
    assert_eq!(cluster.open_after_apply(&alone).await.unwrap(), []);
    assert_eq!(cluster.plan_of_apply(&alone).await.open_choices(), [OpenChoice::RemovedOperator]);
    let accepted = accepting(&alone, "removed_operators_know_passwords");
    assert_eq!(cluster.plan_of_apply(&accepted).await.open_choices(), []);
    let command = TestCommand::of(&cluster);
    Box::pin(revoke(&command.operation(&cluster, cluster.client(), &alone))).await.unwrap();
    assert_eq!(cluster.plan_of_apply(&alone).await.open_choices(), []);
}

#[tokio::test(start_paused = true)]
async fn a_first_list_of_operators_without_the_creator_removes_an_operator() {
    let cluster = TestCluster::running(&file(3, 1)).await;
    let handed_over = file_with(1, &[("bob", &new_key())]);
    cluster.apply(&handed_over).await;
    let (_, _, observed) = cluster.plan(&cluster.client(), &handed_over).await;
    assert!(observed.record().has_removed_operator);
}

#[tokio::test(start_paused = true)]
async fn a_cloud_without_snapshots_of_running_machines_needs_the_line_for_none() {
    let cluster = TestCluster::for_operations(stock_settings()).await;
    let setting = [("name", "kvm.snapshot.enabled"), ("value", "false")];
    let admin = cluster.client_for_account("admin");
    admin.raw("updateConfiguration", cloudstack::Effect::Write, &setting).await.expect("a setting");
    let refused = cluster.plan_of_apply(&file_with_disks(1)).await.obstacles()[0].with_its_help();
    assert!(
        refused.contains("kvm.snapshot.enabled") && refused.ends_with("`daily = 0` into [snapshots]"),
        "{refused}"
    );
    assert_eq!(
        cluster.open_after_apply(&(file_with_disks(1) + "[snapshots]\ndaily = 0\n")).await.unwrap(),
        []
    );
}

#[tokio::test(start_paused = true)]
async fn daily_snapshots_leave_room_for_backups_within_the_stock_limit() {
    let limits = Limits { snapshots: 20, ..stock_settings().limits };
    let cluster = TestCluster::for_operations(ZoneConfig { limits, ..stock_settings() }).await;
    let refused = cluster.plan_of_apply(&file_with_disks(6)).await.obstacles();
    assert!(refused[0].with_its_help().ends_with("write `daily = 0` into [snapshots]"), "{refused:?}");

    for (agents, keep) in [(3, 3), (4, 2), (5, 1)] {
        let file = file_with_disks(agents);
        assert_eq!(cluster.open_after_apply(&file).await.unwrap(), []);
        assert_eq!(cluster.kept_snapshots().await, vec![keep; agents.into()]);
        assert!(cluster.plan_of_apply(&file).await.to_string().ends_with("no changes"));
    }

    let file = file_with_disks(6);
    for _ in 0..2 {
        let choices = cluster.open_after_apply(&file).await.expect("a sixth agent");
        assert!(matches!(choices[..], [OpenChoice::NoSnapshots(_)]), "{choices:?}");
        assert_eq!(cluster.kept_snapshots().await, [1; 5]);
    }
    assert_eq!(cluster.open_after_apply(&(file + "[snapshots]\ndaily = 0\n")).await.unwrap(), []);
    assert!(cluster.kept_snapshots().await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn daily_snapshots_follow_the_limits_and_leave_the_room_of_another_cluster() {
    let limits = Limits { snapshots: 20, secondary_storage_gib: 400, ..stock_settings().limits };
    let cluster = TestCluster::for_operations(ZoneConfig { limits, ..stock_settings() }).await;
    let large = cluster.plan_of_apply(&file_with_disks(3).replace("10GB", "50GB")).await.to_string();
    assert!(large.contains("daily snapshot policy of mesos-agent-1: keep 1"), "{large}");

    cluster.open_after_apply(&file_with_disks(3)).await.unwrap();
    let second = format!("network.name = 'second'\n{}name = 'second'\n", file_with_disks(1));
    let refused = cluster.plan_of_apply(&second).await.obstacles();
    assert!(refused[0].message.contains("no room"), "{refused:?}");

    let lowered = cluster.fork_with_limits(Limits { snapshots: 15, ..cluster.zone.config().limits }).await;
    lowered.open_after_apply(&file_with_disks(3)).await.unwrap();
    assert_eq!(lowered.kept_snapshots().await, [2; 3]);
}
