//! Logins and host keys.

use std::{fs, os::unix::fs::PermissionsExt, time::Duration};

use remote::{Command, Error, HostKey, HostKeyPair, Identity, KeyError, Session, Target};
use secrecy::SecretString;
use tokio::{io::AsyncReadExt, net::TcpListener, time::Instant};

use crate::{
    deadline, logged_in,
    server::{Server, keygen},
};

#[tokio::test]
async fn an_authorized_key_is_accepted() {
    let (_server, session) = logged_in().await;
    let output = session.run(&Command::new("echo in"), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "in\n");
}

#[tokio::test]
async fn a_server_with_another_host_key_is_refused_before_the_login() {
    let (server, _session) = logged_in().await;
    let before = server.log().matches("userauth-request").count();
    let pinned = HostKeyPair::generate().public;
    let target = Target { host_key: pinned.clone(), ..server.target() };
    let error = Session::connect(&target, &Identity::generate(), deadline()).await.unwrap_err();
    let Error::HostKeyMismatch { expected, found, .. } = &error else { panic!("{error}") };
    assert_eq!(*expected, pinned.fingerprint());
    assert_eq!(*found, server.target().host_key.fingerprint());
    assert!(!error.is_transient());
    assert!(before > 0, "the log has to show logins for the next line to mean anything");
    assert_eq!(server.log().matches("userauth-request").count(), before);
}

#[tokio::test]
async fn a_server_that_is_changing_its_host_key_may_show_either_key_and_no_third() {
    let identity = Identity::generate();
    let server = Server::start(&[identity.public_openssh()]);
    let shown = server.target().host_key;
    let other = || HostKeyPair::generate().public;
    for (host_key, is_accepted) in
        [(shown.clone().or(other()), true), (other().or(shown), true), (other().or(other()), false)]
    {
        let connected =
            Session::connect(&Target { host_key, ..server.target() }, &identity, deadline()).await;
        assert_eq!(connected.is_ok(), is_accepted);
    }
}

#[tokio::test]
async fn an_unauthorized_key_is_reported_by_its_fingerprint() {
    let (server, _session) = logged_in().await;
    let unauthorized = Identity::generate();
    let error = Session::connect(&server.target(), &unauthorized, deadline()).await.unwrap_err();
    assert!(matches!(&error, Error::Authentication { .. }), "{error}");
    assert!(error.to_string().contains(&unauthorized.fingerprint()));
}

#[tokio::test]
async fn keys_are_accepted_in_every_file_format() {
    let keys = tempfile::tempdir().unwrap();
    let kinds: [(&str, &[&str]); 7] = [
        ("ecdsa-openssh", &["-t", "ecdsa", "-b", "384", "-N", ""]),
        ("ecdsa-sec1", &["-t", "ecdsa", "-m", "PEM", "-N", ""]),
        ("ecdsa-pkcs8", &["-t", "ecdsa", "-b", "384", "-m", "PKCS8", "-N", ""]),
        ("ed25519", &["-t", "ed25519", "-N", ""]),
        ("rsa-openssh", &["-t", "rsa", "-b", "2048", "-N", ""]),
        ("rsa-pkcs1", &["-t", "rsa", "-b", "2048", "-m", "PEM", "-N", ""]),
        ("rsa-pkcs8", &["-t", "rsa", "-b", "2048", "-m", "PKCS8", "-N", ""]),
    ];
    for (name, arguments) in kinds {
        keygen(&keys.path().join(name), arguments);
    }
    let public: Vec<String> = kinds
        .iter()
        .map(|(name, _)| {
            fs::read_to_string(keys.path().join(format!("{name}.pub"))).unwrap().trim().to_owned()
        })
        .collect();
    let server = Server::start(&public);
    for ((name, _), public) in kinds.iter().zip(&public) {
        let identity = Identity::load(&keys.path().join(name)).unwrap();
        assert!(public.starts_with(&identity.public_openssh()), "{name}");
        remote::wait_until_reachable(&server.target(), &identity, deadline()).await.unwrap();
    }
}

#[test]
fn an_ecdsa_key_whose_number_has_less_than_32_bytes_is_read() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, include_str!("short-ecdsa.key")).unwrap();
    assert!(Identity::load(file.path()).unwrap().public_openssh().starts_with("ecdsa-sha2-nistp256 "));
}

