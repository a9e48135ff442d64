//! Fake masters, Marathons and agents that only know the leader, on loopback addresses of the test.

use std::{
    collections::HashMap,
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
};

use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    task::JoinHandle,
};

/// Value for no leader.
pub(crate) const NOBODY: usize = usize::MAX;

/// State shared by all daemons of a test.
#[derive(Debug)]
pub(crate) struct Shared {
    /// Index of the elected master.
    pub(crate) master: AtomicUsize,
    /// True if the masters' registry log has no quorum.
    pub(crate) without_quorum: AtomicBool,
    /// Number of framework metrics of the elected master.
    pub(crate) metrics: AtomicUsize,
    /// Index of the leading Marathon.
    pub(crate) marathon: AtomicUsize,
    /// Index of the master whose daemons accept connections and never answer.
    pub(crate) hanging: AtomicUsize,
    /// Number of connections that were reset instead of closed.
    pub(crate) resets: AtomicUsize,
    /// Number of pings that other instances forwarded to the leading Marathon.
    pub(crate) passed_on: AtomicUsize,
    /// Number of `DELETE` requests that any Marathon has read.
    pub(crate) deletions: AtomicUsize,
    /// The elected master's list of agents.
    pub(crate) agents: Mutex<String>,
    /// The `Authorization` header of the last request to each kind of daemon.
    pub(crate) authorization: Mutex<HashMap<DaemonKind, Option<String>>>,
}

impl Default for Shared {
    fn default() -> Self {
        let nobody = || AtomicUsize::new(NOBODY);
        Self {
            master: nobody(),
            marathon: nobody(),
            hanging: nobody(),
            without_quorum: AtomicBool::default(),
            metrics: AtomicUsize::new(400),
            resets: AtomicUsize::default(),
            passed_on: AtomicUsize::default(),
            deletions: AtomicUsize::default(),
            agents: Mutex::default(),
            authorization: Mutex::default(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum DaemonKind {
    Master,
    Marathon,
    Agent,
}

/// The parts of a request that the daemons use.
struct Request {
    method: String,
    path: String,
    headers: Vec<(String, String)>,
    body: usize,
}

impl Request {
    async fn read(stream: &mut BufReader<TcpStream>) -> std::io::Result<Self> {
        let mut lines = Vec::new();
        loop {
            let mut line = String::new();
            if stream.read_line(&mut line).await? == 0 {
                return Err(std::io::ErrorKind::UnexpectedEof.into());
            }
            match line.trim_end() {
                "" => break,
                text => lines.push(text.to_owned()),
            }
        }
        let mut words = lines[0].split(' ').map(str::to_owned);
        let method = words.next().unwrap_or_default();
        let path = words.next().unwrap_or_default();
        let headers: Vec<(String, String)> = lines[1..]
            .iter()
            .filter_map(|line| line.split_once(": "))
            .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
            .collect();
        let mut request = Self { method, path, headers, body: 0 };
        request.body = match request.header("content-length").and_then(|length| length.parse().ok()) {
            Some(length) => {
                stream.read_exact(&mut vec![0; length]).await?;
                length
            }
            None if request.header("transfer-encoding").is_some() => chunks(stream).await?,
            None => 0,
        };
        Ok(request)
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }
}

/// Reads a chunked body and returns its length.
async fn chunks(stream: &mut BufReader<TcpStream>) -> std::io::Result<usize> {
    let mut whole = 0;
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let length = usize::from_str_radix(line.trim(), 16).map_err(std::io::Error::other)?;
        stream.read_exact(&mut vec![0; length + 2]).await?;
        if length == 0 {
            return Ok(whole);
        }
        whole += length;
    }
}

/// Starts the daemon with this index among those of its kind. The daemon closes its port when its task is aborted.
pub(crate) async fn serve(
    kind: DaemonKind,
    address: Ipv4Addr,
    index: usize,
    shared: &Arc<Shared>,
) -> JoinHandle<()> {
    let port = match kind {
        DaemonKind::Master => 5050,
        DaemonKind::Marathon => 8080,
        DaemonKind::Agent => 5051,
    };
    let at = SocketAddr::new(address.into(), port);
    let listener = TcpListener::bind(at).await.expect("an address of the test's own");
    let shared = Arc::clone(shared);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let shared = Arc::clone(&shared);
            tokio::spawn(async move {
                if kind != DaemonKind::Agent && shared.hanging.load(Relaxed) == index {
                    return std::future::pending().await;
                }
                let ended = answer(kind, at, index, &shared, stream).await;
                if ended.is_err_and(|error| error.kind() == std::io::ErrorKind::ConnectionReset) {
                    shared.resets.fetch_add(1, Relaxed);
                }
            });
        }
    })
}

