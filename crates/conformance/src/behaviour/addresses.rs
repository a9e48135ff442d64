//! Public addresses: source NAT, static NAT, filters and release.

use super::definition::Source::{Recorded, SourceCode};
use super::definition::behaviours;
use crate::answer::refusal;
use crate::finding::{Verdict, ensure, has, is, lacks, shown, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "addresses":
    first_is_source_nat "The first address of an Allocated network is its source NAT, and the network stays Allocated",
        Recorded("calls of a cluster in an Allocated network"), ["associateIpAddress"];
    second_is_no_source_nat "A further address of an Implemented network is no source NAT; it is Allocating in the job's result and Allocated in the list",
        Recorded("associateIpAddress; associateIpAddress, second"), ["associateIpAddress"];
    network_or_zone_needed "An address without a network, VPC or zone is refused",
        Recorded("error: associateIpAddress, no parameter"), ["associateIpAddress"];
    source_nat_not_released "The source NAT address of an Implemented network cannot be released: the job fails with the reason",
        Recorded("error: disassociateIpAddress, source NAT"), ["disassociateIpAddress"];
    release_removes_rules "Releasing an address deletes its rules and removes it from the list",
        Recorded("disassociateIpAddress, with rules; listPortForwardingRules, after release"),
        ["associateIpAddress", "disassociateIpAddress"];
    release_twice "A released address cannot be released again",
        Recorded("error: disassociateIpAddress, again"), ["associateIpAddress", "disassociateIpAddress"];
    free_listed_on_request "Free addresses are listed only with `allocatedonly=false`",
        Recorded("listPublicIpAddresses, state Free"), ["listPublicIpAddresses"];
    filters "An address is found by its IP address, by its id and by its network",
        Recorded("listPublicIpAddresses by address; by id; by network"), ["listPublicIpAddresses"];
    static_nat "Static NAT is enabled at once, shows its virtual machine, and is disabled by a job",
        SourceCode("EnableStaticNatCmd, DisableStaticNatCmd"), ["enableStaticNat", "disableStaticNat"];
    static_nat_of_source_nat "Static NAT cannot be enabled on the source NAT address",
        SourceCode("RulesManagerImpl, isIpReadyForStaticNat"), ["enableStaticNat"];
}

async fn first_is_source_nat(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let address = fixture
        .user
        .list_one("listPublicIpAddresses", "publicipaddress", &[("id", &allocated.address)])
        .await?;
    is(&address, "issourcenat", true)?;
    is(&address, "associatednetworkid", allocated.network.as_str())?;
    is(&address, "state", "Allocated")?;
    let network = fixture.user.list_one("listNetworks", "network", &[("id", &allocated.network)]).await?;
    is(&network, "state", "Allocated")
}

async fn second_is_no_source_nat(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let started =
        fixture.user.start_job("associateIpAddress", &[("networkid", &implemented.network)]).await?;
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end, "jobstatus", 1)?;
    is(&end, "jobinstancetype", "IpAddress")?;
    let address = &end["jobresult"]["ipaddress"];
    is(address, "issourcenat", false)?;
    is(address, "state", "Allocating")?;
    is(address, "id", started.id.unwrap_or_default())?;
    let id = text(address, "id")?;
    let listed = fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &[("id", id)]).await?;
    is(&listed, "state", "Allocated")?;
    has(
        &listed,
        &["ipaddress", "zoneid", "associatednetworkname", "isstaticnat", "tags", "forvirtualnetwork"],
    )?;
    fixture.user.run("disassociateIpAddress", &[("id", id)]).await.map(drop)
}

async fn network_or_zone_needed(fixture: &Fixture) -> Verdict {
    let wanted =
        "Unable to figure out zone to assign IP to. Please specify either zoneId, or networkId, or vpcId";
    fixture.user.refused("associateIpAddress", &[], refusal(431, 4350, wanted)).await.map(drop)
}

async fn source_nat_not_released(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let filter = [("associatednetworkid", implemented.network.as_str()), ("issourcenat", "true")];
    let address = fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &filter).await?;
    // 4.22 begins the text with `ip`, and 4.23 with `IP`.
    let wanted = " address is used for source nat purposes and can not be disassociated.";
    fixture.user.fails("disassociateIpAddress", &[("id", text(&address, "id")?)], 530, wanted).await.map(drop)
}

