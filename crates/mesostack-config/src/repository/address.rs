//! The address of a store, in the forms that restic has for S3 and for SFTP.

use url::Url;

use super::Store;
use crate::{logs::is_host, public_keys};

pub(super) const EXAMPLES: &str = "write \"s3:https://s3.example.org/BUCKET\", \"sftp:USER@example.org:/FOLDER\" or \"sftp://USER@example.org:PORT//FOLDER\"";
/// The variables with the paths of the files for ssh.
pub(super) const PRIVATE_KEY: &str = "MESOSTACK_STORE_KEY";
const KNOWN_HOSTS: &str = "MESOSTACK_STORE_HOSTS";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Address {
    /// The text without a slash at its end.
    url: String,
    pub(super) host: String,
    pub(super) protocol: Protocol,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Protocol {
    S3,
    Sftp { user: String, port: u16 },
}

/// A fault of `repository.host_key`.
pub(super) struct Refusal {
    pub(super) message: String,
    pub(super) help: String,
}

impl Address {
    /// Parses an address. An error continues a sentence about the text.
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        let text = text.trim().trim_end_matches('/');
        if text.contains(|letter: char| !letter.is_ascii_graphic() || "?#%\\".contains(letter)) {
            return Err("can have only visible letters of ASCII, and none of ? # % \\");
        }
        let with_scheme = match text.split_once(':') {
            Some(("s3", rest)) if rest.starts_with("//") => {
                return Err("has to name the server before the bucket");
            }
            Some(("s3", rest)) if rest.starts_with("http://") || rest.starts_with("https://") => {
                rest.to_owned()
            }
            Some(("s3", rest)) => format!("https://{rest}"),
            Some(("sftp", rest)) if rest.starts_with("//") => text.to_owned(),
            Some(("sftp", rest)) => format!("sftp://{}", with_slash_before_folder(rest)?),
            _ => return Err("has to begin with s3: or sftp:"),
        };
        let url = Url::parse(&with_scheme).map_err(|_| "has no valid server or port")?;
        let host = url
            .host_str()
            .filter(|host| is_host(host))
            .ok_or("has no valid name or IPv4 address of a server")?;
        let is_s3 = url.scheme() != "sftp";
        if url.password().is_some() || is_s3 && !url.username().is_empty() {
            return Err("must not have a password: `repository.login` names the file with the login");
        }
        if url.path().trim_matches('/').is_empty() {
            return Err(if is_s3 { "lacks the bucket" } else { "lacks the folder" });
        }
        let user = url.username();
        let is_user = user.starts_with(|letter: char| letter != '-')
            && user.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter));
        let protocol = match is_s3 {
            true => Protocol::S3,
            false if is_user => Protocol::Sftp { user: user.to_owned(), port: url.port().unwrap_or(22) },
            false => return Err("needs a user of letters, digits, dots, hyphens and underscores"),
        };
        Ok(Self { url: text.to_owned(), host: host.to_owned(), protocol })
    }

    /// Returns the store without its login. ssh reads no settings of a node or of an operator, and accepts only the `host_key`.
    pub(super) fn store(&self, host_key: Option<&str>) -> Result<Store, Refusal> {
        let mut store = Store { url: self.url.clone(), ..Store::default() };
        let Protocol::Sftp { user, port } = &self.protocol else {
            let message = "`repository.host_key` is only for SFTP".to_owned();
            return if host_key.is_some() {
                Err(Refusal { message, help: "remove that key".to_owned() })
            } else {
                Ok(store)
            };
        };
        let host = &self.host;
        let refusal = |message| Refusal {
            message,
            help: format!(
                "`ssh-keyscan -t ed25519 -p {port} {host}` prints that key; compare it with the server's own"
            ),
        };
        let text = host_key.ok_or_else(|| refusal("[repository] needs `host_key` for SFTP".to_owned()))?;
        // A line of `ssh-keyscan` begins with the host.
        let words = text.split_whitespace().skip_while(|word| word.contains(host.as_str()));
        let keys = public_keys::parse(&Vec::from_iter(words).join(" "))
            .map_err(|reason| refusal(format!("`repository.host_key` {reason}")))?;
        store.files.insert(KNOWN_HOSTS, keys.iter().map(|key| format!("store {key}\n")).collect());
        store.options.push(format!(
            "--option=sftp.command=ssh -F none -o BatchMode=yes -o IdentitiesOnly=yes -o IdentityAgent=none \
             -o IdentityFile=${{{PRIVATE_KEY}}} -o UserKnownHostsFile=${{{KNOWN_HOSTS}}} -o GlobalKnownHostsFile=none \
             -o HostKeyAlias=store -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o ConnectTimeout=20 \
             -o ServerAliveInterval=15 -p {port} -l {user} {host} -s sftp"
        ));
        Ok(store)
    }
}

/// Turns `USER@HOST:FOLDER` into the end of a URL.
fn with_slash_before_folder(text: &str) -> Result<String, &'static str> {
    let (server, folder) = text.split_once(':').ok_or("lacks the folder")?;
    if folder.contains('@') && !server.contains('@') {
        return Err("must not have a password: `repository.login` names the file with the login");
    }
    // restic would take the port for the name of a folder.
    if folder.split(['/', ':']).next().is_some_and(|first| first.parse::<u16>().is_ok()) {
        return Err("can have a port only if it begins with sftp://");
    }
    Ok(format!("{server}/{folder}"))
}
