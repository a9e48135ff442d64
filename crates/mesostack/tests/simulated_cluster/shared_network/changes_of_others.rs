//! Changes that somebody else makes to a cluster's security groups.

use cloudstack::{Client, Effect, JobLength, TagList, resource::*};
use mesostack_cluster::{RequestedChanges, networks::shared::weaknesses_of_groups};

use super::{Filtering, shared_file};
use crate::{
    manual_changes::soon,
    request::Request,
    test_cluster::{TestCluster, file},
};

async fn group_of_nodes(client: &Client) -> SecurityGroup {
    client.list(&ListSecurityGroups::new().keyword("-nodes")).await.expect("a list").remove(0)
}

/// Deletes the group with this word in its name, and repairs the record. Returns the deleted group.
async fn delete_and_repair(cluster: &TestCluster, file: &str, word: &str) -> SecurityGroup {
    let client = cluster.client();
    let group = client.list(&ListSecurityGroups::new().keyword(word)).await.expect("a list").remove(0);
    client.call(&DeleteSecurityGroup::new(&group.id)).await.expect("deleted");
    let (plan, desired, observed) = cluster.plan(&client, file).await;
    let said = plan.obstacles().iter().map(|one| one.with_its_help()).collect::<String>();
    assert_eq!(said.contains(&group.name) && said.contains("repair-tags"), word == "-record", "{said}");
    let (plan, observed) = mesostack_cluster::planner::plan_record_repair(&desired, observed);
    crate::runs::apply(&plan, &cluster.context(client, desired, observed)).await.expect("a repair");
    group
}

#[tokio::test(start_paused = true)]
async fn a_rule_of_somebody_else_is_a_weakness_until_it_is_pruned() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    let everything = AuthorizeSecurityGroupIngress::new(&group_of_nodes(&client).await.id, Protocol::All)
        .cidr_list(["0.0.0.0/0"]);
    client.run(&everything, JobLength::Short, soon()).await.expect("a rule");
    let weaknesses = async || {
        let (_, desired, observed) = cluster.plan(&client, file).await;
        weaknesses_of_groups(desired.spec(), &observed)
    };
    assert_eq!(weaknesses().await, ["the security group of the nodes admits all from 0.0.0.0/0"]);
    cluster
        .apply(Request {
            file: file.clone(),
            changes: RequestedChanges { prune: true, ..Default::default() },
        })
        .await;
    assert_eq!(weaknesses().await, [] as [String; 0]);
    cluster.assert_complete(file).await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_group_of_the_record_is_restored_from_the_copy() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    for word in ["-record", "-copy"] {
        let group = delete_and_repair(&cluster, file, word).await;
        cluster.assert_complete(file).await;
        let restored = client.list(&ListSecurityGroups::new().keyword(word)).await.expect("a list").remove(0);
        assert_eq!(restored.tags.len(), group.tags.len(), "{word}");
    }
}

#[tokio::test(start_paused = true)]
async fn revoked_rules_return_with_the_next_apply() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    let rules = group_of_nodes(&client).await.ingress_rules;
    for rule in &rules {
        client
            .run(&RevokeSecurityGroupIngress::new(&rule.id), JobLength::Short, soon())
            .await
            .expect("revoked");
    }
    cluster.apply(file).await;
    assert_eq!(group_of_nodes(&client).await.ingress_rules.len(), rules.len());
    cluster.assert_complete(file).await;
}

