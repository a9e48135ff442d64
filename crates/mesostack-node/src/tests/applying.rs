//! The script that applies a configuration, run by bash in a temporary directory, with a fake `systemctl`
//! that records its calls.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use mesostack_config::{Measures, Spec, SyslogServer};

use super::{facts, render_for_file, spec};
use crate::{
    data::{
        facts::{Ensemble, Facts},
        unit::Unit,
    },
    files::{configuration::Configuration, file::File},
    protection::Protection,
    rendering::{
        node::render,
        set_up_script::{apply_script, check_script, outdated_script},
    },
};

/// Fake `systemctl`. It knows the enabled and active units, and records every change.
const SYSTEMCTL: &str = r#"#!/bin/bash
state=STATE; verb=$1; shift
units=(); for word in "$@"; do case $word in -*|NeedDaemonReload) ;; [0-9]*) ;; *) units+=("$word");; esac; done
now=; case " $* " in *" --now "*) now=yes;; esac
quiet=; case " $* " in *" --quiet "*) quiet=yes;; esac
say() { [ -n "$quiet" ] || echo "$1"; }
status=0
case $verb in
  show) for unit in "${units[@]}"; do [ -e "$state/reload" ] && echo yes || echo no; done;;
  daemon-reload) echo "$verb" >> "$state/calls"; rm -f "$state/reload";;
  is-enabled) for u in "${units[@]}"; do [ -e "$state/enabled/$u" ] && say enabled || { say disabled; status=1; }; done;;
  is-active) for u in "${units[@]}"; do [ -e "$state/active/$u" ] && say active || { say inactive; status=3; }; done;;
  reset-failed|status) ;;
  stop) for u in "${units[@]}"; do rm -f "$state/active/$u"; done;;
  enable|disable|start|restart)
    echo "$verb ${units[*]}" >> "$state/calls"
    for u in "${units[@]}"; do
      [ ! -e "$state/broken/$u" ] || { echo "Job for $u failed" >&2; exit 1; }
      [[ $verb != restart || $u != "$(cat "$state/broken-start" 2>/dev/null)" ]] || { echo "Job for $u failed" >&2; exit 1; }
      case $verb in
        enable) touch "$state/enabled/$u";;
        disable) rm -f "$state/enabled/$u"; [ -z "$now" ] || rm -f "$state/active/$u";;
        *) touch "$state/active/$u";;
      esac
    done
    [[ $verb != enable || " $* " == *" --no-reload "* ]] || echo daemon-reload >> "$state/calls";;
  *) echo "unexpected: $verb" >&2; exit 64;;
esac
exit $status
"#;

/// A simulated node for the script.
struct Machine {
    directory: tempfile::TempDir,
}

impl Machine {
    fn new() -> Self {
        let machine = Self { directory: tempfile::tempdir().unwrap() };
        for part in ["bin", "state/enabled", "state/active", "state/broken", "etc"] {
            fs::create_dir_all(machine.at(part)).unwrap();
        }
        fs::write(machine.at("hosts"), "").unwrap();
        let systemctl = machine.at("bin/systemctl");
        fs::write(&systemctl, SYSTEMCTL.replace("STATE", &machine.at("state").display().to_string()))
            .unwrap();
        let journalctl = machine.at("bin/journalctl");
        fs::write(&journalctl, "#!/bin/bash\necho \"log of ${*: -1}\"\n").unwrap();
        for program in [systemctl, journalctl] {
            fs::set_permissions(program, fs::Permissions::from_mode(0o755)).unwrap();
        }
        machine
    }

    fn at(&self, path: impl AsRef<Path>) -> PathBuf {
        self.directory.path().join(path)
    }

    fn with_own_paths(&self, text: &str) -> String {
        text.replace("/etc/hosts", &self.at("hosts").display().to_string())
            .replace("/etc/mesostack", &self.at("etc").display().to_string())
            .replace("/etc/apparmor.d", &self.at("apparmor").display().to_string())
            .replace("/etc/systemd", &self.at("systemd").display().to_string())
    }

    fn run(&self, script: &str) -> Result<String, String> {
        let script = self.with_own_paths(script);
        let path = format!("{}:/usr/bin:/bin", self.at("bin").display());
        let output = Command::new("bash")
            .args(["--noprofile", "--norc", "-c", &script])
            .env_clear()
            .env("PATH", path)
            .output()
            .unwrap();
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        if output.status.success() {
            assert_eq!(errors, "");
            Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
        } else {
            Err(errors)
        }
    }

