//! The command line: one file for each command, and their common parts.
//!
//! A command parses its arguments, calls the library and prints the result. All decisions are in the library.

mod adopt;
mod advice;
mod agent_groups;
mod apply;
mod apps;
mod arguments;
mod audit;
mod backup;
mod changes;
mod cloud;
mod cluster;
mod completion;
mod config;
mod confirmation;
mod connection;
mod connection_errors;
mod copy;
mod credentials;
mod demo;
mod doctor;
mod environment;
mod exit;
mod export;
mod file;
mod heal;
mod health;
mod help;
mod hints;
mod holder;
mod image;
mod init;
mod interrupt;
mod journal;
mod key_errors;
mod keypair;
mod lease;
mod list;
mod log;
mod logs;
mod man_pages;
mod open;
mod output;
mod paths;
mod plan;
mod private_key;
mod protection;
mod recover;
#[cfg(test)]
mod reference;
mod report;
mod restore;
mod run;
mod saved_plan;
mod secrets;
mod ssh;
mod status;
mod table;
mod terminal;
mod timeline;
mod upgrade;
mod usage_error;
mod validate;
mod verify;
mod zone;

use std::{process::ExitCode, time::Duration};

use clap::FromArgMatches;
use futures::FutureExt;
use mesostack::{cluster::lease::LeaseError, config::MISPLACED_SECRET_HELP};
use miette::IntoDiagnostic;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use self::{
    arguments::{Cli, Command},
    exit::Exit,
    interrupt::SignalTexts,
    report::Interrupted,
    run::Run,
};
use crate::progress::{OutputMode, Progress};

/// Runs the command line and returns the exit code.
pub(crate) fn main() -> ExitCode {
    if let Some(exit) = completion::answer_shell() {
        return exit.into();
    }
    let cli = match parse() {
        Ok(cli) => cli,
        Err(error) if !error.use_stderr() => {
            let _ = error.print();
            return Exit::Done.into();
        }
        Err(error) => {
            usage_error::print_usage_error(&error);
            return Exit::Usage.into();
        }
    };
    let (json, continuation) = (cli.global.json, advice::other_continuation(&cli.command));
    match start(cli) {
        Ok(exit) => exit.into(),
        Err(error) => {
            report::print_error(&error, json, continuation);
            let exit = if error.downcast_ref::<Interrupted>().is_some() {
                Exit::Interrupted
            } else if error.downcast_ref::<LeaseError>().is_some_and(LeaseError::is_held) {
                Exit::Held
            } else {
                Exit::Failed
            };
            exit.into()
        }
    }
}

fn parse() -> Result<Cli, clap::Error> {
    let mut command = paths::expanded(help::command());
    let matches = command.try_get_matches_from_mut(hints::join_wait(std::env::args_os()))?;
    if let Some(name) = paths::argument_with_secret(&command, &matches) {
        let message = format!("{name} has a secret instead of a path\n\n{MISPLACED_SECRET_HELP}\n");
        return Err(clap::Error::raw(clap::error::ErrorKind::InvalidValue, message));
    }
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
    if hints::is_misread_as_file(&cli.global.file, std::env::args_os()) {
        return Err(command.error(clap::error::ErrorKind::UnknownArgument, "long options begin with `--`"));
    }
    let is_default = matches.value_source("file") == Some(clap::parser::ValueSource::DefaultValue);
    if is_default && !matches!(cli.command, Command::Init(_)) {
        cli.global.file = file::default_file();
    }
    Ok(cli)
}

