//! The descriptions of services agree with the nodes' files and with each other.

use mesostack_config::{Measures, TaskFeatures};

use super::*;
use crate::{
    actions::units::for_stopped_units,
    files::service::Service,
    protection::Protection,
    rendering::image::image_files,
    status::cluster::{AgentState, AgentStatus, GatewayStatus, MarathonStatus, Status, faults::Fault},
};

/// Returns the configurations of a master and an agent of a cluster with every service.
fn with_every_service() -> [Configuration; 2] {
    let text = "cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\nlogs.syslog = 'tcp://192.0.2.5:514'\n[tasks]\n\
                [ingress]\nallow = ['198.18.0.1']";
    let (spec, _) = Spec::parse(text, "mesostack.toml", Path::new("/")).unwrap();
    let facts = Facts { protection: Protection::of_new_cluster(Measures::ALL), ..facts() };
    [&spec.masters()[0], &spec.agents()[0]].map(|node| render_for_file(&spec, node, &facts))
}

#[test]
fn every_unit_of_a_node_or_an_image_belongs_to_one_service() {
    let of_nodes = with_every_service().into_iter().flat_map(|configuration| configuration.files);
    let of_image = [units(&Packages::StandIn), image_files(TaskFeatures { limits: true, docker: true })];
    let files = of_nodes.chain(of_image.concat()).collect::<Vec<_>>();
    let names = files.iter().filter_map(|file| file.path.strip_prefix("/etc/systemd/system/"));
    for name in names.filter(|name| !name.contains('/')) {
        // The instances of a template belong to the socket that starts them.
        let name = &*name.replace("@.service", ".socket");
        assert_eq!(Service::all().filter(|service| service.units.contains(&name)).count(), 1, "{name}");
    }
}

#[test]
fn needrestart_spares_every_service_and_no_other() {
    let [master, _] = with_every_service();
    let file = master.files.iter().find(|file| file.path.contains("/needrestart/")).unwrap();
    let print_restarted =
        "for $unit (@ARGV) { print $unit unless grep { $unit =~ $_ } keys %{$nrconf{override_rc}} }";
    let mut perl = std::process::Command::new("perl");
    perl.args(["-e", &format!("{}{print_restarted}", file.contents), "ssh.service"]);
    let output = perl.args(Service::all().flat_map(|service| service.units)).output().unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "ssh.service");
}

#[test]
fn every_service_has_its_own_name() {
    let names = Service::all().map(|service| service.name).collect::<BTreeSet<_>>();
    assert_eq!(names.len(), Service::all().count());
    assert!(!names.contains(Service::DEFAULTS.name));
}

#[test]
fn status_reads_the_journal_of_every_daemon_that_does_not_answer() {
    let spec = spec(1, 1);
    let mut status = Status::default().with_missing_master("master-1".to_owned());
    status.marathon.push(MarathonStatus { node: "master-1".to_owned(), answers: false, leading: false });
    let node = "master-1".to_owned();
    status.gateways.push(GatewayStatus { node, answers: false, finds_mesos: false, finds_marathon: false });
    let node = spec.agents()[0].name();
    let state = AgentState::Missing;
    status.agents.push(AgentStatus { node, registered: false, active: false, id: None, state, group: None });
    let failing = status.failing_services().into_iter().map(|(_, unit)| unit);
    assert_eq!(failing.collect::<BTreeSet<_>>(), Unit::ALL.into());
    assert!(status.faults().all(|daemon| daemon.fault == Fault::Broken), "heal restarts each of them");
}

/// Returns the units that the check finds, if each unit has the properties in `state`.
fn stopped_with(state: &str) -> Vec<String> {
    let script = format!(
        "{state}\nlist-units() {{ printf \"%s loaded $ActiveState\\n\" \"${{@:5}}\"; }}\n\
         show() {{ for unit in \"${{@:3}}\"; do printf '%s\\n' Id=$unit {state} ''; done; }}\n\
         systemctl() {{ \"$@\"; }}\n{}",
        for_stopped_units("echo")
    );
    let output = std::process::Command::new("bash").args(["-c", &script]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn status_and_heal_check_every_unit_that_is_no_daemon() {
    let units = Service::all().flat_map(|service| service.units).copied();
    let others = units.filter(|unit| !Unit::ALL.map(Unit::name).contains(unit)).collect::<Vec<_>>();
    for state in ["failed", "inactive", "activating"] {
        assert_eq!(stopped_with(&format!("ActiveState={state} ConditionResult=yes TriggeredBy=")), others);
    }
}

#[test]
fn a_unit_that_runs_or_is_not_meant_to_run_is_not_stopped() {
    for state in [
        "ActiveState=active ConditionResult=yes TriggeredBy=",
        "ActiveState=inactive ConditionResult=no TriggeredBy=",
        "ActiveState=failed ConditionResult=yes LoadState=not-found TriggeredBy=",
        "ActiveState=inactive ConditionResult=yes TriggeredBy=mesostack-images.timer",
    ] {
        assert_eq!(stopped_with(state), Vec::<String>::new(), "{state}");
    }
}
