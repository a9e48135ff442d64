//! Clusters that Terraform made, and that are taken over.

use std::collections::BTreeMap;

use cloudstack::{
    Client,
    resource::{ListDiskOfferings, ListVolumes},
};
use mesostack_cluster::{
    self as cluster, NetworkChoice, discover_for_adoption, host_key_tag, planner::plan_adoption,
};
use mesostack_import::adopt::{TerraformState, proposal::Proposal};
use mesostack_operations::{change::Planned, commands::apply::apply_tags, operation::Operation};
use remote::HostKeyPair;
use serde_json::Value;
use tokio::time::sleep;

use crate::{
    command::TestCommand,
    crashes::{RESTART, kill_after_polls},
    request::Request,
    terraform::{Provider, Variant, state_file, terraform_apply},
    test_cluster::{TestCluster, file},
    transport::NetworkFaults,
    zone_contents::{census, difference, resources_by_id},
};

/// The file for the cluster that Terraform made.
fn adopting_file(masters: u16, agents: u16) -> String {
    file(masters, agents).replace("[image]", "key_pair = \"ubuntu\"\n[image]")
}

async fn read(
    cluster: &TestCluster,
    client: &Client,
    file: &str,
    state: Option<&str>,
) -> Result<Proposal, String> {
    let state = state.map(|text| {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("terraform.tfstate");
        std::fs::write(&path, text).expect("a file");
        TerraformState::read(&path).expect("a state")
    });
    let network = state.as_ref().map(|state| state.networks[0].as_str());
    let choice = network.map_or(NetworkChoice::OfFile, NetworkChoice::OfState);
    let desired = cluster.desired(file);
    let found = discover_for_adoption(client, &desired, choice).await.map_err(|error| error.to_string())?;
    let (observed, address) =
        found.map_err(|refused| format!("{}: {}", refused.message, refused.help.unwrap_or_default()))?;
    Ok(Proposal::of(&desired, &observed, &address, state.as_ref(), &BTreeMap::new()))
}

/// Adopts the cluster like the command, with host keys that the user has confirmed.
async fn adopt(cluster: &TestCluster, client: Client, file: &str) -> Result<(), String> {
    let plan = async |Operation { client, desired, .. }: &Operation<'_>| {
        let found = discover_for_adoption(client, desired, NetworkChoice::OfFile).await?;
        let (observed, address) = found.expect("the network");
        let proposal = Proposal::of(desired, &observed, &address, None, &BTreeMap::new());
        assert!(proposal.obstacles.is_empty(), "{:#?}", proposal.obstacles);
        let nodes = proposal.adopted_nodes().into_iter().map(|node| (node, HostKeyPair::generate().public));
        let plan = plan_adoption(desired, &observed, (&nodes.collect::<Vec<_>>(), &address));
        Ok(Planned::new(desired, observed, plan))
    };
    let command = TestCommand::of(cluster);
    let ended = Box::pin(apply_tags(&command.operation(cluster, client, file), "Adopt?", plan)).await;
    ended.map(drop).map_err(|error| format!("{error:?}"))
}

async fn adopted(variant: Variant, file: &str) -> TestCluster {
    let cluster = TestCluster::new().await;
    terraform_apply(&cluster, variant).await;
    adopt(&cluster, cluster.client(), file).await.expect("adopted");
    cluster
}

/// Adopts a cluster of Terraform's, with the masters' addresses as they are. Also returns its file.
pub(crate) async fn adopted_by_terraform(variant: Variant) -> (TestCluster, String) {
    let cluster = TestCluster::new().await;
    terraform_apply(&cluster, variant).await;
    let file = with_master_addresses(&cluster, adopting_file(3, 3)).await;
    adopt(&cluster, cluster.client(), &file).await.expect("adopted");
    (cluster, file)
}

/// Asserts that a plan has no steps, and returns its text.
pub(crate) async fn assert_no_steps(cluster: &TestCluster, file: &str) -> String {
    let (plan, ..) = cluster.plan(&cluster.client(), file).await;
    assert!(plan.is_empty() && plan.obstacles().is_empty(), "{plan}");
    assert!(plan.unresolved_drift().next().is_none(), "{plan}");
    plan.to_string()
}

/// The zone's resources, without tags and leases.
async fn without_tags(cluster: &TestCluster) -> BTreeMap<String, Value> {
    let mut resources = resources_by_id(cluster).await;
    resources.retain(|_, row| !row["name"].as_str().is_some_and(|name| name.contains(".lease")));
    for row in resources.values_mut().filter_map(Value::as_object_mut) {
        row.remove("tags");
    }
    resources
}

