//! Scripts: input, output and exit status.

use std::time::Duration;

use futures::future::join_all;
use remote::{Command, Error, ExitStatus, OutputStream};
use tokio::time::Instant;

use crate::{deadline, logged_in};

#[tokio::test]
async fn the_exit_status_of_a_script_is_returned() {
    let (_server, session) = logged_in().await;
    for (script, status) in [
        ("true", ExitStatus::Code(0)),
        ("exit 3", ExitStatus::Code(3)),
        ("false", ExitStatus::Code(1)),
        ("set -e; false; exit 0", ExitStatus::Code(1)),
        ("no-such-program-anywhere", ExitStatus::Code(127)),
    ] {
        let output = session.run(&Command::new(script), deadline(), |_, _| ()).await.unwrap();
        assert_eq!(output.status, status, "{script}");
    }
}

#[tokio::test]
async fn a_failure_contains_the_last_lines_of_output() {
    let (_server, session) = logged_in().await;
    let command = Command::new("echo fine; echo 'disk is full' >&2; exit 7");
    let error = session.run_checked("copying", &command, deadline(), |_, _| ()).await.unwrap_err();
    let text = error.to_string();
    assert!(
        text.starts_with("copying failed on ") && text.ends_with("(exit status 7): disk is full"),
        "{text}"
    );
}

#[tokio::test]
async fn lines_of_both_streams_are_passed_on_as_they_arrive() {
    let (_server, session) = logged_in().await;
    let mut lines = Vec::new();
    let script = "echo one; printf 'tw'; printf 'o\\r\\n'; echo three >&2; printf 'no end'";
    let output = session
        .run(&Command::new(script), deadline(), |stream, line| lines.push((stream, line.to_owned())))
        .await
        .unwrap();
    let of = |wanted| -> Vec<&str> {
        lines.iter().filter(|(stream, _)| *stream == wanted).map(|(_, line)| line.as_str()).collect()
    };
    assert_eq!(of(OutputStream::Stdout), ["one", "two", "no end"]);
    assert_eq!(of(OutputStream::Stderr), ["three"]);
    assert_eq!(output.stdout, b"one\ntwo\r\nno end");
}

#[tokio::test]
async fn a_script_keeps_every_character() {
    let (_server, session) = logged_in().await;
    let script = "cat <<'END'\n'single' \"double\" $dollar `tick` \\back ünï\tcode !bang\nEND\n";
    let output = session.run(&Command::new(script), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "'single' \"double\" $dollar `tick` \\back ünï\tcode !bang\n");
}

#[tokio::test]
async fn a_script_is_not_visible_in_the_process_list() {
    let (_server, session) = logged_in().await;
    // The pattern does not match its own text.
    let script = "secret=hunt''er2-in-a-script; cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' ' ' | grep -c 'hunter2-in[-]a' || true";
    let output = session.run(&Command::new(script), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text().trim(), "0");
}

#[tokio::test]
async fn a_large_input_arrives_unchanged() {
    let (_server, session) = logged_in().await;
    let input: Vec<u8> = (0..8_u32 << 20).map(|at| (at.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let command = Command::new("cat").stdin(input.clone());
    let output = session.run(&command, deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.status, ExitStatus::Code(0));
    assert!(output.stdout == input, "{} bytes came back", output.stdout.len());
}

#[tokio::test]
async fn a_script_need_not_read_its_input() {
    let (_server, session) = logged_in().await;
    let command = Command::new("exit 4").stdin(vec![b'x'; 16 << 20]);
    let output = session.run(&command, deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.status, ExitStatus::Code(4));
}

#[tokio::test]
async fn twenty_commands_run_on_one_connection_though_the_server_allows_ten_at_once() {
    let (_server, session) = logged_in().await;
    let outputs = join_all((0..20).map(|number| {
        let session = session.clone();
        async move {
            let script = format!("head -c 100000 /dev/zero; echo {number} >&2; exit {number}");
            session.run(&Command::new(script), deadline(), |_, _| ()).await
        }
    }))
    .await;
    for (number, output) in outputs.into_iter().enumerate() {
        let output = output.unwrap();
        assert_eq!(output.status, ExitStatus::Code(number as u32));
        assert_eq!(output.stdout.len(), 100_000);
        // The start-up files of the login shell may print lines before.
        assert_eq!(output.stderr_text().lines().last(), Some(number.to_string().as_str()));
    }
}

#[tokio::test]
async fn a_command_that_takes_too_long_is_ended_on_the_machine() {
    let (server, session) = logged_in().await;
    let mark = server.scratch().join("ended");
    // The shell writes the file itself. TERM comes several times, and would end a program such as `touch`.
    let script = format!("trap ': >{}; exit' TERM; echo started; sleep 60 & wait", mark.display());
    // On a busy host, the command may not have started when its time is over. Then it gets more. Other lines
    // come from the start-up files of the login shell, which may take longer.
    for seconds in [2, 10, 40] {
        let mut started = false;
        let time = Duration::from_secs(seconds);
        let ended = session
            .run(&Command::new(&script), Instant::now() + time, |_, line| started |= line == "started")
            .await;
        assert!(matches!(ended, Err(Error::Deadline { .. })), "{ended:?}");
        if started {
            break;
        }
    }
    // The command also ends on the machine, a few seconds after the local deadline.
    let until = deadline();
    while !mark.exists() {
        assert!(Instant::now() < until, "the command still runs");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    // The connection still works.
    let output = session.run(&Command::new("echo still here"), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "still here\n");
}

#[tokio::test]
async fn a_dropped_command_frees_its_channel() {
    let (_server, session) = logged_in().await;
    for _ in 0..30 {
        let script = Command::new("echo started; cat");
        // `cat` ends when its input is closed. Only the waiting future is dropped.
        let dropped = session.run(&script, deadline(), |_, _| ());
        let _ = tokio::time::timeout(Duration::from_millis(20), dropped).await;
    }
    let output = session.run(&Command::new("echo done"), deadline(), |_, _| ()).await.unwrap();
    assert_eq!(output.stdout_text(), "done\n");
}
