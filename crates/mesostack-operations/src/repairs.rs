//! The plans that an operation carries out between its own steps, as `apply` would.

use mesostack_cluster::Plan;

use crate::commands::upgrade::Error;

/// Number of such plans in a row. More of them would repeat the same repair.
const MAX_REPAIRS: u32 = 3;

/// Counts the rounds in a row that only make the cluster match the file.
#[derive(Debug, Default)]
pub(crate) struct Repairs {
    in_a_row: u32,
}

impl Repairs {
    /// Returns true if the plan has to be carried out before the operation goes on.
    ///
    /// # Errors
    /// The cluster does not become as the file says.
    pub(crate) fn needs(&mut self, plan: &Plan) -> Result<bool, Error> {
        if plan.is_empty() {
            self.in_a_row = 0;
            return Ok(false);
        }
        self.in_a_row += 1;
        if self.in_a_row > MAX_REPAIRS { Err(Error::StillDiffers) } else { Ok(true) }
    }
}
