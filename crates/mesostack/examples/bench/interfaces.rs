//! Requests to Mesos and Marathon at a cluster's public address, with its certificate authority and password.

use std::{
    io::{Read, Write},
    net::{IpAddr, SocketAddr, TcpStream},
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    pki_types::{CertificateDer, pem::PemObject},
};
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;

use crate::Outcome;

/// The time limit for a reply.
const TIMEOUT: Duration = Duration::from_secs(3);

/// A client of both interfaces.
pub(crate) struct Interfaces {
    address: IpAddr,
    tls: Arc<ClientConfig>,
    login: Mutex<SecretString>,
}

impl Interfaces {
    /// Creates a client from the output of `mesostack credentials --json`.
    pub(crate) fn new(address: IpAddr, credentials: &Value) -> Outcome<Self> {
        let authority = credentials["certificate"].as_str().ok_or("no certificate")?;
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(authority.as_bytes())?)?;
        let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let tls =
            tls.with_safe_default_protocol_versions()?.with_root_certificates(roots).with_no_client_auth();
        let interfaces = Self { address, tls: Arc::new(tls), login: Mutex::default() };
        interfaces.log_in(credentials);
        Ok(interfaces)
    }

    /// Uses the password of these credentials from now on.
    pub(crate) fn log_in(&self, credentials: &Value) {
        let pair =
            ["user", "password"].map(|field| credentials[field].as_str().unwrap_or_default()).join(":");
        *self.login.lock().unwrap_or_else(PoisonError::into_inner) = BASE64_STANDARD.encode(pair).into();
    }

    /// Sends a request, such as `GET /slaves`. Returns the reply if its status is a success.
    pub(crate) fn ask(&self, port: u16, request: &str, body: &str) -> Option<Value> {
        let server = SocketAddr::new(self.address, port);
        let stream = TcpStream::connect_timeout(&server, TIMEOUT).ok()?;
        stream.set_read_timeout(Some(TIMEOUT)).ok()?;
        let connection = ClientConnection::new(Arc::clone(&self.tls), self.address.into()).ok()?;
        let mut stream = StreamOwned::new(connection, stream);
        let request = format!(
            "{request} HTTP/1.0\r\nHost: {server}\r\nAuthorization: Basic {}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            self.login.lock().unwrap_or_else(PoisonError::into_inner).expose_secret(),
            body.len(),
        );
        stream.write_all(request.as_bytes()).ok()?;
        let mut reply = String::new();
        // The gateway may close without TLS' last message. An incomplete body is no JSON.
        let _ = stream.read_to_string(&mut reply);
        let (head, body) = reply.split_once("\r\n\r\n")?;
        serde_json::from_str(body)
            .ok()
            .filter(|_| head.split(' ').nth(1).is_some_and(|status| status.starts_with('2')))
    }
}
