//! Deployments of virtual machines: names, addresses, required resources and user data.

use super::definition::Source::{Recorded, SourceCode};
use super::definition::behaviours;
use crate::answer::{UNKNOWN_ID, refusal};
use crate::cleanup::ResourceKind;
use crate::finding::{Verdict, ensure, has, is, lacks, skipped, text};
use crate::fixture::{Fixture, Lifetime};

behaviours! { "deployments":
    deployed_without_start "A virtual machine deployed with `startvm=false` is Stopped and has an address",
        Recorded("deployVirtualMachine, startvm false"), ["deployVirtualMachine"];
    listed_during_deployment "A virtual machine is listed as soon as its job exists: Stopped or Starting, with its address",
        Recorded("deployVirtualMachine, timeline"), ["deployVirtualMachine"];
    started "A started virtual machine is Running; its network card's `deviceid` is a text",
        Recorded("deployVirtualMachine; startVirtualMachine"), ["deployVirtualMachine"];
    requested_address "A virtual machine gets the address that is requested with `ipaddress`",
        Recorded("deployVirtualMachine; iptonetworklist"), ["deployVirtualMachine"];
    ip_to_network "The address can also be given with the network, in `iptonetworklist`",
        Recorded("deployVirtualMachine, iptonetworklist"), ["deployVirtualMachine"];
    address_malformed "A malformed address is refused",
        Recorded("error: deployVirtualMachine, ip malformed"), ["deployVirtualMachine"];
    address_impossible "An address that is outside the network, the gateway, the broadcast address or in use is refused with 530",
        Recorded("error: deployVirtualMachine, ip outside CIDR; is gateway; is broadcast; in use"), ["deployVirtualMachine"];
    names_checked "An invalid host name is refused, with the rules for names",
        Recorded("error: deployVirtualMachine, bad hostname; hostname too long"), ["deployVirtualMachine"];
    names_unique "A name can be used once in a network",
        Recorded("error: deployVirtualMachine, duplicate name"), ["deployVirtualMachine"];
    names_unique_by_case "Names that differ only in case are different names",
        Recorded("deployVirtualMachine, duplicate name, other case"), ["deployVirtualMachine"];
    names_not_unique_elsewhere "Virtual machines in different networks may have the same name",
        SourceCode("UserVmManagerImpl, check of host names"), ["deployVirtualMachine"];
    default_name "A virtual machine without a name gets `VM-` and its id",
        Recorded("deployVirtualMachine, no name"), ["deployVirtualMachine"];
    unknown_ids "An unknown service offering, template, network or affinity group is refused by name",
        Recorded("error: deployVirtualMachine, unknown offering; template; network; affinity"), ["deployVirtualMachine"];
    unknown_key_pair "An unknown key pair is refused",
        Recorded("error: deployVirtualMachine, unknown keypair"), ["deployVirtualMachine"];
    no_template "A deployment without a template is refused with 530",
        Recorded("error: deployVirtualMachine, no template"), ["deployVirtualMachine"];
    network_ambiguous "A deployment without a network is refused if the account has several",
        Recorded("error: deployVirtualMachine, no network"), ["deployVirtualMachine"];
    user_data_kept "User data is returned unchanged, and listed only if requested",
        Recorded("getVirtualMachineUserData; listVirtualMachines, userdata"), ["getVirtualMachineUserData"];
    user_data_base64 "User data that is not base64 is refused",
        Recorded("error: deployVirtualMachine, userdata not base64"), ["deployVirtualMachine"];
    user_data_too_long "User data longer than the configured maximum is refused, with the name of the setting",
        Recorded("error: deployVirtualMachine, userdata too long, 40000, POST"), ["deployVirtualMachine"];
}

async fn deployed_without_start(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine = fixture.deploy_stopped(&allocated.network, Lifetime::Behaviour).await?;
    is(&machine, "state", "Stopped")?;
    is(&machine, "templateid", fixture.server.template.as_str())?;
    is(&machine, "serviceofferingid", fixture.server.offering.as_str())?;
    is(&machine, "displayname", text(&machine, "name")?)?;
    text(&machine["nic"][0], "ipaddress")?;
    for list in ["nic", "tags", "affinitygroup", "securitygroup"] {
        ensure(machine[list].is_array(), format!("`{list}` as a list"), &machine)?;
    }
    lacks(&machine, &["hostcontrolstate", "password"])
}

async fn listed_during_deployment(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let name = fixture.unique_name();
    let started =
        fixture.start_deployment(&name, &fixture.deploy_parameters(&implemented.network, &name)).await?;
    let id = started.id.unwrap_or_default();
    let machine = fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &id)]).await?;
    let state = text(&machine, "state")?;
    ensure(matches!(state, "Stopped" | "Starting" | "Running"), "Stopped, Starting or Running", state)?;
    let address = text(&machine["nic"][0], "ipaddress")?.to_owned();
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end, "jobstatus", 1)?;
    is(&end["jobresult"]["virtualmachine"]["nic"][0], "ipaddress", address)
}

