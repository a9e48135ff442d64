//! A stand-in as a process with its own port, directory and log. It is killed on drop, and so are an agent's tasks.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mesos::Address;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

const PROGRAM: &str = env!("CARGO_BIN_EXE_standin");

/// Returns a free port that no other test gets. It is below those that Linux gives to outgoing connections.
pub(crate) fn free_port() -> u16 {
    // The UDP port of the same number reserves it until this process ends, also while a daemon is stopped.
    static RESERVED: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let reserve = |port| {
        let reservation = UdpSocket::bind(("127.0.0.1", port)).ok()?;
        TcpListener::bind(("127.0.0.1", port)).ok()?;
        RESERVED.lock().unwrap().push(reservation);
        Some(port)
    };
    std::iter::repeat_with(|| rand::random_range(9_000..11_000)).find_map(reserve).unwrap()
}

/// The command line of a daemon, which can be started several times.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    role: &'static str,
    port: u16,
    arguments: Vec<String>,
    environment: Vec<(String, String)>,
    log: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Daemon {
    child: Child,
    plan: Plan,
    /// Length of the log when the process started.
    log_start: usize,
    /// Set if an agent's tasks are left for its next run.
    leaves_tasks: bool,
}

impl Plan {
    fn new(role: &'static str, directory: &Path) -> Self {
        let port = free_port();
        let log = directory.join(format!("{role}-{port}.log"));
        Self { role, port, arguments: Vec::new(), environment: Vec::new(), log }
    }

    pub(crate) fn master(directory: &Path, zk: &str, quorum: usize) -> Self {
        let plan = Self::new("mesos-master", directory);
        let work_dir = directory.join(format!("master-{}", plan.port));
        plan.with(&format!("--zk={zk}"))
            .with(&format!("--quorum={quorum}"))
            .with(&format!("--work_dir={}", work_dir.display()))
            .with("--zk_session_timeout=4secs")
            .on_loopback()
    }

    /// Initializes the master's log with mesos-log, for a number of masters that does not do so by itself.
    pub(crate) fn initialized(self) -> Self {
        let path = format!("--path={}", self.log_directory().display());
        let status = Command::new(PROGRAM).args(["mesos-log", "initialize", &path]).status().unwrap();
        assert!(status.success());
        self
    }

    /// The directory of a master's replica of the log.
    pub(crate) fn log_directory(&self) -> PathBuf {
        self.work_dir().join("replicated_log")
    }

    pub(crate) fn work_dir(&self) -> PathBuf {
        let work_dir = self.arguments.iter().find_map(|argument| argument.strip_prefix("--work_dir="));
        PathBuf::from(work_dir.unwrap())
    }

    pub(crate) fn standalone_master(directory: &Path, port: u16) -> Self {
        let plan = Self { port, ..Self::new("mesos-master", directory) };
        plan.with("--registry=in_memory").on_loopback()
    }

    pub(crate) fn agent(directory: &Path, master: &str) -> Self {
        let plan = Self::new("mesos-agent", directory);
        let work_dir = directory.join(format!("agent-{}", plan.port));
        plan.with(&format!("--master={master}"))
            .with(&format!("--work_dir={}", work_dir.display()))
            .variable("MESOS_RESOURCES", "cpus:2;mem:1024;disk:1024")
            .with("--launcher=posix")
            .with(&format!("--switch_user={}", rustix::process::geteuid().is_root()))
            .with("--zk_session_timeout=4secs")
            .with("--registration_backoff_factor=200ms")
            .on_loopback()
    }

    pub(crate) fn marathon(directory: &Path, zookeeper: &str) -> Self {
        let plan = Self::new("marathon", directory);
        let port = plan.port.to_string();
        plan.variable("MARATHON_MASTER", &format!("zk://{zookeeper}/mesos"))
            .variable("MARATHON_ZK", &format!("zk://{zookeeper}/marathon"))
            .variable("MARATHON_HOSTNAME", "127.0.0.1")
            .variable("MARATHON_HTTP_ADDRESS", "127.0.0.1")
            .variable("MARATHON_HTTP_PORT", &port)
            .variable("MARATHON_ZK_SESSION_TIMEOUT", "4000")
            .variable("LIBPROCESS_IP", "127.0.0.1")
            .variable("JDK_JAVA_OPTIONS", "--add-opens=java.base/java.lang=ALL-UNNAMED")
    }

    fn on_loopback(self) -> Self {
        let port = self.port.to_string();
        self.variable("MESOS_IP", "127.0.0.1")
            .variable("MESOS_PORT", &port)
            .variable("MESOS_HOSTNAME", "127.0.0.1")
    }