/// Answers one request, and waits until the other side closes the connection.
async fn answer(
    kind: DaemonKind,
    at: SocketAddr,
    index: usize,
    shared: &Shared,
    stream: TcpStream,
) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let request = Request::read(&mut stream).await?;
    let authorization = request.header("authorization").map(str::to_owned);
    shared.authorization.lock().expect("no panic").insert(kind, authorization);
    let reply = match kind {
        DaemonKind::Master => master(&request, index, shared),
        DaemonKind::Marathon => marathon(&request, at, index, shared),
        DaemonKind::Agent => ok("", &format!("agent {index} {} {}", request.method, request.path)),
    };
    stream.write_all(reply.as_bytes()).await?;
    stream.read(&mut [0]).await.map(drop)
}

fn ok(headers: &str, body: &str) -> String {
    reply("200 OK", headers, body)
}

fn reply(status: &str, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n{headers}Connection: close\r\n\r\n{body}", body.len())
}

fn master(request: &Request, index: usize, shared: &Shared) -> String {
    let leads = shared.master.load(Relaxed) == index;
    if request.path.starts_with("/metrics/snapshot") {
        let quorum = !shared.without_quorum.load(Relaxed);
        let frameworks = if leads && quorum { shared.metrics.load(Relaxed) } else { 0 };
        return ok("", &metrics(leads, quorum, frameworks));
    }
    if !leads || request.path == "/redirect" {
        return reply("307 Temporary Redirect", "Location: //172.16.0.21:5050\r\n", "");
    }
    if request.path == "/slaves" {
        return ok("", &shared.agents.lock().expect("no panic"));
    }
    ok("", &format!("master {index}"))
}

/// Metrics as large as real ones, including one with a similar name.
fn metrics(leads: bool, quorum: bool, frameworks: usize) -> String {
    let many = |name: &str, count| (0..count).map(|n| format!("\"{name}_{n}\":1.0,")).collect::<String>();
    let number = |is| f64::from(u8::from(is));
    format!(
        "{{{}\"master/elected\":{:.1},\"master/elected_twice\":1.0,{}\"registrar/log/recovered\":{:.1}}}",
        many("allocator/mesos/metric", 200),
        number(leads),
        many("master/frameworks/marathon/metric", frameworks),
        number(quorum),
    )
}

/// An instance that does not lead forwards every request, except one that it has forwarded itself.
fn marathon(request: &Request, at: SocketAddr, index: usize, shared: &Shared) -> String {
    shared.deletions.fetch_add(usize::from(request.method == "DELETE"), Relaxed);
    if shared.marathon.load(Relaxed) == index {
        return ok("", &format!("marathon {index} {} bytes", request.body));
    }
    if request.header("x-marathon-via") == Some(&format!("1.1 {at}")) {
        return reply("502 Bad Gateway", "", "Detected proxying loop.");
    }
    shared.passed_on.fetch_add(1, Relaxed);
    ok(&format!("X-Marathon-Via: 1.1 {at}\r\n"), "marathon elsewhere")
}
