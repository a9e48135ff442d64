//! Load balancer rules: members, policies, and conflicts with port forwarding rules.

use serde_json::Value;

use super::definition::Source::{Recorded, SourceCode};
use super::definition::behaviours;
use crate::answer::{UNKNOWN_ID, refusal};
use crate::finding::{Verdict, ensure, is, lacks, shown, text};
use crate::fixture::{AllocatedNetwork, Fixture};

behaviours! { "load-balancers":
    created "A load balancer rule has its ports as texts; its state is Add until a virtual machine is assigned, then Active",
        Recorded("createLoadBalancerRule; listLoadBalancerRules, before assign"), ["createLoadBalancerRule"];
    members "Members are listed like virtual machines; without members the list is empty",
        Recorded("listLoadBalancerRuleInstances; empty; after removal"), ["assignToLoadBalancerRule", "removeFromLoadBalancerRule"];
    member_assigned_twice "A virtual machine cannot be assigned twice: the job fails, before 4.23 without a reason",
        Recorded("error: assignToLoadBalancerRule, again"), ["assignToLoadBalancerRule"];
    member_addresses "Members are listed with their addresses if `lbvmips` is set",
        Recorded("listLoadBalancerRuleInstances, lbvmips"), ["listLoadBalancerRuleInstances"];
    opens_firewall "A load balancer rule opens its port in the firewall unless `openfirewall=false`",
        Recorded("createLoadBalancerRule, openfirewall default"), ["createLoadBalancerRule"];
    same_port "Two load balancer rules for one port conflict",
        Recorded("error: createLoadBalancerRule, same port"), ["createLoadBalancerRule"];
    port_conflict_with_forwarding_rule "A port forwarding rule for the port of a load balancer rule conflicts with it",
        Recorded("error: createPortForwardingRule, port used by LB"), ["createLoadBalancerRule"];
    other_port_than_forwarding_rule "A port forwarding rule for another port of the same address does not conflict",
        Recorded("createPortForwardingRule, on LB address, other port"), ["createLoadBalancerRule"];
    bad_algorithm "An unknown algorithm is refused",
        Recorded("error: createLoadBalancerRule, bad algorithm"), ["createLoadBalancerRule"];
    names_not_unique "Two load balancer rules may have the same name",
        Recorded("createLoadBalancerRule, same name"), ["createLoadBalancerRule"];
    deleted "A deleted load balancer rule is no longer listed; the job's result is `success`",
        Recorded("deleteLoadBalancerRule"), ["deleteLoadBalancerRule"];
    no_scaling_groups "A load balancer rule without autoscale groups gives an empty list of them",
        SourceCode("Terraform's provider, load balancer"), ["listAutoScaleVmGroups"];
    stickiness_key "The reply to createLBStickinessPolicy has the key `createLBStickinessPolicy`, without `response`",
        Recorded("createLBStickinessPolicy"), ["createLBStickinessPolicy"];
    health_checks "A virtual router accepts no health check policy, so an id of one is unknown",
        Recorded("error: createLBHealthCheckPolicy"), ["createLBHealthCheckPolicy", "deleteLBHealthCheckPolicy"];
}

/// The parameters of a load balancer rule that creates no firewall rule.
fn rule_parameters<'a>(
    allocated: &'a AllocatedNetwork,
    name: &'a str,
    port: &'a str,
) -> Vec<(&'a str, &'a str)> {
    vec![
        ("publicipid", allocated.address.as_str()),
        ("name", name),
        ("algorithm", "roundrobin"),
        ("publicport", port),
        ("privateport", "8080"),
        ("openfirewall", "false"),
    ]
}

async fn create_rule(fixture: &Fixture, port: &str) -> Verdict<Value> {
    let name = fixture.unique_name();
    let parameters = rule_parameters(fixture.allocated_network().await?, &name, port);
    Ok(fixture.user.run("createLoadBalancerRule", &parameters).await?["loadbalancer"].clone())
}

async fn delete_rule(fixture: &Fixture, rule: &Value) -> Verdict {
    let result = fixture.user.run("deleteLoadBalancerRule", &[("id", text(rule, "id")?)]).await?;
    is(&result, "success", true)
}

