//! Events, limits, and access to the resources of other accounts.

use super::definition::Source::{Recorded, SourceCode};
use super::definition::behaviours;
use crate::answer::refusal;
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, differs, ensure, has, is, lacks, shown, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "accounts":
    events "An asynchronous job leaves three events: Scheduled, Started and Completed",
        Recorded("listEvents"), ["listEvents", "stopVirtualMachine"];
    event_descriptions "An event names its virtual machine, and its description says what was done to it",
        Recorded("listEvents"), ["listEvents", "stopVirtualMachine"];
    events_of_synchronous_commands "Synchronous commands and logins leave an event too",
        SourceCode("NetworkServiceImpl, createGuestNetwork; AccountManagerImpl, authenticateUser"), ["listEvents", "createNetwork"];
    events_of_failed_jobs "A failed job leaves an event of level ERROR",
        Recorded("listEvents, filtered"), ["listEvents"];
    other_account_in_lists "A list filtered by another account's id is empty",
        SourceCode("AccountManagerImpl, building of search parameters"), ["createNetwork"];
    other_account_writes "A change to another account's resource is refused with 531",
        Recorded("error: deployVirtualMachine, other account's network"), ["createNetwork"];
    other_account_jobs "A job of another account is not shown",
        SourceCode("AsyncJobManager, access to jobs"), ["createAffinityGroup"];
    listall_shows_own_account "With `listall`, a user sees only the resources of the own account",
        SourceCode("AccountManagerImpl, building of search parameters"), ["createNetwork"];
    names_per_account "Two accounts may use the same name for a key pair or an affinity group",
        SourceCode("names are per account"), ["createAffinityGroup", "registerSSHKeyPair"];
    other_account_as_parameter "A user's call with another account as parameter is refused",
        SourceCode("AccountManagerImpl, finalizing of owners"), ["createNetwork"];
    api_limit_and_cloud_identifier "An account can read its remaining API calls, if they are limited, and a user the cloud's identifier",
        SourceCode("GetApiLimitCmd; GetCloudIdentifierCmd"), ["getApiLimit", "getCloudIdentifier", "listUsers"];
    usage_counts_towards_limits "New resources count towards the account's limits",
        Recorded("listAccounts"), ["createNetwork"];
    domain_hidden_from_users "A user may not list the own domain with its limits",
        SourceCode("default permissions of the role User"), [];
    limits_before_key_pair "A deployment's limits are checked before its key pair, and the refusal has the limit in bytes",
        SourceCode("UserVmManagerImpl, getUncheckedUserVmResource"), ["createNetwork", "deployVirtualMachine"];
    destroyed_machine_keeps_volume "A destroyed virtual machine no longer counts towards the limits, but its root disk does",
        SourceCode("UserVmManagerImpl, destroyVm"), ["createNetwork", "destroyVirtualMachine"];
}

async fn events(fixture: &Fixture) -> Verdict {
    let machine = &fixture.allocated_network().await?.machine;
    fixture.user.run("stopVirtualMachine", &[("id", machine)]).await?;
    let filter = [("type", "VM.STOP"), ("page", "1"), ("pagesize", "20")];
    let events = fixture.user.list("listEvents", "event", &filter).await?;
    let others = events.iter().any(|event| event["type"] != "VM.STOP");
    ensure(!events.is_empty() && !others, "events of that type, and no others", shown(&events))?;
    for state in ["Scheduled", "Started", "Completed"] {
        let there = events.iter().any(|event| event["state"] == state);
        ensure(there, format!("an event with the state {state}"), shown(&events))?;
    }
    has(&events[0], &["id", "username", "type", "level", "description", "account", "created", "state"])
}

async fn event_descriptions(fixture: &Fixture) -> Verdict {
    let machine = &fixture.allocated_network().await?.machine;
    fixture.user.run("stopVirtualMachine", &[("id", machine)]).await?;
    let named = fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", machine)]).await?;
    let filter = [("type", "VM.STOP"), ("page", "1"), ("pagesize", "20")];
    let events = fixture.user.list("listEvents", "event", &filter).await?;
    // The words of 4.22 and of 4.23.
    for (state, words) in [
        ("Scheduled", ["stopping user vm: ", "Stopping User Instance with ID: "]),
        ("Started", ["Stopping Vm. Vm Id: ", "Stopping Vm. Instance ID: "]),
        (
            "Completed",
            [
                "Successfully completed stopping Vm. Vm Id: ",
                "Successfully completed stopping Vm. Instance ID: ",
            ],
        ),
    ] {
        let words = words.map(|words| format!("{words}{machine}"));
        let described = |event: &serde_json::Value| words.iter().any(|words| event["description"] == **words);
        let found = events.iter().find(|event| event["state"] == state && described(event));
        let found = found.ok_or_else(|| differs(format!("{state}: one of {words:?}"), shown(&events)))?;
        is(found, "resourcetype", "VirtualMachine")?;
        is(found, "resourceid", machine.as_str())?;
        is(found, "resourcename", text(&named, "name")?)?;
        lacks(found, &["archived"])?;
        ensure(
            found["parentid"].is_string() == (state != "Scheduled"),
            "`parentid` in the events after the first",
            &found["parentid"],
        )?;
    }
    Ok(())
}

