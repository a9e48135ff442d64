//! Runs a command in a machine of a zone.

use std::process::ExitStatus;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{Error, Result, ZoneDirectories, ZoneName, served_zone};
use crate::dashboard::MachineSummary;

/// Time limit for a machine that is starting.
const START_TIMEOUT: Duration = Duration::from_secs(60);
const START_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a command as root in a machine, which is given by name or id.
///
/// The command uses the standard streams of this process, and gets a terminal if there is one here. Waits for
/// a machine that is booting. Returns the exit status, or `None` if `stop` was cancelled; the command has
/// ended then too.
///
/// # Errors
/// Returns an error if the zone is simulated or not served, or if the machine does not exist, does not run or
/// cannot be entered.
pub async fn exec(
    places: &ZoneDirectories,
    name: &ZoneName,
    machine: &str,
    command: &[String],
    stop: &CancellationToken,
) -> Result<Option<ExitStatus>> {
    let Some(found) = stop.run_until_cancelled(started_machine(places, name, machine)).await else {
        return Ok(None);
    };
    let found = found?;
    if found.driver == "Simulator" {
        return Err(Error::Option(format!(
            "zone {name} is simulated: no command can run in its machine {}",
            found.name
        )));
    }
    if found.state != "Running" {
        return Err(Error::Option(format!(
            "machine {} is {}; commands need a Running machine",
            found.name, found.state
        )));
    }
    #[cfg(target_os = "linux")]
    if crate::machines::qemu::runs_machine(&places.zone(name).directory, found.id) {
        return Err(Error::Option(format!(
            "machine {} runs under QEMU, and only containers can be entered: connect to it with SSH",
            found.name
        )));
    }
    #[cfg(target_os = "linux")]
    if crate::machines::isolation::is_frozen(name, found.id)? {
        return Err(Error::Option(format!(
            "machine {machine} is frozen; `mesostack zone thaw --name {name} {machine}` lets it continue"
        )));
    }
    run(name, &found, command, stop).await
}

/// Returns a machine when it is no longer starting.
async fn started_machine(places: &ZoneDirectories, name: &ZoneName, machine: &str) -> Result<MachineSummary> {
    let deadline = Instant::now() + START_TIMEOUT;
    loop {
        let found = served_zone::machine(places, name, machine).await?;
        if found.state != "Starting" || Instant::now() >= deadline {
            return Ok(found);
        }
        sleep(START_POLL_INTERVAL).await;
    }
}

#[cfg(target_os = "linux")]
async fn run(
    name: &ZoneName,
    found: &MachineSummary,
    command: &[String],
    stop: &CancellationToken,
) -> Result<Option<ExitStatus>> {
    use std::io::IsTerminal;
    use tokio::process::Command;

    /// Time for the waiting program to notice that the command has ended.
    const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

    let Some(entrance) = stop.run_until_cancelled(entrance(name, found)).await.transpose()? else {
        return Ok(None);
    };
    let cannot = |error| Error::Option(format!("machine {} cannot be entered: {error}", found.name));
    let terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    // The command runs under the machine's systemd and does not end with the program that waits for it here.
    // The unit name is needed to stop it.
    let unit = format!("mesostack-exec-{}.service", uuid::Uuid::new_v4().simple());
    let mut program = Command::from(entrance.run(&unit, command, terminal));
    if !terminal {
        keep_terminals(&mut program);
    }
    let mut waiting = program.kill_on_drop(true).spawn().map_err(cannot)?;
    let shown = pass_on(&mut waiting);
    let ended = stop.run_until_cancelled(waiting.wait()).await.transpose().map_err(cannot)?;
    if let Some(status) = ended
        && status.code().is_some()
    {
        futures::future::join_all(shown).await;
        return Ok(Some(status));
    }
    // Either `stop` was cancelled, or the same key at the terminal ended the waiting program.
    let end = end(entrance.end(&unit)).await;
    // The waiting program ends too, and restores the terminal.
    if tokio::time::timeout(EXIT_TIMEOUT, waiting.wait()).await.is_err() {
        waiting.kill().await.map_err(cannot)?;
    }
    end.map_err(|error| {
        Error::Option(format!("the command may still run in machine {}, as {unit}: {error}", found.name))
    })?;
    Ok(None)
}

