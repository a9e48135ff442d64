//! Concurrent operations and deletions. While an operation runs, its resource or the owner of the resource is deleted.
//! The operation has to succeed or fail completely, and the zone and its driver have to stay consistent. Each operation
//! is combined with each deletion, at different time offsets. Each pair uses its own tenant in a shared zone. A usual
//! run tests a part of the pairs, `DEVCLOUD_FUZZ=1` all of them.

mod tenant;

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};

use self::tenant::{Call, Kind, Tenants};
use crate::kit::{self, Caller};

/// Tenants in one zone, which is also the number of pairs tested in it.
const TENANTS: usize = 17;

/// Unit of time. Each driver operation takes a multiple of it.
const STEP: Duration = Duration::from_millis(500);

/// Offsets between operation and deletion, in steps. Negative offsets delete first.
const STEPS_BETWEEN: std::ops::RangeInclusive<i32> = -8..=8;

/// Tested operations. A parameter value that names a resource of the tenant is replaced by its id.
const OPERATIONS: [Call; 36] = [
    ("startVirtualMachine", &[("id", "two")]),
    ("stopVirtualMachine", &[("id", "one")]),
    ("stopVirtualMachine", &[("id", "one"), ("forced", "true")]),
    ("rebootVirtualMachine", &[("id", "one")]),
    ("destroyVirtualMachine", &[("id", "one")]),
    ("destroyVirtualMachine", &[("id", "one"), ("expunge", "true")]),
    ("destroyVirtualMachine", &[("id", "two"), ("expunge", "true"), ("volumeids", "disk")]),
    ("expungeVirtualMachine", &[("id", "three")]),
    ("restoreVirtualMachine", &[("virtualmachineid", "one")]),
    ("restoreVirtualMachine", &[("virtualmachineid", "two")]),
    ("scaleVirtualMachine", &[("id", "two"), ("serviceofferingid", "medium")]),
    (
        "deployVirtualMachine",
        &[DEPLOY[0], DEPLOY[1], DEPLOY[2], ("networkids", "network"), ("owner", "owner")],
    ),
    (
        "deployVirtualMachine",
        &[DEPLOY[0], DEPLOY[1], DEPLOY[2], ("networkids", "allocated"), ("owner", "owner")],
    ),
    ("addNicToVirtualMachine", &[("virtualmachineid", "one"), ("networkid", "allocated")]),
    ("restartNetwork", &[("id", "network"), ("cleanup", "true")]),
    ("updateNetwork", &[("id", "network"), ("name", "renamed")]),
    (
        "createTemplate",
        &[("volumeid", "root"), ("name", "made"), ("displaytext", "made"), ("ostypeid", "os")],
    ),
    (
        "createTemplate",
        &[
            ("volumeid", "root"),
            ("name", "made"),
            ("displaytext", "made"),
            ("ostypeid", "os"),
            ("owner", "owner"),
        ],
    ),
    (
        "registerTemplate",
        &[REGISTER[0], REGISTER[1], REGISTER[2], REGISTER[3], REGISTER[4], REGISTER[5], REGISTER[6]],
    ),
    ("createSnapshot", &[("volumeid", "root")]),
    ("createSnapshot", &[("volumeid", "running root")]),
    ("createSnapshot", &[("volumeid", "loose")]),
    ("revertSnapshot", &[("id", "snapshot")]),
    (
        "createTemplate",
        &[("snapshotid", "snapshot"), ("name", "made"), ("displaytext", "made"), ("ostypeid", "os")],
    ),
    ("createVolume", &[("snapshotid", "snapshot"), ("name", "made"), ("zoneid", "zone"), ("owner", "owner")]),
    ("attachVolume", &[("id", "loose"), ("virtualmachineid", "one")]),
    ("attachVolume", &[("id", "loose"), ("virtualmachineid", "two")]),
    ("detachVolume", &[("id", "disk")]),
    ("resizeVolume", &[("id", "disk"), ("size", "60")]),
    ("createFirewallRule", &[("ipaddressid", "address"), ("protocol", "tcp"), ("startport", "99")]),
    (
        "createPortForwardingRule",
        &[FORWARD[0], FORWARD[1], FORWARD[2], FORWARD[3], ("virtualmachineid", "two")],
    ),
    ("assignToLoadBalancerRule", &[("id", "balancer"), ("virtualmachineids", "two")]),
    ("associateIpAddress", &[("networkid", "network")]),
    ("enableStaticNat", &[("ipaddressid", "free address"), ("virtualmachineid", "two")]),
    (
        "createTags",
        &[("resourceids", "two"), ("resourcetype", "UserVm"), ("tags[0].key", "a"), ("tags[0].value", "b")],
    ),
    ("disableAccount", &[("id", "account"), ("lock", "false")]),
];

