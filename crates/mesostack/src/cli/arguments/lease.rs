//! Options for the cluster's lease.

use std::time::Duration;

use clap::Args;
use mesostack_cluster::lease;

use super::duration;

/// Options for the lease of the cluster: only one run at a time can change it.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct LeaseOptions {
    /// Wait until another run on this cluster has ended, at most this long [default: until the deadline, or a day]
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, value_parser = duration)]
    pub(crate) wait: Option<Option<Duration>>,
    /// Duration of the lock on the cluster: if this command is killed, other commands have to wait up to this long
    #[arg(long, value_name = "DURATION", value_parser = lease, default_value = "3m")]
    pub(crate) lease: Duration,
}

impl Default for LeaseOptions {
    fn default() -> Self {
        Self { wait: None, lease: lease::DEFAULT_DURATION }
    }
}

fn lease(text: &str) -> Result<Duration, String> {
    let length = duration(text)?;
    if length < lease::MIN_DURATION {
        return Err(format!(
            "a lease must be at least {} s long, so that there is time to renew it",
            lease::MIN_DURATION.as_secs()
        ));
    }
    Ok(length)
}
