//! Client of QEMU's monitor (QMP). Its socket is abstract, so it exists only in the machine's network namespace.

use std::io::{BufRead, BufReader, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::time::Duration;

use serde_json::{Value, json};

use crate::machines::error::{HostError, Result};
use crate::machines::namespace;

/// Name of the socket.
pub(super) const SOCKET: &str = "qemu-monitor";

/// Time limit for a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs a command without arguments in the QEMU of this network namespace.
pub(super) fn execute(namespace: &str, command: &str) -> Result<()> {
    let exchange = || {
        let stream = UnixStream::connect_addr(&SocketAddr::from_abstract_name(SOCKET)?)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        let mut lines = BufReader::new(&stream).lines();
        for command in ["qmp_capabilities", command] {
            (&stream).write_all(json!({ "execute": command }).to_string().as_bytes())?;
            // The greeting and events come between the replies.
            loop {
                let line = lines.next().ok_or(std::io::ErrorKind::UnexpectedEof)??;
                let message: Value = serde_json::from_str(&line)?;
                if let Some(error) = message.get("error") {
                    return Err(std::io::Error::other(error.to_string()));
                }
                if message.get("return").is_some() {
                    break;
                }
            }
        }
        Ok(())
    };
    namespace::inside(namespace, exchange)?
        .map_err(|error| HostError::Other(format!("QEMU did not run {command}: {error}")))
}
