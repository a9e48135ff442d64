//! The gateway's part in the ingress.

use crate::node::ingress::{LEADERS_PORT, STATUS_PORT};

/// Frontend with HAProxy's statistics, from which the follower learns the leaders. So it needs no password.
pub(super) fn frontend() -> String {
    format!("frontend leaders\n    bind 127.0.0.1:{LEADERS_PORT}\n    stats uri /\n    stats show-legends\n")
}

/// Line that adds the follower to the services of `metrics.lua`.
pub(super) fn metrics() -> String {
    format!("\nservices.ingress = page({STATUS_PORT}, \"/metrics\")\n")
}
