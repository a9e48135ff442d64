//! The command line. `commands` has a file for each command, and the other folders have what commands share.

mod arguments;
mod cloud;
mod cluster;
mod commands;
mod run;
mod terminal;
mod usage;

use std::{process::ExitCode, time::Duration};

use clap::{FromArgMatches, parser::ValueSource};
use futures::FutureExt;
use mesostack_cluster::lease::LeaseError;
use mesostack_config::MISPLACED_SECRET_HELP;
use miette::IntoDiagnostic;
use tokio_util::sync::CancellationToken;

pub(crate) use self::run::name_lookup;
use self::{
    arguments::{Cli, Command, FileSource},
    cloud::key_errors,
    cluster::file,
    commands::{completion, perform},
    run::{Run, interrupt, interrupt::SignalTexts, log},
    terminal::{
        advice,
        progress::{OutputMode, Progress},
        report,
        report::Interrupted,
    },
    usage::{environment, exit::Exit, help, hints, misplaced_values, paths, targets, usage_error},
};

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
    let format = if cli.global.json { report::ErrorFormat::Json } else { report::ErrorFormat::Text };
    let continuation = advice::other_continuation(&cli.command);
    match start(cli) {
        Ok(exit) => exit.into(),
        Err(error) => {
            report::print_error(&error, format, continuation);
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
    if environment::empty_variables(&[environment::FILE.name]).is_some() {
        command = command.mut_arg("file", |file| file.env(None));
    }
    let unread = command.clone();
    let words = hints::join_wait(std::env::args_os());
    let matches = command.try_get_matches_from_mut(&words)?;
    if let Some(name) = paths::argument_with_secret(&command, &matches) {
        let message = format!("{name} has a secret instead of a path\n\n{MISPLACED_SECRET_HELP}\n");
        return Err(clap::Error::raw(clap::error::ErrorKind::InvalidValue, message));
    }
    if let Some(cause) = misplaced_values::cause(&command, &words, None) {
        return Err(clap::Error::raw(clap::error::ErrorKind::InvalidValue, format!("{cause}\n")));
    }
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
    if hints::is_misread_as_file(&cli.global.file, std::env::args_os()) {
        return Err(command.error(clap::error::ErrorKind::UnknownArgument, "long options begin with `--`"));
    }
    let mut doubt =
        targets::path_without_home(&command, &matches).or_else(|| targets::repeated_option(unread, &words));
    if cli.command.has_target() || matches!(cli.command, Command::Zone(_)) {
        doubt = doubt.or_else(|| targets::shortened_argument(&command, &matches));
    }
    if let Some(doubt) = doubt {
        return Err(clap::Error::raw(clap::error::ErrorKind::InvalidValue, format!("{doubt}\n")));
    }
    cli.global.file_source = match matches.value_source("file") {
        Some(ValueSource::CommandLine) => FileSource::Option,
        Some(ValueSource::EnvVariable) => FileSource::Variable,
        _ => FileSource::Default,
    };
    if cli.global.file_source == FileSource::Default && !matches!(cli.command, Command::Init(_)) {
        cli.global.file = file::default_file();
    }
    Ok(cli)
}

/// Warns if the environment has a login, and a change goes to the cluster of a file that nobody has named.
fn warn_of_unused_login(run: &Run) {
    let names = [environment::LOGIN_FILE.name, environment::ADDRESS.name];
    if let Some(name) = names.into_iter().find(|name| environment::value(name).is_some())
        && run.has_target
        && run.options.file_source == FileSource::Default
    {
        let file = run.options.file.display();
        run.warn(format!("{name} counts only for `mesostack apps`, and this command uses {file}"));
    }
}

fn start(cli: Cli) -> miette::Result<Exit> {
    environment::install_deadline_factor()?;
    let logging = log::start(&cli.global);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().into_diagnostic()?;
    let ended = runtime.block_on(async {
        let stop = CancellationToken::new();
        let look = output_mode(&cli, logging);
        let progress = Progress::start(look);
        interrupt::watch(stop.clone(), progress.clone(), SignalTexts::of(&cli.command)).into_diagnostic()?;
        let interruption = stop.clone();
        let is_interrupted = Box::new(move || interruption.is_cancelled());
        let deadline = cli.global.deadline.and_then(|limit| std::time::Instant::now().checked_add(limit));
        user_files::Waits { deadline, is_interrupted }.install();
        let is_everyday = matches!(
            cli.command,
            Command::Apps { .. }
                | Command::Ssh(_)
                | Command::Copy(_)
                | Command::Logs(_)
                | Command::Open(_)
                | Command::Backup(_)
        );
        let is_dry_run = cli.command.is_dry_run();
        let has_target = cli.command.has_target();
        let is_of_cloud = matches!(cli.command, Command::Image(_) | Command::Keypair(_));
        let local_files = cli.command.local_files();
        let run = Run {
            is_dry_run,
            has_target,
            names_target: cli.command.names_target(),
            is_of_cloud,
            is_everyday,
            local_files,
            ..Run::new(cli.global, stop.clone(), progress)
        };
        if !matches!(cli.command, Command::Apps { .. }) {
            warn_of_unused_login(&run);
        }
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

/// Chooses the form of the progress output.
fn output_mode(cli: &Cli, is_logging: bool) -> OutputMode {
    if cli.global.json {
        if cli.command.makes_changes() { OutputMode::Json } else { OutputMode::Quiet }
    } else if cli.global.quiet {
        match cli.command {
            Command::Apps { .. } | Command::Backup(_) | Command::Image(_) => OutputMode::Warnings,
            _ => OutputMode::Quiet,
        }
    } else {
        OutputMode::for_people(is_logging)
    }
}
