//! A real ZooKeeper server on loopback, in its own directory.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use mesos::Address;
use mesos::zookeeper::{Mode, Server};
use tempfile::TempDir;
use tokio::time::Instant;

use super::{daemon::free_port, soon, tcp, until};

const JARS: [&str; 2] = ["/usr/share/java/zookeeper.jar", "/usr/share/java/slf4j-simple.jar"];

/// A ZooKeeper server, which is killed on drop.
pub(crate) struct ZooKeeper {
    child: Child,
    port: u16,
    directory: TempDir,
}

impl ZooKeeper {
    /// Starts a server and waits until it serves.
    pub(crate) async fn start() -> Self {
        let port = free_port();
        Self::start_at(port).await
    }

    pub(crate) async fn start_at(port: u16) -> Self {
        let installed = JARS.iter().all(|jar| Path::new(jar).exists());
        assert!(installed, "no ZooKeeper: install libzookeeper-java and default-jre-headless");
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("zoo.cfg");
        // The tick is short because session time-outs are limited to 2 to 20 ticks.
        let text = format!(
            "tickTime=500\ndataDir={}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             4lw.commands.whitelist=ruok,srvr,mntr\n",
            directory.path().join("data").display()
        );
        std::fs::write(&file, text).unwrap();
        let child = Command::new("java")
            .args(["-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"])
            .args(["-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", &JARS.join(":")])
            .arg("org.apache.zookeeper.server.ZooKeeperServerMain")
            .arg(&file)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let zookeeper = Self { child, port, directory };
        let server = Server::new(tcp(), Address::new("127.0.0.1", port));
        until("ZooKeeper serves", || async {
            // ZooKeeper never answers a command that arrives during its start.
            let answer = server.srvr(Instant::now() + Duration::from_secs(2)).await.ok()?;
            (answer.mode == Mode::Standalone).then_some(())
        })
        .await;
        let monitor = server.mntr(soon()).await.unwrap();
        assert_eq!(monitor.mode, Mode::Standalone);
        assert!(monitor.version.is_some_and(|version| version.starts_with("3.")));
        server.ruok(soon()).await.unwrap();
        zookeeper
    }

    /// The address as `host:port`.
    pub(crate) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// The URL of the Mesos masters' election.
    pub(crate) fn mesos(&self) -> String {
        format!("zk://{}/mesos", self.address())
    }

    /// Runs a command of ZooKeeper's own client, without credentials. Returns its output.
    pub(crate) fn command(&self, words: &[&str]) -> String {
        let output = Command::new("java")
            .args(["-Xmx64m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", &JARS.join(":")])
            .args(["org.apache.zookeeper.ZooKeeperMain", "-server", &self.address()])
            .args(words)
            .output()
            .unwrap();
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat()
    }

    /// The server's directory, which is deleted on drop.
    pub(crate) fn directory(&self) -> &Path {
        self.directory.path()
    }
}

impl Drop for ZooKeeper {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