    fn apply(&self, configuration: &Configuration) -> Result<String, String> {
        self.deliver(configuration);
        self.run(&apply_script(configuration))
    }

    /// Writes the files that the script reads on every node.
    fn deliver(&self, configuration: &Configuration) {
        let has_program = |path: &str| {
            [
                "watch",
                "launches",
                "scheduler",
                "tickets",
                "upkeep",
                "old-sandboxes",
                "firewall",
                "user-data",
                "mesos-filter",
            ]
            .iter()
            .any(|name| path.contains(name))
        };
        let is_read = |file: &&File| file.path == "/etc/mesostack/hosts" || has_program(&file.path);
        for file in configuration.files.iter().filter(is_read) {
            let path = PathBuf::from(self.with_own_paths(&file.path));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, &file.contents).unwrap();
        }
    }

    fn check(&self, configuration: &Configuration) -> String {
        self.run(&check_script(configuration)).unwrap()
    }

    /// Returns the recorded changes since the last call, without those that start the programs which every master or agent has.
    fn take_calls(&self) -> Vec<String> {
        let mut calls = self.take_all_calls();
        let programs = [
            "watch.service",
            "launches.service",
            "scheduler.socket",
            "tickets.socket",
            "upkeep.timer",
            "upkeep.service",
        ];
        calls.retain(|call| call.starts_with("disable") || !programs.iter().any(|unit| call.ends_with(unit)));
        calls
    }

    fn take_all_calls(&self) -> Vec<String> {
        let calls = fs::read_to_string(self.at("state/calls")).unwrap_or_default();
        let _ = fs::remove_file(self.at("state/calls"));
        calls.lines().map(str::to_owned).collect()
    }
}

fn master() -> Configuration {
    let spec = spec(3, 3);
    render_for_file(&spec, &spec.masters()[0], &facts())
}

const RELOAD: &str = "daemon-reload";
const WATCH_CALLS: [&str; 4] =
    [RELOAD, "enable mesostack-watch.service", "restart mesostack-watch.service", RELOAD];
const ALL_OF_A_MASTER: &str = "zookeeper.service mesos-master.service marathon.service mesos-gateway.service";

#[test]
fn a_new_node_gets_its_services_and_the_next_run_changes_nothing() {
    let machine = Machine::new();
    let configuration = master();
    assert_eq!(machine.check(&configuration), "changed");
    machine.apply(&configuration).unwrap();
    assert_eq!(
        machine.take_calls(),
        [RELOAD, &format!("enable {ALL_OF_A_MASTER}"), &format!("restart {ALL_OF_A_MASTER}"), RELOAD]
    );
    assert_eq!(machine.check(&configuration), "unchanged");
    machine.apply(&configuration).unwrap();
    assert_eq!(machine.take_calls(), Vec::<String>::new());
}

#[test]
fn a_first_set_up_repeats_nothing_between_its_two_reloads() {
    let machine = Machine::new();
    machine.apply(&master()).unwrap();
    let calls = machine.take_all_calls();
    let is_repeated = |call: &&String| calls.iter().filter(|other| other == call).count() > 1;
    assert_eq!(calls.iter().filter(is_repeated).collect::<Vec<_>>(), [RELOAD, RELOAD]);
    assert_eq!(calls.first(), calls.last());
}

#[test]
fn a_new_node_has_its_firewall_before_any_other_service_starts() {
    let spec = spec(3, 3);
    let protected = Facts { protection: Protection::of_new_cluster(Measures::ALL), ..facts() };
    for node in [&spec.masters()[0], &spec.agents()[0]] {
        let machine = Machine::new();
        // The script only checks that the program exists.
        std::os::unix::fs::symlink("/bin/false", machine.at("bin/nft")).unwrap();
        machine.apply(&render_for_file(&spec, node, &protected)).unwrap();
        let calls = machine.take_all_calls();
        let first_start = calls.iter().find(|call| call.contains("start ")).unwrap();
        assert_eq!(first_start, "restart mesostack-firewall.service", "{calls:?}");
    }
}

#[test]
fn the_run_after_a_killed_set_up_makes_the_last_reload() {
    let machine = Machine::new();
    machine.deliver(&master());
    let script = apply_script(&master());
    let (before_reload, _) = script.rsplit_once("systemctl daemon-reload").unwrap();
    machine.run(&format!("{before_reload}exit 1; fi")).unwrap_err();
    machine.take_calls();
    assert_eq!(machine.check(&master()), "changed");
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_all_calls(), [RELOAD]);
}

