//! Measures calls, simulated time and memory: `make bench`.
//!
//! Calls and times are measured on devcloud's simulator in this process, on simulated time, and are the same in every
//! run. Memory and processor time are those of the real program, with a simulated zone in another process.
#![expect(clippy::print_stdout, reason = "the program prints tables")]

mod command;
mod counts;
mod definitions;
mod large;
mod process;
mod program;
mod rehearsal;
mod scaling;
mod speed;
mod table;
mod times;
mod upgrade;

use std::error::Error;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

fn main() -> Outcome {
    let arguments = std::env::args().skip(1).collect::<Vec<_>>();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [program::ZONE] => program::serve_zone(),
        [] => ["counts", "speed", "large", "upgrade", "scaling", "definitions", "own"]
            .into_iter()
            .try_for_each(run),
        ref some => some.iter().copied().try_for_each(run),
    }
}

fn run(which: &str) -> Outcome {
    match which {
        "counts" => simulated(counts::run()),
        "speed" => simulated(speed::run()),
        "large" => simulated(large::run()),
        "upgrade" => simulated(upgrade::run()),
        "scaling" => simulated(scaling::run()),
        "definitions" => definitions::run(),
        "own" => program::run(),
        other => {
            Err(format!("there is no part {other}: counts, speed, large, upgrade, scaling, definitions, own")
                .into())
        }
    }
}

/// Runs a future on simulated time.
fn simulated(work: impl Future<Output = Outcome>) -> Outcome {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build()?;
    runtime.block_on(work)
}
