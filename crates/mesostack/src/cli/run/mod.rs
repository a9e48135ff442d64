//! Common parts of all commands: options, interruption, deadline and output.

pub(super) mod interrupt;
pub(super) mod journal;
pub(super) mod log;
pub(crate) mod name_lookup;

use std::{
    io::Write,
    sync::{Arc, OnceLock},
    time::Duration,
};

use mesostack_config::{Document, LocalFiles, lengthened};
use mesostack_messages::{
    events::{Event, SCHEMA},
    wait::Waiter,
};
use mesostack_node::LoginResults;
use mesostack_operations::cancellable;
use miette::IntoDiagnostic;
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::arguments::GlobalOptions;
use crate::cli::{
    terminal::{progress::Progress, report::Interrupted},
    usage::exit::Exit,
};

pub(crate) use mesostack_operations::TimeBudget;

/// A run of the program.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) options: GlobalOptions,
    /// True if the command ends where it would ask for confirmation. It takes no lease, and its client sends no writing call.
    pub(crate) is_dry_run: bool,
    /// True if the command changes a cluster or a cloud, or is the dry run of such a command.
    pub(crate) has_target: bool,
    /// True if the command begins with a line that names its target.
    pub(crate) names_target: bool,
    /// True for the commands about images and key pairs, which belong to no cluster.
    pub(crate) is_of_cloud: bool,
    /// True for the everyday work with applications, nodes and backups, which does not repeat the warnings about the file.
    pub(crate) is_everyday: bool,
    /// The files that the command uses. It reads no others.
    pub(crate) local_files: LocalFiles,
    /// The results of all logins on nodes.
    pub(crate) logins: Arc<LoginResults>,
    /// Cancelled by the first Ctrl-C.
    pub(crate) stop: CancellationToken,
    pub(crate) progress: Progress,
    /// The file, after it was read. Errors of later steps point at its lines.
    pub(crate) document: Arc<OnceLock<Document>>,
    /// The connection to the cloud, as soon as it is known.
    pub(crate) connected: Arc<OnceLock<Connected>>,
}

/// The connection to the cloud, for errors.
#[derive(Clone, Debug)]
pub(crate) struct Connected {
    pub(crate) client: cloudstack::Client,
    /// The address and its source.
    pub(crate) address: String,
    /// The source of the API keys, such as a profile.
    pub(crate) source_of_keys: String,
}

impl Waiter for Run {
    type Error = miette::Report;

    async fn pause(&self, pause: Duration) -> miette::Result<()> {
        self.until_interrupted(tokio::time::sleep(pause)).await
    }

    fn report(&self, waits_for: String) {
        self.print_note(&format!("waiting for {waits_for}"));
    }
}

impl Run {
    pub(crate) fn new(options: GlobalOptions, stop: CancellationToken, progress: Progress) -> Self {
        Self {
            options,
            is_dry_run: false,
            has_target: false,
            names_target: false,
            is_of_cloud: false,
            is_everyday: false,
            local_files: LocalFiles::All,
            logins: Arc::default(),
            stop,
            progress,
            document: Arc::default(),
            connected: Arc::default(),
        }
    }

    /// Returns the same run with another file.
    #[cfg(feature = "devcloud")]
    pub(crate) fn with_file(&self, file: std::path::PathBuf) -> Self {
        Self { options: GlobalOptions { file, ..self.options.clone() }, ..self.clone() }
    }

    /// Names the zone and the cloud of the run, such as `zone zurich-1 of https://cloud.example.org`, once both are known.
    pub(crate) fn location(&self) -> Option<String> {
        let cloud = &self.document.get()?.spec.cloud;
        // The rest of the address can contain secrets.
        let origin = self.connected.get()?.client.endpoint().origin().ascii_serialization();
        let project =
            cloud.project.as_ref().map(|project| format!("project {project} in ")).unwrap_or_default();
        Some(format!("{project}zone {} of {origin}", cloud.zone))
    }

    /// Names the target of a command that changes something, before the first change.
    pub(crate) fn note_target(&self, target: &str) {
        if self.names_target {
            self.progress.finish();
            self.print_note(&format!("target: {target}"));
        }
    }

    /// Returns the text of a plan, below a line that names the zone and the cloud.
    pub(crate) fn with_plan_heading(&self, plan: &str) -> String {
        self.location().map(|location| format!("plan for {location}:\n")).unwrap_or_default() + plan
    }

    /// Returns the result of a command that got no confirmation. A dry run never gets one.
    pub(crate) fn unconfirmed(&self) -> Exit {
        if self.is_dry_run { Exit::Changes } else { Exit::Failed }
    }

    /// Returns the deadline of the command. Without `--deadline`, its time limit is `usual`, [`lengthened`].
    pub(crate) fn deadline(&self, usual: Duration) -> Instant {
        Instant::now() + self.options.deadline.unwrap_or(lengthened(usual))
    }

    /// Returns the time for a command that changes a cluster. It starts now.
    pub(crate) fn time_budget(&self) -> TimeBudget {
        TimeBudget::start(self.options.deadline)
    }