#[tokio::test(start_paused = true)]
async fn a_plan_names_an_egress_rule_and_a_machine_in_another_group() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    let group = group_of_nodes(&client).await.id;
    let rule = [("securitygroupid", group.as_str()), ("protocol", "all"), ("cidrlist", "10.0.0.0/8")];
    client.raw("authorizeSecurityGroupEgress", Effect::Write, &rule).await.expect("a rule");
    let agent = client.list(&ListVirtualMachines::new().keyword("agent-1")).await.expect("a list").remove(0);
    let other = client.call(&CreateSecurityGroup::new("other")).await.expect("a group");
    client.run(&StopVirtualMachine::new(&agent.id), JobLength::Long, soon()).await.expect("stopped");
    let update = UpdateVirtualMachine::new(&agent.id).security_group_ids([other.id]);
    client.call(&update).await.expect("updated");

    let (plan, desired, observed) = cluster.plan(&client, file).await;
    for part in ["-nodes: egress rules", ": security groups [other]", "2 not corrected by apply"] {
        assert!(plan.to_string().contains(part), "{part}: {plan}");
    }
    assert_eq!(weaknesses_of_groups(desired.spec(), &observed).len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_data_disk_tells_a_repaired_record_from_a_later_cluster_of_the_same_name() {
    let cluster = TestCluster::shared(Filtering::None, true).await;
    let client = cluster.client();
    let file = &shared_file(1, 1).replace("[cluster]", "[cluster]\nagent_data_disk = '2GB'");
    let id_on_disk = async || {
        cluster.apply(file).await;
        let user_data = cluster.user_data_of(&cluster.machine("mesos-agent-1").await).await;
        let (_, rest) = user_data.split_once("NETWORK=").expect("an id");
        rest[..32].to_owned()
    };
    let first = id_on_disk().await;
    delete_and_repair(&cluster, file, "-record").await;
    cluster.destroy_machine("mesos-agent-1").await;
    assert_eq!(id_on_disk().await, first);
    cluster.destroy(file).await;
    let second = id_on_disk().await;
    assert_ne!(second, first);

    // A killed `destroy` has left the group of the record, with only the cluster's name.
    let record = client.list(&ListSecurityGroups::new().keyword("-record")).await.expect("a list").remove(0);
    cluster.destroy(file).await;
    let left = client.call(&CreateSecurityGroup::new(&record.name)).await;
    let name = TagList::from_iter([("mesostack.existing", "mesos")]);
    let tagging = CreateTags::new([left.expect("a group").id], "SecurityGroup", name);
    client.run(&tagging, JobLength::Short, soon()).await.expect("a tag");
    let third = id_on_disk().await;
    assert!(third != second && third.bytes().all(|byte| byte.is_ascii_hexdigit()), "{third}");
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_somebody_renames_before_its_set_up_is_still_the_node() {
    for edits_display_name in [true, false] {
        let cluster = TestCluster::shared(Filtering::SecurityGroups, true).await;
        let client = cluster.client();
        let file = &shared_file(1, 1);
        cluster.nodes.unreachable.lock().expect("no panic").insert("agent-1".to_owned());
        cluster.apply_over(cluster.client(), file).await.expect_err("an agent without a set-up");
        cluster.nodes.unreachable.lock().expect("no panic").clear();
        let agent =
            client.list(&ListVirtualMachines::new().keyword("agent-1")).await.expect("a list").remove(0);
        client.run(&StopVirtualMachine::new(&agent.id), JobLength::Long, soon()).await.expect("stopped");
        let update = UpdateVirtualMachine::new(&agent.id);
        let update =
            if edits_display_name { update.display_name("database") } else { update.name("database") };
        client.call(&update).await.expect("updated");

        let given_up = cluster.fork().await;
        given_up.destroy(file).await;
        given_up.assert_empty().await;
        cluster.apply(file).await;
        let machines = client.list(&ListVirtualMachines::new()).await.expect("a list");
        assert!(machines.len() == 2 && machines.iter().any(|machine| machine.id == agent.id));
    }
}

#[tokio::test(start_paused = true)]
async fn the_advice_after_the_loss_of_both_groups_of_the_record_leads_to_an_empty_account() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, true).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    let mut names = Vec::new();
    for word in ["-record", "-copy"] {
        let group = client.list(&ListSecurityGroups::new().keyword(word)).await.expect("a list").remove(0);
        client.call(&DeleteSecurityGroup::new(&group.id)).await.expect("deleted");
        names.push(group.name);
    }
    let obstacle = cluster.plan(&client, file).await.0.obstacles().remove(0);
    assert!(obstacle.message.contains("groups mesostack-mesos-…-record and"), "{names:?}: {obstacle:?}");
    assert!(
        obstacle
            .help
            .expect("advice")
            .contains("destroy these machines in CloudStack, and run `mesostack destroy`")
    );
    for machine in client.list(&ListVirtualMachines::new()).await.expect("a list") {
        client
            .run(&DestroyVirtualMachine::new(&machine.id).expunge(true), JobLength::Long, soon())
            .await
            .expect("gone");
    }
    cluster.destroy(file).await;
    assert_eq!(client.list(&ListSecurityGroups::new()).await.expect("a list").len(), 1);
    cluster.with_other_nodes().apply(file).await;
}

#[tokio::test(start_paused = true)]
async fn a_copy_of_a_node_with_its_display_name_and_its_user_data_is_not_destroyed() {
    let cluster = TestCluster::shared(Filtering::None, true).await;
    let client = cluster.client();
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    let agent = client.list(&ListVirtualMachines::new().keyword("agent-1")).await.expect("a list").remove(0);
    let user_data = client.call(&GetVirtualMachineUserData::new(&agent.id)).await.expect("a reply").user_data;
    let copy = DeployVirtualMachine::new(&agent.zone_id, &agent.service_offering_id)
        .template_id(&agent.template_id)
        .network_ids([&agent.nic[0].network_id])
        .name("mesos-agent-1-rescue")
        .display_name("mesos-agent-1")
        .user_data(user_data.expect("user-data").0);
    client.run(&copy, JobLength::Long, soon()).await.expect("a copy");
    client
        .run(&DestroyVirtualMachine::new(&agent.id).expunge(true), JobLength::Long, soon())
        .await
        .expect("gone");
    cluster.destroy(file).await;
    let left = client.list(&ListVirtualMachines::new()).await.expect("a list");
    assert_eq!(Vec::from_iter(left.iter().map(|machine| machine.name.as_str())), ["mesos-agent-1-rescue"]);
}

#[tokio::test(start_paused = true)]
async fn a_plan_names_another_default_network_of_a_node() {
    let cluster = TestCluster::shared(Filtering::None, true).await;
    let client = cluster.client();
    cluster.apply(&shared_file(1, 1)).await;
    let agent = cluster.machine("mesos-agent-1").await;
    cluster.apply(file(1, 1).replace("[cluster]", "[cluster]\nname = 'other'")).await;
    let networks = client.list(&ListNetworks::new()).await.expect("a list");
    let other = networks.iter().find(|network| network.name != "shared").expect("a network");
    let machine = ("virtualmachineid", agent.as_str());
    client
        .raw("addNicToVirtualMachine", Effect::Write, &[machine, ("networkid", other.id.as_str())])
        .await
        .expect("a job");
    tokio::time::sleep_until(soon()).await;
    let listed =
        client.raw("listVirtualMachines", Effect::Read, &[("id", agent.as_str())]).await.expect("a list");
    let nic = ("nicid", listed["virtualmachine"][0]["nic"][1]["id"].as_str().expect("a second interface"));
    client.raw("updateDefaultNicForVirtualMachine", Effect::Write, &[machine, nic]).await.expect("a job");
    tokio::time::sleep_until(soon()).await;
    let (plan, ..) = cluster.plan(&client, shared_file(1, 1)).await;
    assert!(plan.to_string().contains("its default network is"), "{plan}");
}
