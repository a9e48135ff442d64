//! Connections to daemons: directly over TCP, or in another way that the caller implements.

use std::io;

use async_trait::async_trait;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::BasicCredentials;

/// A byte stream to a daemon.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// Opens streams to daemons. An implementation needs no time limit: its future is dropped at the caller's deadline.
#[async_trait]
pub trait Connect: Send + Sync {
    /// Opens a new stream to `host` and `port`.
    async fn connect(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>>;

    /// Returns the credentials for the daemons behind this way, for clients that have none of their own.
    fn credentials(&self) -> Option<BasicCredentials> {
        None
    }

    /// Returns the name of the person who sends the requests, for the header `From`.
    fn sender(&self) -> Option<&str> {
        None
    }

    /// Looks for newer credentials after a daemon has refused these (status 401). Returns true if there are some: the request
    /// is then sent once more.
    async fn renew_credentials(&self, _refused: Option<&BasicCredentials>) -> bool {
        false
    }
}

/// Connects directly over TCP.
#[derive(Debug, Clone, Copy, Default)]
pub struct TcpConnect;

#[async_trait]
impl Connect for TcpConnect {
    async fn connect(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let stream = TcpStream::connect((host, port)).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }
}