async fn started(fixture: &Fixture) -> Verdict {
    let implemented = fixture.implemented_network().await?;
    let machine = fixture
        .user
        .list_one("listVirtualMachines", "virtualmachine", &[("id", &implemented.machine)])
        .await?;
    is(&machine, "state", "Running")?;
    has(&machine, &["cpunumber", "memory", "created", "zonename", "templatename", "hypervisor", "haenable"])?;
    is(&machine, "rootdevicetype", "ROOT")?;
    let nic = &machine["nic"][0];
    is(nic, "networkid", implemented.network.as_str())?;
    is(nic, "isdefault", true)?;
    is(nic, "deviceid", "0")?;
    has(nic, &["id", "ipaddress", "netmask", "gateway", "macaddress", "traffictype", "type"])
}

async fn requested_address(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let more = [("startvm", "false"), ("ipaddress", "10.97.0.77")];
    let machine = fixture.deploy(&allocated.network, &more, Lifetime::Behaviour).await?;
    is(&machine["nic"][0], "ipaddress", "10.97.0.77")
}

async fn ip_to_network(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let name = fixture.unique_name();
    let parameters = [
        ("name", name.as_str()),
        ("zoneid", &fixture.server.zone),
        ("serviceofferingid", &fixture.server.offering),
        ("templateid", &fixture.server.template),
        ("startvm", "false"),
        ("iptonetworklist[0].networkid", &allocated.network),
        ("iptonetworklist[0].ip", "10.97.0.78"),
    ];
    let started = fixture.start_deployment(&name, &parameters).await?;
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end["jobresult"]["virtualmachine"]["nic"][0], "ipaddress", "10.97.0.78")
}

/// Expects that a deployment in the Allocated network is refused, with parameters `more` and without the parameter
/// `without`.
pub(super) async fn expect_refusal(
    fixture: &Fixture,
    more: &[(&str, &str)],
    without: &str,
    wanted: crate::answer::Refusal,
) -> Verdict<String> {
    let allocated = fixture.allocated_network().await?;
    // Some refused deployments leave a record in the state Error, which the clean-up finds by its name.
    let name = fixture.unique_name();
    let mut parameters = fixture.deploy_parameters(&allocated.network, &name);
    parameters.retain(|(name, _)| *name != without && !more.iter().any(|(other, _)| other == name));
    parameters.extend(more);
    fixture.user.refused("deployVirtualMachine", &parameters, wanted).await
}

async fn address_malformed(fixture: &Fixture) -> Verdict {
    let wanted = refusal(431, 4350, "Invalid specified IPv4 address 10.97.0.999");
    expect_refusal(fixture, &[("ipaddress", "10.97.0.999")], "", wanted).await.map(drop)
}

async fn address_impossible(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine =
        fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &allocated.machine)]).await?;
    let taken = text(&machine["nic"][0], "ipaddress")?;
    let wanted = match fixture.server.root_admin {
        true => refusal(530, 0, "Unable to acquire Guest IP address for network"),
        false => {
            refusal(530, 0, "Internal error executing command, please contact your system administrator")
        }
    };
    for address in ["10.9.9.9", "10.97.0.1", "10.97.0.255", taken] {
        expect_refusal(fixture, &[("ipaddress", address)], "", wanted).await?;
    }
    Ok(())
}

async fn names_checked(fixture: &Fixture) -> Verdict {
    let wanted = refusal(
        431,
        9999,
        "Invalid value provided for API arg: name - it can contain ASCII letters 'a' through 'z', the digits '0' \
         through '9', and the hyphen ('-'), must be between 1 and 63 characters long",
    );
    let long = format!("{}{}", fixture.prefix, "x".repeat(64));
    for name in ["under_score", "-dash", "1digit", long.as_str()] {
        expect_refusal(fixture, &[("name", name)], "", wanted).await?;
    }
    Ok(())
}

async fn names_unique(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine =
        fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &allocated.machine)]).await?;
    let name = text(&machine, "name")?;
    let wanted = refusal(431, 4350, "already exists in the network domain: ");
    let message = expect_refusal(fixture, &[("name", name)], "", wanted).await?;
    let begins = format!("The vm with hostName {name} already exists");
    ensure(message.starts_with(&begins), begins, message)
}

async fn names_unique_by_case(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine =
        fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &allocated.machine)]).await?;
    let upper = text(&machine, "name")?.to_uppercase();
    let mut parameters = fixture.deploy_parameters(&allocated.network, &upper);
    parameters.push(("startvm", "false"));
    let started = fixture.start_deployment(&upper, &parameters).await?;
    is(&fixture.user.wait_for_job(&started.job_id).await?, "jobstatus", 1)
}

