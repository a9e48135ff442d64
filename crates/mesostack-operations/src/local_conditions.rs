//! The unsafe conditions that the cloud does not show: those of the API's address, and of the operators' keys.

use cloudstack::{Client, is_loopback};
use mesostack_cluster::{Desired, planner::LocalConditions};
use url::Url;

use crate::backup_keys;

/// Returns true if calls to this API leave the computer without TLS.
pub fn lacks_tls(api: &Url) -> bool {
    api.scheme() == "http" && !is_loopback(api)
}

pub fn local_conditions(client: &Client, desired: &Desired) -> LocalConditions {
    LocalConditions {
        api_lacks_tls: lacks_tls(client.endpoint()),
        lacks_key_for_backups: backup_keys::own_cannot_decrypt(desired),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_http_to_another_computer_lacks_tls() {
        let lacks = |host: &str| lacks_tls(&format!("{host}/client/api").parse().unwrap());
        for host in ["http://cloud.example.org", "HTTP://10.0.0.1:8080", "http://localhost.example.org"] {
            assert!(lacks(host), "{host}");
        }
        for host in ["https://10.0.0.1", "http://127.0.0.2:8080", "http://LOCALHOST.", "http://[::1]"] {
            assert!(!lacks(host), "{host}");
        }
    }
}
