//! Access to the elected Mesos master.
//!
//! HAProxy finds the leader by `/metrics/snapshot`, since that page tells which master leads and adds no line to the
//! master's log.
//!
//! Masters advertise their guest addresses, so that frameworks inside the cluster can follow a redirect. For clients
//! outside, the gateway rewrites redirects, and a master's set-up changes the web interface so that it asks the address
//! of its own page.
//!
//! The gateway refuses frameworks that use libprocess. The master could not connect to such a framework, and would
//! still offer all resources to that framework.

use mesostack_config::{MESOS_PORT, Node};

use super::{agents, group_filter, guard::PortGuard, leader_backend, metrics};
use crate::data::ports::{GATEWAY_MESOS_PORT, MASTER_PORT};

/// Matches the metrics of an elected master whose registry log has a quorum. Without a quorum, a master
/// answers every request with empty lists. The expression needs the complete reply, or a long one, which
/// shows that the master knows frameworks. HAProxy then also reads the reply to its end, and does not reset
/// the connection.
const ELECTED: &str = r#"^(?=.*master\\?/elected"[ ]*:[ ]*1([.]0+)?[ ]*[,}])(.{50000}|(?!.*log\\?/recovered"[ ]*:[ ]*0).*}[[:space:]]*$)"#;

/// Frontend that refuses libprocess messages, which only Mesos' own daemons and old frameworks send. The
/// master could not connect to such a framework. It would offer all resources to it and wait for its reply
/// forever.
///
/// A scheduler sends its calls on a connection that is idle in between, so only the router's limit of 50 s closes that connection.
pub(super) fn frontend(guard: &PortGuard) -> String {
    format!(
        "frontend mesos\n{}\
         \x20   timeout http-keep-alive 5m\n\
         \x20   acl libprocess req.hdr(Libprocess-From) -m found\n\
         \x20   acl libprocess req.hdr(User-Agent) -m sub libprocess/\n\
         \x20   acl libprocess path,url_dec -m reg ^/+master/+mesos[.]\n\
         \x20   http-request return status 403 content-type text/plain string \"Frameworks that use libprocess cannot \
         register from outside the cluster. Use /api/v1/scheduler, or run the framework inside.\\n\" if libprocess\n\
         \x20   http-request set-var(txn.path) path\n\
         {}{}{}\
         \x20   default_backend elected-master\n",
        guard.bind("mesos", GATEWAY_MESOS_PORT),
        guard.with_teams(agents::session_rule)
            + &guard.with_logins(group_filter::rule)
            + &guard.with_hidden_variables(group_filter::mesos_variables_rule),
        agents::rules(),
        metrics::rules(),
    )
}

/// Backend with all masters. More than one counts as elected just after the gateway's start, before the first
/// checks, and briefly during a change of leader. A master that does not lead answers with 307. The leader
/// does that only at `/redirect`.
pub(super) fn backend(masters: &[Node], public_host: &str, guard: &PortGuard) -> String {
    let unknown = "content-type text/plain string \"No Mesos master leads at the moment. Ask again in a few seconds.\\n\" \
                   hdr Retry-After 2";
    let rules = format!(
        "\x20   http-check send meth GET uri /metrics/snapshot?timeout=2secs ver HTTP/1.1 hdr Host mesos{}\n\
         \x20   http-check expect rstring '{ELECTED}'\n\
         \x20   http-error status 503 {unknown}\n\
         \x20   http-request return status 503 {unknown} if {{ nbsrv gt 1 }}\n\
         \x20   http-response return status 503 {unknown} if {{ status 307 }} !{{ var(txn.path) -m end /redirect }}\n\
         \x20   http-response replace-header Location ^//[^/]*(.*) //{public_host}:{MESOS_PORT}\\1\n{}",
        guard.check_header("MASTER_AUTHORIZATION"),
        guard.master_authorization("MASTER_AUTHORIZATION"),
    );
    let servers = masters.iter().map(|master| (master.name(), format!("{}:{MASTER_PORT}", master.address)));
    leader_backend("elected-master", &rules, servers)
}
