//! The connections of a login, which go to the first of the cluster's addresses that answers.
//!
//! A login can have several names and addresses, and a name can have an address for each master. An address counts only after
//! the check of its certificate, so the new owner of a lost master's address never gets the password.

use std::{
    io::{self, ErrorKind},
    net::{IpAddr, SocketAddr},
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use async_trait::async_trait;
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use mesos::{BasicCredentials, Connect, Stream, TcpConnect};
use rustls::pki_types::ServerName;
use tokio::{net::lookup_host, time::sleep};
use tokio_rustls::TlsConnector;

/// The time for which an address is tried alone. A machine that is gone does not refuse a connection.
const HEAD_START: Duration = Duration::from_millis(500);

pub(super) struct ToGateways {
    hosts: Vec<String>,
    /// The index of the host that has answered last.
    preferred: AtomicUsize,
    tls: Option<TlsConnector>,
    credentials: BasicCredentials,
}

impl ToGateways {
    pub(super) fn new(
        hosts: Vec<String>,
        first: usize,
        tls: Option<TlsConnector>,
        credentials: BasicCredentials,
    ) -> Self {
        Self { hosts, preferred: AtomicUsize::new(first), tls, credentials }
    }

    async fn connect_to_host(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let addresses = lookup_host((host, port)).await?;
        first_success(addresses.map(|address| self.connect_to_address(host, address).boxed()).collect()).await
    }

    /// Connects to one of the hosts, but only at these addresses.
    pub(super) async fn connect_among(&self, addresses: &[IpAddr], port: u16) -> io::Result<Box<dyn Stream>> {
        let mut attempts = Vec::new();
        for host in &self.hosts {
            let found = lookup_host((host.as_str(), port)).await.into_iter().flatten();
            let common = found.filter(|address| addresses.contains(&address.ip()));
            attempts.extend(common.map(|address| self.connect_to_address(host, address).boxed()));
        }
        first_success(attempts).await
    }

    async fn connect_to_address(&self, host: &str, address: SocketAddr) -> io::Result<Box<dyn Stream>> {
        let stream = TcpConnect.connect(&address.ip().to_string(), address.port()).await?;
        let Some(tls) = &self.tls else { return Ok(stream) };
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Box::new(tls.connect(name, stream).await?))
    }
}

#[async_trait]
impl Connect for ToGateways {
    async fn connect(&self, _: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let in_order = self.hosts.iter().enumerate().cycle().skip(self.preferred.load(Ordering::Relaxed));
        let attempts = in_order.take(self.hosts.len()).map(|(index, host)| {
            let attempt = async move {
                let stream = self.connect_to_host(host, port).await?;
                self.preferred.store(index, Ordering::Relaxed);
                Ok(stream)
            };
            attempt.boxed()
        });
        first_success(attempts.collect()).await
    }

    fn credentials(&self) -> Option<BasicCredentials> {
        Some(self.credentials.clone())
    }
}

/// Starts each attempt after the one before has failed or has had its head start. If all fail, returns the error about a
/// certificate, or else the first error.
async fn first_success<T>(attempts: Vec<BoxFuture<'_, io::Result<T>>>) -> io::Result<T> {
    let mut waiting = attempts.into_iter();
    let mut running = FuturesUnordered::new();
    let mut errors = Vec::<io::Error>::new();
    loop {
        running.extend(waiting.next());
        tokio::select! {
            outcome = running.next() => match outcome {
                Some(Ok(connected)) => return Ok(connected),
                Some(Err(error)) => errors.push(error),
                None => break,
            },
            () = sleep(HEAD_START), if waiting.len() > 0 => {}
        }
    }
    let error = errors.into_iter().min_by_key(|error| error.kind() != ErrorKind::InvalidData);
    Err(error.unwrap_or_else(|| io::Error::other("the name has no address")))
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::time::Instant;

    use super::*;

    fn failing(kind: ErrorKind) -> BoxFuture<'static, io::Result<u8>> {
        ready(Err(kind.into())).boxed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_address_costs_its_head_start_and_a_failing_one_nothing() {
        let began = Instant::now();
        let attempts = vec![
            pending().boxed(),
            failing(ErrorKind::InvalidData),
            ready(Ok(3)).boxed(),
            ready(Ok(4)).boxed(),
        ];
        assert_eq!(first_success(attempts).await.unwrap(), 3);
        assert_eq!(began.elapsed(), HEAD_START);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_certificate_is_reported_before_a_refused_connection() {
        let attempts = vec![failing(ErrorKind::ConnectionRefused), failing(ErrorKind::InvalidData)];
        assert_eq!(first_success(attempts).await.unwrap_err().kind(), ErrorKind::InvalidData);
    }
}
