//! The rendered ZooKeeper configuration with real servers, on loopback addresses of the test. They are
//! started with the command of the systemd unit.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod rendered;

use std::{
    fs,
    io::Write,
    net::Ipv4Addr,
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use mesos::{
    Address, TcpConnect,
    zookeeper::{MntrReply, Mode, Server},
};
use mesostack_config::{Node, Routine, Spec};
use mesostack_node::{EndingCandidates, Unit, ZooKeeperData, protection::DataAccess, units};
use rendered::{facts, file, render, spec_for_network};
use sha1::{Digest, Sha1};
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
        let digest = BASE64_STANDARD.encode(Sha1::digest("mesostack:secret"));
        let zoo = format!("{zoo}DigestAuthenticationProvider.superDigest=mesostack:{digest}\n");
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

/// Three servers are slow to start, so this test has all that needs them.
#[tokio::test]
async fn three_masters_survive_the_loss_of_their_leader_and_marathon_starts_a_new_election() {
    let mut ensemble = Ensemble::start(Ipv4Addr::new(127, 91, 1, 0), 3);
    let answers = ensemble.wait_until("an ensemble of three", |answers| leads_with(answers, 2)).await;
    let old = leaders(&answers)[0];
    let follower = (leaders(&answers)[0] + 1) % 3;
    let latch = ["/marathon", "/marathon/leader-curator", "/marathon/leader-curator/_c_1-latch-0"];
    ensemble.shell(follower, "secret", &latch.map(|path| format!("create {path} x")));
    let of_follower =
        EndingCandidates::list(ensemble.data(follower, "secret"), &[Unit::ZooKeeper].into()).await;
    assert!(!of_follower.ends_zookeeper_leader());
    of_follower.remove().await.unwrap();
    assert_eq!(ensemble.children(follower, latch[1]).await, [latch[2]], "Marathon runs on");
    let claims = [follower, old, follower].map(|index| ensemble.claim_first_start(index));
    assert_eq!(claims, ["True", "False", "True"], "one Marathon starts first, also if its master asks again");
    let of_leader = EndingCandidates::list(ensemble.data(old, "secret"), &[Unit::ZooKeeper].into()).await;
    ensemble.kill(old);
    assert_eq!(ensemble.claim_first_start(old), "None");
    let answers = ensemble.wait_until("an ensemble of two", |answers| leads_with(answers, 1)).await;
    of_leader.remove().await.unwrap();
    let new = leaders(&answers)[0];
    assert_eq!(ensemble.claim_first_start(new), "True", "a claim from before the election does not count");
    // With its data and its number, the server returns as a follower.
    ensemble.run(old);
    let answers = ensemble.wait_until("an ensemble of three again", |answers| leads_with(answers, 2)).await;
    assert_ne!(leaders(&answers), [old]);
    // A follower says that it serves a moment before it accepts sessions.
    let left = ensemble.children(leaders(&answers)[0], latch[1]).await;
    assert_eq!(left, [""; 0], "another server has deleted the node");
    let logs = ensemble.logs();
    assert!(logs.contains("INFO"), "the journal would be empty");
    assert!(!logs.contains("AdminServer on address"), "the admin server would take Marathon's port");
}

impl Ensemble {
    /// Starts a single server, which serves alone.
    async fn standalone(network: Ipv4Addr) -> Self {
        let ensemble = Self::start(network, 1);
        ensemble.wait_until("a server on its own", |answers| answers[0].1.mode == Mode::Standalone).await;
        ensemble
    }

    fn address(&self, index: usize) -> String {
        self.spec.masters()[index].address.to_string()
    }

    /// Returns the access of a master that has this password.
    fn data(&self, index: usize, password: &str) -> ZooKeeperData {
        let settings = self.directory.path().join(self.spec.masters()[index].name()).join("zoo.cfg");
        let url = format!("zk://mesostack:{password}@{}/mesos", self.address(index));
        ZooKeeperData::new(Arc::new(TcpConnect), &fs::read_to_string(settings).unwrap(), &url).unwrap()
    }

    /// Sends requests with ZooKeeper's own client, and returns its output.
    fn shell(&self, index: usize, password: &str, requests: &[String]) -> String {
        let classes =
            ["zookeeper", "slf4j-api", "commons-cli"].map(|jar| format!("/usr/share/java/{jar}.jar"));
        let mut client = Command::new("java")
            .args([
                "-XX:TieredStopAtLevel=1",
                "-cp",
                &classes.join(":"),
                "org.apache.zookeeper.ZooKeeperMain",
            ])
            .args(["-server", &self.address(index)])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let input = format!("addauth digest mesostack:{password}\n{}\nquit\n", requests.join("\n"));
        client.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        String::from_utf8(client.wait_with_output().unwrap().stdout).unwrap()
    }

    /// Lets a master claim the first start of Marathon, and returns Python's result.
    fn claim_first_start(&self, index: usize) -> String {
        let program = "import sys; from mesostack_node.elections.start_order import claim; \
            print(claim((sys.argv[1], 2181), b'mesostack:secret'), end='')";
        let output = Command::new("python3")
            .args(["-B", "-c", program, &self.address(index)])
            .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../mesostack-node/python"))
            .stderr(Stdio::inherit())
            .output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    /// Lists the children of a node in order, without a password.
    async fn children(&self, index: usize, path: &str) -> Vec<String> {
        let server = Server::new(Arc::new(TcpConnect), Address::new(self.address(index), 2181));
        let mut children =
            server.open(None, soon()).await.unwrap().children(&[path.to_owned()]).await.unwrap();
        children.sort();
        children
    }

    /// Returns the last digits of the numbers of Mesos' candidates.
    async fn candidates(&self) -> String {
        self.children(0, "/mesos").await.iter().filter_map(|path| path.chars().last()).collect()
    }
}

fn soon() -> Instant {
    Instant::now() + LONGEST
}

/// The request with which a Mesos master joins the election.
fn join(address: &str) -> String {
    format!(r#"create -s /mesos/json.info_ {{"pid":"master@{address}:5050"}}"#)
}

#[tokio::test]
async fn a_restart_removes_only_the_ended_master_from_the_election() {
    let mut ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 3, 0)).await;
    let own = ensemble.address(0);
    let master = [Unit::MesosMaster].into();
    // The second candidate has an address that begins like this master's.
    let root = "create /mesos x world:anyone:r,auth::cdrwa".to_owned();
    ensemble.shell(0, "secret", &[root, join(&own), join(&format!("{own}1"))]);
    let refused =
        EndingCandidates::list(ensemble.data(0, "guess"), &master).await.remove().await.unwrap_err();
    assert!(refused.to_string().ends_with("the access rights do not allow it"), "{refused}");
    let ending = EndingCandidates::list(ensemble.data(0, "secret"), &master).await;
    ensemble.shell(0, "secret", &[join(&own)]);
    assert_eq!(ensemble.candidates().await, "012");
    ending.remove().await.unwrap();
    assert_eq!(ensemble.candidates().await, "12");
    ensemble.kill(0);
    let without_zookeeper = EndingCandidates::list(ensemble.data(0, "secret"), &master).await;
    without_zookeeper.remove().await.expect("a broken master can restart");
}

#[tokio::test]
async fn an_election_that_an_agent_has_opened_is_closed_to_all_but_masters() {
    let ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 4, 0)).await;
    let missing = ensemble.data(0, "secret").protect_election(soon()).await.unwrap_err();
    assert!(missing.to_string().ends_with("the node does not exist"), "{missing}");
    ensemble.shell(0, "guess", &["create /mesos x".to_owned(), join("192.0.2.1")]);
    ensemble.data(0, "secret").protect_election(soon()).await.unwrap();
    ensemble.shell(0, "guess", &[join("192.0.2.1")]);
    assert_eq!(ensemble.candidates().await, "0");
    ensemble.shell(0, "secret", &[join(&ensemble.address(0))]);
    assert_eq!(ensemble.candidates().await, "01");
}

