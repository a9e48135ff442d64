//! The plans that an operation carries out between its own steps, as `apply` would.

use mesostack_cluster::Plan;

use super::upgrade::Error;

/// Number of such plans in a row. More of them would repeat the same repair.
const MAX_REPAIRS: u32 = 3;

/// Counts the rounds in a row that only make the cluster match the file.
#[derive(Debug, Default)]
pub(crate) struct Repairs(u32);

impl Repairs {
    /// Returns true if the plan has to be carried out before the operation goes on.
    ///
    /// # Errors
    /// The cluster does not become as the file says.
    pub(crate) fn needs(&mut self, plan: &Plan) -> Result<bool, Error> {
        self.0 = if plan.is_empty() { 0 } else { self.0 + 1 };
        if self.0 > MAX_REPAIRS { Err(Error::StillDiffers) } else { Ok(self.0 > 0) }
    }
}
