//! The operations on a cluster that began as files of Packer and Terraform: protection, restore, upgrade, stop, recovery.

use std::{
    collections::BTreeSet,
    fs,
    net::IpAddr,
    thread::sleep,
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{
    cloud::{Cloud, MACHINE},
    first_cluster,
    from_2015::{self, FirstImage},
    http, outsiders,
    rehearsal::{Rehearsal, program},
    web_server,
    zone::Zone,
};

const CRON_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/cron/run-entry.sh");
/// An application that the backup does not have.
const LATER: &str = r#"{"cmd": "exec sleep infinity", "cpus": 0.1, "mem": 32}"#;
const AGENTS: [&str; 2] = ["agent-1", "agent-2"];
/// A file on each agent's data disk. The stand-ins have no persistent volumes.
const DATA_FILE: &str = "/var/lib/mesos/agent/data.txt";
const BEFORE_SNAPSHOT: &str = "written before the snapshot";
const AFTER_SNAPSHOT: &str = "written after the snapshot";
/// The time limit for the public address to lead to Marathon.
const TIMEOUT: Duration = Duration::from_secs(90);

/// The cluster of examples/from-2015, with two agents that have data disks.
#[derive(Debug)]
pub(crate) struct Cluster {
    rehearsal: Rehearsal,
    cloud: Cloud,
    address: IpAddr,
}

impl Cluster {
    /// Creates the cluster, and deploys the web server.
    pub(crate) fn create(cloud: Cloud, image: FirstImage) -> Self {
        let mut rehearsal = Rehearsal::new("imported");
        rehearsal.variables = cloud.variables();
        from_2015::run_all_commands(&rehearsal, image);
        let address = rehearsal.ask(&["output"])["public_ip"].as_str().unwrap().parse().unwrap();
        let cluster = Self { rehearsal, cloud, address };
        assert!(cluster.applications().is_empty());
        cluster.change("PUT", "/web", web_server::definition());
        cluster
    }

    pub(crate) fn run_all_steps(&self) {
        self.protect();
        self.restore_everything();
        self.restore_applications();
        self.upgrade();
        self.write_to_data_disks(BEFORE_SNAPSHOT);
        self.back_up_and_check();
        self.write_to_data_disks(AFTER_SNAPSHOT);
        self.stop_and_start();
        self.restore_disk();
        self.recover();
        first_cluster::run(&self.rehearsal, from_2015::OWN_CERTIFICATE);
    }

    /// Kills the zone's process, and checks that its records and virtual machines are the same after a restart.
    pub(crate) fn outlast_killed_zone(&self, zone: &Zone) {
        let before = self.cloud.machines();
        zone.kill_and_restart();
        assert_eq!(self.cloud.machines(), before, "records and machines are as they were");
        assert_eq!(self.rehearsal.ask(&["status"])["healthy"], true);
    }

    fn protect(&self) {
        let tasks = self.answering_tasks();
        let path = self.rehearsal.folder().join("mesostack.toml");
        let switch_on =
            |file: String, measure| file.replace(&format!("{measure} = false"), &format!("{measure} = true"));
        let file = from_2015::MEASURES.into_iter().fold(fs::read_to_string(&path).unwrap(), switch_on);
        // The upgrade and the recovery that follow have encryption too.
        self.rehearsal.write_file(&file.replace("[security]\n", "[security]\nencryption = true\n"));
        assert_eq!(self.rehearsal.try_run(&["audit"]).status.code(), Some(3), "the cluster is open");

        self.rehearsal.run(&["apply", "--secure", "--yes"]);
        http::write_configuration(&self.rehearsal);
        assert_eq!(self.rehearsal.ask(&["audit"])["protected"], true);
        self.rehearsal.run(&["ssh", "master-1", "--", "sudo", "wg", "show", "mesostack-wg1"]);
        assert_eq!(self.answering_tasks(), tasks, "the tasks go on");
        outsiders::try_from_outside(self.address);
    }

    fn restore_everything(&self) {
        self.rehearsal.run(&["backup", "web.tar.gz"]);
        self.change("DELETE", "/web", "");
        self.change("PUT", "/later", LATER);
        assert_eq!(self.applications(), ["/later"]);

        self.rehearsal.run(&["restore", "web.tar.gz", "--yes"]);
        assert_eq!(self.applications(), ["/web"]);
        self.answering_tasks();
    }

    fn restore_applications(&self) {
        self.change("DELETE", "/web", "");
        self.change("PUT", "/later", LATER);
        assert_eq!(self.applications(), ["/later"]);

        self.rehearsal.run(&["restore", "web.tar.gz", "--apps-only", "--yes"]);
        assert_eq!(self.applications(), ["/later", "/web"], "nothing is deleted");
        self.answering_tasks();
    }

    fn upgrade(&self) {
        let before = self.templates();
        // The first image has most packages already, which halves the time of the build.
        let file = fs::read_to_string(self.rehearsal.folder().join("mesostack.toml")).unwrap();
        let mut second: toml::Table = file.parse().unwrap();
        second["image"]
            .as_table_mut()
            .unwrap()
            .insert("base".into(), before.first().unwrap().as_str().into());
        first_cluster::run(&self.rehearsal, "printf value | mesostack secrets set token --user nobody --yes");
        let logged = self.rehearsal.ask(&["changes"]);
        assert!(
            logged.to_string().contains("/v2/apps/later") && logged.to_string().contains("nobody/token"),
            "{logged}"
        );
        self.rehearsal.write_file(&second.to_string());
        self.run_cron_entry("upgrade");
        self.rehearsal.write_file(&file);
        let kept = self.rehearsal.ask(&["changes", "--lines", "1000"]);
        let is_kept = |change| kept.as_array().unwrap().contains(change);
        assert!(logged.as_array().unwrap().iter().all(is_kept), "{logged}, then {kept}");
        let after = self.templates();
        assert!(after.len() == 1 && after.is_disjoint(&before), "{before:?}, then {after:?}");
        self.assert_whole();
    }

    fn back_up_and_check(&self) {
        assert_eq!(self.run_cron_entry("backup"), "");
        assert_eq!(self.rehearsal.folder().join("backups").read_dir().unwrap().count(), 1);
        assert_eq!(
            self.rehearsal.ask(&["list", "--snapshots"])["vm-agent-2"][0]["reason"],
            "finished_backup"
        );
        // On an overloaded host, a node can answer too late for one check.
        assert!((0..5).any(|_| self.run_cron_entry("status").is_empty()), "each check has sent a mail");
    }

    /// Runs an entry of the guide in cron's environment, while another run has the lease. Returns the text that cron would mail.
    fn run_cron_entry(&self, command: &str) -> String {
        let script = format!(
            "'{CRON_SCRIPT}' '{}' {command} >mail.txt 2>&1 || {{ cat mail.txt; false; }}",
            program().display()
        );
        first_cluster::run(&self.rehearsal, &script);
        let mail = fs::read_to_string(self.rehearsal.folder().join("mail.txt")).unwrap();
        println!("{mail}");
        mail
    }

    fn stop_and_start(&self) {
        let running = self.cloud.machines();
        self.rehearsal.run(&["stop", "--yes"]);
        let stopped = self.cloud.machines();
        assert!(stopped.iter().all(|machine| machine.state == "Stopped"), "{stopped:?}");
        let status = self.rehearsal.try_run(&["status"]);
        assert_eq!(status.status.code(), Some(3), "{status:?}");
        assert!(String::from_utf8_lossy(&status.stdout).contains("stopped on purpose"), "{status:?}");

        self.rehearsal.run(&["start", "--yes"]);
        assert_eq!(self.cloud.machines(), running, "the same machines run again");
        for agent in AGENTS {
            assert_eq!(self.read_data_disk(agent), AFTER_SNAPSHOT, "{agent}");
        }
        self.assert_whole();
    }

    /// Returns one agent's disk to the snapshot of the nightly backup.
    fn restore_disk(&self) {
        self.rehearsal.run(&["restore", "--disk", "agent-2", "--yes"]);
        assert_eq!(self.read_data_disk("agent-2"), BEFORE_SNAPSHOT);
        assert_eq!(self.read_data_disk("agent-1"), AFTER_SNAPSHOT, "the other disk is unchanged");
        self.assert_whole();
    }

    fn write_to_data_disks(&self, text: &str) {
        let script = format!("printf '{text}' | sudo tee {DATA_FILE} && sudo sync --file-system {DATA_FILE}");
        for agent in AGENTS {
            self.rehearsal.run(&["ssh", agent, "--", &script]);
        }
    }

    fn read_data_disk(&self, agent: &str) -> String {
        self.rehearsal.run(&["ssh", agent, "--", "sudo", "cat", DATA_FILE])
    }

    fn recover(&self) {
        let templates = self.templates();
        for master in ["vm-master-1", "vm-master-3"] {
            self.cloud.destroy_machine(master);
        }
        let refused = self.rehearsal.try_run(&["apply", "--yes"]);
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && said.contains("recover"), "{said}");

        self.rehearsal.run(&["recover", "--yes"]);
        // The new masters have new passwords.
        http::write_configuration(&self.rehearsal);
        assert_eq!(self.templates(), templates);
        self.assert_whole();
    }

    /// Checks that the cluster is healthy, has both applications, and needs no change.
    fn assert_whole(&self) {
        self.rehearsal.run(&["status", "--wait-healthy", "5m"]);
        assert_eq!(self.applications(), ["/later", "/web"]);
        self.answering_tasks();
        self.rehearsal.run(&["plan"]);
    }

    fn answering_tasks(&self) -> Vec<String> {
        web_server::answering_tasks(&self.rehearsal, self.address)
    }

    fn change(&self, method: &str, id: &str, definition: &str) {
        http::change(&self.rehearsal, self.address, method, id, definition);
    }

    /// Waits until Marathon answers, and returns the sorted ids of its applications.
    fn applications(&self) -> Vec<String> {
        let started = Instant::now();
        let listed: Value = loop {
            match http::get(&self.rehearsal, self.address, 8080, "/v2/apps") {
                Some(reply) if reply.status == 200 => break serde_json::from_str(&reply.body).unwrap(),
                other => assert!(started.elapsed() < TIMEOUT, "Marathon does not answer: {other:?}"),
            }
            sleep(Duration::from_millis(200));
        };
        let ids = listed["apps"].as_array().unwrap().iter().map(|app| app["id"].as_str().unwrap().to_owned());
        ids.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The ids of the templates that the virtual machines were created from.
    fn templates(&self) -> BTreeSet<String> {
        let machines = self.cloud.list("listVirtualMachines", MACHINE);
        machines.iter().map(|machine| machine["templateid"].as_str().unwrap().to_owned()).collect()
    }
}