async fn events_of_synchronous_commands(fixture: &Fixture) -> Verdict {
    fixture.create_network(&[], Lifetime::Behaviour).await?;
    let mut kinds = vec!["NETWORK.CREATE"];
    if fixture.login().is_ok() {
        let answer = super::sessions::log_in(fixture, None, None).await?;
        let own = answer.status == 200 && answer.payload()?["account"] == fixture.server.account.as_str();
        kinds.extend(own.then_some("USER.LOGIN"));
    }
    for kind in kinds {
        let filter = [("type", kind), ("page", "1"), ("pagesize", "20")];
        let events = fixture.user.list("listEvents", "event", &filter).await?;
        let found = events.iter().any(|event| event["state"] == "Completed" && event["level"] == "INFO");
        ensure(found, format!("{kind}: an event with the state Completed"), shown(&events))?;
    }
    Ok(())
}

async fn api_limit_and_cloud_identifier(fixture: &Fixture) -> Verdict {
    let answer = fixture.user.send("getApiLimit", &[]).await?;
    if answer.status == 200 {
        let limit = answer.payload()?["apilimit"].clone();
        has(&limit, &["accountid", "account", "apiIssued", "apiAllowed", "expireAfter"])?;
        is(&limit, "account", fixture.server.account.as_str())?;
    } else {
        let wanted = refusal(432, 9999, "This api is only available when api.throttling.enabled = true.");
        answer.refused(wanted)?;
    }
    let users = fixture.user.list("listUsers", "user", &[]).await?;
    let own = users.iter().find(|user| user["account"] == fixture.server.account.as_str());
    let user = text(own.unwrap_or(&serde_json::Value::Null), "id")?;
    let reply = fixture.user.call("getCloudIdentifier", &[("userid", user)]).await?;
    text(&reply["cloudidentifier"], "cloudidentifier").map(drop)
}

async fn events_of_failed_jobs(fixture: &Fixture) -> Verdict {
    let machine = &fixture.implemented_network().await?.machine;
    fixture.user.fails("startVirtualMachine", &[("id", machine)], 431, "is already running").await?;
    let filter = [("type", "VM.START"), ("level", "ERROR"), ("page", "1"), ("pagesize", "20")];
    let events = fixture.user.list("listEvents", "event", &filter).await?;
    let ours = events.iter().find(|event| {
        event["resourceid"] == machine.as_str()
            || event["description"].as_str().is_some_and(|text| text.contains(machine.as_str()))
    });
    let event = ours.ok_or_else(|| differs("an event about the virtual machine", shown(&events)))?;
    is(event, "level", "ERROR")?;
    is(event, "state", "Completed")
}

/// The other account; skips if the account is a root admin's.
fn other(fixture: &Fixture) -> Verdict<&crate::caller::Caller> {
    fixture.require_normal_user()?;
    fixture.other()
}

async fn other_account_in_lists(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let allocated = fixture.allocated_network().await?;
    for (command, id) in [
        ("listNetworks", &allocated.network),
        ("listVirtualMachines", &allocated.machine),
        ("listPublicIpAddresses", &allocated.address),
    ] {
        let none = other.call(command, &[("id", id)]).await?;
        ensure(none == serde_json::json!({}), format!("{command}: {{}}"), none)?;
    }
    Ok(())
}

async fn other_account_writes(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let allocated = fixture.allocated_network().await?;
    for (command, id) in [
        ("deleteNetwork", &allocated.network),
        ("startVirtualMachine", &allocated.machine),
        ("destroyVirtualMachine", &allocated.machine),
    ] {
        let answer = other.send(command, &[("id", id)]).await?;
        ensure(answer.status == 531, format!("{command}: 531"), answer.summary())?;
    }
    let name = fixture.unique_name();
    let wanted = refusal(531, 4365, "permission");
    other
        .refused("deployVirtualMachine", &fixture.deploy_parameters(&allocated.network, &name), wanted)
        .await?;
    let kept =
        fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &allocated.machine)]).await?;
    is(&kept, "state", "Stopped")
}

