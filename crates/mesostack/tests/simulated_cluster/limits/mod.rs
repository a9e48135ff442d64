//! Commands against each limit of an account, a project and a domain, with and without the right to expunge.
//!
//! A run without limits measures what a command needs, so the expected results do not come from mesostack's own prediction.

#![expect(clippy::print_stdout, reason = "the test prints the number of its cases")]

pub(crate) mod scenario;
mod tenant;

use std::sync::Arc;

use cloudstack::{Client, resource::*};
use devcloud::{
    InProcess,
    faults::{Faults, JobFault, When},
};

use self::{
    scenario::{Run, SCENARIOS, SMALLER_AGENTS, Scenario, all_text},
    tenant::{MACHINES, Owner, RESOURCES, Tenant, VOLUMES, send, with_own_image},
};
use crate::{
    request::Request,
    rewritten_replies::RewrittenReplies,
    runs::apply,
    sample::{is_long, sample, seed},
    test_cluster::{TestCluster, file},
};

/// Lists the commands that changed something. The lease is an affinity group.
pub(crate) fn changes(client: &Client) -> Vec<String> {
    let is_change = |name: &String| !["list", "query", "get"].iter().any(|start| name.starts_with(start));
    client
        .counts()
        .by_command
        .into_keys()
        .filter(|name| is_change(name) && !name.contains("AffinityGroup"))
        .collect()
}

/// Runs a command with just enough of everything, and then with one too few of each resource. Returns the number of runs, and
/// the faults.
async fn check(scenario: Scenario, owner: Owner, may_expunge: bool) -> (usize, Vec<String>) {
    let (start, tenant) = scenario.prepare(owner, may_expunge).await;
    let nodes = tenant.running_nodes(&start).await;
    let case = format!("{scenario:?}, {owner:?}, may expunge: {may_expunge}");

    let cluster = start.fork().await;
    let (client, meter) = tenant.measured_client(&cluster);
    let before = meter.usage().await;
    if let Err(error) = scenario.run(&cluster, client).await {
        return (1, vec![format!("{case}: fails without limits: {error}")]);
    }
    // A reinstalled machine can get a larger root disk.
    let grown = meter.usage().await.into_iter().filter(|(resource, used)| *used > before[resource]);
    let mut needed = meter.peaks.lock().expect("no panic").clone();
    for (resource, used) in grown {
        needed.entry(resource).and_modify(|peak| *peak = used.max(*peak)).or_insert(used);
    }

    let cluster = start.fork().await;
    for resource in RESOURCES {
        tenant.set_limit(&cluster, resource, needed.get(&resource).copied().unwrap_or(0)).await;
    }
    let mut faults = Vec::new();
    if let Err(error) = scenario.run(&cluster, tenant.client(&cluster)).await {
        faults.push(format!("{case}: stopped by limits that suffice, {needed:?}: {error}"));
    }

    for (resource, peak) in &needed {
        let cluster = start.fork().await;
        tenant.set_limit(&cluster, *resource, peak - 1).await;
        let client = tenant.client(&cluster);
        let said = scenario.run(&cluster, client.clone()).await.err().unwrap_or_default();
        let mut fault =
            |what: String| faults.push(format!("{case}, {} below {peak}: {what}: {said}", resource.0));
        // CloudStack's refusal of an address does not say whose limit it is.
        let owner_is_named =
            said.contains(&format!("the {} no longer", owner.word())) || said.contains("code 532");
        if !said.contains(&format!("limit {} ", resource.0)) || !owner_is_named {
            fault("the limit or its owner is not named".to_owned());
        }
        if said.contains("same command") || said.contains("nothing is lost") {
            fault("false advice".to_owned());
        }
        if owner.is_readable() && !changes(&client).is_empty() {
            fault(format!("refused only after {:?}", changes(&client)));
        }
        let left = tenant.running_nodes(&cluster).await;
        // A known gap: `recover` creates three masters at once, and a trial deployment shows the room for only one machine.
        // The last master can be gone then, and its saved data comes back with the next run.
        let may_be_gone =
            |node: &&String| scenario.0 == Run::Recover && !owner.is_readable() && node.contains("master");
        let removed = nodes.difference(&left).filter(|node| !may_be_gone(node)).collect::<Vec<_>>();
        if !removed.is_empty() {
            fault(format!("removed {removed:?}"));
        }
        if !owner.is_readable() {
            tenant.set_limit(&cluster, *resource, -1).await;
            if let Err(error) = scenario.run(&cluster, tenant.client(&cluster)).await {
                fault(format!("fails again without the limit ({error})"));
            }
        }
    }
    (1 + needed.len(), faults)
}

