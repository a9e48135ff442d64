//! `mesostack logs`: the journal of a node's services.

use clap::builder::{PossibleValue, PossibleValuesParser};
use mesostack_node::{Service, quote};

use super::ssh::attach;
use crate::cli::{arguments::Logs, run::Run, terminal::report::UserError, usage::exit::Exit};

/// The format of the journal's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Text,
    Json,
}

/// Returns the parser for the values of `--service`.
pub(crate) fn service_names() -> PossibleValuesParser {
    let value = |service: &Service| PossibleValue::new(service.name).help(service.about);
    Service::all().map(value).into()
}

pub(super) async fn logs(run: &Run, arguments: Logs) -> miette::Result<Exit> {
    if !["master", "agent"].iter().any(|role| arguments.node.contains(role)) {
        let name = &arguments.node;
        let help = format!(
            "`mesostack apps logs {name}` prints the output of an application, and `mesostack output` lists the nodes"
        );
        return Err(UserError::new(
            format!("`{name}` is not a node name, such as master-1 or agent-3"),
            help,
        )
        .into());
    }
    let format = if run.options.json { Format::Json } else { Format::Text };
    attach(run, &arguments.node, Some(&command(&arguments, format))).await
}

/// The command that prints the journal. Without `--service` it has all services; those of other roles have written nothing.
///
/// As JSON, each entry of the journal is a line with these fields and the time.
fn command(arguments: &Logs, format: Format) -> String {
    let names = &arguments.service;
    let is_named = |service: &Service| names.iter().any(|name| name == service.name);
    let services = Service::all().filter(|service| names.is_empty() || is_named(service));
    let units = services.flat_map(Service::logging_units);
    let units = units.map(|unit| format!(" --unit {}", quote(unit))).collect::<String>();
    let follow = if arguments.follow { " --follow" } else { "" };
    let form = match format {
        Format::Json => "json --output-fields MESSAGE,PRIORITY,_SYSTEMD_UNIT",
        Format::Text => "short-iso",
    };
    format!("sudo journalctl --no-pager --output {form} --lines {}{follow}{units}", arguments.lines)
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    fn command_for(options: &[&str]) -> String {
        let words = [&["logs", "master-1"], options].concat();
        let matches = Logs::augment_args(Command::new("logs")).try_get_matches_from(words).unwrap();
        command(&Logs::from_arg_matches(&matches).unwrap(), Format::Text)
    }

    #[test]
    fn the_services_of_earlier_releases_keep_their_names() {
        let service = command_for(&["--service", "gateway", "--follow", "-n", "5"]);
        assert!(service.ends_with("--lines 5 --follow --unit mesos-gateway.service"), "{service}");
        for name in ["zookeeper", "mesos-master", "mesos-agent", "marathon", "tasks", "ingress"] {
            assert!(command_for(&["--service", name]).contains(&format!("{name}.service")), "{name}");
        }
    }

    #[test]
    fn every_service_has_its_units_and_none_means_all() {
        let all = command_for(&[]);
        for service in Service::all() {
            let units = format!(" --unit {}", service.units.join(" --unit "));
            let further = match service.name {
                "scheduler" => {
                    " --unit 'mesostack-scheduler@*' --unit 'mesostack-tickets@*' --unit 'mesostack-job-cleaner*'"
                }
                "volume-folders" => " --unit 'mesostack-volume-folders@*'",
                _ => "",
            };
            let command = command_for(&["--service", service.name]);
            assert!(command.ends_with(&format!("--lines 100{units}{further}")), "{command}");
            assert!(all.contains(&units), "{}", service.name);
        }
    }
}