#[tokio::test(start_paused = true)]
async fn cluster_of_terraform_is_adopted_without_a_change_to_it() {
    let cluster = TestCluster::new().await;
    let state = terraform_apply(&cluster, Variant::FixedAddresses).await;
    let file = adopting_file(3, 3);
    let before = without_tags(&cluster).await;
    let (foreign, ..) = cluster.plan(&cluster.client(), &file).await;
    assert!(foreign.obstacles()[0].message.contains("does not belong to this cluster"), "{foreign}");
    let proposal = read(&cluster, &cluster.client(), &file, Some(&state)).await.expect("a proposal");
    let nodes = proposal
        .nodes
        .iter()
        .map(|node| format!("{} {} {:?}", node.name, node.machine.name, node.ssh_port.expect("a port")));
    assert_eq!(
        nodes.collect::<Vec<_>>(),
        [
            "master-1 master-0 1222",
            "master-2 master-1 1223",
            "master-3 master-2 1224",
            "agent-1 slave-0 2222",
            "agent-2 slave-1 2223",
            "agent-3 slave-2 2224",
        ]
    );
    assert!(proposal.obstacles.is_empty(), "{:?}", proposal.obstacles);
    adopt(&cluster, cluster.client(), &file).await.expect("adopted");
    let text = assert_no_steps(&cluster, &file).await;
    assert_eq!(text, proposal.next_plan.to_string(), "the proposal has shown the next plan");
    assert!(
        text.contains("master-1, master-2, master-3, agent-1, agent-2, agent-3: set up by other means"),
        "{text}"
    );
    assert_eq!(without_tags(&cluster).await, before, "only the network's tags have changed");
}

#[tokio::test(start_paused = true)]
async fn adoption_names_the_disks_that_new_nodes_would_not_get() {
    let cluster = TestCluster::new().await;
    terraform_apply(&cluster, Variant::FixedAddresses).await;
    let provider = Provider { client: cluster.client() };
    let agent = cluster.machine("slave-1").await;
    let root = provider.client.list(&ListVolumes::new().virtual_machine_id(&agent)).await.expect("a list");
    provider.create("resizeVolume", &[("id", root[0].id.as_str()), ("size", "100")]).await;
    let differences = async |lines: &str| {
        let proposal = read(&cluster, &cluster.client(), &(adopting_file(3, 3) + lines), None).await;
        let differences = proposal.expect("a proposal").differences.into_iter();
        let differences = differences.filter(|it| it.path.starts_with("cluster."));
        differences.map(|it| format!("{}: {}", it.path, it.message)).collect::<Vec<_>>()
    };
    let root = "cluster.agent_root_disk: root disks have up to 100GB; new ones get 2GB. `agent_root_disk = \"100GB\"` keeps the size";
    assert_eq!(differences("").await, [root]);
    assert_eq!(differences("agent_root_disk = '100GB'").await, [""; 0]);
    add_data_disk(&cluster, "slave-1").await;
    let data = "cluster.agent_data_disk: data disks of up to 50GB are detached and kept when their nodes are replaced (of-slave-1); \
                `agent_data_disk = \"50GB\"` gives new agents an empty one";
    assert_eq!(differences("").await, [root, data]);
}