#[test]
fn the_ingress_waits_for_its_configuration_without_starting_programs() {
    let machine = Machine::new();
    fs::write(machine.at("when-exists.sh"), include_str!("../services/ingress/when-exists.sh")).unwrap();
    std::os::unix::fs::symlink("/bin/bash", machine.at("bin/bash")).unwrap();
    let script = format!(
        "cd {}; (sleep 1; echo routes >new; mv new file) &\n\
         timeout 60 env PATH=bin /bin/sh when-exists.sh file /bin/cat file",
        machine.at("").display()
    );
    assert_eq!(machine.run(&script).unwrap(), "routes");
}

#[test]
fn only_services_that_read_what_changed_start_again() {
    let machine = Machine::new();
    machine.apply(&master()).unwrap();
    machine.take_calls();
    let spec = spec(3, 3);
    let elsewhere = Facts { public_address: [203, 0, 113, 9].into(), ..facts() };
    let changed = render_for_file(&spec, &spec.masters()[0], &elsewhere);
    assert_eq!(machine.check(&changed), "changed");
    let said = machine.apply(&changed).unwrap();
    assert_eq!(said, "restarted marathon.service mesos-gateway.service");
    assert_eq!(machine.take_calls(), ["restart marathon.service mesos-gateway.service"]);
    assert_eq!(machine.check(&changed), "unchanged");
}

#[test]
fn a_file_that_no_service_reads_restarts_none() {
    let machine = Machine::new();
    let before = master();
    machine.apply(&before).unwrap();
    machine.take_calls();
    let mut files = before.files.clone();
    files.push(File::public("/etc/motd", "hello".to_owned(), &[]));
    let after = Configuration::new(files, before.enable.clone(), before.disable.clone());
    assert_eq!(machine.check(&after), "changed");
    machine.apply(&after).unwrap();
    assert_eq!(machine.take_calls(), Vec::<String>::new());
    assert_eq!(machine.check(&after), "unchanged");
}

#[test]
fn services_of_other_roles_are_stopped_and_disabled() {
    let machine = Machine::new();
    for state in ["enabled", "active"] {
        fs::write(machine.at(format!("state/{state}/{}", Unit::MesosAgent.name())), "").unwrap();
    }
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_calls()[..2], [RELOAD, "disable mesos-agent.service"]);
    assert!(!machine.at("state/active/mesos-agent.service").exists());
}

#[test]
fn a_service_stopped_by_hand_is_noticed_and_only_started() {
    let machine = Machine::new();
    let configuration = master();
    machine.apply(&configuration).unwrap();
    machine.take_calls();
    fs::remove_file(machine.at("state/active/mesos-gateway.service")).unwrap();
    assert_eq!(machine.check(&configuration), "changed");
    machine.apply(&configuration).unwrap();
    assert_eq!(machine.take_calls(), ["start mesos-gateway.service"]);
    fs::remove_file(machine.at("state/enabled/zookeeper.service")).unwrap();
    assert_eq!(machine.check(&configuration), "changed");
    machine.apply(&configuration).unwrap();
    assert_eq!(machine.take_calls(), [RELOAD, "enable zookeeper.service", RELOAD]);
}

#[test]
fn a_service_that_does_not_start_is_an_error_and_tried_again() {
    let machine = Machine::new();
    let configuration = master();
    let broken = machine.at("state/broken/mesos-gateway.service");
    machine.apply(&configuration).unwrap();
    machine.take_calls();
    let mut files = configuration.files.clone();
    for file in &mut files {
        if file.read_by.contains(&Unit::Gateway) {
            file.contents.push_str("nonsense\n");
        }
    }
    let bad = Configuration::new(files, configuration.enable.clone(), configuration.disable.clone());
    fs::write(&broken, "").unwrap();
    let error = machine.apply(&bad).unwrap_err();
    assert!(error.contains("Job for mesos-gateway.service failed"), "{error}");
    assert_eq!(machine.check(&bad), "changed");
    fs::remove_file(&broken).unwrap();
    machine.take_calls();
    machine.apply(&bad).unwrap();
    assert_eq!(machine.take_calls(), ["restart mesos-gateway.service"]);
}

