//! `mesostack rotate --revoke`: replaces every secret that a former operator could have copied, as far as mesostack has made the secret.
//!
//! A node's host key changes before its secrets, so that no holder of an earlier key can receive them. The masters' keys, the named
//! logins and the certificate authority come first, so that an agent that is away does not keep leaked logins valid. The agents' keys
//! follow, and all other passwords as with `rotate --all`. A repeated command replaces everything again, since it cannot know who has
//! read the secrets meanwhile. A tag lets `status` and `audit` report the revocation until its end.
//!
//! The old authority does not sign the new authority, since clients would go on trusting a key that somebody else has.

use jiff::ZonedDateTime;
use mesostack_cluster::{
    Desired, Observed, OperatorList, Plan,
    planner::{HostKeyChoice, plan_revocation_end, plan_revocation_start},
};
use mesostack_config::{Role, Spec};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::protection::{LoginKind, Secrets};
use miette::Result;
use serde::Serialize;
use serde_json::json;

use super::{
    logins,
    protect::{self, APPLY_FIRST, Change, after_plan},
};
use crate::{
    change::{Confirmed, Planned, Proposal, permit},
    operation::Operation,
};

const ALL_PASSWORDS: Change = Change::NewPasswords { all: true };

const EFFECTS: &str = "All passwords, all named logins, the certificate authority and the nodes' SSH host keys change. Masters \
                       restart one at a time, and applications keep answering.";

/// The work that a revocation leaves to people.
#[derive(Clone, Debug, Serialize)]
pub struct Revocation {
    /// The clients that need new files, each with the command that writes them.
    pub new_files: Vec<String>,
    /// The secrets that mesostack cannot replace, each with the way to replace it.
    pub not_renewed: Vec<String>,
}

impl Revocation {
    fn of(Planned { desired, observed, .. }: &Planned, secrets: &Secrets) -> Self {
        let mut not_renewed = not_renewed(desired.spec(), secrets);
        if observed.has_adopted_nodes() {
            not_renewed.push(
                "the SSH host keys of adopted machines: run `mesostack replace` for each such node"
                    .to_owned(),
            );
        }
        Self { new_files: new_files(desired.spec(), secrets), not_renewed }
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

/// Makes the lines of [`Revocation::new_files`].
fn new_files(spec: &Spec, secrets: &Secrets) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, login) in secrets.logins.iter() {
        let option = match login.kind {
            LoginKind::Framework => "--password",
            LoginKind::ReadOnly => "--login-file FILE, or for Prometheus --password FILE --curl",
            LoginKind::Full | LoginKind::Deploy => "--login-file",
        };
        lines.push(format!(
            "the login {name} ({}): mesostack credentials --login {name} {option} FILE",
            login.kind
        ));
    }
    lines.push("users of the login mesos: mesostack credentials".to_owned());
    let of_ingress = if spec.ingress.is_some() { ", also for HTTPS to applications" } else { "" };
    lines.push(format!(
        "clients that trust the cluster's authority{of_ingress}: mesostack credentials --certificate FILE"
    ));
    lines.push("SSH clients and Ansible: mesostack export ssh-config, known-hosts or ansible".to_owned());
    lines
}

/// Makes the lines of [`Revocation::not_renewed`].
fn not_renewed(spec: &Spec, secrets: &Secrets) -> Vec<String> {
    let mut lines = vec![
        "the cloud's API keys: remove the person's user in CloudStack, and regenerate keys that were shared",
    ];
    if spec.access.operators.is_empty() {
        lines.push("the SSH key of the nodes: give each person an own key in access.operators");
    }
    let ingress = spec.ingress.as_ref();
    if spec.security.certificate.is_some() || ingress.is_some_and(|ingress| !ingress.certificates.is_empty())
    {
        lines.push(
            "the private keys of your own certificates: get new certificates, and run `mesostack apply`",
        );
    }
    if spec.tasks.as_ref().is_some_and(|tasks| tasks.registry_logins.is_some()) {
        lines.push("the passwords in tasks.registry_logins");
    }
    if spec.repository.is_some() {
        lines.push(
            "the login of the repository's store: make a new one there, write it into the file of `repository.login`, and run \
             `mesostack apply`. New copies get a new key and a new folder, and the earlier key still reads the earlier folder",
        );
    }
    if spec.proxy.as_ref().is_some_and(mesostack_config::Proxy::has_login) {
        lines.push(
            "the password of the proxy: change it at the proxy and in network.proxy_login or network.proxy, and run `mesostack apply`",
        );
    }
    if secrets.of_tasks.iter().next().is_some() {
        lines.push(
            "the secrets of applications, which `mesostack secrets list` names: change each where it is checked, such as in a \
             database, then run `mesostack secrets set` and `mesostack apps restart`",
        );
    }
    if ingress.is_some_and(|ingress| ingress.acme.is_some()) {
        lines.push(
            "the keys of the ACME account and of its certificates: save each certificate (`mesostack ssh master-1 -- sudo cat \
             /var/lib/mesostack-acme/certificates/NAME.pem >NAME.pem`), change `ingress.acme_mail`, run \
             `mesostack apply`, and revoke the saved certificates (`certbot revoke --cert-path NAME.pem --key-path NAME.pem`), \
             whose copies stay valid until then. The old account can order \
             more as long as the authority remembers its challenges",
        );
    }
    lines.push("passwords in the definitions of applications, in flags and in backups");
    lines.push(
        "the agents' keys for the tokens of pods, and whatever root has left on a node: `mesostack image build` \
         and `mesostack upgrade` give every node a new machine",
    );
    lines.into_iter().map(str::to_owned).collect()
}