/// The facts of an audit while everyone has the data of Mesos and Marathon, and while only the masters have that data.
const OPEN_DATA: &str =
    "mesos-data rwcda\nmarathon-data r\nwritable-znodes [\"/\",\"/marathon\",\"/mesos\",\"/zookeeper\"]\n";
const OWNED_DATA: &str = "mesos-data r\nwritable-znodes [\"/\",\"/zookeeper\"]\n";

#[tokio::test]
async fn only_the_znodes_of_users_stay_writable_without_a_login() {
    let ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 17, 0)).await;
    let create = |password, paths: &[&str]| {
        ensemble.shell(0, password, &paths.iter().map(|path| format!("create {path} x")).collect::<Vec<_>>())
    };
    create("guess", &["/mesos", "/marathon", "/marathon/state", "/kafka"]);
    let data = ensemble.data(0, "secret");
    assert!(data.is_open(soon()).await.unwrap());
    for _ in 0..2 {
        data.require_logins(soon()).await.unwrap();
        assert!(!data.is_open(soon()).await.unwrap());
    }
    assert_eq!(data.audit_facts(soon()).await, "mesos-data r\nwritable-znodes [\"/kafka\"]\n");
    create(
        "guess",
        &["/new", "/mesostack-jobs/new", "/zookeeper/new", "/zookeeper/quota/new", "/kafka/kept"],
    );
    ensemble.shell(0, "secret", &["setAcl /kafka world:anyone:cr".to_owned()]);
    assert!(data.audit_facts(soon()).await.contains("/kafka"), "a right to create is a right to write");
    let listed = ensemble.shell(0, "secret", &["ls -R /".to_owned()]);
    assert!(
        listed.contains("/kafka/kept") && listed.contains("/mesostack-jobs") && !listed.contains("/new"),
        "{listed}"
    );
}

