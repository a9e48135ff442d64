//! The rotation of the tasks' output, where the file does not say.

use super::Desired;
use crate::state::Observed;

/// Size in megabytes from which the output is rotated. Both outputs with their copies then fit into a sandbox of 50 MB.
const DEFAULT_MB: u16 = 5;

impl Desired {
    /// Gives `logs.task_output_mb` a value if the file has none. Clusters of earlier releases get none, since rotation deletes output.
    pub(super) fn choose_rotation(&mut self, observed: &Observed) {
        if observed.is_new_cluster() || observed.record().rotates_output {
            self.spec.logs.task_output_mb.get_or_insert(DEFAULT_MB);
        }
    }
}