    pub(crate) fn with(mut self, argument: &str) -> Self {
        self.arguments.push(argument.to_owned());
        self
    }

    pub(crate) fn variable(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    pub(crate) fn start(self) -> Daemon {
        let log = std::fs::OpenOptions::new().create(true).append(true).open(&self.log).unwrap();
        let log_start = log.metadata().unwrap().len().try_into().unwrap();
        let child = Command::new(PROGRAM)
            .arg(self.role)
            .args(&self.arguments)
            .env_clear()
            .envs(self.environment.clone())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        Daemon { child, plan: self, log_start, leaves_tasks: false }
    }
}

impl Daemon {
    pub(crate) fn address(&self) -> Address {
        Address::new("127.0.0.1", self.plan.port)
    }

    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(&self.plan.log).unwrap()
    }

    /// Returns the log without the lines of the plan's earlier processes.
    pub(crate) fn log_since_start(&self) -> String {
        self.log().split_off(self.log_start)
    }

    /// Kills the daemon with SIGKILL. An agent's tasks end when its directory is removed, at the latest.
    pub(crate) fn kill(mut self) -> Plan {
        self.leaves_tasks = true;
        self.stop();
        self.plan.clone()
    }

    /// Waits until the daemon ends by itself.
    pub(crate) async fn ended(&mut self) -> ExitStatus {
        let deadline = Instant::now() + super::TIMEOUT;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(Instant::now() < deadline, "{} did not end:\n{}", self.plan.role, self.log());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    pub(crate) fn runs(&mut self) -> bool {
        self.child.try_wait().unwrap().is_none()
    }

    /// Lists the process ids of an agent's executors.
    pub(crate) fn executors(&self) -> Vec<Pid> {
        let start = format!("mesos-executor\0{}/", self.plan.work_dir().display());
        let processes = std::fs::read_dir("/proc").unwrap().flatten().filter(|process| {
            std::fs::read_to_string(process.path().join("cmdline")).is_ok_and(|line| line.starts_with(&start))
        });
        processes.filter_map(|process| Pid::from_raw(process.file_name().to_str()?.parse().ok()?)).collect()
    }

    fn end_tasks(&self) {
        for executor in self.executors() {
            let _ = kill_process(executor, Signal::TERM);
        }
        let deadline = Instant::now() + super::TIMEOUT;
        while !self.executors().is_empty() && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn stop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Sends a request with a JSON body, or without a body for `Null`. Returns the status and the body as JSON, or as
    /// text.
    pub(crate) fn ask(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = self.request(method, path, &[("Content-Type", "application/json")], &body);
        (reply.status, reply.json())
    }

    pub(crate) fn get(&self, path: &str) -> Reply {
        self.request("GET", path, &[], "")
    }

    /// Subscribes to an event stream, and returns its events.
    pub(crate) fn events(&self, path: &str) -> impl Iterator<Item = Value> + use<> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.plan.port)).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        // With HTTP/1.0, the reply is not cut into chunks.
        write!(stream, "GET {path} HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n").unwrap();
        let mut lines = BufReader::new(stream).lines().map(Result::unwrap);
        assert_eq!(lines.next().unwrap(), "HTTP/1.0 200 OK");
        // Empty lines keep an idle stream open.
        let end = Instant::now() + Duration::from_secs(60);
        let lines = lines.take_while(move |_| Instant::now() < end);
        lines.filter_map(|line| serde_json::from_str(line.strip_prefix("data:")?).unwrap())
    }

    /// Sends a request over a new connection.
    pub(crate) fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Reply {
        let mut stream = TcpStream::connect(("127.0.0.1", self.plan.port)).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
        let headers: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        write!(
            stream,
            "{method} {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{headers}Content-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        let mut reply = String::new();
        stream.read_to_string(&mut reply).unwrap();
        let (head, body) = reply.split_once("\r\n\r\n").unwrap();
        let mut lines = head.lines();
        let status = lines.next().and_then(|line| line.split(' ').nth(1)).unwrap().parse().unwrap();
        let headers = lines.filter_map(|line| line.split_once(": "));
        let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
        Reply { status, headers, body: body.to_owned() }
    }
}

/// An HTTP reply.
#[derive(Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    headers: Vec<(String, String)>,
    pub(crate) body: String,
}

impl Reply {
    /// The value of a header; the name must be in lower case.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The body as JSON, or as text if it is not JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| Value::String(self.body.clone()))
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        self.stop();
        if self.plan.role == "mesos-agent" && !self.leaves_tasks {
            self.end_tasks();
        }
        if std::thread::panicking() {
            eprintln!("=== {}\n{}", self.plan.log.display(), self.log());
        }
    }
}