async fn names_not_unique_elsewhere(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let machine =
        fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", &allocated.machine)]).await?;
    let name = text(&machine, "name")?;
    // Names are unique in a network domain, so this network needs another one.
    let network =
        fixture.create_network(&[("networkdomain", "elsewhere.internal")], Lifetime::Behaviour).await?;
    let mut parameters = fixture.deploy_parameters(text(&network, "id")?, name);
    parameters.push(("startvm", "false"));
    let started = fixture.start_deployment(name, &parameters).await?;
    is(&fixture.user.wait_for_job(&started.job_id).await?, "jobstatus", 1)
}

async fn default_name(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let mut parameters = fixture.deploy_parameters(&allocated.network, "");
    parameters.retain(|(name, _)| *name != "name");
    parameters.push(("startvm", "false"));
    let started = fixture.user.start_job("deployVirtualMachine", &parameters).await?;
    let id = started.id.unwrap_or_default();
    fixture.record(ResourceKind::VirtualMachine, &id, &id, Lifetime::Behaviour);
    let end = fixture.user.wait_for_job(&started.job_id).await?;
    is(&end["jobresult"]["virtualmachine"], "name", format!("VM-{id}"))
}

async fn unknown_ids(fixture: &Fixture) -> Verdict {
    let nothing = "00000000-0000-0000-0000-000000000000";
    for part in ["serviceofferingid", "templateid", "networkids", "affinitygroupids"] {
        let message = expect_refusal(fixture, &[(part, nothing)], "", UNKNOWN_ID).await?;
        ensure(message.contains(&format!("Invalid parameter {part} value={nothing}")), part, message)?;
    }
    Ok(())
}

async fn unknown_key_pair(fixture: &Fixture) -> Verdict {
    let wanted = refusal(431, 4350, "Not all specified keypairs exist");
    expect_refusal(fixture, &[("keypair", &fixture.unique_name())], "", wanted).await.map(drop)
}

async fn no_template(fixture: &Fixture) -> Verdict {
    fixture.require_normal_user()?;
    let wanted =
        refusal(530, 4250, "Internal error executing command, please contact your system administrator");
    expect_refusal(fixture, &[], "templateid", wanted).await.map(drop)
}

async fn network_ambiguous(fixture: &Fixture) -> Verdict {
    // The account needs at least two networks.
    fixture.allocated_network().await?;
    fixture.create_network(&[], Lifetime::Behaviour).await?;
    // 4.22 continues with `account`, and 4.23 with `Account`.
    let wanted = refusal(431, 4350, "More than 1 default Isolated networks are found for ");
    expect_refusal(fixture, &[], "networkids", wanted).await.map(drop)
}

/// `#cloud-config`, in base64.
pub(super) const USER_DATA: &str = "I2Nsb3VkLWNvbmZpZwo=";

async fn user_data_kept(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let more = [("startvm", "false"), ("userdata", USER_DATA)];
    let machine = fixture.deploy(&allocated.network, &more, Lifetime::Behaviour).await?;
    let id = text(&machine, "id")?;
    let reply = fixture.user.call("getVirtualMachineUserData", &[("virtualmachineid", id)]).await?;
    is(&reply["virtualmachineuserdata"], "userdata", USER_DATA)?;
    is(&reply["virtualmachineuserdata"], "virtualmachineid", id)?;
    lacks(
        &fixture.user.list_one("listVirtualMachines", "virtualmachine", &[("id", id)]).await?,
        &["userdata"],
    )?;
    let asked = [("id", id), ("userdata", "true")];
    is(&fixture.user.list_one("listVirtualMachines", "virtualmachine", &asked).await?, "userdata", USER_DATA)
}

async fn user_data_base64(fixture: &Fixture) -> Verdict {
    let wanted = refusal(431, 4350, "User data is not base64 encoded.");
    expect_refusal(fixture, &[("userdata", "#not base64!")], "", wanted).await.map(drop)
}

async fn user_data_too_long(fixture: &Fixture) -> Verdict {
    let allocated = fixture.allocated_network().await?;
    let long = "QUFB".repeat(40_000 / 4);
    let name = fixture.unique_name();
    let mut parameters = fixture.deploy_parameters(&allocated.network, &name);
    parameters.extend([("startvm", "false"), ("userdata", &long)]);
    let answer = fixture.user.send("deployVirtualMachine", &parameters).await?;
    if answer.status == 200 {
        return Err(skipped("this server allows longer user data"));
    }
    answer.refused(refusal(431, 4350, "User data has exceeded configurable max length: ")).map(drop)
}
