//! The released view of a plan with its states, and the remarks that other programs can add.

use std::{fmt, net::Ipv4Addr};

use mesostack_cluster::{Desired, Observed, Plan, lease::HeldLease};
use mesostack_timeline::Estimate;
use serde::Serialize;

use crate::{
    Warning,
    change::{Planned as LivePlanned, write_with_estimate},
};

/// The view of [`LivePlanned`], which describes the fields and the methods.
#[deprecated = "mesostack uses `change::Planned`"]
#[doc(hidden)]
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Planned {
    #[serde(skip)]
    pub desired: Desired,
    #[serde(skip)]
    pub observed: Observed,
    #[serde(flatten)]
    pub plan: Plan,
    pub estimate: Option<Estimate>,
}

impl From<LivePlanned> for Planned {
    fn from(live: LivePlanned) -> Self {
        let desired = live.desired.clone().into();
        let estimate = live.estimate;
        let (plan, observed) = live.into_parts();
        Self { desired, observed, plan: plan.into(), estimate }
    }
}

impl Planned {
    pub(super) fn live(&self) -> LivePlanned {
        let mut live = LivePlanned::new(&(&self.desired).into(), self.observed.clone(), (&self.plan).into());
        live.estimate = self.estimate;
        live
    }

    pub fn new(desired: &Desired, observed: Observed, plan: Plan) -> Self {
        LivePlanned::new(&desired.into(), observed, (&plan).into()).into()
    }

    /// Returns the text for people, with the estimate.
    pub fn text(&self) -> String {
        self.to_string()
    }

    #[must_use]
    pub fn infrastructure_part(self) -> Self {
        Self { plan: self.plan.infrastructure_only(), ..self }
    }

    /// Adds the text of a remark to the plan.
    pub fn add_remark(&mut self, remark: &Remark) {
        self.plan.remarks.push(remark.to_string());
    }
}

impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_with_estimate(f, &self.plan, self.estimate)
    }
}

/// A remark of a command on its plan.
#[deprecated = "mesostack adds its warnings itself"]
#[doc(hidden)]
#[derive(Clone, Debug)]
pub enum Remark {
    /// The plan has harms that a person may confirm.
    OutdatedFile {
        /// The indented lines of the steps, each after a line break.
        harmful_steps: String,
    },
    /// The plan removes the SSH key of this run from the nodes.
    KeyLockedOut,
    /// The plan closes the ports for the address of this run.
    AddressLockedOut { address: Ipv4Addr },
    /// The plan destroys a cluster that has had named logins or secrets of applications.
    SecretsEnd {
        /// The numbers of both, as text. `None` if no master has answered.
        counts: Option<String>,
    },
    /// Another run has the lease.
    OtherRun(HeldLease),
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.clone() {
            Self::OutdatedFile { harmful_steps } => Warning::OutdatedFile { harmful_steps }.fmt(f),
            Self::KeyLockedOut => Warning::KeyLockedOut.fmt(f),
            Self::AddressLockedOut { address } => Warning::AddressLockedOut { address }.fmt(f),
            Self::OtherRun(held) => Warning::OtherRun(held).fmt(f),
            Self::SecretsEnd { counts } => {
                let unknown = "all named logins and secrets of applications (no master says how many)";
                write!(
                    f,
                    "! {}, and the certificate authority end with the cluster. Only a file of `mesostack backup` keeps them",
                    counts.as_deref().unwrap_or(unknown)
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remark_on_secrets_has_its_released_text() {
        let text = Remark::SecretsEnd { counts: Some("1 named login".to_owned()) }.to_string();
        assert!(
            text.starts_with("! 1 named login, and the certificate authority end with the cluster."),
            "{text}"
        );
        let text = Remark::SecretsEnd { counts: None }.to_string();
        assert!(text.starts_with("! all named logins and secrets of applications (no master says"), "{text}");
    }
}
