//! Refusals with the codes and texts of their recordings.

use std::collections::BTreeSet;

use devcloud::Reply;

use super::facts::{Refused, digest};
use super::provoked::{DEPLOY, LEFT_OUT, PROVOKED, PROVOKED_BY_ADMIN};
use super::{PreparedZone, facts};
use crate::kit::{Caller, borrowed, inside};

/// Recordings whose text differs on purpose. Only their codes are compared.
const OTHER_WORDS: &[&str] = &[
    // CloudStack lists the types in the order of a hash table, with one that this zone does not support.
    "createAffinityGroup.bad-type",
    // The texts contain the refused key.
    "registerSSHKeyPair.duplicate-key-other-name",
    // The texts contain a unique template name that only CloudStack's simulator has.
    "deleteTemplate.featured-of-other",
    "deleteTemplate.forced-not",
    "deleteTemplate.in-use",
    // The zone has the texts of 4.22, which the recorded version has changed.
    "assignToLoadBalancerRule.again",
    "deployVirtualMachine.no-network",
    "disassociateIpAddress.sourcenat",
    // The texts also contain the error of the driver.
    "async.deployVirtualMachine.start-fails",
    "async.startVirtualMachine",
    "startVirtualMachine.slow-timeline",
    // The recorded development version returns an internal error instead of the text of releases.
    "listApis.unknown-name",
];

/// Recordings of errors in the development version itself. Four more recordings are missing here, because they are not
/// JSON: URLs and bodies that are too long, a login by GET, and an unknown command in XML. `http_api.rs` and the
/// conformance tests cover them.
const ITS_OWN: &[&str] = &[
    // The recorded rule had no protocol, which the server did not expect.
    "updateLoadBalancerRule",
];

/// Returns the codes and the text of a refusal, by the response or by the job.
pub(super) async fn refusal_of(caller: &Caller, reply: &Reply) -> (Refused, String) {
    let refusal = inside(reply);
    let (status, code, finer, said) = match refusal["jobid"].as_str().filter(|_| reply.status == 200) {
        Some(job) => {
            let ended = caller.wait(job).await;
            (None, ended["jobresultcode"].clone(), None, ended["jobresult"]["errortext"].clone())
        }
        None => {
            let status = Some(u64::from(reply.status));
            (
                status,
                refusal["errorcode"].clone(),
                refusal["cserrorcode"].as_u64(),
                refusal["errortext"].clone(),
            )
        }
    };
    let said = said.as_str().unwrap_or_default().to_owned();
    (
        Refused {
            status,
            code: code.as_u64().unwrap_or_default(),
            cs_error_code: finer,
            digest: digest(&said),
        },
        said,
    )
}

#[tokio::test(start_paused = true)]
async fn refusals_have_the_recorded_codes_and_texts() {
    let facts = facts();
    let prepared = PreparedZone::new().await;
    let mut wrong = Vec::new();
    let admin = prepared.world.admin();
    let provoked = PROVOKED.iter().map(|known| (&prepared.alice, known));
    let provoked = provoked.chain(PROVOKED_BY_ADMIN.iter().map(|known| (&admin, known)));
    for (caller, (name, command, parameters)) in provoked {
        let wanted = facts.refused.get(*name).unwrap_or_else(|| panic!("no recording is called {name}"));
        let unless_said = DEPLOY.iter().filter(|(name, _)| parameters.iter().all(|(said, _)| said != name));
        let unless_said = unless_said.filter(|_| *command == "deployVirtualMachine");
        let said = parameters.iter().chain(unless_said).filter(|(_, value)| *value != LEFT_OUT);
        let parameters = prepared.filled(&said.copied().collect::<Vec<_>>());
        let reply = caller.ask(command, &borrowed(&parameters, &[])).await;
        let (mut came, said) = refusal_of(caller, &reply).await;
        if OTHER_WORDS.contains(name) {
            came.digest.clone_from(&wanted.digest);
        }
        if came != *wanted {
            wrong.push(format!("{name}: {came:?} and not {wanted:?}: {said}"));
        }
    }
    let (differences, by_hand) = super::by_hand::differences(&facts, OTHER_WORDS).await;
    wrong.extend(differences);
    let known: BTreeSet<&str> = PROVOKED
        .iter()
        .chain(PROVOKED_BY_ADMIN)
        .map(|(name, ..)| *name)
        .chain(by_hand)
        .chain(ITS_OWN.iter().copied())
        .collect();
    let unknown: Vec<_> = facts.refused.keys().filter(|name| !known.contains(name.as_str())).collect();
    if !unknown.is_empty() {
        wrong.push(format!("recorded, but neither tested nor excluded: {unknown:?}"));
    }
    assert!(wrong.is_empty(), "{} differences:\n{}", wrong.len(), wrong.join("\n"));
}
