//! Principals and their secrets: the files that contain them, and the header of HTTP basic authentication.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use secrecy::{ExposeSecret, SecretString};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::flags::Flags;

/// A principal and its secret. `Debug` does not show the secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Credential {
    pub(crate) principal: String,
    #[serde(default, serialize_with = "write_secret", deserialize_with = "read_secret")]
    secret: SecretString,
}

/// The credentials that a daemon accepts.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Credentials {
    credentials: Vec<Credential>,
}

impl Credential {
    pub(crate) fn new(principal: &str, secret: String) -> Self {
        Self { principal: principal.to_owned(), secret: secret.into() }
    }

    /// Reads the file of the agent's flag `--credential`. It is an object with `principal` and `secret`, no list.
    pub(crate) fn of_agent(flags: &Flags) -> Result<Option<Self>, String> {
        read(flags, "credential", "credential")
    }

    /// Reads the header of HTTP basic authentication. The principal ends at the first colon.
    pub(crate) fn of_request(headers: &HeaderMap) -> Option<Self> {
        let encoded = headers.get(AUTHORIZATION)?.to_str().ok()?.strip_prefix("Basic ")?;
        let text = String::from_utf8(BASE64_STANDARD.decode(encoded.trim()).ok()?).ok()?;
        let (principal, secret) = text.split_once(':')?;
        Some(Self::new(principal, secret.to_owned()))
    }

    /// Returns true if Mesos can read the credential from a request. It refuses a secret with a colon.
    pub(crate) fn is_valid_over_http(&self) -> bool {
        !self.secret.expose_secret().contains(':')
    }

    /// Returns true if principal and secret are the same.
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.principal == other.principal && self.secret.expose_secret() == other.secret.expose_secret()
    }
}

impl Credentials {
    /// Reads the file of the flag `flag`: `{"credentials":[{"principal":…,"secret":…}]}`.
    pub(crate) fn of(flags: &Flags, flag: &str) -> Result<Option<Self>, String> {
        read(flags, flag, "credentials")
    }

    pub(crate) fn accept(&self, credential: &Credential) -> bool {
        self.credentials.iter().any(|known| known.is(credential))
    }
}

fn read<T: DeserializeOwned>(flags: &Flags, flag: &str, what: &str) -> Result<Option<T>, String> {
    let Some(file) = flags.get(flag) else { return Ok(None) };
    let file = file.strip_prefix("file://").unwrap_or(file);
    let text = std::fs::read(file)
        .map_err(|error| format!("Failed to read {what} file '{file}': {error} (see --{flag} flag)"))?;
    // The error of a wrong type would contain the value, which can be a secret.
    serde_json::from_slice(&text).map(Some).map_err(|error| {
        let reason = match error.classify() {
            serde_json::error::Category::Data => "Missing required fields, or fields of another type",
            _ => "The file is not JSON",
        };
        format!("Failed to parse {what}: {reason} at line {} (see --{flag} flag)", error.line())
    })
}

fn write_secret<S: Serializer>(secret: &SecretString, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(secret.expose_secret())
}

fn read_secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SecretString, D::Error> {
    String::deserialize(deserializer).map(SecretString::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn header(value: &str) -> HeaderMap {
        [(AUTHORIZATION, value.parse().unwrap())].into_iter().collect()
    }

    #[test]
    fn only_a_known_principal_with_its_own_secret_is_accepted() {
        let file =
            r#"{"credentials":[{"principal":"ops","secret":"a:b"},{"principal":"agent","secret":"c"}]}"#;
        let credentials: Credentials = serde_json::from_str(file).unwrap();
        let accepted = |text: &str| {
            let header = header(&format!("Basic {}", BASE64_STANDARD.encode(text)));
            Credential::of_request(&header).is_some_and(|credential| credentials.accept(&credential))
        };
        assert!(accepted("ops:a:b") && accepted("agent:c"));
        for text in ["ops:c", "ops:", "ops", "nobody:a:b", ":", ""] {
            assert!(!accepted(text), "{text}");
        }
        assert!(!format!("{credentials:?}").contains("a:b"));
    }

    proptest! {
        #[test]
        fn any_header_is_read_or_refused(value in "(Basic )?[ -~]{0,40}") {
            let _ = Credential::of_request(&header(&value));
        }
    }
}
