//! Ctrl-C and SIGTERM. The first signal lets the command finish its running steps, the second one ends it at once.

use std::{future::pending, io::Write, sync::mpsc::channel, time::Duration};

use tokio::{
    signal::unix::{SignalKind, signal},
    sync::mpsc::{UnboundedReceiver, unbounded_channel},
    time::{Instant, timeout_at},
};
use tokio_util::sync::CancellationToken;

use crate::cli::{arguments::Command, terminal::progress::Progress, usage::exit::Exit};

/// Signals within this time after the first one belong to the same request. For example, `timeout` sends a signal to the
/// process and another one to its group.
const SAME_REQUEST_WINDOW: Duration = Duration::from_millis(500);

/// Text that the user reads after a signal.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SignalTexts {
    /// After the first request.
    first: Option<&'static str>,
    /// After the second request, which leaves work behind.
    second: Option<&'static str>,
}

impl SignalTexts {
    /// Returns the texts for a command.
    pub(crate) fn of(command: &Command) -> Self {
        let mut first = Some("stopping; press Ctrl-C again to stop at once");
        let second = match command {
            _ if command.is_dry_run() => return Self { first, second: None },
            // Ctrl-C is the usual end of a tunnel.
            Command::Open(_) => return Self::default(),
            Command::Apply(_) | Command::Replace(_) | Command::Upgrade(_) | Command::Destroy(_) => {
                match crate::cli::terminal::advice::other_continuation(command) {
                    Some(_) => {
                        "stopped at once; jobs continue in the cloud. `mesostack apply --wait` finishes what has begun"
                    }
                    None => {
                        "stopped at once; jobs continue in the cloud. Run the same command again with --wait: it continues \
                         as soon as the lease of this run ends"
                    }
                }
            }
            Command::Image(_) => {
                "stopped at once; `mesostack image gc` removes what a build has left in the cloud"
            }
            Command::Restore(_) => {
                "stopped at once; if ZooKeeper is stopped, run the same command again: no other command starts ZooKeeper"
            }
            Command::Heal(_) => {
                "stopped at once; jobs continue in the cloud, and `mesostack heal` continues the repair"
            }
            Command::Verify(_) => {
                first = Some("removing the tasks of the checks; press Ctrl-C again to stop at once");
                "stopped at once; the next `mesostack verify` removes what is left"
            }
            _ => return Self { first, second: None },
        };
        Self { first, second: Some(second) }
    }
}

/// Cancels the token at the first SIGINT or SIGTERM. Ends the process at the second request.
pub(crate) fn watch(stop: CancellationToken, progress: Progress, texts: SignalTexts) -> std::io::Result<()> {
    let mut signals = signals()?;
    tokio::spawn(async move {
        next(&mut signals).await;
        let first = Instant::now();
        // The live tree has its own message, and shows the running steps.
        if !progress.stopping()
            && let Some(text) = texts.first
        {
            let _ = writeln!(std::io::stderr(), "{text}");
        }
        stop.cancel();
        another_request(first, &mut signals).await;
        // A blocked terminal must not delay the exit, so the last lines of the tree have a time limit.
        let (done, over) = channel();
        std::thread::spawn(move || {
            progress.finish();
            if let Some(text) = texts.second {
                let _ = writeln!(std::io::stderr(), "{text}");
            }
            let _ = done.send(());
        });
        let _ = over.recv_timeout(Duration::from_millis(300));
        #[expect(clippy::exit, reason = "after the second request nothing may delay the end")]
        std::process::exit(i32::from(Exit::Interrupted.code()));
    });
    Ok(())
}

/// Receives every SIGINT and SIGTERM from now on.
fn signals() -> std::io::Result<UnboundedReceiver<()>> {
    let (sender, receiver) = unbounded_channel();
    for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
        let mut signals = signal(kind)?;
        let sender = sender.clone();
        tokio::spawn(async move { while signals.recv().await.is_some() && sender.send(()).is_ok() {} });
    }
    Ok(receiver)
}

/// Waits for the next signal. At the end of the command the channel closes, which is none.
async fn next(signals: &mut UnboundedReceiver<()>) {
    if signals.recv().await.is_none() {
        pending::<()>().await;
    }
}

/// Waits for a signal that does not belong to the first request.
async fn another_request(first: Instant, signals: &mut UnboundedReceiver<()>) {
    while timeout_at(first + SAME_REQUEST_WINDOW, next(signals)).await.is_ok() {}
    next(signals).await;
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_end_of_the_command_is_no_signal() {
        let (send, mut signals) = unbounded_channel();
        drop(send);
        let waited = timeout_at(Instant::now() + Duration::from_secs(9), next(&mut signals)).await;
        assert!(waited.is_err());
        let first = Instant::now();
        let waited = timeout_at(first + Duration::from_secs(9), another_request(first, &mut signals)).await;
        assert!(waited.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn signals_within_half_a_second_are_one_request() {
        let (send, mut signals) = unbounded_channel();
        let first = Instant::now();
        tokio::spawn(async move {
            for milliseconds in [0, 1, 200, 700] {
                sleep(Duration::from_millis(milliseconds)).await;
                let _ = send.send(());
            }
            pending::<()>().await;
        });
        another_request(first, &mut signals).await;
        assert_eq!(first.elapsed(), Duration::from_millis(901));
    }
}