/// Replaces the secrets of a running cluster. Returns `None` if the user does not want that.
///
/// # Errors
/// The revocation was refused, or did not finish. The same command does all of it again.
pub async fn revoke(operation: &Operation<'_>) -> Result<Option<Revocation>> {
    let revoking = operation.run(&permit::SECRETS, async |operation| {
        let mut planned = protect::plan(operation, ALL_PASSWORDS).await?;
        operation.check(&mut planned, APPLY_FIRST).await?;
        let secrets = logins::read_secrets(operation, &planned).await?;
        let secrets = operation.with_team_secrets(secrets, &planned.observed).await?;
        let revocation = Revocation::of(&planned, &secrets);

        let effects = after_plan(&planned, &format!("{EFFECTS}\n{}", revocation.text()));
        if operation.command.is_dry_run() {
            let fields = json!({
                "cluster": planned.plan().cluster(),
                "new_files": revocation.new_files,
                "not_renewed": revocation.not_renewed,
                "plan": planned.plan(),
            });
            operation.show("renewal", &fields, &effects)?;
        }
        let question = format!("{effects}\nReplace the passwords and the authority?");
        Ok(Proposal::ask(question, planned, async move |confirmed, planned| {
            let planned = Box::pin(logins::repair(confirmed, planned)).await?;
            check_operators(confirmed.operation, &planned)?;
            Box::pin(write_tag(confirmed, planned.observed, plan_revocation_start)).await?;
            Box::pin(renew_host_keys(confirmed, Role::Master)).await?;
            Box::pin(renew_logins_and_authority(confirmed)).await?;
            confirmed
                .operation
                .command
                .note("the named logins and the authority are replaced; the other passwords follow");
            Box::pin(renew_host_keys(confirmed, Role::Agent)).await?;
            Box::pin(renew_passwords(confirmed)).await?;
            let observed = confirmed.operation.observe_existing().await?;
            Box::pin(write_tag(confirmed, observed, plan_revocation_end)).await?;
            Ok(revocation)
        }))
    });
    revoking.await
}

/// Carries out a plan that records the start or the end of the revocation.
async fn write_tag(
    confirmed: &Confirmed<'_>,
    observed: Observed,
    plan_of: fn(&Desired, &Observed) -> Plan,
) -> Result<()> {
    let desired = &confirmed.operation.desired;
    let plan = plan_of(desired, &observed);
    confirmed.apply(Planned::new(desired, observed, plan)).await.map(drop)
}

/// Makes the nodes match the file, and gives the nodes of a role new host keys.
async fn renew_host_keys(confirmed: &Confirmed<'_>, role: Role) -> Result<()> {
    let planned = protect::plan(confirmed.operation, ALL_PASSWORDS).await?;
    let planned = logins::repair(confirmed, planned).await?;
    protect::replace_host_keys(confirmed, planned, HostKeyChoice::OfRole(role)).await
}

async fn renew_logins_and_authority(confirmed: &Confirmed<'_>) -> Result<()> {
    let planned = protect::plan(confirmed.operation, ALL_PASSWORDS).await?;
    let change = |planned: &Planned, secrets: Secrets| {
        secrets
            .renewed(planned.desired.cluster(), ZonedDateTime::now().date())
            .context("could not make a certificate authority")
    };
    logins::carry_out(confirmed, planned, None, change).await
}

async fn renew_passwords(confirmed: &Confirmed<'_>) -> Result<()> {
    let operation = confirmed.operation;
    loop {
        let planned = protect::plan(operation, ALL_PASSWORDS).await?;
        // The passwords of an interrupted rotation can be known too. So that rotation is finished, and another one follows.
        let current = planned.observed.protection();
        let change = Change::NewPasswords { all: current.other_generation.is_none() };
        let goal = change.goal(current, planned.desired.spec());
        protect::reach_goal(confirmed, planned, change, goal, None).await?;
        if change == ALL_PASSWORDS {
            return Ok(());
        }
    }
}

/// Checks that no removed operator could read the new secrets on a node.
fn check_operators(
    operation: &Operation<'_>,
    Planned { desired, observed, .. }: &Planned,
) -> Result<(), UserError> {
    let is_recorded = OperatorList::of(&desired.spec().access.operators) == observed.record().operators;
    let message = match operation.inventory(observed).outdated_operators().first() {
        Some(problem) => problem.to_string(),
        None if is_recorded => return Ok(()),
        None => "the nodes admit other operators than the file lists".to_owned(),
    };
    Err(UserError::new(message, "no secret was changed. Run `mesostack apply` first"))
}
