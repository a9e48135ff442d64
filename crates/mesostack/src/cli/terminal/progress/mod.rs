//! Shows the progress of a run: a live tree on a terminal, lines in logs, JSON for programs.
//!
//! Each mode has a pure renderer and a small listener that adds the clock and the output. Progress goes to standard error,
//! and results go to standard output. JSON events are results.

mod duration;
mod json;
mod live;
mod plain;
mod run_state;
mod screen;
mod size;
mod title;
mod tree;
mod width;

use std::{
    io::{IsTerminal, Write},
    sync::Arc,
};

use mesostack_messages::events::{Event, Listener, NullListener};
use mesostack_timeline::StepDurations;

pub(crate) use duration::readable;
pub(crate) use size::size;

/// The form of the progress output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OutputMode {
    /// No progress: `--quiet`.
    Quiet,
    /// No progress, but warnings: `--quiet` where cron and CI have to pass them on, such as a deleted last copy or an unsaved volume.
    Warnings,
    /// A tree on the terminal, drawn again at each change.
    Live,
    /// A line for each event, for logs and pipes.
    Lines {
        /// True to show the output of commands on machines.
        output: bool,
    },
    /// A JSON object for each event, on standard output.
    Json,
}

impl OutputMode {
    /// Chooses the mode that shows the progress to people. The tree needs a terminal without other output, such as logs.
    pub(crate) fn for_people(is_logging: bool) -> Self {
        let terminal =
            std::io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        if is_logging {
            Self::Lines { output: true }
        } else if terminal {
            Self::Live
        } else {
            Self::Lines { output: false }
        }
    }
}

#[derive(Debug)]
struct WarningPrinter;

impl Listener for WarningPrinter {
    fn on_event(&self, event: Event) {
        if let Event::Warning { message } = event {
            let _ = writeln!(std::io::stderr(), "warning: {message}");
        }
    }
}

/// The progress output of a run. Call [`finish`](Self::finish) before printing a result.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    listener: Arc<dyn Listener>,
    live: Option<Arc<live::Live>>,
    lines: Option<Arc<plain::Lines>>,
}

impl Progress {
    /// Starts the output.
    pub(crate) fn start(look: OutputMode) -> Self {
        match look {
            OutputMode::Quiet => Self { listener: Arc::new(NullListener), live: None, lines: None },
            OutputMode::Warnings => Self { listener: Arc::new(WarningPrinter), live: None, lines: None },
            OutputMode::Live => {
                let live = Arc::new(live::Live::new());
                live.stop_drawing_on_panic();
                Self { listener: live.clone(), live: Some(live), lines: None }
            }
            OutputMode::Lines { output } => {
                let lines = plain::Lines::start(output);
                Self { listener: lines.clone(), live: None, lines: Some(lines) }
            }
            OutputMode::Json => Self { listener: Arc::new(json::Lines), live: None, lines: None },
        }
    }

    /// Returns the listener for the events of the run.
    pub(crate) fn listener(&self) -> Arc<dyn Listener> {
        self.listener.clone()
    }

    /// Sets the expected durations of the next run's steps.
    pub(crate) fn expect(&self, figures: StepDurations) {
        match (&self.live, &self.lines) {
            (Some(live), _) => live.expect(figures),
            (_, Some(lines)) => lines.expect(figures),
            _ => {}
        }
    }

    /// Shows in the live tree that the run is stopping. Returns whether there is a live tree.
    pub(crate) fn stopping(&self) -> bool {
        let Some(live) = &self.live else { return false };
        live.stopping();
        true
    }

    /// Removes the live tree from the terminal, so that other output can follow. Finished lines stay.
    pub(crate) fn finish(&self) {
        if let Some(live) = &self.live {
            live.finish();
        }
    }
}