const DEPLOY: [(&str, &str); 3] =
    [("zoneid", "zone"), ("serviceofferingid", "small"), ("templateid", "template")];

const REGISTER: [(&str, &str); 7] = [
    ("name", "fetched"),
    ("displaytext", "fetched"),
    ("url", "http://example.org/t.qcow2"),
    ("format", "QCOW2"),
    ("hypervisor", "Simulator"),
    ("ostypeid", "os"),
    ("owner", "owner"),
];

const FORWARD: [(&str, &str); 4] =
    [("ipaddressid", "address"), ("protocol", "tcp"), ("publicport", "98"), ("privateport", "98")];

/// Tested deletions and stops. `true` if the deletion has to succeed.
const DELETIONS: [(Call, bool); 17] = [
    (("deleteAccount", &[("id", "account")]), true),
    (("deleteDomain", &[("id", "domain"), ("cleanup", "true")]), true),
    (("deleteProject", &[("id", "project"), ("cleanup", "true")]), true),
    (("destroyVirtualMachine", &[("id", "one"), ("expunge", "true")]), false),
    (("destroyVirtualMachine", &[("id", "two"), ("expunge", "true")]), false),
    (("destroyVirtualMachine", &[("id", "two")]), false),
    (("deleteNetwork", &[("id", "network")]), false),
    (("deleteNetwork", &[("id", "allocated")]), false),
    (("deleteTemplate", &[("id", "own template"), ("forced", "true")]), false),
    (("deleteSnapshot", &[("id", "snapshot")]), false),
    (("destroyVolume", &[("id", "loose"), ("expunge", "true")]), false),
    (("disassociateIpAddress", &[("id", "address")]), false),
    (("startVirtualMachine", &[("id", "two")]), false),
    (("attachVolume", &[("id", "loose"), ("virtualmachineid", "two")]), false),
    (("detachVolume", &[("id", "disk")]), false),
    (("disableAccount", &[("id", "account"), ("lock", "false")]), true),
    (("suspendProject", &[("id", "project")]), true),
];

/// An operation, a deletion, and the number of steps between them.
type Pair = (Call, (Call, bool), i32);

/// Selects the pairs for tenants that own their resources by account or by project.
fn pairs(kind: Kind) -> Vec<Pair> {
    let all = std::env::var_os("DEVCLOUD_FUZZ").is_some();
    let mut pairs = Vec::new();
    for done in OPERATIONS {
        for deletion in DELETIONS {
            let fits = match deletion.0.0 {
                "deleteAccount" => kind == Kind::Account,
                "deleteProject" | "suspendProject" => kind == Kind::Project,
                "deleteDomain" => true,
                _ => kind == Kind::Account,
            };
            // An account that leads a project cannot be deleted.
            let fits = fits && !(kind == Kind::Project && done.0 == "disableAccount");
            if fits {
                pairs.extend(STEPS_BETWEEN.map(|distance| (done, deletion, distance)));
            }
        }
    }
    // A prime does not divide the number of offsets, so the offsets take turns.
    let step = if std::env::var_os("MESOSTACK_TEST_LONG").is_some() { 17 } else { 67 };
    pairs.into_iter().enumerate().filter(|(nth, _)| all || nth % step == 0).map(|(_, pair)| pair).collect()
}

fn describe((done, deletion, distance): &Pair) -> String {
    let call = |call: &Call| format!("{} {:?}", call.0, call.1);
    format!("{}, and {} steps later {}", call(done), distance, call(&deletion.0))
}

/// Sends both calls at their times, waits for both results, and returns them.
async fn run_pair(
    admin: &Caller,
    tenant: &tenant::Tenant,
    (done, (deletion, _), distance): &Pair,
) -> [Value; 2] {
    let steps = |from: i32| STEP * u32::try_from((from - STEPS_BETWEEN.start()).max(0)).expect("small");
    let send = |call: &Call, at: Duration| {
        let parameters = tenant.with_ids(call.1);
        let command = call.0;
        async move {
            tokio::time::sleep(at).await;
            let reply = admin.ask(command, &kit::borrowed(&parameters, &[])).await;
            let inside = kit::inside(&reply);
            match inside["jobid"].as_str().filter(|_| reply.status == 200) {
                Some(job) => admin.wait(job).await,
                None => inside,
            }
        }
    };
    let (done, deleted) = futures::join!(send(done, steps(0)), send(deletion, steps(*distance)));
    [done, deleted]
}

