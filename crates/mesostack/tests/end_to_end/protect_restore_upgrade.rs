//! The operations on a cluster that began as files of Packer and Terraform: protection, restore, upgrade, recovery.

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
    first_cluster, from_2015, http, outsiders,
    rehearsal::{Rehearsal, program},
    web_server,
};

const CRON_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/cron/run-entry.sh");
/// An application that the backup does not have.
const LATER: &str = r#"{"cmd": "exec sleep infinity", "cpus": 0.1, "mem": 32}"#;
/// The time limit for the public address to lead to Marathon.
const TIMEOUT: Duration = Duration::from_secs(90);

#[test]
#[ignore = "real machines: needs root on Linux, and minutes"]
fn applications_outlast_protection_restore_upgrade_and_recovery() {
    let mut rehearsal = Rehearsal::start("e2e-operations", 8);
    let examples = rehearsal.examples();
    let keys = rehearsal.ask(&["zone", "credentials", "--name", &examples.zone]);
    let variables = [
        ("CLOUDSTACK_API_URL", "api_url"),
        ("CLOUDSTACK_API_KEY", "api_key"),
        ("CLOUDSTACK_SECRET_KEY", "secret_key"),
    ];
    rehearsal.variables = variables.map(|(name, key)| (name, keys[key].as_str().unwrap().to_owned())).into();
    from_2015::run_all_commands(&rehearsal, &examples);

    let address = rehearsal.ask(&["output"])["public_ip"].as_str().unwrap().parse().unwrap();
    let cloud = Cloud::new(&rehearsal.zone, &keys);
    let mut cluster = Cluster { rehearsal, cloud, address };
    assert!(cluster.applications().is_empty());
    cluster.change("PUT", "/web", web_server::definition());
    cluster.protect();
    cluster.restore_everything();
    cluster.restore_applications();
    cluster.upgrade();
    cluster.back_up_and_check();
    cluster.recover();
    first_cluster::run(&cluster.rehearsal, from_2015::OWN_CERTIFICATE);
    // A zone with a frozen machine leaves nothing on the host either.
    cluster.rehearsal.run(&["zone", "freeze", "--name", &examples.zone, "vm-master-2"]);
    cluster.rehearsal.end();
}

struct Cluster {
    rehearsal: Rehearsal,
    cloud: Cloud,
    address: IpAddr,
}

impl Cluster {
    fn protect(&mut self) {
        let tasks = self.answering_tasks();
        let path = self.rehearsal.folder().join("mesostack.toml");
        let switch_on =
            |file: String, measure| file.replace(&format!("{measure} = false"), &format!("{measure} = true"));
        let file = from_2015::MEASURES.into_iter().fold(fs::read_to_string(&path).unwrap(), switch_on);
        // The upgrade and the recovery that follow have encryption too.
        self.rehearsal.write_file(&file.replace("[security]\n", "[security]\nencryption = true\n"));
        assert_eq!(self.rehearsal.try_run(&["audit"]).status.code(), Some(3), "the cluster is open");

        self.rehearsal.run(&["apply", "--secure", "--yes"]);
        http::write_configuration(&mut self.rehearsal);
        assert_eq!(self.rehearsal.ask(&["audit"])["protected"], true);
        self.rehearsal.run(&["ssh", "master-1", "--", "sudo", "wg", "show", "mesostack-wg1"]);
        assert_eq!(self.answering_tasks(), tasks, "the tasks go on");
        outsiders::try_from_outside(self.address);
    }

    fn restore_everything(&mut self) {
        self.rehearsal.run(&["backup", "web.tar.gz"]);
        self.change("DELETE", "/web", "");
        self.change("PUT", "/later", LATER);
        assert_eq!(self.applications(), ["/later"]);

        self.rehearsal.run(&["restore", "web.tar.gz", "--yes"]);
        assert_eq!(self.applications(), ["/web"]);
        self.answering_tasks();
    }

    fn restore_applications(&mut self) {
        self.change("DELETE", "/web", "");
        self.change("PUT", "/later", LATER);
        assert_eq!(self.applications(), ["/later"]);

        self.rehearsal.run(&["restore", "web.tar.gz", "--apps-only", "--yes"]);
        assert_eq!(self.applications(), ["/later", "/web"], "nothing is deleted");
        self.answering_tasks();
    }

    fn upgrade(&mut self) {
        let before = self.templates();
        // The first image has most packages already, which halves the time of the build.
        let file = fs::read_to_string(self.rehearsal.folder().join("mesostack.toml")).unwrap();
        let mut second: toml::Table = file.parse().unwrap();
        second["image"]
            .as_table_mut()
            .unwrap()
            .insert("base".into(), before.first().unwrap().as_str().into());
        self.rehearsal.write_file(&second.to_string());
        self.run_cron_entry("upgrade");
        self.rehearsal.write_file(&file);
        let after = self.templates();
        assert!(after.len() == 1 && after.is_disjoint(&before), "{before:?}, then {after:?}");
        self.assert_whole();
    }

    fn back_up_and_check(&mut self) {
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

    fn recover(&mut self) {
        let templates = self.templates();
        for master in ["vm-master-1", "vm-master-3"] {
            self.cloud.destroy_machine(master);
        }
        let refused = self.rehearsal.try_run(&["apply", "--yes"]);
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && said.contains("recover"), "{said}");

        self.rehearsal.run(&["recover", "--yes"]);
        // The new masters have new passwords.
        http::write_configuration(&mut self.rehearsal);
        assert_eq!(self.templates(), templates);
        self.assert_whole();
    }

    /// Checks that the cluster is healthy, has both applications, and needs no change.
    fn assert_whole(&mut self) {
        self.rehearsal.run(&["status", "--wait-healthy", "5m"]);
        assert_eq!(self.applications(), ["/later", "/web"]);
        self.answering_tasks();
        self.rehearsal.run(&["plan"]);
    }

    fn answering_tasks(&mut self) -> Vec<String> {
        web_server::answering_tasks(&mut self.rehearsal, self.address)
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
