//! Tests of the clients, with scripted daemons on in-memory streams and simulated time.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use mesos::zookeeper::{Mode, Server};
use mesos::{Address, Agent, BasicCredentials, Connect, Error, Marathon, Master, Ping, Reply, Stream};
use secrecy::ExposeSecret;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

/// Sends the same reply on every connection, after a request has arrived.
struct Scripted {
    /// `None` means that it never answers.
    reply: Option<Vec<u8>>,
    /// True when it closes the connection after the reply, like a daemon after `Connection: close`.
    closes: bool,
}

#[async_trait]
impl Connect for Scripted {
    async fn connect(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        let (ours, mut theirs) = tokio::io::duplex(1 << 20);
        let (reply, closes) = (self.reply.clone(), self.closes);
        tokio::spawn(async move {
            let mut buffer = [0; 4096];
            let received = theirs.read(&mut buffer).await.unwrap_or(0);
            if let (Some(reply), true) = (reply, received > 0) {
                let _ = theirs.write_all(&reply).await;
                if closes {
                    return;
                }
            }
            tokio::time::sleep(Duration::from_secs(3600)).await;
        });
        Ok(Box::new(ours))
    }
}

fn http(head: &str, body: &str) -> Arc<dyn Connect> {
    let reply = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    Arc::new(Scripted { reply: Some(reply.into_bytes()), closes: false })
}

fn master(connect: Arc<dyn Connect>) -> Master {
    Master::new(connect, Address::new("10.0.0.11", 5050))
}

fn soon() -> Instant {
    Instant::now() + Duration::from_secs(5)
}

#[tokio::test(start_paused = true)]
async fn a_master_that_does_not_lead_points_to_the_leader() {
    let to_leader = || http("307 Temporary Redirect\r\nLocation: //198.18.0.10:5050/slaves", "");
    let leader = Address::new("198.18.0.10", 5050);
    assert_eq!(master(to_leader()).agents(soon()).await.unwrap(), Reply::NotLeading(Some(leader.clone())));
    assert_eq!(master(to_leader()).leader(soon()).await.unwrap(), Some(leader));
}

/// Records one request, and answers with status 200.
#[derive(Clone, Default)]
struct RecordingConnect(Arc<std::sync::Mutex<String>>);

#[async_trait]
impl Connect for RecordingConnect {
    async fn connect(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        let (ours, mut theirs) = tokio::io::duplex(1 << 20);
        let recorder = self.clone();
        tokio::spawn(async move {
            let mut buffer = [0; 4096];
            let whole = |request: &str| {
                let body = request.split("\r\n\r\n").nth(1);
                body.is_some_and(|body| serde_json::from_str::<serde_json::Value>(body).is_ok())
            };
            while !whole(&recorder.0.lock().expect("no panic")) {
                let received = theirs.read(&mut buffer).await.unwrap_or(0);
                recorder.0.lock().expect("no panic").push_str(&String::from_utf8_lossy(&buffer[..received]));
            }
            let _ = theirs.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").await;
            tokio::time::sleep(Duration::from_secs(3600)).await;
        });
        Ok(Box::new(ours))
    }
}

#[tokio::test(start_paused = true)]
async fn an_agent_is_drained_with_its_id_and_a_grace_in_seconds_as_json() {
    let recorder = RecordingConnect::default();
    let drained = master(Arc::new(recorder.clone())).drain("a-S0", Duration::from_secs(90), soon()).await;
    assert_eq!(drained.unwrap(), Reply::Leading(()));
    let request = recorder.0.lock().unwrap().to_ascii_lowercase();
    assert!(
        request.starts_with("post /api/v1 http/1.1\r\n")
            && request.contains("content-type: application/json")
    );
    let body = request.split("\r\n\r\n").nth(1).unwrap();
    assert_eq!(
        serde_json::from_str::<serde_json::Value>(body).unwrap(),
        serde_json::json!({"type": "drain_agent", "drain_agent": {
            "agent_id": {"value": "a-s0"}, "max_grace_period": {"seconds": 90}, "mark_gone": true,
        }})
    );
}

#[tokio::test(start_paused = true)]
async fn a_refused_drain_names_the_reason_and_a_follower_names_the_leader() {
    let refused = master(http("400 Bad Request", "Unknown agent")).drain("x", Duration::ZERO, soon()).await;
    let Err(Error::Status { status: 400, text, question, .. }) = refused else { panic!("{refused:?}") };
    assert_eq!((text.as_str(), question.as_str()), ("Unknown agent", "POST /api/v1 DRAIN_AGENT"));
    let elsewhere = http("307 Temporary Redirect\r\nLocation: //198.18.0.10:5050/api/v1", "");
    let led = master(elsewhere).drain("x", Duration::ZERO, soon()).await.unwrap();
    assert_eq!(led, Reply::NotLeading(Some(Address::new("198.18.0.10", 5050))));
}