/// Returns the number of successful deletions, and all inconsistencies.
async fn run_pairs(kind: Kind, pairs: &[Pair]) -> (usize, Vec<String>) {
    let tenants = Tenants::open(kind).await;
    let admin = tenants.world.admin();
    let running = tenants.tenants.iter().zip(pairs).map(|(tenant, pair)| run_pair(&admin, tenant, pair));
    let ends = futures::future::join_all(running).await;
    // Some work goes on after the response, such as the download of a template.
    tokio::time::sleep(Duration::from_secs(30)).await;
    let mut defects = Vec::new();
    let mut deleted = 0;
    for ((pair, tenant), [done, deletion]) in pairs.iter().zip(tenants.tenants).zip(&ends) {
        let went = deletion["jobstatus"] == 1;
        deleted += usize::from(went);
        for end in [done, deletion] {
            if end["jobresult"]["errortext"]
                .as_str()
                .is_some_and(|text| text.contains("because of a defect in the zone"))
            {
                defects.push(format!("{}: {end}", describe(pair)));
            }
        }
        if pair.1.1 && !went {
            defects.push(format!(
                "{}: {}: it was not deleted: {}",
                describe(pair),
                tenant.name,
                deletion["jobresult"]
            ));
        }
    }
    let seen = tenants.seen().await;
    let whose = |text: String| {
        let pair = tenants.tenant_named_in(&text).and_then(|nth| pairs.get(nth)).map(describe);
        format!("{}: {text}", pair.unwrap_or_default())
    };
    defects.extend(seen.defects().into_iter().map(whose));
    defects.extend(tenants.driver_defects(&seen).await.into_iter().map(whose));
    let reopened = tenants.reopened().await;
    defects.extend(seen.differences(&reopened).into_iter().map(whose));
    // Deletes the remaining resources with their domain or owner. Afterwards the driver has to be empty too.
    for tenant in
        tenants.tenants.iter().filter(|tenant| seen.get("listDomains", tenant.id("domain")).is_some())
    {
        let reply = admin.ask("deleteDomain", &[("id", tenant.id("domain")), ("cleanup", "true")]).await;
        if let Some(job) = kit::inside(&reply)["jobid"].as_str() {
            let ended = admin.wait(job).await;
            if ended["jobstatus"] != json!(1) {
                defects.push(whose(format!("{}: its domain stays: {}", tenant.name, ended["jobresult"])));
            }
        }
    }
    for template in seen.of("listTemplates").iter().filter(|template| template["name"] == "made") {
        let id = template["id"].as_str().expect("an id");
        admin.ask("deleteTemplate", &[("id", id), ("forced", "true")]).await;
    }
    let left = tenants.remaining_driver_resources().await;
    if !left.is_empty() {
        defects.push(format!("{left:?} are left of {:#?}", pairs.iter().map(describe).collect::<Vec<_>>()));
    }
    (deleted, defects)
}

#[expect(clippy::print_stdout, reason = "the test prints how much it tried")]
fn run_all_pairs(kind: Kind) {
    let (mut tried, mut deleted, mut defects) = (0, 0, Vec::new());
    let mut kinds = BTreeSet::new();
    for pairs in pairs(kind).chunks(TENANTS) {
        let (gone, wrong) = crate::fuzz::on_a_paused_clock(run_pairs(kind, pairs));
        (tried, deleted) = (tried + pairs.len(), deleted + gone);
        defects.extend(wrong);
        kinds.extend(pairs.iter().map(|(done, ..)| done.0));
    }
    println!("concurrent deletion, {kind:?}: {tried} pairs, {deleted} successful deletions");
    assert!(defects.is_empty(), "{} defects: {defects:#?}", defects.len());
    assert!(deleted * 2 > tried, "most deletions succeed: {deleted} of {tried}");
    assert!(kinds.len() > 20, "{kinds:?}");
}

#[test]
fn concurrent_deletion_in_an_account_leaves_no_partial_resources() {
    run_all_pairs(Kind::Account);
}

#[test]
fn concurrent_deletion_in_a_project_leaves_no_partial_resources() {
    run_all_pairs(Kind::Project);
}
