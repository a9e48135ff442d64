//! The commands, each in a file or a folder. A command calls the library crates and prints the result.

mod adopt;
mod apply;
mod apps;
mod audit;
mod backup;
mod changes;
pub(super) mod completion;
mod config;
mod copy;
mod credentials;
#[cfg(feature = "devcloud")]
mod demo;
mod doctor;
mod export;
mod heal;
mod image;
mod init;
mod keypair;
mod list;
pub(super) mod logs;
mod man_pages;
mod open;
mod output;
mod plan;
mod protection;
mod recover;
mod restore;
mod restore_app;
mod restore_repository;
mod schemas;
mod secrets;
mod ssh;
mod status;
mod timeline;
mod upgrade;
mod validate;
mod verify;
#[cfg(feature = "devcloud")]
mod zone;

use serde_json::json;

use super::{arguments::Command, run::Run, usage::exit::Exit};

/// Runs a command.
pub(super) async fn perform(run: &Run, command: Command) -> miette::Result<Exit> {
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
        Command::Stop { force, options } => apply::stop(run, options, force).await,
        Command::Start { options } => apply::start(run, options).await,
        Command::Destroy(arguments) => apply::destroy(run, arguments).await,
        Command::Upgrade(arguments) => upgrade::upgrade(run, arguments).await,
        Command::Secrets { login_file, command } => {
            secrets::secrets(run, login_file.as_deref(), command).await
        }
        Command::Credentials(arguments) => credentials::credentials(run, arguments).await,
        Command::Rotate(arguments) => protection::rotate(run, arguments).await,
        Command::RepairTags(options) => recover::repair_tags(run, options).await,
        Command::Changes(arguments) => changes::changes(run, arguments).await,
        Command::Audit => audit::audit(run).await,
        Command::Backup(arguments) => backup::backup(run, arguments).await,
        Command::Recover(arguments) => recover::recover(run, arguments).await,
        Command::Restore(arguments) => restore::restore(run, arguments).await,
        Command::Heal(arguments) => heal::heal(run, arguments).await,
        Command::Output => output::output(run).await,
        Command::Export { format } => export::export(run, format).await,
        Command::List { snapshots: false } => list::list(run).await,
        Command::List { snapshots: true } => list::snapshots(run).await,
        Command::Logs(arguments) => logs::logs(run, arguments).await,
        Command::Timeline(arguments) => timeline::timeline(run, &arguments),
        Command::Status(arguments) => status::status(run, arguments).await,
        Command::Apps { login_file, command } => apps::apps(run, login_file.as_deref(), command).await,
        Command::Verify(arguments) => verify::verify(run, arguments).await,
        Command::Ssh(arguments) => ssh::ssh(run, arguments).await,
        Command::Copy(arguments) => copy::copy(run, arguments).await,
        Command::Open(arguments) => open::open(run, arguments).await,
        Command::Keypair(command) => keypair::keypair(run, command).await,
        #[cfg(feature = "devcloud")]
        Command::Zone(command) => zone::zone(run, command).await,
        #[cfg(feature = "devcloud")]
        Command::Demo(arguments) => demo::demo(run, arguments).await,
        #[cfg(not(feature = "devcloud"))]
        Command::Zone(_) | Command::Demo(_) => Err(mesostack_messages::UserError::new(
            "`zone` and `demo` are not in this program, since it was built without the feature devcloud",
            "install mesostack again without --no-default-features",
        )
        .into()),
        Command::Completions { shell } => completion::print_script(run, shell),
        Command::Version => {
            let version = env!("CARGO_PKG_VERSION");
            run.print_answer(&json!({ "mesostack": version }), || format!("mesostack {version}"))?;
            Ok(Exit::Done)
        }
        Command::Schemas { folder } => schemas::write_all(run, &folder),
        Command::ManPages { folder } => man_pages::write(&folder),
    }
}
