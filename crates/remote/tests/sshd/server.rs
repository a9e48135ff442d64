//! An sshd for one test. Dropping it ends the process and removes its files.

use std::{
    fs,
    net::TcpListener,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use remote::{HostKey, HostKeyPair, Target};
use secrecy::ExposeSecret;

pub(crate) struct Server {
    child: Child,
    directory: tempfile::TempDir,
    port: u16,
    host_key: HostKey,
}

impl Server {
    /// Starts a server that accepts these keys.
    pub(crate) fn start(authorized: &[String]) -> Self {
        Self::start_with(authorized, &[])
    }

    /// Starts a server with sshd's default limits. The other tests need higher ones.
    pub(crate) fn start_limited(authorized: &[String]) -> Self {
        Self::start_as(authorized, &[], "MaxStartups 10:30:100\nMaxSessions 10")
    }

    /// Starts a server with additional host keys, given as private key files.
    pub(crate) fn start_with(authorized: &[String], host_keys: &[&Path]) -> Self {
        Self::start_as(authorized, host_keys, "MaxStartups 100")
    }

    /// Returns a server that listens. Until then, Linux can give its port to another server, also to one of the same test.
    fn start_as(authorized: &[String], host_keys: &[&Path], limits: &str) -> Self {
        let mut servers = (0..5).map(|_| Self::spawn(authorized, host_keys, limits));
        servers.find(Self::gets_its_port).expect("a free port")
    }

    fn gets_its_port(&self) -> bool {
        let started = Instant::now();
        loop {
            match self.log() {
                log if log.contains("Server listening on") => return true,
                log if log.contains("Cannot bind any address") => return false,
                log => assert!(started.elapsed() < Duration::from_secs(60), "sshd does not start: {log}"),
            }
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn spawn(authorized: &[String], host_keys: &[&Path], limits: &str) -> Self {
        let program = ["/usr/sbin/sshd", "/usr/local/sbin/sshd"].into_iter().find(|p| Path::new(p).exists());
        let program = program.expect("sshd, of the package openssh-server");
        if is_root() {
            // sshd requires this directory when it runs as root.
            fs::create_dir_all("/run/sshd").unwrap();
        }
        let directory = tempfile::tempdir().unwrap();
        let own = HostKeyPair::generate();
        let key_file = directory.path().join("host_key");
        fs::write(&key_file, own.private_openssh.expose_secret()).unwrap();
        fs::set_permissions(&key_file, fs::Permissions::from_mode(0o600)).unwrap();
        let authorized_keys = directory.path().join("authorized_keys");
        fs::write(&authorized_keys, authorized.join("\n") + "\n").unwrap();
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        // With SHLVL, Debian's bash does not run the user's start-up files. They may take long and print lines.
        let mut settings = format!(
            "Port {port}\nListenAddress 127.0.0.1\nHostKey {}\nAuthorizedKeysFile {}\nPidFile none\nStrictModes no\n\
             UsePAM no\nSetEnv SHLVL=1\nPasswordAuthentication no\nPermitRootLogin yes\n{limits}\nLogLevel DEBUG1\n",
            key_file.display(),
            authorized_keys.display()
        );
        for key in host_keys {
            settings.push_str(&format!("HostKey {}\n", key.display()));
        }
        let settings_file = directory.path().join("sshd_config");
        fs::write(&settings_file, settings).unwrap();
        let child = Command::new(program)
            .args(["-D", "-f"])
            .arg(&settings_file)
            .arg("-E")
            .arg(directory.path().join("log"))
            .stdin(Stdio::null())
            .spawn()
            .unwrap();
        Self { child, directory, port, host_key: own.public }
    }

    pub(crate) fn target(&self) -> Target {
        Target {
            host: "127.0.0.1".to_owned(),
            port: self.port,
            user: user(),
            host_key: self.host_key.clone(),
        }
    }

    /// Ends the open connections, which would survive the listening server.
    pub(crate) fn end_connections(&self) {
        let children = format!("/proc/{0}/task/{0}/children", self.child.id());
        for pid in fs::read_to_string(children).unwrap().split_whitespace() {
            Command::new("kill").arg(pid).status().unwrap();
        }
    }

    /// Returns the detailed log.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.directory.path().join("log")).unwrap_or_default()
    }

    /// Directory for files of the test.
    pub(crate) fn scratch(&self) -> PathBuf {
        let path = self.directory.path().join("scratch");
        fs::create_dir_all(&path).unwrap();
        path
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn is_root() -> bool {
    user() == "root"
}

/// User that runs the tests. This sshd can only accept that user.
fn user() -> String {
    let output = Command::new("id").arg("-un").output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// Generates a key with ssh-keygen, to test the formats that it writes.
pub(crate) fn keygen(path: &Path, arguments: &[&str]) {
    let status = Command::new("ssh-keygen").args(["-q", "-f"]).arg(path).args(arguments).status().unwrap();
    assert!(status.success());
}