    /// Awaits work that changes nothing. Ctrl-C and the deadline drop it.
    pub(crate) async fn run_cancellable<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = miette::Result<T>>,
    ) -> miette::Result<T> {
        cancellable(&self.stop, deadline, work).await
    }

    /// Awaits work that changes nothing. `usual` is its time limit without `--deadline`. Ctrl-C and the deadline drop it.
    pub(crate) async fn within<T>(
        &self,
        usual: Duration,
        work: impl Future<Output = miette::Result<T>>,
    ) -> miette::Result<T> {
        self.run_cancellable(self.deadline(usual), work).await
    }

    /// Awaits work that has its own time limit, or that waits for the user. Ctrl-C drops it.
    pub(crate) async fn until_interrupted<T>(&self, work: impl Future<Output = T>) -> miette::Result<T> {
        Ok(self.stop.run_until_cancelled(work).await.ok_or_else(Interrupted::default)?)
    }

    /// Awaits a few API calls that change something. Does not start them after Ctrl-C.
    ///
    /// Once started, the calls run to their end, so that the result of a change is never lost. Each call has a time limit.
    pub(crate) async fn run_to_completion<T>(&self, work: impl Future<Output = T>) -> miette::Result<T> {
        if self.stop.is_cancelled() {
            return Err(Interrupted::default().into());
        }
        Ok(work.await)
    }

    /// Prints the result of a command that only reads: a JSON document or text.
    pub(crate) fn print_answer(
        &self,
        answer: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> miette::Result<()> {
        self.progress.finish();
        if self.options.json {
            print(&serde_json::to_string_pretty(answer).into_diagnostic()?)
        } else {
            print(text().trim_end())
        }
    }

    /// Prints the result of a command that changes something: the last JSON line, or text. A dry run prints it as its answer.
    pub(crate) fn print_result(
        &self,
        result: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> miette::Result<()> {
        if self.is_dry_run {
            return self.print_answer(result, text);
        }
        self.progress.finish();
        if !self.options.json {
            let text = text();
            return if text.is_empty() { Ok(()) } else { print(text.trim_end()) };
        }
        print(&json_line("result", result)?)
    }

    /// Prints an event: a JSON line with this name, or text on standard error.
    ///
    /// The only event of a dry run is the overview before the question. It is printed as the answer.
    pub(crate) fn print_event(
        &self,
        event: &str,
        what: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> miette::Result<()> {
        if self.is_dry_run {
            return self.print_answer(what, text);
        }
        self.progress.finish();
        if self.options.json {
            return print(&json_line(event, what)?);
        }
        self.print_note(text().trim_end());
        Ok(())
    }

    /// Shows a warning with the progress.
    pub(crate) fn warn(&self, message: impl Into<String>) {
        self.progress.listener().on_event(Event::Warning { message: message.into() });
    }

    /// Prints why a command fails after its result, also with `--quiet`. With `--json`, the result has to say that.
    pub(crate) fn print_failure(&self, text: &str) {
        if !self.options.json {
            let _ = writeln!(std::io::stderr(), "{text}");
        }
    }

    /// Prints a note for the user to standard error.
    pub(crate) fn print_note(&self, text: &str) {
        if !self.options.quiet && !self.options.json {
            let _ = writeln!(std::io::stderr(), "{text}");
        }
    }
}

/// Returns a JSON line with the name and the fields of an event.
fn json_line(event: &str, fields: &impl Serialize) -> miette::Result<String> {
    let mut line = serde_json::Map::from_iter([
        ("v".to_owned(), Value::from(SCHEMA)),
        ("event".to_owned(), Value::from(event)),
    ]);
    match serde_json::to_value(fields).into_diagnostic()? {
        Value::Object(fields) => line.extend(fields),
        other => {
            line.insert(event.to_owned(), other);
        }
    }
    Ok(Value::Object(line).to_string())
}

/// Prints to standard output. A closed pipe (`| head`) is not an error.
pub(crate) fn print(text: &str) -> miette::Result<()> {
    match writeln!(std::io::stdout(), "{text}") {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error).into_diagnostic(),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::{
        arguments::Cli,
        terminal::{progress::OutputMode, report::DeadlinePassed},
    };

    fn run() -> Run {
        let options = Cli::try_parse_from(["mesostack", "keypair", "list"]).unwrap().global;
        Run::new(options, CancellationToken::new(), Progress::start(OutputMode::Quiet))
    }

    #[tokio::test]
    async fn an_interruption_drops_reads_but_not_changes() {
        let run = run();
        let interrupted_on_the_way = async {
            run.stop.cancel();
            tokio::task::yield_now().await;
            Ok::<_, miette::Report>("the only copy")
        };
        assert_eq!(run.run_to_completion(interrupted_on_the_way).await.unwrap().unwrap(), "the only copy");
        let question = std::future::pending::<miette::Result<()>>();
        assert!(
            run.run_cancellable(Instant::now() + Duration::from_secs(60), question)
                .await
                .unwrap_err()
                .is::<Interrupted>()
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_deadline_limits_the_run_or_else_each_step() {
        let minute = Duration::from_secs(60);
        let given = Run { options: GlobalOptions { deadline: Some(minute), ..run().options }, ..run() };
        let whole = given.time_budget();
        let parts = run().time_budget();
        tokio::time::advance(minute / 2).await;
        assert_eq!(whole.step_deadline(minute), Instant::now() + minute / 2);
        assert_eq!((parts.run_deadline(), parts.step_deadline(minute)), (None, Instant::now() + minute));
        let question = std::future::pending::<miette::Result<()>>();
        assert!(
            given
                .run_cancellable(whole.step_deadline(minute), question)
                .await
                .unwrap_err()
                .is::<DeadlinePassed>()
        );
    }

    #[tokio::test]
    async fn changes_do_not_start_after_an_interruption() {
        let run = run();
        run.stop.cancel();
        let error = run.run_to_completion(async { unreachable!() }).await.unwrap_err();
        assert!(error.is::<Interrupted>());
    }
}