#[test]
fn an_encrypted_key_is_read_with_its_passphrase() {
    let keys = tempfile::tempdir().unwrap();
    for (name, arguments) in [
        ("ed25519", &["-t", "ed25519"][..]),
        ("rsa-pem", &["-t", "rsa", "-b", "2048", "-m", "PEM"]),
        ("rsa-pkcs8", &["-t", "rsa", "-b", "2048", "-m", "PKCS8"]),
    ] {
        let path = keys.path().join(name);
        keygen(&path, &[arguments, &["-N", "sesame"]].concat());
        let public = fs::read_to_string(path.with_extension("pub")).unwrap();
        assert!(matches!(Identity::load(&path), Err(KeyError::Encrypted { .. })), "{name}");
        let identity = Identity::load_encrypted(&path, &"sesame".into()).unwrap();
        assert!(public.starts_with(&identity.public_openssh()), "{name}");
        let wrong = Identity::load_encrypted(&path, &"apple".into());
        assert!(matches!(wrong, Err(KeyError::WrongPassphrase { .. })), "{name}: {wrong:?}");
    }
}

/// The environment of a running process cannot be changed safely, so the login has its own process.
#[test]
fn the_ssh_agent_logs_in_with_a_key_that_has_a_passphrase() {
    let keys = tempfile::tempdir().unwrap();
    let (key, socket) = (keys.path().join("key"), keys.path().join("agent"));
    keygen(&key, &["-t", "ed25519", "-N", ""]);
    let mut agent = std::process::Command::new("ssh-agent").args(["-D", "-a"]).arg(&socket).spawn().unwrap();
    while !socket.exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
    let run = |program: &std::path::Path, arguments: &[&str]| {
        let mut command = std::process::Command::new(program);
        command.args(arguments).env("SSH_AUTH_SOCK", &socket).env("TEST_KEY", &key);
        command.output().unwrap()
    };
    assert!(run("ssh-add".as_ref(), &[key.to_str().unwrap()]).status.success());
    keygen(&key, &["-p", "-P", "", "-N", "sesame"]);
    let test = ["--ignored", "--exact", "login::log_in_with_the_agent"];
    let output = run(&std::env::current_exe().unwrap(), &test);
    let _ = agent.kill();
    let _ = agent.wait();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

#[tokio::test]
#[ignore = "the test above runs it"]
async fn log_in_with_the_agent() {
    // `cargo test -- --ignored` starts this function too, without an agent.
    let Some(key) = std::env::var_os("TEST_KEY").map(std::path::PathBuf::from) else { return };
    assert!(matches!(Identity::load(&key), Err(KeyError::Encrypted { .. })));
    let identity = Identity::in_agent(&key).await.unwrap();
    let server = Server::start(&[identity.public_openssh()]);
    remote::wait_until_reachable(&server.target(), &identity, deadline()).await.unwrap();
    let other = key.with_file_name("other");
    keygen(&other, &["-t", "ed25519", "-N", ""]);
    assert!(Identity::in_agent(&other).await.is_none());
}

#[tokio::test]
async fn a_saved_identity_is_private_usable_and_never_overwritten() {
    let (_server, _) = logged_in().await;
    let keys = tempfile::tempdir().unwrap();
    let path = keys.path().join("key");
    let made = Identity::generate();
    made.save_new(&path).unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let loaded = Identity::load(&path).unwrap();
    assert_eq!(loaded.public_openssh(), made.public_openssh());
    let server = Server::start(&[made.public_openssh()]);
    remote::wait_until_reachable(&server.target(), &loaded, deadline()).await.unwrap();
    assert!(matches!(Identity::generate().save_new(&path), Err(KeyError::Exists { .. })));
    assert_eq!(Identity::load(&path).unwrap().public_openssh(), made.public_openssh());
}

#[test]
fn the_error_for_an_unusable_key_file_says_what_to_do() {
    let keys = tempfile::tempdir().unwrap();
    let at = |name: &str| keys.path().join(name);
    keygen(&at("open"), &["-t", "ed25519", "-N", ""]);
    fs::set_permissions(at("open"), fs::Permissions::from_mode(0o644)).unwrap();
    let error = Identity::load(&at("open")).unwrap_err();
    assert!(matches!(error, KeyError::Exposed { mode: 0o644, .. }), "{error}");
    assert!(error.to_string().contains(&format!("chmod 600 {}", at("open").display())));

    for (name, format) in [("locked", "RFC4716"), ("locked-pem", "PEM"), ("locked-pkcs8", "PKCS8")] {
        keygen(&at(name), &["-t", "rsa", "-b", "2048", "-m", format, "-N", "passphrase"]);
        let error = Identity::load(&at(name)).unwrap_err();
        assert!(matches!(error, KeyError::Encrypted { .. }), "{name}: {error}");
        assert!(error.to_string().contains("ssh-keygen -p"));
    }

    let error = Identity::load(&at("open.pub")).unwrap_err();
    assert!(matches!(error, KeyError::Public { .. }), "{error}");
    let rfc =
        std::process::Command::new("ssh-keygen").arg("-ef").arg(at("open.pub")).output().unwrap().stdout;
    fs::write(at("rfc4716"), rfc).unwrap();
    assert!(matches!(Identity::load(&at("rfc4716")), Err(KeyError::Public { .. })));

    let error = Identity::load(&at("absent")).unwrap_err();
    assert!(matches!(error, KeyError::Unreadable { .. }), "{error}");
    assert!(matches!(Identity::load(keys.path()), Err(KeyError::Unreadable { .. })));

    fs::write(at("noise"), "not a key").unwrap();
    fs::set_permissions(at("noise"), fs::Permissions::from_mode(0o600)).unwrap();
    assert!(matches!(Identity::load(&at("noise")), Err(KeyError::Unknown { .. })));
}

#[test]
fn a_key_with_carriage_returns_as_some_servers_send_it_is_read() {
    let keys = tempfile::tempdir().unwrap();
    let path = keys.path().join("key");
    keygen(&path, &["-t", "rsa", "-b", "2048", "-m", "PEM", "-N", ""]);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.starts_with("-----BEGIN RSA PRIVATE KEY-----"));
    let plain = Identity::from_openssh_or_pem(&text.clone().into()).unwrap();
    let sent = SecretString::from(format!("\n  {}", text.replace('\n', "\r\n")));
    assert_eq!(Identity::from_openssh_or_pem(&sent).unwrap().fingerprint(), plain.fingerprint());
    // As Notepad saves it in "Unicode".
    let utf_16 = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    fs::write(&path, utf_16).unwrap();
    assert_eq!(Identity::load(&path).unwrap().fingerprint(), plain.fingerprint());
}