async fn assign(fixture: &Fixture, rule: &Value) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let parameters = [("id", text(rule, "id")?), ("virtualmachineids", allocated.machine.as_str())];
    is(&fixture.user.run("assignToLoadBalancerRule", &parameters).await?, "success", true)
}

async fn created(fixture: &Fixture) -> Verdict {
    let rule = create_rule(fixture, "3001").await?;
    for (name, value) in
        [("publicport", "3001"), ("privateport", "8080"), ("algorithm", "roundrobin"), ("state", "Add")]
    {
        is(&rule, name, value)?;
    }
    let id = text(&rule, "id")?;
    let listed = fixture.user.list_one("listLoadBalancerRules", "loadbalancerrule", &[("id", id)]).await?;
    is(&listed, "state", "Add")?;
    assign(fixture, &rule).await?;
    let listed = fixture.user.list_one("listLoadBalancerRules", "loadbalancerrule", &[("id", id)]).await?;
    is(&listed, "state", "Active")?;
    delete_rule(fixture, &rule).await
}

async fn members(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3002").await?;
    let id = text(&rule, "id")?;
    let none = fixture.user.call("listLoadBalancerRuleInstances", &[("id", id)]).await?;
    ensure(none == serde_json::json!({}), "{}", none)?;
    assign(fixture, &rule).await?;
    let members = [("id", id)];
    let member =
        fixture.user.list_one("listLoadBalancerRuleInstances", "loadbalancerruleinstance", &members).await?;
    is(&member, "id", allocated.machine.as_str())?;
    ensure(member["nic"].is_array(), "its network cards", &member)?;
    let by_machine = [("virtualmachineid", allocated.machine.as_str())];
    let of_machine = fixture.user.list("listLoadBalancerRules", "loadbalancerrule", &by_machine).await?;
    ensure(of_machine.iter().any(|found| found["id"] == id), "found by its member", shown(&of_machine))?;
    let out = [("id", id), ("virtualmachineids", allocated.machine.as_str())];
    is(&fixture.user.run("removeFromLoadBalancerRule", &out).await?, "success", true)?;
    let none = fixture.user.call("listLoadBalancerRuleInstances", &[("id", id)]).await?;
    ensure(none == serde_json::json!({}), "{}", none)?;
    delete_rule(fixture, &rule).await
}

async fn member_assigned_twice(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3003").await?;
    assign(fixture, &rule).await?;
    let again = [("id", text(&rule, "id")?), ("virtualmachineids", allocated.machine.as_str())];
    let wanted = "Failed to assign load balancer rule";
    let message = fixture.user.fails("assignToLoadBalancerRule", &again, 530, wanted).await?;
    let right = message == wanted || message.ends_with("is already mapped to load balancer.");
    ensure(right, "no reason, or that the virtual machine is already mapped", message)?;
    delete_rule(fixture, &rule).await
}

async fn member_addresses(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3004").await?;
    assign(fixture, &rule).await?;
    let asked = [("id", text(&rule, "id")?), ("lbvmips", "true")];
    let member = fixture.user.list_one("listLoadBalancerRuleInstances", "lbrulevmidip", &asked).await?;
    is(&member["loadbalancerruleinstance"], "id", allocated.machine.as_str())?;
    delete_rule(fixture, &rule).await
}

async fn opens_firewall(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let name = fixture.unique_name();
    let mut parameters = rule_parameters(allocated, &name, "3005");
    parameters.pop();
    let rule = fixture.user.run("createLoadBalancerRule", &parameters).await?["loadbalancer"].clone();
    let filter = [("ipaddressid", allocated.address.as_str())];
    let rules = fixture.user.list("listFirewallRules", "firewallrule", &filter).await?;
    let count = rules.iter().filter(|rule| rule["startport"] == 3005).count();
    ensure(count == 1, "one firewall rule for the port", count)?;
    delete_rule(fixture, &rule).await
}

async fn same_port(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3006").await?;
    let name = fixture.unique_name();
    let wanted = refusal(537, 9999, "The range specified, 3006-3006, conflicts with rule");
    fixture
        .user
        .refused("createLoadBalancerRule", &rule_parameters(allocated, &name, "3006"), wanted)
        .await?;
    delete_rule(fixture, &rule).await
}