#[tokio::test(start_paused = true)]
async fn without_a_leader_no_address_is_returned() {
    let nobody = || http("503 Service Unavailable", "No leader elected");
    assert_eq!(master(nobody()).leader(soon()).await.unwrap(), None);
    assert_eq!(master(nobody()).agents(soon()).await.unwrap(), Reply::NotLeading(None));
}

#[tokio::test(start_paused = true)]
async fn a_leader_still_recovering_is_an_error_and_not_an_absent_leader() {
    let error = master(http("503 Service Unavailable", "Master has not finished recovery"))
        .agents(soon())
        .await
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "the Mesos master at 10.0.0.11:5050 answered GET /slaves with status 503: Master has not finished recovery"
    );
}

#[tokio::test(start_paused = true)]
async fn the_leaders_agents_are_listed() {
    let body = r#"{"slaves":[{"id":"m-S0","hostname":"agent-1","pid":"slave(1)@10.0.0.21:5051","active":true,"version":"1.11.0"}]}"#;
    let agents = master(http("200 OK", body)).agents(soon()).await.unwrap().leading().unwrap();
    assert_eq!(agents[0].address, Some(Address::new("10.0.0.21", 5051)));
}

#[tokio::test(start_paused = true)]
async fn a_silent_daemon_is_given_up_at_the_deadline() {
    let silent: Arc<dyn Connect> = Arc::new(Scripted { reply: None, closes: false });
    let started = Instant::now();
    let error = master(silent.clone()).health(soon()).await.unwrap_err();
    assert!(matches!(error, Error::Deadline { .. }), "{error}");
    assert_eq!(started.elapsed(), Duration::from_secs(5));
    let server = Server::new(silent, Address::new("10.0.0.11", 2181));
    assert!(matches!(server.srvr(soon()).await, Err(Error::Deadline { .. })));
}

