//! The command line of the conformance suite.
//!
//! Exit codes: 0 no difference, 1 a difference or resources left behind, 2 the suite could not run.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a program's output")]

use std::collections::HashSet;
use std::io::{ErrorKind, Write, stdout};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use cloudstack::Credentials;
use conformance::{Behaviour, Checked, Login, Outcome, Preferences, Report, Settings};
use url::Url;

/// Checks whether a server behaves like CloudStack 4.23.
///
/// Creates networks, virtual machines, rules and other resources in the account whose keys are in CLOUDSTACK_API_KEY
/// and CLOUDSTACK_SECRET_KEY. Their names begin with conform-. They are deleted at the end, also after an interruption.
#[derive(Debug, Parser)]
#[command(name = "conformance", version)]
#[command(after_help = "\
Environment:
  CLOUDSTACK_API_KEY, CLOUDSTACK_SECRET_KEY              the account to test with
  CLOUDSTACK_OTHER_API_KEY, CLOUDSTACK_OTHER_SECRET_KEY  a second account, for access between accounts
  CLOUDSTACK_ADMIN_API_KEY, CLOUDSTACK_ADMIN_SECRET_KEY  a root admin, to expunge if users may not
  CLOUDSTACK_PASSWORD                                    the password of --user, for sessions

Exit codes: 0 no difference, 1 a difference or resources left behind, 2 the suite could not run")]
struct Arguments {
    /// URL of the API, such as http://127.0.0.1:8880/client/api
    #[arg(long, env = "CLOUDSTACK_API_URL", required_unless_present_any = ["markdown", "list"])]
    api_url: Option<Url>,
    /// Accept any certificate
    #[arg(long)]
    insecure: bool,
    /// The zone, by name or id [default: the first Advanced one]
    #[arg(long)]
    zone: Option<String>,
    /// The service offering [default: the smallest]
    #[arg(long)]
    offering: Option<String>,
    /// The template [default: the first ready one that is featured]
    #[arg(long)]
    template: Option<String>,
    /// The network offering [default: isolated, with source NAT]
    #[arg(long)]
    network_offering: Option<String>,
    /// User name for sessions; the password is in CLOUDSTACK_PASSWORD
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Path of the user's domain
    #[arg(long, default_value = "/")]
    domain: String,
    /// Check only behaviours with this text in their names; can be repeated
    #[arg(long, value_name = "PATTERN")]
    only: Vec<String>,
    /// Skip behaviours with this text in their names; can be repeated
    #[arg(long, value_name = "PATTERN")]
    skip: Vec<String>,
    /// Time limit for one job, in seconds
    #[arg(long = "patience", value_name = "SECONDS", default_value_t = 300)]
    timeout: u64,
    /// Time limit for the clean-up at the end, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    removal: u64,
    /// Print the report as JSON
    #[arg(long)]
    json: bool,
    /// Delete what killed runs have left, and check nothing
    #[arg(long)]
    clean: bool,
    /// List the behaviours, and check nothing
    #[arg(long)]
    list: bool,
    /// Print all behaviours as a Markdown page, with a column for each report of --json
    #[arg(long, value_name = "LABEL=FILE", num_args = 0..)]
    markdown: Option<Vec<String>>,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match work(arguments).await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::from(1),
        Err(problem) => {
            eprintln!("conformance: {problem}");
            ExitCode::from(2)
        }
    }
}

async fn work(arguments: Arguments) -> Result<bool, String> {
    if arguments.list {
        let written = conformance::behaviours().into_iter().try_for_each(|behaviour| {
            writeln!(stdout(), "{}\n    {} ({})", behaviour.name, behaviour.description, behaviour.source)
        });
        return match written {
            // A pager can end before the list does.
            Err(error) if error.kind() != ErrorKind::BrokenPipe => {
                Err(format!("cannot print the list: {error}"))
            }
            _ => Ok(true),
        };
    }
    if let Some(reports) = &arguments.markdown {
        let reports = reports.iter().map(|argument| report(argument)).collect::<Result<Vec<_>, _>>()?;
        print!("{}", conformance::markdown(&reports));
        return Ok(true);
    }
    let (json, clean) = (arguments.json, arguments.clean);
    let settings = settings(arguments)?;
    if clean {
        let left = conformance::clean(&settings).await.map_err(|error| error.to_string())?;
        left.iter().for_each(|resource| println!("not deleted: {resource}"));
        return Ok(left.is_empty());
    }
    let stop = async {
        let _ = tokio::signal::ctrl_c().await;
        eprintln!("interrupted: deleting the created resources");
    };
    let on_result = |behaviour: &Behaviour, checked: &Checked| {
        if !json {
            println!("{}", line(behaviour, checked));
        }
    };
    let report = conformance::run(&settings, on_result, stop).await.map_err(|error| error.to_string())?;
    if json {
        println!("{}", serde_json::to_string_pretty(&report).map_err(|error| error.to_string())?);
    } else {
        summary(&report);
    }
    Ok(report.is_fine())
}