#[tokio::test(start_paused = true)]
async fn adoption_names_the_keys_that_keep_a_custom_size_and_the_public_address() {
    let cluster = TestCluster::new().await;
    terraform_apply(&cluster, Variant::FixedAddresses).await;
    let provider = Provider { client: cluster.client() };
    let agent = cluster.machine("slave-1").await;
    let offering = cluster.create_service_offering(&[("name", "custom")]).await;
    provider.create("stopVirtualMachine", &[("id", agent.as_str())]).await;
    let size = [("details[0].cpuNumber", "3"), ("details[0].memory", "3072")];
    let machine = [("id", agent.as_str()), ("serviceofferingid", &offering)];
    provider.create("scaleVirtualMachine", &[machine, size].concat()).await;
    let file = adopting_file(3, 3) + "agent_offering = 'custom'\n";
    let proposal = read(&cluster, &cluster.client(), &file, None).await.expect("a proposal");
    let address = format!("public_address = \"{}\"", proposal.public_address.expect("an address"));
    for advice in ["`agent_processors = 3` and `agent_memory = \"3072MB\"`", &address] {
        assert!(proposal.to_string().contains(advice), "{proposal}");
    }
    let file = format!("{file}agent_processors = 3\nagent_memory = '3GB'\n[network]\n{address}\n");
    let proposal = read(&cluster, &cluster.client(), &file, None).await.expect("a proposal");
    let paths = proposal.differences.iter().map(|it| it.path.as_str()).collect::<Vec<_>>();
    assert!(paths == ["cluster.agent_offering"] && proposal.obstacles.is_empty(), "{proposal:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_plan_beside_a_network_of_the_same_name_names_adopt_or_the_owner() {
    let cluster = TestCluster::new().await;
    terraform_apply(&cluster, Variant::FixedAddresses).await;
    let (plan, ..) = cluster.plan(&cluster.client(), &adopting_file(3, 3)).await;
    assert!(
        plan.obstacles()[0].help.as_ref().is_some_and(|help| help.contains("`mesostack adopt`")),
        "{plan}"
    );
    adopt(&cluster, cluster.client(), &adopting_file(3, 3)).await.expect("adopted");
    let (plan, ..) = cluster.plan(&cluster.client(), &(adopting_file(3, 3) + "name = 'other'")).await;
    assert!(plan.obstacles()[0].message.ends_with("belongs to cluster mesos"), "{plan}");
    assert!(
        plan.obstacles()[0].help.as_ref().is_some_and(|help| help.contains("name = \"mesos\"")),
        "{plan}"
    );
}

/// Attaches a new data disk of 50 GB to a machine, and returns the disk's id.
async fn add_data_disk(cluster: &TestCluster, machine: &str) -> String {
    let provider = Provider { client: cluster.client() };
    let offerings = provider.client.list(&ListDiskOfferings::new()).await.expect("a list");
    let offering = offerings.iter().find(|offering| offering.is_customized).expect("a custom size");
    let zone = cluster.network().await.expect("a network").zone_id;
    let name = format!("of-{machine}");
    let wanted = [
        ("name", &*name),
        ("zoneid", zone.as_str()),
        ("diskofferingid", offering.id.as_str()),
        ("size", "50"),
    ];
    let disk = provider.create("createVolume", &wanted).await;
    let machine = cluster.machine(machine).await;
    provider.create("attachVolume", &[("id", &disk), ("virtualmachineid", machine.as_str())]).await;
    disk
}

#[tokio::test(start_paused = true)]
async fn a_data_disk_of_an_adopted_agent_is_kept_or_goes_to_the_new_machine_by_its_tag() {
    let (cluster, file) = adopted_by_terraform(Variant::FixedAddresses).await;
    let kept = add_data_disk(&cluster, "slave-0").await;
    let tagged = add_data_disk(&cluster, "slave-1").await;
    let tag = [
        ("resourceids", &*tagged),
        ("resourcetype", "Volume"),
        ("tags[0].key", "mesostack.agent"),
        ("tags[0].value", "mesos-agent-2"),
    ];
    Provider { client: cluster.client() }.create("createTags", &tag).await;
    let file = file + "agent_data_disk = '50GB'\n";
    for (node, disk, machine) in [("agent-1", kept, None), ("agent-2", tagged, Some("mesos-agent-2"))] {
        cluster.apply(Request::replacing(file.clone(), node)).await;
        let volumes = cluster.client().list(&ListVolumes::new().id(disk.as_str())).await.expect("a list");
        assert_eq!(volumes[0].vm_name.as_deref(), machine);
    }
}

#[tokio::test(start_paused = true)]
async fn adopted_cluster_grows_by_an_agent_and_keeps_all_else() {
    for variant in [Variant::FixedAddresses, Variant::ChosenAddresses] {
        let cluster = TestCluster::new().await;
        terraform_apply(&cluster, variant).await;
        let file = with_master_addresses(&cluster, adopting_file(3, 3)).await;
        adopt(&cluster, cluster.client(), &file).await.expect("adopted");
        assert_no_steps(&cluster, &file).await;
        let before = without_tags(&cluster).await;
        let more = file.replace("agents = 3", "agents = 4");
        let (plan, ..) = cluster.plan(&cluster.client(), &more).await;
        let lines = plan.lines().into_iter().map(|(_, line)| line).collect::<Vec<_>>();
        assert_eq!(lines.len(), 3, "a machine, its port, and the firewall: {lines:?}");
        cluster.apply(&more).await;
        let text = assert_no_steps(&cluster, &more).await;
        assert!(text.contains("agent-3: set up by other means"), "{text}");
        let after = without_tags(&cluster).await;
        for (id, resource) in &before {
            assert_eq!(after.get(id), Some(resource), "{variant:?}");
        }
        assert_eq!(cluster.nodes.change_counts(), BTreeMap::from([("agent-4".to_owned(), 1)]));
    }
}

/// Adds the masters' addresses to a file, as the proposal advises.
async fn with_master_addresses(cluster: &TestCluster, file: String) -> String {
    let proposal = read(cluster, &cluster.client(), &file, None).await.expect("a proposal");
    let advice = proposal.obstacles.iter().filter_map(|obstacle| obstacle.help.as_deref());
    let advice = advice.filter_map(|help| help.strip_prefix("set `")?.strip_suffix("` in [cluster]"));
    advice.fold(file, |file, line| file.replace("[cluster]\n", &format!("[cluster]\n{line}\n")))
}

#[tokio::test(start_paused = true)]
async fn adopted_nodes_are_replaced_one_by_one_and_become_managed() {
    let file = adopting_file(3, 3);
    let cluster = adopted(Variant::FixedAddresses, &file).await;
    let network = cluster.network().await.expect("a network");
    for name in ["master-1", "master-2", "master-3"] {
        let tag = host_key_tag(&format!("mesos-{name}"));
        let key = network.tags.iter().find(|other| other.key == tag).expect("a host key").value.clone();
        cluster.nodes.voters.lock().expect("no panic").add_serving(name, key, 3);
    }
    for node in ["agent-2", "master-2", "master-1", "master-3", "agent-1", "agent-3"] {
        cluster.apply(Request::replacing(file.clone(), node)).await;
        let text = assert_no_steps(&cluster, &file).await;
        assert!(
            !text.lines().any(|line| line.contains("other means") && line.contains(node)),
            "{node}: {text}"
        );
    }
    let (plan, _, observed) = cluster.plan(&cluster.client(), &file).await;
    assert!(observed.machines.iter().all(|machine| machine.name_in_cloud.is_none()), "{plan}");
    assert_eq!(observed.load_balancer_rules.len(), 2);
    assert!(observed.load_balancer_rules.iter().all(|rule| rule.members.len() == 3));
}

/// Until the last tag is written, the network belongs to somebody else. Then it is the cluster's, with all its nodes.
#[tokio::test(start_paused = true)]
async fn adoption_killed_at_every_poll_can_be_run_again() {
    let file = adopting_file(3, 3);
    let prepared = TestCluster::new().await;
    terraform_apply(&prepared, Variant::FixedAddresses).await;
    let undisturbed = prepared.fork().await;
    adopt(&undisturbed, undisturbed.client(), &file).await.expect("adopted");
    let expected = census(&undisturbed).await;
    let mut kills = 0;
    for polls in 1.. {
        let mut ended = 0;
        for calls_outlast_client in [false, true] {
            let cluster = prepared.fork().await;
            let faults = NetworkFaults { calls_outlast_client, ..NetworkFaults::default() };
            let client = cluster.client_over(cluster.transport_with(faults));
            if let Some(result) = kill_after_polls(polls, adopt(&cluster, client, &file)).await {
                result.expect("an adoption without faults");
                ended += 1;
                continue;
            }
            kills += 1;
            sleep(RESTART).await;
            let (plan, ..) = cluster.plan(&cluster.client(), &file).await;
            assert!(plan.is_empty(), "killed at poll {polls}: {plan}");
            adopt(&cluster, cluster.client(), &file).await.expect("adopted");
            assert_no_steps(&cluster, &file).await;
            let found = difference(&census(&cluster).await, &expected);
            assert!(found.is_empty(), "killed at poll {polls}:\n{}", found.join("\n"));
        }
        if ended == 2 {
            break;
        }
    }
    assert!(kills > 20, "{kills}");
}

#[tokio::test(start_paused = true)]
async fn misfits_name_the_key_and_its_right_value() {
    let cluster = TestCluster::new().await;
    let state = terraform_apply(&cluster, Variant::FixedAddresses).await;
    let file = adopting_file(3, 3);
    for (from, to, message) in [
        ("masters = 3", "masters = 1", "set `masters = 3` in [cluster]"),
        ("agents = 3", "agents = 5", "set `agents = 3` in [cluster]"),
        ("[cluster]", "[cluster]\nfirst_master = 30", "set `first_master = 20` in [cluster]"),
        (
            "[cluster]",
            "[network]\nrange = \"172.16.0.0/22\"\n[cluster]",
            "set `range = \"172.16.0.0/24\"` in [network]",
        ),
        ("[image]", "first_master_port = 1300\n[image]", "set `first_master_port = 1222` in [access]"),
        ("[image]", "first_agent_port = 3000\n[image]", "set `first_agent_port = 2222` in [access]"),
    ] {
        let proposal = read(&cluster, &cluster.client(), &file.replacen(from, to, 1), None).await;
        let proposal = proposal.expect("a proposal");
        let help = proposal.obstacles.iter().filter_map(|obstacle| obstacle.help.as_deref());
        assert_eq!(help.collect::<Vec<_>>(), [message]);
    }
    let other = state_file("5b1d4a4e-0000-4000-8000-000000000000", &[("master-0", &"another".to_owned())]);
    let refused = read(&cluster, &cluster.client(), &file, Some(&other)).await.expect_err("another cloud");
    assert!(refused.contains("belongs to another cloud"), "{refused}");
    let proposal = read(&cluster, &cluster.client(), &file, Some(&state)).await.expect("a proposal");
    assert!(proposal.obstacles.is_empty() && proposal.left_alone.is_empty(), "{proposal}");
}

#[tokio::test(start_paused = true)]
async fn texts_about_an_adopted_cluster_name_its_machines_as_the_cloud_does() {
    let file = adopting_file(3, 3);
    let cluster = adopted(Variant::FixedAddresses, &file).await;
    let request = Request::replacing(file.clone(), "agent-1");
    let (replacement, desired, observed) = cluster.plan(&cluster.client(), request).await;
    for plan in [replacement, cluster::planner::plan_destruction(&desired, &observed)] {
        assert!(plan.to_string().contains("- virtual machine slave-0 of node mesos-agent-1"), "{plan}");
    }
    let again = read(&cluster, &cluster.client(), &file, None).await.expect("a proposal").to_string();
    assert!(again.contains("already adopted") && !again.contains("as they are"), "{again}");
}

#[tokio::test(start_paused = true)]
async fn destroy_removes_an_adopted_cluster() {
    let file = adopting_file(3, 3);
    let cluster = adopted(Variant::FixedAddresses, &file).await;
    cluster.destroy(&file).await;
    cluster.expunge_destroyed_machines().await;
    cluster.destroy(&file).await;
    let left = cluster.inventory().await;
    assert_eq!((left["machines"], left["networks"], left["addresses"]), (0, 0, 0));
    assert_eq!(left["key pairs"], 1, "others made it");
}

#[tokio::test(start_paused = true)]
async fn masters_are_not_added_beside_adopted_ones() {
    let cluster = adopted(Variant::FixedAddresses, &adopting_file(3, 3)).await;
    let request = Request::from(adopting_file(5, 3));
    let (plan, ..) = cluster.plan(&cluster.client(), request).await;
    assert!(
        plan.obstacles().iter().any(|obstacle| obstacle.message.contains("set up by other means")),
        "{plan}"
    );
}

#[tokio::test(start_paused = true)]
async fn destroy_does_not_succeed_beside_an_adopted_cluster_that_has_lost_its_tags() {
    let file = adopting_file(3, 3);
    let cluster = adopted(Variant::FixedAddresses, &file).await;
    cluster.delete_network_tags().await;
    let refused = cluster.try_run(cluster.client(), None, &(&file).into()).await.expect_err("a refusal");
    assert!(refused.contains("has no tags of a cluster"), "{refused}");
    let desired = cluster.desired(&file);
    let observed = mesostack_cluster::discover_existing(&cluster.client(), &desired).await.expect("lists");
    let plan = mesostack_cluster::planner::plan_destruction(&desired, &observed);
    let help = plan.obstacles().iter().filter_map(|obstacle| obstacle.help.as_deref()).collect::<String>();
    assert!(help.contains("run `mesostack adopt` first"), "{help}");
}

#[tokio::test(start_paused = true)]
async fn a_shared_network_is_refused_with_the_way_to_a_new_cluster() {
    let cluster = TestCluster::new().await;
    cluster.add_shared_network(crate::shared_network::Filtering::SecurityGroups).await;
    let client = cluster.client();
    let networks = client.list(&cloudstack::resource::ListNetworks::new()).await.expect("networks");
    let desired = cluster.desired(file(1, 1));
    let found = discover_for_adoption(&client, &desired, NetworkChoice::Given(&networks[0].name)).await;
    let help = found.expect("lists").expect_err("refused").help.unwrap_or_default();
    assert!(help.starts_with("create a new cluster"), "{help}");
}
