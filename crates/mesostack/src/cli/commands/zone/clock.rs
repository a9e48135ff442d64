//! `mesostack zone clock`: shows the clock of a zone, or moves it forward.

use devcloud::{ClockStatus, host};

use super::host_folders;
use crate::cli::{arguments::ZoneClock, run::Run, terminal::report::ErrorContext, usage::exit::Exit};

/// Runs `mesostack zone clock`.
pub(super) async fn clock(run: &Run, clock: &ZoneClock) -> miette::Result<Exit> {
    let places = host_folders()?;
    let name = &clock.zone.name;
    let shown = match clock.forward {
        None => {
            run.run_to_completion(host::clock(&places, name)).await?.context("could not read the clock")?
        }
        Some(by) => {
            let moved =
                run.run_to_completion(host::advance_clock(&places, name, by, clock.signatures)).await?;
            moved.context(format!(
                "the clock of zone {name} was not moved, or not everything that became due has happened"
            ))?
        }
    };
    run.print_answer(&shown, || text(name.as_str(), &shown))?;
    Ok(Exit::Done)
}

fn text(name: &str, shown: &ClockStatus) -> String {
    let ahead = |seconds: u64| {
        format!("{:#}", jiff::SignedDuration::from_secs(i64::try_from(seconds).unwrap_or(i64::MAX)))
    };
    let lead = match (shown.ahead_seconds, shown.signatures_ahead_seconds) {
        (0, _) => "the same as on this host".to_owned(),
        (all, 0) => format!("{} ahead of this host", ahead(all)),
        (all, signatures) => {
            format!("{} ahead of this host; signatures expire {} earlier", ahead(all), ahead(signatures))
        }
    };
    format!("the clock of zone {name} shows {:.0}, {lead}", shown.now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_difference_to_this_host_is_shown() {
        let shown = |ahead_seconds, signatures_ahead_seconds| ClockStatus {
            now: "2026-01-02T03:04:05.6Z".parse().expect("a time"),
            ahead_seconds,
            signatures_ahead_seconds,
        };
        let at = "the clock of zone z shows 2026-01-02T03:04:05Z";
        assert_eq!(text("z", &shown(0, 0)), format!("{at}, the same as on this host"));
        assert_eq!(text("z", &shown(90_000, 0)), format!("{at}, 25h ahead of this host"));
        let both = format!("{at}, 25h ahead of this host; signatures expire 10m earlier");
        assert_eq!(text("z", &shown(90_000, 600)), both);
    }
}
