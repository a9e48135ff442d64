//! A file server on loopback. It serves as package archive and as container registry.
//!
//! A file that begins with `HTTP/` is the whole reply. A request with `Authorization: Bearer …` gets the file `PATH for Bearer …`.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::Duration,
};

/// Serves the files below a directory until it is dropped.
pub(crate) struct Server {
    address: SocketAddr,
    ended: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Server {
    pub(crate) fn of(root: &Path) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let ended = Arc::new(AtomicBool::new(false));
        let root = root.to_owned();
        let over = ended.clone();
        let thread = std::thread::spawn(move || {
            for connection in listener.incoming() {
                if over.load(Ordering::Relaxed) {
                    return;
                }
                // A client that disconnects early is no error of the server.
                let _ = connection.and_then(|connection| answer(&connection, &root));
            }
        });
        Self { address, ended, thread: Some(thread) }
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Relaxed);
        // The thread is waiting for a connection.
        let _ = TcpStream::connect(self.address);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn answer(connection: &TcpStream, root: &Path) -> std::io::Result<()> {
    // A client on a busy host sends its request late.
    connection.set_read_timeout(Some(Duration::from_secs(30)))?;
    connection.peek(&mut [0])?;
    // A client that tries TLS first gets a plain answer soon, and then tries without TLS.
    connection.set_read_timeout(Some(Duration::from_millis(500)))?;
    let mut lines = BufReader::new(connection).lines().map_while(Result::ok);
    let request = lines.next().unwrap_or_default();
    let headers: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let token = headers.iter().find_map(|line| line.strip_prefix("authorization: Bearer "));
    let token = token.map(|token| format!(" for Bearer {token}")).unwrap_or_default();
    let mut words = request.split(' ');
    let method = words.next().unwrap_or_default();
    let path = words.next().unwrap_or_default();
    let (status, body) = match std::fs::read(file(root, &format!("{path}{token}"))) {
        Ok(reply) if reply.starts_with(b"HTTP/") => return (&mut &*connection).write_all(&reply),
        Ok(body) => ("200 OK", body),
        // A registry identifies itself by this path.
        Err(_) if path == "/v2/" => ("200 OK", b"{}".to_vec()),
        Err(_) => ("404 Not Found", Vec::new()),
    };
    let kind = if path.contains("/manifests/") {
        "application/vnd.oci.image.manifest.v1+json"
    } else {
        "application/octet-stream"
    };
    let length = body.len();
    let mut reply = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n"
    )
    .into_bytes();
    if method != "HEAD" {
        reply.extend(body);
    }
    (&mut &*connection).write_all(&reply)
}

fn file(root: &Path, path: &str) -> PathBuf {
    root.join(path.trim_start_matches('/'))
}
