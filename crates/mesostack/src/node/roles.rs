//! Marathon's role in Mesos.

use crate::config::Spec;

/// The role of a framework that names none. It cannot have persistent volumes.
pub(crate) const DEFAULT_ROLE: &str = "*";

/// Returns the role that the file gives Marathon.
pub fn marathon_role(spec: &Spec) -> &str {
    spec.program_flags.marathon.text("mesos_role").unwrap_or(DEFAULT_ROLE)
}