fn start(cli: Cli) -> miette::Result<Exit> {
    let logging = log::start(&cli.global);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().into_diagnostic()?;
    let ended = runtime.block_on(async {
        let stop = CancellationToken::new();
        let quiet = cli.global.quiet || cli.global.json && !cli.command.makes_changes();
        let look = OutputMode::choose(cli.global.json && cli.command.makes_changes(), quiet, logging);
        let progress = Progress::start(look);
        interrupt::watch(stop.clone(), progress.clone(), SignalTexts::of(&cli.command)).into_diagnostic()?;
        let is_everyday = matches!(
            cli.command,
            Command::Apps { .. } | Command::Ssh(_) | Command::Copy(_) | Command::Logs(_) | Command::Open(_)
        );
        let (is_dry_run, local_files) = (cli.command.is_dry_run(), cli.command.local_files());
        let run =
            Run { is_dry_run, is_everyday, local_files, ..Run::new(cli.global, stop.clone(), progress) };
        let ended = perform(&run, cli.command).boxed_local().await;
        run.progress.finish();
        if run.is_dry_run && ended.is_ok() {
            run.print_note("dry run: nothing was changed");
        }
        match ended {
            Err(complaint) if stop.is_cancelled() => Err(Interrupted::with_cause(complaint).into()),
            Err(complaint) => Err(key_errors::locate_key_error(complaint, &run)),
            Ok(exit) => Ok(exit),
        }
    });
    // A thread that still reads the terminal must not keep the process alive.
    runtime.shutdown_timeout(Duration::from_millis(100));
    ended
}

async fn perform(run: &Run, command: Command) -> miette::Result<Exit> {
    match command {
        Command::Init(arguments) => init::init(run, arguments).await,
        Command::Validate(arguments) => validate::validate(run, arguments).await,
        Command::Config => config::config(run).await,
        Command::Doctor => doctor::doctor(run).await,
        Command::Image(command) => image::image(run, command).await,
        Command::Plan(arguments) => plan::plan(run, arguments).await,
        Command::Apply(arguments) => apply::apply(run, arguments).await,
        Command::Adopt(arguments) => adopt::adopt(run, arguments).await,
        Command::Replace(arguments) => apply::replace(run, arguments).await,
        Command::Destroy(arguments) => apply::destroy(run, arguments).await,
        Command::Upgrade(arguments) => upgrade::upgrade(run, arguments).await,
        Command::Secrets(command) => secrets::secrets(run, command).await,
        Command::Credentials(arguments) => credentials::credentials(run, arguments).await,
        Command::Rotate(arguments) => protection::rotate(run, arguments).await,
        Command::Renew(arguments) => protection::renew(run, arguments).await,
        Command::Changes(arguments) => changes::changes(run, arguments).await,
        Command::Audit => audit::audit(run).await,
        Command::Backup(arguments) => backup::backup(run, arguments).await,
        Command::Recover(arguments) => recover::recover(run, arguments).await,
        Command::Restore(arguments) => restore::restore(run, arguments).await,
        Command::Heal(arguments) => heal::heal(run, arguments).await,
        Command::Output => output::output(run).await,
        Command::Export { format } => export::export(run, format).await,
        Command::List => list::list(run).await,
        Command::Logs(arguments) => logs::logs(run, arguments).await,
        Command::Timeline(arguments) => timeline::timeline(run, &arguments),
        Command::Status(arguments) => status::status(run, arguments).await,
        Command::Apps { login_file, command } => apps::apps(run, login_file.as_deref(), command).await,
        Command::Verify(arguments) => verify::verify(run, arguments).await,
        Command::Ssh(arguments) => ssh::ssh(run, arguments).await,
        Command::Copy(arguments) => copy::copy(run, arguments).await,
        Command::Open(arguments) => open::open(run, arguments).await,
        Command::Keypair(command) => keypair::keypair(run, command).await,
        Command::Zone(command) => zone::zone(run, command).await,
        Command::Demo(arguments) => demo::demo(run, arguments).await,
        Command::Completions { shell } => completion::print_script(run, shell),
        Command::Version => {
            let version = env!("CARGO_PKG_VERSION");
            run.print_answer(&json!({ "mesostack": version }), || format!("mesostack {version}"))?;
            Ok(Exit::Done)
        }
        Command::ManPages { folder } => man_pages::write(&folder),
    }
}
