//! A connection to a server. Each record on the connection follows its length.

use std::{io, time::Duration};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::record::{Reader, Writer};
use crate::{Reply, Request};

/// A session as a server has granted it. The default value asks for a new session.
#[derive(Default)]
pub struct SessionInfo {
    pub id: i64,
    /// Time without a request after which the server ends the session. Zero means that the session has expired.
    pub timeout: Duration,
    password: Option<Vec<u8>>,
}

impl SessionInfo {
    fn parse(record: &[u8]) -> Option<Self> {
        let mut reader = Reader(record);
        let _protocol_version = reader.int()?;
        let timeout = Duration::from_millis(u64::try_from(reader.int()?).unwrap_or(0));
        Some(Self { timeout, id: reader.long()?, password: Some(reader.buffer()?.to_vec()) })
    }
}

/// A connection to a server. The methods return `None` for a malformed reply.
pub struct Connection<S> {
    stream: S,
    max_record: usize,
    received: Vec<u8>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Connection<S> {
    /// Creates a connection on which a reply of more than `max_record` bytes is [`io::ErrorKind::InvalidData`].
    pub fn new(stream: S, max_record: usize) -> Self {
        Self { stream, max_record, received: Vec::new() }
    }

    /// Opens or continues a session. This has to be the first call.
    pub async fn open(
        &mut self,
        session: &SessionInfo,
        timeout: Duration,
        last_transaction: i64,
    ) -> io::Result<Option<SessionInfo>> {
        let milliseconds = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let password = session.password.as_deref().unwrap_or(&[0; 16]);
        // The first field is the protocol's version. The last field refuses a read-only server.
        let record = Writer::default().int(0).long(last_transaction).int(milliseconds).long(session.id);
        self.write(Writer::default().buffer(&record.buffer(password).boolean(false).0)).await?;
        Ok(SessionInfo::parse(&self.read().await?))
    }

    /// Sends requests in one write. The server answers in the order of the requests.
    pub async fn send(&mut self, requests: &[Request]) -> io::Result<()> {
        let frames = requests.iter().fold(Writer::default(), |all, request| all.buffer(&request.record()));
        self.write(frames).await
    }

    /// Receives a reply. If the call is cancelled, no byte is lost.
    pub async fn receive(&mut self) -> io::Result<Option<Reply>> {
        Ok(Reply::parse(&self.read().await?))
    }

    async fn write(&mut self, frames: Writer) -> io::Result<()> {
        self.stream.write_all(&frames.0).await?;
        self.stream.flush().await
    }

    async fn read(&mut self) -> io::Result<Vec<u8>> {
        loop {
            if let Some(length) = Reader(&self.received).int() {
                let length = usize::try_from(length).ok().filter(|length| *length <= self.max_record);
                let end = 4 + length.ok_or(io::ErrorKind::InvalidData)?;
                if let Some(record) = self.received.get(4..end).map(<[u8]>::to_vec) {
                    self.received.drain(..end);
                    return Ok(record);
                }
            }
            if self.stream.read_buf(&mut self.received).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}
