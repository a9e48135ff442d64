//! Replaces every secret of a cluster that a former operator could have copied, as far as mesostack has made the secret.
//!
//! The named logins and the certificate authority change first, like any change of the logins. All other passwords then change
//! as with `rotate --all`. A repeated command replaces everything again, since it cannot know who has read the secrets meanwhile.
//!
//! The old authority does not sign the new authority, since clients would go on trusting a key that somebody else has.

use jiff::Zoned;
use mesostack_cluster::OperatorList;
use mesostack_config::Spec;
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::protection::{LoginKind, Secrets};
use miette::Result;
use serde::Serialize;
use serde_json::json;

use super::{
    Operation, Planned,
    change::{Proposal, permit},
    logins, protect,
    protect::{APPLY_FIRST, Change, after_plan, protection_of},
};

const ALL_PASSWORDS: Change = Change::NewPasswords { all: true };

/// The work that a renewal leaves to people.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Renewal {
    /// The clients that need new files, each with the command that writes them.
    pub new_files: Vec<String>,
    /// The secrets that mesostack cannot replace, each with the way to replace it.
    pub not_renewed: Vec<String>,
}

impl Renewal {
    fn of(spec: &Spec, secrets: &Secrets) -> Self {
        let logins = secrets.logins.iter().map(|(name, login)| {
            let option = if login.kind == LoginKind::Framework { "--password" } else { "--login-file" };
            format!("the login {name} ({}): mesostack credentials --login {name} {option} FILE", login.kind)
        });
        let of_ingress = if spec.ingress.is_some() { ", also for HTTPS to applications" } else { "" };
        let others = [
            "users of the login mesos: mesostack credentials".to_owned(),
            format!(
                "clients that trust the cluster's authority{of_ingress}: mesostack credentials --certificate FILE"
            ),
        ];
        let has_certificates =
            spec.security.certificate.is_some() || spec.ingress.iter().any(|it| !it.certificates.is_empty());
        let not_renewed = [
            (
                true,
                "the cloud's API keys: remove the person's user in CloudStack, and regenerate keys that were shared",
            ),
            (
                spec.access.operators.is_empty(),
                "the SSH key of the nodes: give each person an own key in access.operators",
            ),
            (
                has_certificates,
                "the private keys of your own certificates: get new certificates, and run `mesostack apply`",
            ),
            (
                spec.tasks.iter().any(|tasks| tasks.registry_logins.is_some()),
                "the passwords in tasks.registry_logins",
            ),
            (
                spec.proxy.as_ref().is_some_and(mesostack_config::Proxy::has_login),
                "the password of the proxy: change it at the proxy and in network.proxy_login or network.proxy, and run `mesostack apply`",
            ),
            (
                secrets.of_tasks.iter().next().is_some(),
                "the secrets of applications, which `mesostack secrets list` names: change each where it is checked, such as in a \
                 database, then run `mesostack secrets set` and `mesostack apps restart`",
            ),
            (
                spec.ingress.iter().any(|it| it.acme.is_some()),
                "the keys of the ACME account and of its certificates: save each certificate (`mesostack ssh master-1 -- sudo cat \
                 /var/lib/mesostack-acme/certificates/NAME.pem >NAME.pem`), change `ingress.acme_mail`, run \
                 `mesostack apply`, and revoke the saved certificates (`certbot revoke --cert-path NAME.pem --key-path NAME.pem`), \
                 whose copies stay valid until then. The old account can order \
                 more as long as the authority remembers its challenges",
            ),
            (true, "passwords in the definitions of applications, in flags and in backups"),
            (
                true,
                "the nodes' host keys, the agents' keys for the tokens of pods, and whatever root has left on a node: `mesostack image \
                 build` and `mesostack upgrade` give every node a new machine",
            ),
        ];
        Self {
            new_files: logins.chain(others).collect(),
            not_renewed: not_renewed
                .into_iter()
                .filter(|(applies, _)| *applies)
                .map(|(_, text)| text.to_owned())
                .collect(),
        }
    }

    /// Returns both lists as text.
    pub fn text(&self) -> String {
        let list = |lines: &[String]| lines.iter().map(|line| format!("\n  - {line}")).collect::<String>();
        format!(
            "These clients need new files:{}\nmesostack cannot replace:{}",
            list(&self.new_files),
            list(&self.not_renewed)
        )
    }
}

/// Renews the secrets of a running cluster. Returns `None` if the user does not want that.
///
/// # Errors
/// The renewal was refused, or did not finish. The same command does all of it again.
pub async fn renew(operation: &Operation<'_>) -> Result<Option<Renewal>> {
    let renewing = operation.run(&permit::SECRETS, async |operation| {
        let mut planned = protect::plan(operation, ALL_PASSWORDS).await?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let renewal = Renewal::of(&planned.desired.spec, &logins::read_secrets(operation, &planned).await?);
        let effects = "All passwords, all named logins and the certificate authority change. Masters restart one at a time, and \
                       applications keep answering.";
        let effects = after_plan(&planned.plan, &format!("{effects}\n{}", renewal.text()));
        if operation.command.is_dry_run() {
            let Renewal { new_files, not_renewed } = &renewal;
            let plan = &planned.plan;
            let fields = json!({ "cluster": plan.cluster, "new_files": new_files, "not_renewed": not_renewed, "plan": plan });
            operation.show("renewal", &fields, &effects)?;
        }
        Ok(Proposal::ask(format!("{effects}\nReplace the passwords and the authority?"), planned, async move |confirmed, planned| {
            let operation = confirmed.operation;
            logins::carry_out(confirmed, planned, |planned, secrets| {
                check_operators(operation, planned)?;
                secrets.renewed(planned.desired.cluster(), Zoned::now().date()).context("could not make a certificate authority")
            })
            .await?;
            loop {
                let planned = protect::plan(operation, ALL_PASSWORDS).await?;
                // The passwords of an interrupted rotation can be known too. So that rotation is finished, and another one follows.
                let current = protection_of(&planned);
                let change = Change::NewPasswords { all: current.other_generation.is_none() };
                let goal = change.goal(current, &planned.desired.spec);
                protect::reach_goal(confirmed, planned, change, goal).await?;
                if change == ALL_PASSWORDS {
                    return Ok(renewal);
                }
            }
        }))
    });
    renewing.await
}

/// Checks that no removed operator could read the new secrets on a node.
fn check_operators(
    operation: &Operation<'_>,
    Planned { desired, observed, .. }: &Planned,
) -> Result<(), UserError> {
    let is_recorded = OperatorList::of(&desired.spec.access.operators) == observed.record().operators();
    let message = match operation.inventory(observed).outdated_operators().first() {
        Some(problem) => problem.to_string(),
        None if is_recorded => return Ok(()),
        None => "the nodes admit other operators than the file lists".to_owned(),
    };
    Err(UserError::new(message, "no secret was changed. Run `mesostack apply` first"))
}