async fn other_account_jobs(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let name = fixture.unique_name();
    let group = [("name", name.as_str()), ("type", "host anti-affinity")];
    let started =
        fixture.start_creation(ResourceKind::AffinityGroup, "createAffinityGroup", &name, &group).await?;
    fixture.user.wait_for_job(&started.job_id).await?;
    let answer = other.send("queryAsyncJobResult", &[("jobid", &started.job_id)]).await?;
    ensure(matches!(answer.status, 431 | 531), "531", answer.summary())
}

async fn listall_shows_own_account(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let allocated = fixture.allocated_network().await?;
    let networks = other.list("listNetworks", "network", &[("listall", "true")]).await?;
    let seen = networks.iter().any(|network| network["id"] == allocated.network.as_str());
    ensure(!seen, "none of another account", "the other's network")
}

async fn names_per_account(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let name = fixture.unique_name();
    for caller in [&fixture.user, other] {
        caller.call("registerSSHKeyPair", &[("name", &name), ("publickey", &fixture.key.text)]).await?;
        caller.run("createAffinityGroup", &[("name", &name), ("type", "host anti-affinity")]).await?;
    }
    for caller in [&fixture.user, other] {
        caller.call("deleteSSHKeyPair", &[("name", &name)]).await?;
        caller.run("deleteAffinityGroup", &[("name", &name)]).await?;
    }
    Ok(())
}

async fn other_account_as_parameter(fixture: &Fixture) -> Verdict {
    let other = other(fixture)?;
    let account = other.list_one("listAccounts", "account", &[]).await?;
    let name = fixture.unique_name();
    let parameters = [
        ("name", name.as_str()),
        ("zoneid", &fixture.server.zone),
        ("networkofferingid", &fixture.server.network_offering),
        ("account", text(&account, "name")?),
        ("domainid", text(&account, "domainid")?),
    ];
    let answer = fixture.user.send("createNetwork", &parameters).await?;
    ensure(answer.status == 531, "531", answer.summary())
}

async fn usage_counts_towards_limits(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let count = async || {
        let account = fixture.user.list_one("listAccounts", "account", &[]).await?;
        account["networktotal"].as_u64().ok_or_else(|| skipped("the server counts no networks"))
    };
    let before = count().await?;
    fixture.create_network(&[], Lifetime::Behaviour).await?;
    let after = count().await?;
    ensure(after == before + 1, before + 1, after)
}

async fn domain_hidden_from_users(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let account = fixture.user.list_one("listAccounts", "account", &[]).await?;
    let answer = fixture.user.send("listDomains", &[("id", text(&account, "domainid")?)]).await?;
    ensure(matches!(answer.status, 401 | 432), "432", answer.summary())
}

async fn limits_before_key_pair(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let (network, name) = (&fixture.allocated_network().await?.network, fixture.unique_name());
    let account = fixture.user.list_one("listAccounts", "account", &[]).await?;
    // By default, no volume may have more than 2000 GiB.
    let limit = text(&account, "primarystoragelimit")?.parse::<u64>().ok().filter(|gib| *gib < 2_000);
    let limit = limit.ok_or_else(|| skipped("no single root disk exceeds the limit of primary storage"))?;
    let (mut parameters, too_large) = (fixture.deploy_parameters(network, &name), (limit + 1).to_string());
    parameters.extend([("keypair", name.as_str()), ("startvm", "false")]);
    fixture
        .user
        .refused("deployVirtualMachine", &parameters, refusal(431, 4350, "Not all specified key"))
        .await?;
    parameters.push(("rootdisksize", &too_large));
    let answer = fixture.user.send("deployVirtualMachine", &parameters).await?;
    let bytes = format!(" {}, Current Account Resource Amount = ", limit << 30);
    let is_named = answer.envelope()?.1["errortext"].as_str().is_some_and(|said| said.contains(&bytes));
    ensure(answer.status == 535 && is_named, format!("535 with `{bytes}`"), answer.summary())
}

async fn destroyed_machine_keeps_volume(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let counts = async || -> Verdict<_> {
        let account = fixture.user.list_one("listAccounts", "account", &[]).await?;
        Ok(["vmtotal", "volumetotal"].map(|field| account[field].as_u64().unwrap_or_default()))
    };
    let network = fixture.create_network(&[], Lifetime::Behaviour).await?;
    let [machines, volumes] = counts().await?;
    let machine = fixture.deploy_stopped(text(&network, "id")?, Lifetime::Behaviour).await?;
    fixture.user.run("destroyVirtualMachine", &[("id", text(&machine, "id")?)]).await?;
    let (expected, found) = ([machines, volumes + 1], counts().await?);
    ensure(found == expected, format!("machines and volumes: {expected:?}"), format!("{found:?}"))
}