/// Replaces standard streams that are terminals by pipes. A process with a terminal's descriptor could type
/// on it, and the machine's root is not trusted with that.
#[cfg(target_os = "linux")]
fn keep_terminals(program: &mut tokio::process::Command) {
    use std::io::IsTerminal;
    use std::process::Stdio;

    if std::io::stdin().is_terminal() {
        program.stdin(Stdio::piped());
    }
    if std::io::stdout().is_terminal() {
        program.stdout(Stdio::piped());
    }
    if std::io::stderr().is_terminal() {
        program.stderr(Stdio::piped());
    }
}

/// Copies the piped standard streams until they end. The returned tasks copy the output.
#[cfg(target_os = "linux")]
fn pass_on(program: &mut tokio::process::Child) -> Vec<tokio::task::JoinHandle<()>> {
    use std::fs::File;
    use std::os::fd::{AsFd, OwnedFd};

    // Unbuffered, since a prompt does not end with a newline.
    fn copy(from: std::io::Result<OwnedFd>, to: std::io::Result<OwnedFd>) {
        if let (Ok(from), Ok(to)) = (from, to) {
            let _ = std::io::copy(&mut File::from(from), &mut File::from(to));
        }
    }
    if let Some(stdin) = program.stdin.take() {
        // Uses a separate thread, because a read from a terminal cannot be interrupted. Nothing waits for
        // this thread.
        std::thread::spawn(move || {
            copy(std::io::stdin().as_fd().try_clone_to_owned(), stdin.into_owned_fd());
        });
    }
    let stdout = program.stdout.take().map(|stdout| {
        let to = std::io::stdout().as_fd().try_clone_to_owned();
        tokio::task::spawn_blocking(move || copy(stdout.into_owned_fd(), to))
    });
    let stderr = program.stderr.take().map(|stderr| {
        let to = std::io::stderr().as_fd().try_clone_to_owned();
        tokio::task::spawn_blocking(move || copy(stderr.into_owned_fd(), to))
    });
    stdout.into_iter().chain(stderr).collect()
}

/// Waits until the machine can be entered.
#[cfg(target_os = "linux")]
async fn entrance(name: &ZoneName, found: &MachineSummary) -> Result<crate::machines::Entrance> {
    /// Time limit for a machine to boot far enough.
    const BOOT_TIMEOUT: Duration = Duration::from_secs(60);
    const POLL_INTERVAL: Duration = Duration::from_millis(100);

    let deadline = Instant::now() + BOOT_TIMEOUT;
    loop {
        if let Some(entrance) = crate::machines::Entrance::find(name, found.id)? {
            return Ok(entrance);
        }
        if Instant::now() >= deadline {
            return Err(Error::Option(format!(
                "machine {machine} did not finish booting within {} s; `mesostack zone console --name {name} \
                 {machine}` may show why",
                BOOT_TIMEOUT.as_secs(),
                machine = found.name
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Stops a command in the machine.
#[cfg(target_os = "linux")]
async fn end(program: std::process::Command) -> std::io::Result<()> {
    use std::process::Stdio;

    /// Time limit for the command to stop. The machine's systemd kills it later.
    const STOP_TIMEOUT: Duration = Duration::from_secs(10);

    let mut program = tokio::process::Command::from(program);
    program.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
    // It is fine if the unit does not exist: the command has ended or never started.
    tokio::time::timeout(STOP_TIMEOUT, program.status()).await?.map(drop)
}

#[cfg(not(target_os = "linux"))]
async fn run(
    _: &ZoneName,
    found: &MachineSummary,
    _: &[String],
    _: &CancellationToken,
) -> Result<Option<ExitStatus>> {
    Err(Error::CannotRun(format!("machine {} needs Linux", found.name)))
}
