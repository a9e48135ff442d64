//! Logging to standard error.

use std::io::IsTerminal;

use tracing_subscriber::{
    filter::{LevelFilter, Targets},
    layer::SubscriberExt as _,
    util::SubscriberInitExt as _,
};

use crate::cli::{arguments::GlobalOptions, usage::environment};

/// Starts logging. Returns whether more than errors is logged; a live tree would overwrite it.
pub(crate) fn start(options: &GlobalOptions) -> bool {
    let wanted = std::env::var(environment::LOG.name).ok();
    let filter = match (&wanted, options.verbose) {
        (Some(filter), _) => filter.as_str(),
        (None, 0) => "error",
        (None, 1) => "warn,mesostack=info,cloudstack=info,remote=info,devcloud=info",
        (None, _) => "info,mesostack=debug,cloudstack=debug,remote=debug,devcloud=debug,mesos=debug",
    };
    let layer = tracing_subscriber::fmt::layer()
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal() && environment::allows_colours())
        .with_target(options.verbose > 1);
    tracing_subscriber::registry().with(targets(filter)).with(layer).init();
    wanted.is_some() || options.verbose > 0
}

/// Reads a filter such as `info,cloudstack=trace`. Leaves out parts that are not of this form, such as names of spans.
fn targets(filter: &str) -> Targets {
    let mut targets = Targets::new();
    for part in filter.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        if let Ok(level) = part.parse::<LevelFilter>() {
            targets = targets.with_default(level);
        } else if let Ok(target) = part.parse::<Targets>() {
            targets = targets.with_targets(target);
        }
    }
    targets
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;

    #[test]
    fn a_filter_has_levels_for_all_and_for_single_targets() {
        let filter = targets("warn, cloudstack=trace,[span{field=1}]=debug,,nonsense=much");
        assert!(
            filter.would_enable("mesostack", &Level::WARN) && !filter.would_enable("mesostack", &Level::INFO)
        );
        assert!(filter.would_enable("cloudstack::calls", &Level::TRACE));
        assert!(targets("mesostack").would_enable("mesostack_cluster", &Level::TRACE));
        assert!(!targets("").would_enable("mesostack", &Level::ERROR));
    }
}