#[tokio::test]
async fn a_server_with_several_host_keys_shows_the_pinned_one() {
    let keys = tempfile::tempdir().unwrap();
    let mut files = Vec::new();
    for kind in ["rsa", "ecdsa"] {
        let path = keys.path().join(kind);
        keygen(&path, &["-t", kind, "-N", ""]);
        files.push(path);
    }
    let identity = Identity::generate();
    let paths: Vec<_> = files.iter().map(|path| path.as_path()).collect();
    let server = Server::start_with(&[identity.public_openssh()], &paths);
    remote::wait_until_reachable(&server.target(), &identity, deadline()).await.unwrap();
    for path in files {
        let host_key: HostKey = fs::read_to_string(path.with_extension("pub")).unwrap().parse().unwrap();
        let target = Target { host_key, ..server.target() };
        Session::connect(&target, &identity, deadline()).await.unwrap();
    }
}

#[tokio::test]
async fn the_connection_to_a_silent_server_is_closed_at_the_deadline() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let target = Target {
        host: "127.0.0.1".to_owned(),
        port,
        user: "nobody".to_owned(),
        host_key: HostKeyPair::generate().public,
    };
    let accepted = tokio::spawn(async move {
        let (mut silent, _) = listener.accept().await.unwrap();
        // The greeting makes the client start its handshake. Then the server stays silent.
        tokio::io::AsyncWriteExt::write_all(&mut silent, b"SSH-2.0-silent\r\n").await.unwrap();
        let mut received = Vec::new();
        silent.read_to_end(&mut received).await.unwrap();
    });
    let until = Instant::now() + Duration::from_millis(300);
    let error = Session::connect(&target, &Identity::generate(), until).await.unwrap_err();
    assert!(matches!(error, Error::Deadline { .. }), "{error}");
    // The server sees the end of the stream, so no task keeps the connection open.
    tokio::time::timeout_at(deadline(), accepted).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_session_is_closed_when_its_server_is_gone() {
    let (server, session) = logged_in().await;
    assert!(!session.is_closed());
    // Each connection has its own sshd process, which survives the listener. It is the grandparent of this
    // script.
    let kill = Command::new("kill -9 $(ps -o ppid= -p $(ps -o ppid= -p $$)) $(ps -o ppid= -p $$)");
    let error = session.run(&kill, deadline(), |_, _| ()).await.unwrap_err();
    assert!(matches!(error, Error::Closed { .. }), "{error}");
    let error = session.run(&Command::new("true"), deadline(), |_, _| ()).await.unwrap_err();
    assert!(matches!(error, Error::Closed { .. }), "{error}");
    drop(server);
}