#[tokio::test]
async fn the_time_of_a_routine_is_replaced_and_has_the_rights_of_marathons_data() {
    let ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 31, 0)).await;
    ensemble.shell(0, "guess", &["create /mesos x".to_owned(), "create /marathon x".to_owned()]);
    let data = ensemble.data(0, "secret");
    data.change_access(DataAccess::Owner, soon()).await.unwrap();
    assert_eq!(data.routine_times(soon()).await.unwrap(), [].into());
    for second in [1_800_000_000, 1_800_000_060] {
        let time = jiff::Timestamp::from_second(second).unwrap();
        data.record_routine(Routine::Watcher, time, soon()).await.unwrap();
        assert_eq!(data.routine_times(soon()).await.unwrap(), [(Routine::Watcher, time)].into());
    }
    ensemble.shell(0, "guess", &["set /marathon/mesostack-last-watcher 1900000000".to_owned()]);
    assert_eq!(data.routine_times(soon()).await.unwrap()[&Routine::Watcher].as_second(), 1_800_000_060);
}

#[tokio::test]
async fn a_server_with_the_earlier_password_serves_the_next_owner_and_no_stranger() {
    let ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 41, 0)).await;
    ensemble.shell(0, "secret", &["create /mesos x".to_owned(), "create /marathon kept".to_owned()]);
    let data = ensemble.data(0, "secret").with_next_password(&"next".into());
    let has_access = |password| {
        let output = ensemble.shell(0, password, &["get /marathon".to_owned(), join("192.0.2.1")]);
        output.contains("kept")
    };
    data.change_access(DataAccess::BothOwners, soon()).await.unwrap();
    assert_eq!(["next", "guess"].map(has_access), [true, false]);
    assert_eq!(ensemble.candidates().await, "0");
    data.change_access(DataAccess::Owner, soon()).await.unwrap();
    assert!(!has_access("next"));
    assert_eq!(ensemble.candidates().await, "0");
}

#[tokio::test]
async fn access_rights_change_at_every_depth() {
    let ensemble = Ensemble::standalone(Ipv4Addr::new(127, 91, 5, 0)).await;
    let parents = ["/marathon", "/marathon/state", "/marathon/state/a, b"].map(str::to_owned);
    // They need more than one round trip.
    let versions = (0..210).map(|number| format!("/marathon/state/a, b/2026-12-25T18:00:00.{number}Z"));
    let paths = parents.into_iter().chain(versions).collect::<Vec<_>>();
    let for_all = |request: &str| {
        let requests = paths.iter().map(|path| request.replace("PATH", &format!("\"{path}\"")));
        ensemble.shell(0, "secret", &requests.chain(["create /mesos x".to_owned()]).collect::<Vec<_>>())
    };
    for_all("create PATH x");
    let data = ensemble.data(0, "secret");
    assert_eq!(data.audit_facts(soon()).await, OPEN_DATA);
    data.change_access(DataAccess::Owner, soon()).await.unwrap();
    let rights = for_all("getAcl PATH");
    assert_eq!(rights.matches("'digest,'mesostack").count(), paths.len(), "{rights}");
    assert!(!rights.contains("'world"), "{rights}");
    assert_eq!(data.audit_facts(soon()).await, OWNED_DATA);
    ensemble.data(0, "guess").change_access(DataAccess::Everyone, soon()).await.expect_err("no rights");
    data.change_access(DataAccess::Everyone, soon()).await.unwrap();
    assert_eq!(data.audit_facts(soon()).await, OPEN_DATA);
}
