//! `mesostack logs`: the journal of a node's services.

use super::{
    arguments::{Logs, Service},
    exit::Exit,
    run::Run,
    ssh::attach,
};

pub(super) async fn logs(run: &Run, arguments: Logs) -> miette::Result<Exit> {
    attach(run, &arguments.node, Some(&command(&arguments, run.options.json))).await
}

/// The command that prints the journal. Without `--service` it has all services; those of other roles have written nothing.
///
/// As JSON, each entry of the journal is a line with these fields and the time.
fn command(arguments: &Logs, json: bool) -> String {
    let all = [
        Service::Zookeeper,
        Service::MesosMaster,
        Service::MesosAgent,
        Service::Marathon,
        Service::Gateway,
        Service::Tasks,
        Service::Ingress,
    ];
    let services = if arguments.service.is_empty() { &all[..] } else { &arguments.service };
    let units = services.iter().map(|service| format!(" --unit {}", unit(*service))).collect::<String>();
    let follow = if arguments.follow { " --follow" } else { "" };
    let form = if json { "json --output-fields MESSAGE,PRIORITY,_SYSTEMD_UNIT" } else { "short-iso" };
    format!("sudo journalctl --no-pager --output {form} --lines {}{follow}{units}", arguments.lines)
}

fn unit(service: Service) -> &'static str {
    match service {
        Service::Zookeeper => "zookeeper",
        Service::MesosMaster => "mesos-master",
        Service::MesosAgent => "mesos-agent",
        Service::Marathon => "marathon",
        Service::Gateway => "mesos-gateway",
        Service::Tasks => "mesostack-tasks",
        Service::Ingress => {
            "mesostack-ingress --unit mesostack-follower --unit mesostack-names --unit mesostack-resolver"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_has_its_unit_and_none_means_all() {
        let logs = |service, follow| Logs { node: "master-1".to_owned(), service, lines: 5, follow };
        let one = command(&logs(vec![Service::Gateway], true), false);
        assert!(one.ends_with("--lines 5 --follow --unit mesos-gateway"), "{one}");
        assert_eq!(command(&logs(Vec::new(), false), true).matches("--unit").count(), 10);
    }
}