#[test]
fn the_end_of_an_error_has_the_log_of_the_failed_unit_and_the_command() {
    let machine = Machine::new();
    fs::write(machine.at("state/broken-start"), "marathon.service").unwrap();
    assert_eq!(
        machine.apply(&master()).unwrap_err(),
        format!(
            "log of _SYSTEMD_UNIT=marathon.service\nJob for marathon.service failed\n\
             failed command: systemctl restart {ALL_OF_A_MASTER}\n"
        )
    );
    fs::remove_file(machine.at("state/broken-start")).unwrap();
    fs::create_dir(machine.at("etc/node.digest.new")).unwrap();
    let error = machine.apply(&master()).unwrap_err();
    assert!(error.ends_with("failed command: echo \"$DIGEST\" > \"$DIGEST_FILE.new\"\n"), "{error}");
}

#[test]
fn units_that_changed_on_disk_are_read_again_first() {
    let machine = Machine::new();
    fs::write(machine.at("state/reload"), "").unwrap();
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_calls()[0], "daemon-reload");
}

/// Configuration of a master that initializes the registry. The fake `mesos-log` runs `log`.
fn initializing_registry(machine: &Machine, log: &str) -> Configuration {
    let program = machine.at("bin/mesos-log");
    fs::write(&program, format!("#!/bin/bash\necho \"$@\" >> {}\n{log}\n", machine.at("asked").display()))
        .unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let environment =
        "MESOS_QUORUM=2\nMESOS_WORK_DIR=".to_owned() + &machine.at("work").display().to_string();
    fs::write(machine.at("etc/mesos-master.env"), environment + "\n").unwrap();
    Configuration { initializes_registry: true, ..master() }
}

#[test]
fn the_registry_is_initialized_once_and_before_the_master_starts() {
    let machine = Machine::new();
    // A master that was created by an earlier version waits for the others forever.
    machine.apply(&master()).unwrap();
    machine.take_calls();
    let configuration = initializing_registry(
        &machine,
        &format!("[ ! -e {} ]", machine.at("state/active/mesos-master.service").display()),
    );
    assert_eq!(machine.check(&configuration), "changed");
    machine.apply(&configuration).unwrap();
    assert_eq!(machine.take_calls(), ["start mesos-master.service"]);
    let asked = || fs::read_to_string(machine.at("asked")).unwrap();
    assert_eq!(asked(), format!("initialize --path={}/replicated_log\n", machine.at("work").display()));
    assert_eq!(machine.check(&configuration), "unchanged");
    machine.apply(&configuration).unwrap();
    assert_eq!(
        asked().lines().count(),
        1,
        "a replica that was emptied since would have forgotten its promises"
    );
}

#[test]
fn an_initialized_replica_is_left_and_other_failures_are_reported() {
    let machine = Machine::new();
    let configuration = initializing_registry(&machine, "echo 'The log is not empty' >&2; exit 1");
    machine.apply(&configuration).unwrap();
    assert_eq!(machine.check(&configuration), "unchanged");
    let machine = Machine::new();
    let error = machine.apply(&initializing_registry(&machine, "echo 'disk full' >&2; exit 1")).unwrap_err();
    assert!(error.contains("mesos-log initialize: disk full"), "{error}");
    assert_eq!(machine.take_calls(), [RELOAD], "nothing was started");
}

#[test]
fn the_error_for_an_image_without_mesos_log_says_what_to_do() {
    let machine = Machine::new();
    let configuration = initializing_registry(&machine, "");
    machine.deliver(&configuration);
    // The host may have Mesos, so the program gets a name that nothing has.
    let error = machine.run(&apply_script(&configuration).replace("mesos-log", "absent-log")).unwrap_err();
    assert!(error.contains("absent-log is not in this image") && error.contains("odd number"), "{error}");
}

#[test]
fn two_more_masters_restart_each_service_but_the_gateway_once() {
    let machine = Machine::new();
    let with = |masters, quorum| {
        let spec = spec(5, 3);
        render(&spec, Ensemble { masters, quorum }, &spec.masters()[0], &facts())
    };
    machine.apply(&with(3, 2)).unwrap();
    assert_eq!(machine.apply(&with(3, 3)).unwrap(), "restarted mesos-master.service");
    let said = machine.apply(&with(4, 3)).unwrap();
    assert_eq!(said, "restarted zookeeper.service mesos-gateway.service marathon.service");
    assert_eq!(machine.apply(&with(5, 3)).unwrap(), "restarted mesos-gateway.service");
}