async fn check_all(owners: &[Owner]) {
    let all = owners.iter().flat_map(|owner| {
        [true, false]
            .into_iter()
            .flat_map(move |may| SCENARIOS.iter().map(move |scenario| (*scenario, *owner, may)))
    });
    // Each combination takes several runs, so a third of the usual sample is enough.
    let step = if is_long() { 1 } else { 3 };
    let first = usize::try_from(seed() / 12 % step as u64).expect("it is small");
    let mut cases = 0;
    let mut faults = Vec::new();
    for (scenario, owner, may_expunge) in sample(&format!("{owners:?}"), all).skip(first).step_by(step) {
        let (runs, found) = Box::pin(check(scenario, owner, may_expunge)).await;
        cases += runs;
        faults.extend(found);
    }
    assert!(faults.is_empty(), "{} faults in {cases} cases:\n{}", faults.len(), faults.join("\n"));
    println!("{cases} cases");
}

#[tokio::test(start_paused = true)]
async fn a_limit_that_the_account_can_read_stops_a_command_before_its_first_change() {
    check_all(&Owner::ALL.into_iter().filter(|owner| owner.is_readable()).collect::<Vec<_>>()).await;
}

#[tokio::test(start_paused = true)]
async fn a_limit_that_the_account_cannot_read_costs_no_node() {
    check_all(&Owner::ALL.into_iter().filter(|owner| !owner.is_readable()).collect::<Vec<_>>()).await;
}

