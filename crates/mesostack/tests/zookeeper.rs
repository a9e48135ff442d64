//! The rendered ZooKeeper configuration with real servers, on loopback addresses of the test. They are
//! started with the command of the systemd unit.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod rendered;

use std::{
    fs,
    net::Ipv4Addr,
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use mesos::{
    Address, TcpConnect,
    zookeeper::{MntrReply, Mode, Server},
};
use mesostack::{
    config::{Node, Spec},
    node::{Unit, access_script, protect_election_script, render, restart_script, units},
    protection::DataAccess,
};
use rendered::{facts, file, spec_for_network};
use tokio::time::Instant;

const LONGEST: Duration = Duration::from_secs(90);

/// Servers by the index of their master. Dropping the ensemble ends them.
struct Ensemble {
    spec: Spec,
    servers: Vec<Option<Child>>,
    directory: tempfile::TempDir,
}

impl Drop for Ensemble {
    fn drop(&mut self) {
        for index in 0..self.servers.len() {
            self.kill(index);
        }
    }
}

impl Ensemble {
    fn start(network: Ipv4Addr, masters: u16) -> Self {
        for needed in ["/usr/bin/java", "/usr/share/java/zookeeper.jar", "/usr/share/java/slf4j-simple.jar"] {
            assert!(
                Path::new(needed).exists(),
                "no {needed}: install libzookeeper-java and default-jre-headless"
            );
        }
        let spec = spec_for_network(network, masters);
        let servers = (0..masters).map(|_| None).collect();
        let mut ensemble = Self { spec, servers, directory: tempfile::tempdir().unwrap() };
        for index in 0..usize::from(masters) {
            ensemble.run(index);
        }
        ensemble
    }

    fn run(&mut self, index: usize) {
        let node = &self.spec.masters()[index];
        let configuration = render(&self.spec, node, &facts());
        let home = self.directory.path().join(node.name());
        let data = home.join("data");
        fs::create_dir_all(&data).unwrap();
        let own = "/etc/mesostack/zookeeper";
        // Only the directories differ from those on a node.
        let zoo = file(&configuration, &format!("{own}/zoo.cfg"))
            .replace("dataDir=/var/lib/zookeeper", &format!("dataDir={}", data.display()));
        fs::write(home.join("zoo.cfg"), zoo).unwrap();
        fs::write(data.join("myid"), file(&configuration, &format!("{own}/myid"))).unwrap();
        let options = file(&configuration, &format!("{own}/environment"))
            .strip_prefix("ZOOKEEPER_JAVA_OPTIONS=")
            .unwrap()
            .trim()
            .trim_matches('"');
        let command = start_command()
            .replace("$ZOOKEEPER_JAVA_OPTIONS", options)
            .replace(own, &home.display().to_string());
        let mut words = command.split_whitespace();
        let log = fs::File::options().create(true).append(true).open(home.join("log")).unwrap();
        let child = Command::new(words.next().unwrap())
            .args(words)
            .current_dir(&home)
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        self.servers[index] = Some(child);
    }

    fn kill(&mut self, index: usize) {
        if let Some(mut child) = self.servers[index].take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// Waits until the answers of all running servers satisfy the condition, and returns them.
    async fn wait_until(
        &self,
        what: &str,
        satisfied: impl Fn(&[(Node, MntrReply)]) -> bool,
    ) -> Vec<(Node, MntrReply)> {
        let deadline = Instant::now() + LONGEST;
        loop {
            let mut answers = Vec::new();
            for (node, server) in self.spec.masters().into_iter().zip(&self.servers) {
                if server.is_some() {
                    let client =
                        Server::new(Arc::new(TcpConnect), Address::new(node.address.to_string(), 2181));
                    if let Ok(answer) = client.mntr(Instant::now() + Duration::from_secs(3)).await {
                        answers.push((node, answer));
                    }
                }
            }
            let running = self.servers.iter().filter(|server| server.is_some()).count();
            if answers.len() == running && satisfied(&answers) {
                return answers;
            }
            assert!(Instant::now() < deadline, "{what} did not come about: {answers:?}\n{}", self.logs());
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    fn logs(&self) -> String {
        self.spec
            .masters()
            .iter()
            .map(|node| {
                fs::read_to_string(self.directory.path().join(node.name()).join("log")).unwrap_or_default()
            })
            .collect()
    }
}

fn start_command() -> String {
    let units = units(&spec_for_network(Ipv4Addr::LOCALHOST, 1).image.packages);
    let unit = units.iter().find(|unit| unit.path.ends_with(Unit::ZooKeeper.name())).unwrap();
    let line = unit.contents.lines().find_map(|line| line.strip_prefix("ExecStart="));
    line.unwrap().to_owned()
}

fn leaders(answers: &[(Node, MntrReply)]) -> Vec<usize> {
    let leads = |(_, answer): &&(Node, MntrReply)| answer.mode == Mode::Leader;
    answers.iter().filter(leads).map(|(node, _)| usize::from(node.number) - 1).collect()
}

fn leads_with(answers: &[(Node, MntrReply)], followers: u32) -> bool {
    let synced =
        answers.iter().find(|(_, answer)| answer.mode == Mode::Leader).map(|(_, a)| a.synced_followers);
    leaders(answers).len() == 1 && synced == Some(Some(followers))
}

#[tokio::test]
async fn three_masters_form_an_ensemble_and_survive_the_loss_of_their_leader() {
    let mut ensemble = Ensemble::start(Ipv4Addr::new(127, 91, 1, 0), 3);
    let answers = ensemble.wait_until("an ensemble of three", |answers| leads_with(answers, 2)).await;
    let old = leaders(&answers)[0];
    ensemble.kill(old);
    ensemble.wait_until("an ensemble of two", |answers| leads_with(answers, 1)).await;
    // With its data and its number, the server returns as a follower.
    ensemble.run(old);
    let answers = ensemble.wait_until("an ensemble of three again", |answers| leads_with(answers, 2)).await;
    assert_ne!(leaders(&answers), [old]);
    let logs = ensemble.logs();
    assert!(logs.contains("INFO"), "the journal would be empty");
    assert!(!logs.contains("AdminServer on address"), "the admin server would take Marathon's port");
}

#[tokio::test]
async fn a_single_master_serves_alone() {
    let ensemble = Ensemble::start(Ipv4Addr::new(127, 91, 2, 0), 1);
    ensemble.wait_until("a server on its own", |answers| answers[0].1.mode == Mode::Standalone).await;
}

/// A master with a ZooKeeper server, and candidates of the election in it.
struct Election {
    ensemble: Ensemble,
}

impl Election {
    /// Starts the server. Candidate 0 is this master. Candidate 1 has an address that begins like this master's.
    async fn start(network: Ipv4Addr) -> Self {
        let ensemble = Ensemble::start(network, 1);
        ensemble.wait_until("a server on its own", |answers| answers[0].1.mode == Mode::Standalone).await;
        let election = Self { ensemble };
        let created = election.run(
            "echo MESOS_IP=$own > mesos-master.env; echo zk://mesostack:secret@$own/mesos > mesos-zookeeper\n\
             client 'create /mesos x world:anyone:r,auth::cdrwa'; join $own; join ${own}1",
        );
        assert!(created.0, "{created:?}");
        election
    }

    /// Runs a script with functions for ZooKeeper. Returns whether it succeeded, and its output.
    fn run(&self, script: &str) -> (bool, String) {
        const FUNCTIONS: &str = r#"
client() {
  printf '%s\n' "addauth digest mesostack:${password:-secret}" "$1" quit |
    java -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-api.jar:/usr/share/java/commons-cli.jar \
      org.apache.zookeeper.ZooKeeperMain -server "$server" 2>/dev/null
}
join() { client "create -s /mesos/json.info_ {\"pid\":\"master@$1:5050\"}" >/dev/null; }
server=$own
"#;
        let output = Command::new("bash")
            .args(["-c", &format!("{FUNCTIONS}{}", script.replace("/etc/mesostack", "."))])
            .env("own", self.ensemble.spec.masters()[0].address.to_string())
            .current_dir(self.ensemble.directory.path())
            .output()
            .unwrap();
        (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    /// Restarts the Mesos master. The command `restart` runs in place of systemd.
    fn restart_master(&self, restart: &str) -> (bool, String) {
        let script = restart_script(&[Unit::MesosMaster].into());
        self.run(&format!("systemctl() {{ [ $1 = is-active ] || {restart}; }}\n{script}"))
    }

    fn candidates(&self) -> String {
        self.run("client 'ls /mesos' | grep -o 'json.info_[0-9]*' | grep -o '.$' | sort | xargs").1
    }
}

#[tokio::test]
async fn a_restart_removes_only_the_ended_master_from_the_election() {
    let mut election = Election::start(Ipv4Addr::new(127, 91, 3, 0)).await;
    assert_eq!(election.restart_master("false"), (false, String::new()));
    assert_eq!(election.candidates(), "0 1\n", "a master that may still run stays");
    assert_eq!(election.restart_master("join $server"), (true, String::new()));
    assert_eq!(election.candidates(), "1 2\n");
    election.ensemble.kill(0);
    assert_eq!(
        election.restart_master("echo restarted"),
        (true, "restarted\n".to_owned()),
        "without ZooKeeper"
    );
}

#[tokio::test]
async fn an_election_that_an_agent_has_opened_is_closed_to_all_but_masters() {
    let election = Election::start(Ipv4Addr::new(127, 91, 4, 0)).await;
    election.run("client 'setAcl /mesos world:anyone:cdrwa'; password=guess join 192.0.2.1");
    assert_eq!(election.candidates(), "0 1 2\n", "a stranger has joined");
    let protected = election.run(&protect_election_script(&election.ensemble.spec.masters()[0]));
    assert!(protected.0, "{protected:?}");
    election.run("password=guess client 'delete /mesos/json.info_0000000000'; password=guess join 192.0.2.1; join $own");
    assert_eq!(election.candidates(), "0 1 2 3\n");
}

#[tokio::test]
async fn access_rights_change_at_every_depth() {
    let election = Election::start(Ipv4Addr::new(127, 91, 5, 0)).await;
    let paths = ["/marathon", "/marathon/a", "/marathon/a/2026-12-25T18:00:00.000Z", "/marathon/b c"];
    let for_all = |request: &str| {
        let requests = paths.map(|path| request.replace("PATH", &format!("\"{path}\"")));
        election.run(&format!("client '{}'", requests.join("\n"))).1
    };
    for_all("create PATH x");
    assert_eq!(for_all("getAcl PATH").matches("'world,'anyone").count(), paths.len());
    let changed = election.run(&access_script(&election.ensemble.spec.masters()[0], DataAccess::Owner));
    assert!(changed.0, "{changed:?}");
    let rights = for_all("getAcl PATH");
    assert_eq!(rights.matches("'digest,'mesostack").count(), paths.len(), "{rights}");
    assert!(!rights.contains("'world"), "{rights}");
}
