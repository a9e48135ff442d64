//! Shells with and without a terminal.

use std::time::Duration;

use remote::{Attachment, ExitStatus, TerminalSize};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::mpsc,
};

use crate::{deadline, logged_in};

#[tokio::test]
#[ignore = "needs root, since sshd gives the terminal to the group tty"]
async fn a_shell_gets_the_terminal_size_and_its_changes_and_returns_its_status() {
    let (_server, session) = logged_in().await;
    let size = TerminalSize { columns: 101, rows: 33 };
    let attachment = Attachment {
        command: Some("exec bash --noprofile --norc -i".to_owned()),
        terminal: Some(("xterm".to_owned(), size)),
    };
    let (resize, resizes) = mpsc::channel(1);
    let (mut keyboard, stdin) = tokio::io::duplex(1024);
    let (mut screen, stdout) = tokio::io::duplex(64 * 1024);
    let attached = tokio::spawn(async move {
        session.attach(&attachment, stdin, stdout, tokio::io::sink(), resizes, deadline()).await
    });
    let mut shown = String::new();
    keyboard.write_all(b"tty; stty size\n").await.unwrap();
    read_until_shown(&mut screen, &mut shown, "33 101").await;
    assert!(shown.contains("/dev/pts/"), "{shown}");
    resize.send(TerminalSize { columns: 55, rows: 22 }).await.unwrap();
    // The new size arrives asynchronously, so the query is repeated.
    while !shown.contains("22 55") {
        keyboard.write_all(b"stty size; echo asked\n").await.unwrap();
        shown.clear();
        read_until_shown(&mut screen, &mut shown, "asked\r\n").await;
    }
    keyboard.write_all(b"exit 42\n").await.unwrap();
    let status = tokio::time::timeout(Duration::from_secs(60), attached).await.unwrap().unwrap().unwrap();
    assert_eq!(status, ExitStatus::Code(42));
}

#[tokio::test]
async fn a_command_without_a_terminal_is_a_pipe() {
    let (_server, session) = logged_in().await;
    let attachment =
        Attachment { command: Some("tr a-z A-Z; echo err >&2; exit 5".to_owned()), terminal: None };
    let (_resize, resizes) = mpsc::channel(1);
    let (mut stdout, mut stderr) = (Vec::new(), Vec::new());
    let status = session
        .attach(&attachment, b"hello\n".as_slice(), &mut stdout, &mut stderr, resizes, deadline())
        .await
        .unwrap();
    assert_eq!(status, ExitStatus::Code(5));
    assert_eq!(stdout, b"HELLO\n");
    assert_eq!(stderr, b"err\n");
}

/// Reads the output until it contains `text`.
async fn read_until_shown(screen: &mut (impl tokio::io::AsyncRead + Unpin), shown: &mut String, text: &str) {
    let mut buffer = [0; 4096];
    while !shown.contains(text) {
        let read = tokio::time::timeout(Duration::from_secs(60), screen.read(&mut buffer)).await;
        let length = read.unwrap_or_else(|_| panic!("{text:?} was not shown: {shown}")).unwrap();
        assert!(length > 0, "the shell ended: {shown}");
        shown.push_str(&String::from_utf8_lossy(&buffer[..length]));
    }
}