/// Reads the report of an argument `LABEL=FILE`.
fn report(argument: &str) -> Result<(String, Report), String> {
    let (label, file) = argument.split_once('=').ok_or(format!("{argument}: expected LABEL=FILE"))?;
    let text = std::fs::read_to_string(PathBuf::from(file)).map_err(|error| format!("{file}: {error}"))?;
    let report: Report =
        serde_json::from_str(&text).map_err(|error| format!("{file} is not a report of --json: {error}"))?;
    let unknown = report.unknown_behaviours();
    if unknown > 0 {
        eprintln!(
            "{file}: {unknown} results are of behaviours that this version does not know, and are left out: run the suite again"
        );
    }
    Ok((label.to_owned(), report))
}

fn settings(arguments: Arguments) -> Result<Settings, String> {
    let user = cloudstack::credentials::environment().map_err(|error| error.to_string())?.credentials;
    let set = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let more = |who: &str| {
        let key = |which: &str| set(&format!("CLOUDSTACK_{who}_{which}"));
        Some(Credentials::new(key("API_KEY")?, key("SECRET_KEY")?))
    };
    let login = match arguments.user {
        Some(user) => {
            let password =
                set("CLOUDSTACK_PASSWORD").ok_or("--user needs a password: set CLOUDSTACK_PASSWORD")?;
            Some(Login { user, password: password.into(), domain: arguments.domain })
        }
        None => None,
    };
    // A pattern without a match would select nothing, and the run would pass.
    let names: HashSet<&str> = conformance::behaviours().map(|behaviour| behaviour.name).collect();
    for pattern in arguments.only.iter().chain(&arguments.skip) {
        if !names.iter().any(|name| name.contains(pattern.as_str())) {
            return Err(format!("no behaviour has \"{pattern}\" in its name; --list shows all names"));
        }
    }
    Ok(Settings {
        endpoint: arguments
            .api_url
            .ok_or("the URL of the API is missing: pass --api-url or set CLOUDSTACK_API_URL")?,
        insecure: arguments.insecure,
        user,
        other: more("OTHER"),
        admin: more("ADMIN"),
        login,
        preferences: Preferences {
            zone: arguments.zone,
            offering: arguments.offering,
            template: arguments.template,
            network_offering: arguments.network_offering,
        },
        only: arguments.only,
        skip: arguments.skip,
        timeout: Duration::from_secs(arguments.timeout),
        removal_timeout: Duration::from_secs(arguments.removal),
    })
}

fn line(behaviour: &Behaviour, checked: &Checked) -> String {
    let head = format!("{:<8}{:<44}{:>8.2} s", checked.outcome.word(), behaviour.name, checked.seconds);
    match &checked.outcome {
        Outcome::Passed => head,
        Outcome::Skipped { reason } => format!("{head}  {reason}"),
        Outcome::Differs { expected, actual } => format!(
            "{head}\n        {}\n        source:   {}\n        expected: {expected}\n        actual:   {actual}",
            behaviour.description, behaviour.source
        ),
    }
}

fn summary(report: &Report) {
    let (passed, differs, skipped) = report.counts();
    let server = &report.server;
    println!(
        "\nCloudStack {}, zone {}, account {}: {passed} passed, {differs} differ, {skipped} skipped",
        server.version, server.zone, server.account
    );
    for resource in &report.left {
        println!("left behind: {resource}");
    }
    if !report.left.is_empty() {
        println!(
            "A network can be deleted only after its virtual machines are expunged. Run again with --clean later."
        );
    }
}