async fn release_removes_rules(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let address = fixture.associate_address(&implemented.network).await?;
    let rule = [
        ("ipaddressid", address.as_str()),
        ("protocol", "tcp"),
        ("publicport", "22"),
        ("privateport", "22"),
        ("virtualmachineid", &implemented.machine),
    ];
    fixture.user.run("createPortForwardingRule", &rule).await?;
    let result = fixture.user.run("disassociateIpAddress", &[("id", &address)]).await?;
    is(&result, "success", true)?;
    for (command, key) in
        [("listPortForwardingRules", "portforwardingrule"), ("listFirewallRules", "firewallrule")]
    {
        let rules = fixture.user.list(command, key, &[("networkid", &implemented.network)]).await?;
        let gone = !rules.iter().any(|rule| rule["ipaddressid"] == address.as_str());
        ensure(gone, format!("{command}: none of the released address"), shown(&rules))?;
    }
    let all = fixture.user.list("listPublicIpAddresses", "publicipaddress", &[]).await?;
    ensure(!all.iter().any(|other| other["id"] == address.as_str()), "not listed", "listed")
}

async fn release_twice(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let address = fixture.associate_address(&implemented.network).await?;
    fixture.user.run("disassociateIpAddress", &[("id", &address)]).await?;
    let answer = fixture.user.send("disassociateIpAddress", &[("id", &address)]).await?;
    ensure(matches!(answer.status, 530 | 431), "530", answer.summary())
}

async fn free_listed_on_request(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let taken = fixture.user.list("listPublicIpAddresses", "publicipaddress", &[]).await?;
    let held = taken.iter().any(|address| address["id"] == allocated.address.as_str());
    ensure(held, "the address that was taken", format!("{} others", taken.len()))?;
    let free = |address: &serde_json::Value| address["state"] == "Free";
    ensure(!taken.iter().any(free), "none that is Free", "some")?;
    let asked = [("state", "Free"), ("allocatedonly", "false"), ("page", "1"), ("pagesize", "5")];
    let found = fixture.user.list("listPublicIpAddresses", "publicipaddress", &asked).await?;
    ensure(!found.is_empty() && found.iter().all(free), "Free ones alone", shown(&found))?;
    lacks(&found[0], &["account", "allocated", "associatednetworkid"])
}

async fn filters(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let by_id = [("id", allocated.address.as_str())];
    let address = fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &by_id).await?;
    for filter in [("ipaddress", text(&address, "ipaddress")?), ("associatednetworkid", &allocated.network)] {
        let found = fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &[filter]).await?;
        ensure(found["id"] == address["id"], format!("found by {}", filter.0), &found)?;
    }
    Ok(())
}

async fn static_nat(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let address = fixture.associate_address(&implemented.network).await?;
    let on = [("ipaddressid", address.as_str()), ("virtualmachineid", &implemented.machine)];
    let reply = fixture.user.call("enableStaticNat", &on).await?;
    is(&reply, "success", true)?;
    let listed =
        fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &[("id", &address)]).await?;
    is(&listed, "isstaticnat", true)?;
    is(&listed, "virtualmachineid", implemented.machine.as_str())?;
    has(&listed, &["vmipaddress", "virtualmachinename"])?;
    let result = fixture.user.run("disableStaticNat", &[("ipaddressid", &address)]).await?;
    is(&result, "success", true)?;
    let listed =
        fixture.user.list_one("listPublicIpAddresses", "publicipaddress", &[("id", &address)]).await?;
    is(&listed, "isstaticnat", false)?;
    lacks(&listed, &["virtualmachineid"])?;
    fixture.user.run("disassociateIpAddress", &[("id", &address)]).await.map(drop)
}

async fn static_nat_of_source_nat(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine = fixture.deploy_stopped(&allocated.network, Lifetime::Behaviour).await?;
    let on = [("ipaddressid", allocated.address.as_str()), ("virtualmachineid", text(&machine, "id")?)];
    let answer = fixture.user.send("enableStaticNat", &on).await?;
    ensure(answer.status == 431, "431", answer.summary())
}
