//! Unsafe conditions that the file does not name: a new cluster is refused, and an existing cluster keeps working.

use mesostack_cluster::{OpenChoice, Plan};
use mesostack_operations::{backup_keys::default_recipients, commands::protect::Change};

use crate::{
    command::TestCommand,
    operators::new_key,
    runs::{apply_or_replace, preview},
    shared_network::Filtering,
    test_cluster::{TestCluster, file, stock_settings},
};

const HTTP: &str = "http://zone.invalid/client/api";
const OPEN: &str = "[security]\ntls = false\npassword = false\nauthentication = false\nfirewall = false\n";

fn accepting(file: &str, risk: &str) -> String {
    format!("risks.{risk} = true\n{file}")
}

impl TestCluster {
    pub(crate) async fn plan_of_apply(&self, file: &str) -> Plan {
        let command = TestCommand::of(self);
        let operation = command.operation(self, self.client(), file);
        Box::pin(preview(&operation)).await.expect("a plan").plan().clone()
    }

    /// Runs `apply`, and returns the choices that stay open.
    async fn open_after_apply(&self, file: &str) -> miette::Result<Vec<OpenChoice>> {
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
async fn a_shared_network_needs_its_line_only_if_neighbours_can_pose_as_nodes() {
    let file =
        |masters, agents| format!("[network]\nexisting = true\nname = 'shared'\n{}", file(masters, agents));
    for filtering in Filtering::BOTH {
        let cluster = TestCluster::for_operations(stock_settings()).await;
        cluster.add_shared_network(filtering).await;
        if filtering == Filtering::SecurityGroups {
            assert_eq!(cluster.open_after_apply(&file(1, 1)).await.unwrap(), []);
        } else {
            let choice = OpenChoice::ForgingNeighbours { network: "shared".to_owned() };
            cluster.assert_needs_line(file, "neighbours_can_pose_as_nodes", choice).await;
        }
    }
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