#[tokio::test(start_paused = true)]
async fn a_truncated_reply_is_an_error() {
    let half = b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{".to_vec();
    let connect = Arc::new(Scripted { reply: Some(half), closes: true });
    let error = master(connect).version(soon()).await.unwrap_err();
    assert!(matches!(error, Error::Broken { .. }), "{error}");
}

#[tokio::test(start_paused = true)]
async fn a_reply_that_is_not_http_is_an_error() {
    let connect = Arc::new(Scripted { reply: Some(b"SSH-2.0-OpenSSH_9.2\r\n".to_vec()), closes: true });
    assert!(matches!(master(connect).version(soon()).await, Err(Error::Broken { .. })));
}

#[tokio::test(start_paused = true)]
async fn a_reply_that_is_no_json_names_question_and_text() {
    let error = master(http("200 OK", "<html>\n</html>")).version(soon()).await.unwrap_err();
    let text = error.to_string();
    assert!(text.contains("GET /version") && text.contains("<html>"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_ping_shows_which_marathon_answered() {
    let ping = |connect| async move {
        Marathon::new(connect, Address::new("10.0.0.11", 8080)).ping(soon()).await.unwrap()
    };
    assert_eq!(ping(http("200 OK", "pong")).await, Ping::Leading);
    assert_eq!(
        ping(http("200 OK\r\nX-Marathon-Via: 1.1 10.0.0.12:8080", "pong")).await,
        Ping::Proxied { via: "1.1 10.0.0.12:8080".into() }
    );
    assert_eq!(ping(http("502 Bad Gateway", "no leader")).await, Ping::NoLeader);
}

#[tokio::test(start_paused = true)]
async fn srvr_returns_the_mode_of_a_zookeeper_server() {
    let reply = b"Zookeeper version: 3.8.0-x, built on y\nMode: follower\nNode count: 7\n".to_vec();
    let connect = Arc::new(Scripted { reply: Some(reply), closes: true });
    let answer = Server::new(connect, Address::new("10.0.0.11", 2181)).srvr(soon()).await.unwrap();
    assert_eq!((answer.mode, answer.version.as_deref()), (Mode::Follower, Some("3.8.0-x")));
}

fn operator() -> BasicCredentials {
    BasicCredentials { user: "ops".into(), password: "swordfish".into() }
}

#[tokio::test(start_paused = true)]
async fn credentials_are_sent_with_each_request_and_never_printed() {
    let recorder = RecordingConnect::default();
    let master = master(Arc::new(recorder.clone())).with_credentials(operator());
    master.drain("a-S0", Duration::ZERO, soon()).await.unwrap();
    // "b3BzOnN3b3JkZmlzaA==" is "ops:swordfish".
    let request = recorder.0.lock().unwrap().clone();
    assert!(
        request.to_ascii_lowercase().contains("\r\nauthorization: basic b3bzonn3b3jkzmlzaa==\r\n"),
        "{request}"
    );
    assert!(request.contains("b3BzOnN3b3JkZmlzaA=="), "{request}");
    let printed = format!("{master:?} {:?}", operator());
    assert!(
        printed.contains("ops") && !printed.contains("swordfish") && !printed.contains("b3Bz"),
        "{printed}"
    );
}

/// Accepts only the password `new`, which replaces `old` when that was refused.
#[derive(Default)]
struct ChangedPassword {
    is_renewed: AtomicBool,
    renewals: AtomicUsize,
}

#[async_trait]
impl Connect for ChangedPassword {
    async fn connect(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        let status = if self.is_renewed.load(Ordering::Relaxed) { "200 OK" } else { "401 Unauthorized" };
        http(status, "{}").connect("", 0).await
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        let password = if self.is_renewed.load(Ordering::Relaxed) { "new" } else { "old" };
        Some(BasicCredentials { user: "ops".into(), password: password.into() })
    }

    async fn renew_credentials(&self, refused: Option<&BasicCredentials>) -> bool {
        assert_eq!(refused.map(|refused| refused.password.expose_secret()), Some("old"));
        self.renewals.fetch_add(1, Ordering::Relaxed);
        !self.is_renewed.swap(true, Ordering::Relaxed)
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_with_a_password_that_was_changed_is_sent_again_with_the_new_one() {
    let connect = Arc::new(ChangedPassword::default());
    for _ in 0..2 {
        master(Arc::clone(&connect) as Arc<dyn Connect>).metrics(soon()).await.unwrap();
    }
    assert_eq!(connect.renewals.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn refused_credentials_are_named_with_what_to_do() {
    let unauthorized = || http("401 Unauthorized", "401 Unauthorized.");
    let forbidden = || http("403 Forbidden", "403 Forbidden.");
    let agent = |connect| Agent::new(connect, Address::new("10.0.0.21", 5051));
    let marathon = |connect| Marathon::new(connect, Address::new("10.0.0.11", 8080));
    let errors = [
        master(unauthorized()).state(soon()).await.map(drop).unwrap_err(),
        agent(unauthorized()).with_credentials(operator()).metrics(soon()).await.map(drop).unwrap_err(),
        marathon(unauthorized()).with_credentials(operator()).leader(soon()).await.map(drop).unwrap_err(),
        master(forbidden())
            .with_credentials(operator())
            .drain("a", Duration::ZERO, soon())
            .await
            .map(drop)
            .unwrap_err(),
    ];
    assert!(errors.iter().all(Error::is_unauthorized));
    assert_eq!(
        errors.map(|error| error.to_string()),
        [
            "the Mesos master at 10.0.0.11:5050 answered GET /state with status 401: \
             it needs a user name and a password, and got none; give it the credentials of an operator",
            "the Mesos agent at 10.0.0.21:5051 answered GET /metrics/snapshot with status 401: \
             it refused the user \"ops\" or the password; check both",
            "Marathon at 10.0.0.11:8080 answered GET /v2/leader with status 401: \
             it refused the user \"ops\" or the password; check both",
            "the Mesos master at 10.0.0.11:5050 answered POST /api/v1 DRAIN_AGENT with status 403: \
             the user \"ops\" may not do this; use another user, or allow it in the ACLs",
        ]
    );
    let unknown = master(http("400 Bad Request", "Unknown agent")).drain("x", Duration::ZERO, soon()).await;
    assert!(!unknown.unwrap_err().is_unauthorized());
}

/// A ZooKeeper server as its packages configure it: it allows only `srvr`.
struct OnlySrvr;

#[async_trait]
impl Connect for OnlySrvr {
    async fn connect(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        let (ours, mut theirs) = tokio::io::duplex(4096);
        tokio::spawn(async move {
            let mut word = [0; 4];
            let _ = theirs.read_exact(&mut word).await;
            let reply = match &word {
                b"srvr" => "Zookeeper version: 3.8.0-5a02a05, built on 2022-02-25 08:49 UTC\nMode: leader\n",
                _ => "mntr is not executed because it is not in the whitelist.",
            };
            let _ = theirs.write_all(reply.as_bytes()).await;
        });
        Ok(Box::new(ours))
    }
}

#[tokio::test(start_paused = true)]
async fn state_of_a_zookeeper_server_that_allows_only_srvr_is_known() {
    let server = Server::new(Arc::new(OnlySrvr), Address::new("10.0.0.11", 2181));
    assert!(matches!(server.mntr(soon()).await, Err(Error::Unreadable { .. })));
    let state = server.state(soon()).await.unwrap();
    assert_eq!((state.mode, state.version.as_deref()), (Mode::Leader, Some("3.8.0-5a02a05")));
    assert_eq!(state.synced_followers, None);
}
