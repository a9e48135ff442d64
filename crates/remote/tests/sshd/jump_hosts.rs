//! Connections through a session: streams, and sessions with other machines.

use std::time::Duration;

use futures::future::{join_all, ready};
use remote::{Command, Error, HostKeyPair, Identity, Session, Target};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpSocket, TcpStream},
    time::{Instant, timeout, timeout_at},
};

use crate::{deadline, logged_in, server::Server};

#[tokio::test]
async fn a_stream_carries_bytes_in_both_directions_and_ends() {
    let (_server, session) = logged_in().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let echo = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let (mut reader, mut writer) = stream.split();
        tokio::io::copy(&mut reader, &mut writer).await.unwrap()
    });
    let stream = session.open_stream("127.0.0.1", port, deadline()).await.unwrap();
    // The stream keeps the connection open.
    drop(session);
    let (mut reader, mut writer) = tokio::io::split(stream);
    let sent: Vec<u8> = (0..5_000_000_u32).map(|at| (at % 253) as u8).collect();
    let send = async {
        writer.write_all(&sent).await.unwrap();
        writer.shutdown().await.unwrap();
    };
    let mut received = Vec::new();
    let (_, read) = tokio::join!(send, reader.read_to_end(&mut received));
    read.unwrap();
    assert!(received == sent, "{} bytes came back", received.len());
    assert_eq!(echo.await.unwrap(), sent.len() as u64);
}

#[tokio::test]
async fn a_dropped_stream_is_closed_at_the_other_end() {
    let (_server, session) = logged_in().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let accepted = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.read(&mut [0; 1]).await.unwrap()
    });
    drop(session.open_stream("127.0.0.1", port, deadline()).await.unwrap());
    assert_eq!(timeout_at(deadline(), accepted).await.unwrap().unwrap(), 0);
}

#[tokio::test]
async fn a_port_without_a_listener_is_refused() {
    let (_server, session) = logged_in().await;
    let closed = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port();
    let error = session.open_stream("127.0.0.1", closed, deadline()).await.unwrap_err();
    assert!(matches!(&error, Error::StreamRefused { .. }), "{error}");
    assert!(error.to_string().contains(&closed.to_string()));
}

#[tokio::test]
async fn one_machine_is_reached_through_another_with_its_own_pinned_key() {
    let identity = Identity::generate();
    let authorized = [identity.public_openssh()];
    let jump = Server::start(&authorized);
    let behind = Server::start(&authorized);
    let first = remote::wait_until_reachable(&jump.target(), &identity, deadline()).await.unwrap();
    let target = behind.target();
    let through = |_| ready(Ok(first.clone()));
    let second = remote::wait_until_reachable_through(through, &target, &identity, deadline()).await.unwrap();
    // The second session keeps the first one open.
    drop(first);
    let output = second.run(&Command::new("echo $SSH_CONNECTION"), deadline(), |_, _| ()).await.unwrap();
    assert!(output.stdout_text().trim().ends_with(&format!("127.0.0.1 {}", behind.target().port)));

    let first = Session::connect(&jump.target(), &identity, deadline()).await.unwrap();
    let wrong = Target { host_key: HostKeyPair::generate().public, ..behind.target() };
    let error = Session::connect_through(&first, &wrong, &identity, deadline()).await.unwrap_err();
    assert!(matches!(error, Error::HostKeyMismatch { .. }), "{error}");
}

#[tokio::test]
async fn an_unanswered_stream_does_not_block_other_streams() {
    let (_server, session) = logged_in().await;
    // Nobody accepts connections and the queue is full, so further connections neither succeed nor fail.
    let silent = TcpSocket::new_v4().unwrap();
    silent.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let silent = silent.listen(1).unwrap();
    let dead = silent.local_addr().unwrap().port();
    let mut queue = Vec::new();
    while let Ok(queued) = timeout(Duration::from_millis(300), TcpStream::connect(("127.0.0.1", dead))).await
    {
        queue.push(queued.unwrap());
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let live = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            stream.write_all(b"live").await.unwrap();
        }
    });
    for _ in 0..20 {
        let until = Instant::now() + Duration::from_millis(200);
        let hopeless = join_all((0..4).map(|_| session.open_stream("127.0.0.1", dead, until)));
        let hopeful = join_all((0..4).map(|_| async {
            let mut stream = session.open_stream("127.0.0.1", live, deadline()).await.unwrap();
            let mut said = String::new();
            stream.read_to_string(&mut said).await.unwrap();
            assert_eq!(said, "live");
        }));
        let (hopeless, hopeful) = tokio::join!(hopeless, timeout_at(deadline(), hopeful));
        hopeful.unwrap();
        for stream in hopeless {
            assert!(matches!(stream, Err(Error::Deadline { .. })), "{stream:?}");
        }
    }
    let output = session.run(&Command::new("echo well"), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "well\n");
}

#[tokio::test]
async fn the_next_attempt_uses_another_jump_host() {
    let identity = Identity::generate();
    let authorized = [identity.public_openssh()];
    let gone = Server::start(&authorized);
    let (jump, behind) = (Server::start(&authorized), Server::start(&authorized));
    let jumps = [
        remote::wait_until_reachable(&gone.target(), &identity, deadline()).await.unwrap(),
        remote::wait_until_reachable(&jump.target(), &identity, deadline()).await.unwrap(),
    ];
    gone.end_connections();
    let next = |attempts: usize| ready(Ok(jumps[attempts % 2].clone()));
    let target = behind.target();
    let session = remote::wait_until_reachable_through(next, &target, &identity, deadline()).await.unwrap();
    let output = session.run(&Command::new("echo here"), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "here\n");
}

#[tokio::test]
async fn fifty_sessions_run_through_one_jump_host_with_default_limits() {
    let identity = Identity::generate();
    let authorized = [identity.public_openssh()];
    let jump = Server::start_limited(&authorized);
    // All fifty machines are this server, so it needs higher limits than a normal machine.
    let behind = Server::start(&authorized);
    let first = remote::wait_until_reachable(&jump.target(), &identity, deadline()).await.unwrap();
    let target = behind.target();
    let worked = join_all((0..50).map(|at| {
        let (first, target, identity) = (first.clone(), &target, &identity);
        async move {
            let through = |_| ready(Ok(first.clone()));
            let session = remote::wait_until_reachable_through(through, target, identity, deadline()).await?;
            let echo = Command::new(format!("sleep 0.2; echo {at}"));
            Ok::<_, Error>(session.run(&echo, deadline(), |_, _| ()).await?.stdout_text())
        }
    }))
    .await;
    for (at, said) in worked.into_iter().enumerate() {
        assert_eq!(said.unwrap(), format!("{at}\n"));
    }
    let logins = jump.log().matches("Accepted publickey").count();
    assert_eq!(logins, 1, "one connection carries all of them");
}