fn forwarding<'a>(allocated: &'a AllocatedNetwork, port: &'a str) -> [(&'a str, &'a str); 6] {
    [
        ("ipaddressid", &allocated.address),
        ("virtualmachineid", &allocated.machine),
        ("protocol", "tcp"),
        ("publicport", port),
        ("privateport", "22"),
        ("openfirewall", "false"),
    ]
}

async fn port_conflict_with_forwarding_rule(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3007").await?;
    let wanted = refusal(537, 4360, "The range specified, 3007-3007, conflicts with rule");
    fixture.user.refused("createPortForwardingRule", &forwarding(allocated, "3007"), wanted).await?;
    delete_rule(fixture, &rule).await
}

async fn other_port_than_forwarding_rule(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3008").await?;
    let forward = fixture.user.run("createPortForwardingRule", &forwarding(allocated, "3009")).await?;
    let id = text(&forward["portforwardingrule"], "id")?;
    fixture.user.run("deletePortForwardingRule", &[("id", id)]).await?;
    delete_rule(fixture, &rule).await
}

async fn bad_algorithm(fixture: &Fixture) -> Verdict {
    let mut parameters = rule_parameters(fixture.allocated_network().await?, "x", "3010");
    parameters[2] = ("algorithm", "random");
    let wanted = refusal(431, 9999, "Invalid algorithm: random");
    fixture.user.refused("createLoadBalancerRule", &parameters, wanted).await.map(drop)
}

async fn names_not_unique(fixture: &Fixture) -> Verdict {
    let rule = create_rule(fixture, "3011").await?;
    let parameters = rule_parameters(fixture.allocated_network().await?, text(&rule, "name")?, "3012");
    let again = fixture.user.run("createLoadBalancerRule", &parameters).await?["loadbalancer"].clone();
    delete_rule(fixture, &rule).await?;
    delete_rule(fixture, &again).await
}

async fn deleted(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let rule = create_rule(fixture, "3013").await?;
    delete_rule(fixture, &rule).await?;
    let filter = [("networkid", allocated.network.as_str())];
    let left = fixture.user.list("listLoadBalancerRules", "loadbalancerrule", &filter).await?;
    ensure(!left.iter().any(|other| other["id"] == rule["id"]), "gone", shown(&left))
}

async fn no_scaling_groups(fixture: &Fixture) -> Verdict {
    let rule = create_rule(fixture, "3014").await?;
    let none = fixture.user.call("listAutoScaleVmGroups", &[("lbruleid", text(&rule, "id")?)]).await?;
    lacks(&none, &["autoscalevmgroup"])?;
    delete_rule(fixture, &rule).await
}

async fn stickiness_key(fixture: &Fixture) -> Verdict {
    let rule = create_rule(fixture, "3015").await?;
    let name = fixture.unique_name();
    let policy = [
        ("lbruleid", text(&rule, "id")?),
        ("name", &name),
        ("methodname", "LbCookie"),
        ("param[0].name", "cookie-name"),
        ("param[0].value", "sid"),
    ];
    let answer = fixture.user.send("createLBStickinessPolicy", &policy).await?;
    let (key, reply) = answer.envelope()?;
    ensure(key == "createLBStickinessPolicy", "createLBStickinessPolicy", key)?;
    let end_of_it = fixture.user.wait_for_job(text(&reply, "jobid")?).await?;
    let created = &end_of_it["jobresult"]["stickinesspolicies"];
    is(&created["stickinesspolicy"][0], "methodname", "LbCookie")?;
    delete_rule(fixture, &rule).await
}

async fn health_checks(fixture: &Fixture) -> Verdict {
    let rule = create_rule(fixture, "3016").await?;
    let policy = [("lbruleid", text(&rule, "id")?), ("pingpath", "/health")];
    let wanted = refusal(430, 9999, "HealthCheck Policy is not supported by LB Provider");
    fixture.user.refused("createLBHealthCheckPolicy", &policy, wanted).await?;
    let nothing = [("id", "00000000-0000-0000-0000-000000000000")];
    fixture.user.refused("deleteLBHealthCheckPolicy", &nothing, UNKNOWN_ID).await?;
    delete_rule(fixture, &rule).await
}
