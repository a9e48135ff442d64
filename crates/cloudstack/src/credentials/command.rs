//! Keys from the output of a program, such as a password manager.

use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;
use tokio::io::AsyncReadExt;
use user_files::MAX_TEXT_SIZE;
use zeroize::Zeroizing;

use super::connection::{Connection, SettingNames, checked_keys, parse_bool, parse_endpoint};
use super::error::Error;

const NAMES: SettingNames = SettingNames {
    endpoint: "api_url",
    api_key: "api_key",
    secret_key: "secret_key",
    verify_tls: "verify_tls",
};

/// Runs a program, without a shell, that prints a JSON object with `api_key` and `secret_key`. It may also contain
/// `api_url` and `verify_tls`. The names of cloudmonkey (`apikey`, `secretkey`, `url`, `verifycert`) are accepted
/// too.
///
/// The program gets an empty standard input and shares the standard error of this process. It is killed after `within`, or when
/// the future is dropped.
///
/// ```no_run
/// # async fn example() -> Result<(), cloudstack::credentials::Error> {
/// use std::time::Duration;
///
/// let argv = ["pass".to_owned(), "show".to_owned(), "cloud.json".to_owned()];
/// let connection = cloudstack::credentials::command(&argv, Duration::from_secs(30)).await?;
/// # Ok(())
/// # }
/// ```
///
/// # Errors
/// - [`Error::Missing`] when `argv` is empty
/// - [`Error::NotRun`] when the program cannot be started
/// - [`Error::Failed`] when it ends with an error status
/// - [`Error::TooSlow`] when it has not ended after `within`
/// - [`Error::NotJson`] when its output is not such a JSON object
/// - [`Error::Key`] when a key contains a character that no key has
/// - [`Error::Endpoint`] when the URL is invalid
pub async fn command(argv: &[String], within: Duration) -> Result<Connection, Error> {
    let Some((program, arguments)) = argv.split_first() else {
        return Err(Error::Missing { place: "the command".to_owned(), what: "a program".to_owned() });
    };
    let program = program.clone();
    let mut printed = Zeroizing::new(Vec::new());
    let run = async {
        let mut command = tokio::process::Command::new(&program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn()?;
        if let Some(output) = child.stdout.take() {
            output.take(MAX_TEXT_SIZE + 1).read_to_end(&mut printed).await?;
        }
        if printed.len() as u64 > MAX_TEXT_SIZE {
            return Err(std::io::Error::other(format!("it prints more than {MAX_TEXT_SIZE} bytes")));
        }
        child.wait().await
    };
    let status = match tokio::time::timeout(within, run).await {
        Err(_) => return Err(Error::TooSlow { program, after: within }),
        Ok(Err(source)) => return Err(Error::NotRun { program, source }),
        Ok(Ok(status)) => status,
    };
    if !status.success() {
        return Err(Error::Failed { program, status });
    }
    read(&printed, program)
}

fn read(printed: &[u8], program: String) -> Result<Connection, Error> {
    // A program such as `cat` prints a file as it was saved: with a byte order mark, or as UTF-16.
    let printed = Zeroizing::new(encoding_rs::UTF_8.decode(printed).0.into_owned());
    let Ok(Value::Object(said)) = serde_json::from_str::<Value>(&printed) else {
        return Err(Error::NotJson { program });
    };
    let text = |names: [&str; 2]| {
        names.iter().find_map(|name| said.get(*name)?.as_str()).map(str::trim).filter(|text| !text.is_empty())
    };
    let (Some(api_key), Some(secret_key)) = (text(["api_key", "apikey"]), text(["secret_key", "secretkey"]))
    else {
        return Err(Error::NotJson { program });
    };
    let place = format!("the command `{program}`");
    let verify = ["verify_tls", "verifycert"].iter().find_map(|name| match said.get(*name)? {
        Value::Bool(verify) => Some(*verify),
        Value::String(verify) => parse_bool(verify),
        _ => None,
    });
    Ok(Connection {
        endpoint: parse_endpoint(text(["api_url", "url"]), &place, NAMES.endpoint)?,
        credentials: checked_keys(api_key, secret_key, &place, NAMES)?,
        verify_tls: verify,
        ca_file: None,
        source: place,
        names: NAMES,
    })
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret;

    use super::*;

    const SOON: Duration = Duration::from_secs(20);

    fn shell(script: &str) -> Vec<String> {
        ["sh", "-c", script].map(str::to_owned).to_vec()
    }

    #[tokio::test]
    async fn printed_json_gives_the_keys() {
        let script = r#"echo '{"api_key":"k","secretkey":"s","api_url":"http://127.0.0.1/client/api","verify_tls":true}'"#;
        let found = command(&shell(script), SOON).await.unwrap();
        assert_eq!(found.credentials.api_key.expose_secret(), "k");
        assert_eq!(found.credentials.secret_key.expose_secret(), "s");
        assert_eq!(found.endpoint.unwrap().as_str(), "http://127.0.0.1/client/api");
        assert_eq!(found.verify_tls, Some(true));
    }

    #[test]
    fn output_with_a_byte_order_mark_gives_the_keys() {
        let text = "\u{feff}{\"api_key\": \"k\",\r\n\"secret_key\": \"s\"}\r\n";
        for printed in [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
            assert_eq!(read(&printed, "cat".to_owned()).unwrap().credentials.secret_key.expose_secret(), "s");
        }
    }

    #[tokio::test]
    async fn what_a_program_prints_is_never_in_an_error() {
        for script in ["echo sesame", "echo sesame; exit 3", r#"echo '{"api_key":"sesame"}'"#] {
            let error = command(&shell(script), SOON).await.unwrap_err();
            assert!(!format!("{error} {error:?}").contains("sesame"), "{error:?}");
        }
    }

    #[tokio::test]
    async fn failed_and_missing_programs_are_different_errors() {
        assert!(matches!(command(&shell("exit 3"), SOON).await, Err(Error::Failed { .. })));
        let missing = ["/nonexistent/program".to_owned()];
        assert!(matches!(command(&missing, SOON).await, Err(Error::NotRun { .. })));
        assert!(matches!(command(&[], SOON).await, Err(Error::Missing { .. })));
    }

    #[tokio::test]
    async fn a_program_that_does_not_end_is_killed_in_time() {
        let error = command(&["sleep".to_owned(), "30".to_owned()], Duration::from_millis(100)).await;
        assert!(matches!(error, Err(Error::TooSlow { .. })));
    }
}