#[tokio::test(start_paused = true)]
async fn the_restore_of_a_disk_counts_the_copy_beside_the_kept_disk() {
    let scenario = SCENARIOS.iter().find(|scenario| scenario.0 == Run::RestoreDisk).expect("a scenario");
    assert_eq!(Box::pin(check(*scenario, Owner::Project, false)).await.1, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn an_agent_stays_if_its_destroyed_machine_would_keep_the_last_volume() {
    let scenario = Scenario(Run::Replace("agent-1"), SMALLER_AGENTS);
    for (owner, words) in [
        (Owner::Account, "not enough volumes for account ops: 6 allowed, 6 in use, 1 more needed"),
        (Owner::Account, "may not expunge"),
        (Owner::DomainOfUser, "the domain's limit volume is too low (6 allowed, 6 in use)"),
    ] {
        let (cluster, tenant) = scenario.prepare(owner, false).await;
        tenant.set_limit(&cluster, VOLUMES, 6).await;
        let said = scenario.run(&cluster, tenant.client(&cluster)).await.expect_err("no volume");
        assert!(said.contains(words), "{said}");
        assert!(cluster.nodes.drained.lock().expect("no panic").is_empty());
        assert!(cluster.plan(&tenant.client(&cluster), with_own_image(3, 3)).await.0.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn heal_gives_the_limit_of_the_domain_as_its_reason() {
    for run in [Run::HealBrokenAgent, Run::HealLostAgent] {
        let (cluster, tenant) = Scenario(run, "").prepare(Owner::DomainOfUser, true).await;
        tenant.set_limit(&cluster, MACHINES, 5).await;
        let said = Scenario(run, "").run(&cluster, tenant.client(&cluster)).await.expect_err("no machine");
        assert!(
            said.contains("the domain's limit user_vm") && !said.contains("with a new machine"),
            "{said}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn passwords_change_while_a_limit_allows_no_machine_for_a_lost_agent() {
    let rotate = Scenario(Run::Rotate, "");
    let (cluster, tenant) = rotate.prepare(Owner::Account, false).await;
    let client = tenant.client(&cluster);
    let generation = async || cluster.plan(&client, with_own_image(3, 3)).await.2.protection().generation;
    let before = generation().await;
    tenant.lose(&cluster, "mesos-agent-1").await;
    tenant.set_limit(&cluster, VOLUMES, 5).await;
    rotate.run(&cluster, client.clone()).await.expect("new passwords");
    assert_ne!(generation().await, before);
    tenant.set_limit(&cluster, VOLUMES, 6).await;
    cluster.apply_over(client.clone(), with_own_image(3, 3)).await.expect("the agent");
    assert!(cluster.plan(&client, with_own_image(3, 3)).await.0.is_empty());
    assert_eq!(tenant.running_nodes(&cluster).await.len(), 6);
}

#[tokio::test(start_paused = true)]
async fn a_machine_that_the_cloud_does_not_restore_is_not_destroyed_without_room_for_a_new_one() {
    let scenario = Scenario(Run::Replace("agent-1"), "");
    let (cluster, tenant) = scenario.prepare(Owner::Account, false).await;
    tenant.set_limit(&cluster, VOLUMES, 6).await;
    let fault = JobFault::fail(431, "Unable to restore VM, please remove VM snapshots before restoring VM");
    cluster.zone.set_faults(&Faults::seeded(1).job("restoreVirtualMachine", When::nth(1), fault));
    let said = scenario.run(&cluster, tenant.client(&cluster)).await.expect_err("no volume");
    assert!(said.contains("limit volume") && said.contains("snapshots"), "{said}");
    cluster.apply_over(tenant.client(&cluster), with_own_image(3, 3)).await.expect("a reinstall");
    assert_eq!(tenant.running_nodes(&cluster).await.len(), 6);
}

#[tokio::test(start_paused = true)]
async fn a_plan_says_that_the_limits_of_the_domain_are_not_known() {
    let cluster = TestCluster::new().await;
    let tenant = Tenant::create(&cluster, Owner::DomainOfUser).await;
    tenant.set_limit(&cluster, MACHINES, 1).await;
    let (plan, ..) = cluster.plan(&tenant.client(&cluster), file(1, 1)).await;
    assert!(
        plan.obstacles().is_empty() && plan.to_string().contains("the domain sales are not known"),
        "{plan}"
    );
}

#[tokio::test(start_paused = true)]
async fn no_node_is_replaced_in_a_zone_that_users_no_longer_see() {
    let cluster = TestCluster::running(&file(3, 3)).await;
    let replacing = Request::replacing(file(3, 3), "agent-1");
    let zone = InProcess::new(cluster.zone.clone());
    let words = (r#""id":""#, r#""id":"other-"#);
    let client = cluster.client_over(Arc::new(RewrittenReplies { zone, command: "listZones", words }));
    let said = cluster.try_run(client.clone(), Some(&replacing), &replacing).await.expect_err("no zone");
    assert!(said.contains("is disabled") && changes(&client).is_empty(), "{said}");
}

#[tokio::test(start_paused = true)]
async fn no_node_is_replaced_in_a_suspended_project() {
    let scenario = Scenario(Run::Replace("agent-1"), "");
    let (cluster, tenant) = scenario.prepare(Owner::Project, true).await;
    let client = tenant.client(&cluster);
    let zone = InProcess::new(cluster.zone.clone());
    let words = ("Active", "Suspended");
    let rewritten =
        tenant.client_over(&cluster, Arc::new(RewrittenReplies { zone, command: "listProjects", words }));
    let said = scenario.run(&cluster, rewritten.clone()).await.expect_err("suspended");
    assert!(said.contains("is suspended") && changes(&rewritten).is_empty(), "{said}");
    scenario.run(&cluster, client).await.expect("an active project");
}

#[tokio::test(start_paused = true)]
async fn a_fourth_tier_gets_a_remark_and_its_refusal_names_the_limit_of_tiers() {
    let cluster = TestCluster::new().await;
    let client = cluster.client();
    let zone = client.list(&ListZones::new()).await.expect("a list").remove(0).id;
    let offerings = send(&client, "listVPCOfferings", &[("name", "Default VPC offering")]).await;
    let offering = offerings["vpcoffering"][0]["id"].as_str().expect("an offering");
    let shop =
        [("name", "shop"), ("cidr", "10.9.0.0/16"), ("zoneid", zone.as_str()), ("vpcofferingid", offering)];
    send(&client, "createVPC", &shop).await;
    let in_tier = |number| {
        let network =
            format!("[network]\nname = 't{number}'\nvpc = 'shop'\nrange = '10.9.{number}.0/24'\n[cluster]");
        file(1, 0).replace("[cluster]", &format!("{network}\nname = 'c{number}'"))
    };
    for number in 1..=4 {
        let (plan, desired, observed) = cluster.plan(&client, in_tier(number)).await;
        assert_eq!(plan.to_string().contains("vpc.max.networks"), number == 4, "{plan}");
        let tier_only = plan.infrastructure_only();
        let said = apply(&tier_only, &cluster.context(client.clone(), desired, observed)).await.err();
        let said = said.map(|unfinished| all_text(&unfinished)).unwrap_or_default();
        assert_eq!(said.contains("limit of tiers"), number == 4, "{said}");
        assert!(!said.contains("same command"), "{said}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_kind_of_refusal_has_its_cause_and_no_advice_to_repeat_the_same_command() {
    for (command, code, words) in [
        ("startVirtualMachine", 533, "no host or no storage"),
        ("startVirtualMachine", 432, "forbids the call"),
        ("associateIpAddress", 532, "raise the limit"),
        ("associateIpAddress", 533, "no free public address"),
        ("createPortForwardingRule", 431, "remove the cause"),
    ] {
        let cluster = TestCluster::new().await;
        cluster.zone.set_faults(&Faults::seeded(1).job(
            command,
            When::Always,
            JobFault::fail(code, "refused"),
        ));
        let said = all_text(&cluster.apply_over(cluster.client(), file(1, 1)).await.expect_err(command));
        assert!(said.contains(words) && !said.contains("same command"), "{said}");
    }
}
