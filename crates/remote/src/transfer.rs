//! Transfer of one large file as root. The memory does not grow with the file.

use std::{io, path::Path};

use russh::ChannelMsg;
use tokio::{
    fs::File,
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::Instant,
};

use crate::{Command, Session, command::shell_quote};

const DOING: &str = "transfer a file";

impl Session {
    /// Copies a local file into an existing folder of the machine. A failed transfer can leave a part of the file.
    ///
    /// # Errors
    /// A file cannot be read or written, the connection ends, or the deadline passes.
    pub async fn upload(&self, from: &Path, to: &str, deadline: Instant) -> io::Result<()> {
        self.pipe(format!("cat >{}", shell_quote(to)), File::open(from).await?, tokio::io::sink(), deadline)
            .await
    }

    /// Copies a file of the machine to this computer. A failed transfer can leave a part of the file.
    ///
    /// # Errors
    /// See [`Session::upload`].
    pub async fn download(&self, from: &str, to: &Path, deadline: Instant) -> io::Result<()> {
        self.pipe(
            format!("cat <{}", shell_quote(from)),
            tokio::io::empty(),
            File::create(to).await?,
            deadline,
        )
        .await
    }

    async fn pipe(
        &self,
        script: String,
        input: impl AsyncRead + Unpin,
        mut output: impl AsyncWrite + Unpin,
        deadline: Instant,
    ) -> io::Result<()> {
        let command = Command::new(script).as_root();
        let transfer = async {
            let _place = self.commands().acquire().await;
            let line = command.line(&self.target().user, deadline.saturating_duration_since(Instant::now()));
            let (mut reader, writer) = self.execute(&line, DOING).await.map_err(io::Error::other)?;
            let send = async {
                let mut input = io::Cursor::new(command.input()).chain(input);
                let mut part = vec![0; 1 << 18];
                // If the command ends early, its own message has the cause.
                while let length @ 1.. = input.read(&mut part).await?
                    && writer.half.data_bytes(part[..length].to_vec()).await.is_ok()
                {}
                writer.half.eof().await.ok();
                std::future::pending().await
            };
            let receive = async {
                let mut has_succeeded = false;
                let mut errors = Vec::new();
                while let Some(message) = reader.wait().await {
                    match message {
                        ChannelMsg::Data { data } => output.write_all(&data).await?,
                        ChannelMsg::ExtendedData { data, .. } => errors.extend_from_slice(&data),
                        ChannelMsg::ExitStatus { exit_status } => has_succeeded = exit_status == 0,
                        ChannelMsg::Failure | ChannelMsg::Close => break,
                        _ => {}
                    }
                }
                match String::from_utf8_lossy(&errors).trim() {
                    _ if has_succeeded => output.flush().await,
                    "" => Err(io::Error::other(format!("the connection to {} has ended", self.target()))),
                    said => Err(io::Error::other(said.to_owned())),
                }
            };
            tokio::select! {
                received = receive => received?,
                failed = send => return failed,
            }
            writer.done();
            Ok(())
        };
        tokio::time::timeout_at(deadline, transfer).await?
    }
}