#[test]
fn the_services_that_a_configuration_ends_are_known_before() {
    let machine = Machine::new();
    let spec = spec(3, 3);
    let outdated = |configuration: &Configuration| machine.run(&outdated_script(configuration)).unwrap();
    assert_eq!(outdated(&master()), "", "nothing runs yet");
    machine.apply(&master()).unwrap();
    assert_eq!(outdated(&master()), "");
    let larger_quorum = render(&spec, Ensemble { masters: 3, quorum: 3 }, &spec.masters()[0], &facts());
    assert_eq!(outdated(&larger_quorum), "mesos-master.service");
    assert_eq!(outdated(&master().without(&[Unit::ZooKeeper])), "zookeeper.service");
}

#[test]
fn marathon_restarts_in_order_with_its_zookeeper_server() {
    let machine = Machine::new();
    let before = master();
    machine.apply(&before).unwrap();
    let mut files = before.files.clone();
    for file in files.iter_mut().filter(|file| file.path.ends_with("zoo.cfg")) {
        file.contents.push_str("# changed\n");
    }
    let after = Configuration::new(files, before.enable.clone(), before.disable.clone());
    assert_eq!(machine.apply(&after).unwrap(), "restarted zookeeper.service marathon.service");
}

#[test]
fn the_journal_restarts_once_when_its_limit_changes() {
    let machine = Machine::new();
    machine.apply(&master()).unwrap();
    machine.take_calls();
    let limit = machine.at("systemd/journald.conf.d/mesostack.conf");
    fs::create_dir_all(limit.parent().unwrap()).unwrap();
    fs::write(limit, "[Journal]\n").unwrap();
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_calls(), ["restart systemd-journald.service"]);
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_calls(), Vec::<String>::new());
}

#[test]
fn the_journal_is_sent_while_the_file_names_a_server() {
    let machine = Machine::new();
    machine.apply(&master()).unwrap();
    let mut spec = spec(3, 3);
    let server = |host: &str| SyslogServer { protocol: "tcp", host: host.to_owned(), port: 514 };
    let apply = |spec: &Spec| {
        let configuration = render_for_file(spec, &spec.masters()[0], &facts());
        for file in configuration.files.iter().filter(|file| file.path.contains("logs")) {
            let path = file.path.replace("/etc/systemd", "systemd").replace("/etc/mesostack", "etc");
            let path = path.replace("/etc/apparmor.d", "apparmor");
            fs::create_dir_all(machine.at(&path).parent().unwrap()).unwrap();
            fs::write(machine.at(path), &file.contents).unwrap();
        }
        machine.take_calls();
        machine.apply(&configuration).unwrap();
        machine.take_calls()
    };
    let started = ["daemon-reload", "enable mesostack-logs.service", "restart mesostack-logs.service"];
    for (host, afterwards) in [("10.0.0.5", &[RELOAD][..]), ("10.0.0.6", &[])] {
        spec.logs.syslog = Some(server(host));
        assert_eq!(apply(&spec), [&started[..], afterwards].concat(), "{host}");
        assert_eq!(apply(&spec), Vec::<String>::new(), "{host} again");
    }
    let rules = machine.at("apparmor/rsyslog.d/mesostack-logs");
    assert!(fs::read_to_string(&rules).unwrap().contains("/etc/mesostack/logs.conf r,"));
    spec.logs.syslog = None;
    assert_eq!(apply(&spec), ["disable mesostack-logs.service", "daemon-reload"]);
    assert!(!machine.at("systemd/system/mesostack-logs.service").exists() && !rules.exists());
    assert_eq!(apply(&spec), Vec::<String>::new());
}

#[test]
fn a_node_without_the_watch_gets_it_and_all_agents_names_and_restarts_nothing_else() {
    let machine = Machine::new();
    machine.apply(&master()).unwrap();
    fs::remove_file(machine.at("etc/applied/watch")).unwrap();
    fs::write(machine.at("hosts"), "").unwrap();
    machine.take_calls();
    machine.apply(&master()).unwrap();
    assert_eq!(machine.take_all_calls(), WATCH_CALLS);
    assert!(fs::read_to_string(machine.at("hosts")).unwrap().contains(" mesos-agent-100\n"));
}

#[test]
fn a_set_up_waits_for_upkeep_only_if_its_files_have_changed() {
    let machine = Machine::new();
    let runs_upkeep = || {
        machine.apply(&master()).unwrap();
        machine.take_all_calls().iter().any(|call| call == "start mesostack-upkeep.service")
    };
    assert_eq!([runs_upkeep(), runs_upkeep()], [false; 2]);
    fs::write(machine.at("etc/applied/upkeep"), "an earlier program").unwrap();
    assert_eq!([runs_upkeep(), runs_upkeep()], [true, false]);
}
