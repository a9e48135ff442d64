//! The rules that write the gateway's log of the requests that change something. `actions/change_log.rs` reads that log.

use crate::data::{gateway::TEAMS_PATH, unit::Unit};

/// Methods and paths of the requests that only check a definition.
pub(crate) const DRY_RUNS: [[&str; 2]; 2] = [["POST", TEAMS_PATH], ["PUT", "/v2/groups?dryRun=true"]];

/// Number of the characters of a line that count. The last word of a line is the path.
pub(crate) const MAX_LINE: usize = 400;

/// Name in the journal of the lines that mesostack itself adds to the log.
pub(crate) const OWN_IDENTIFIER: &str = "mesostack-change";

/// Returns the arguments with which `journalctl` selects the gateway's lines, and the lines that root has added.
pub(crate) fn journal_matches() -> [String; 4] {
    [
        format!("_SYSTEMD_UNIT={}", Unit::Gateway.name()),
        "+".to_owned(),
        "_UID=0".to_owned(),
        format!("SYSLOG_IDENTIFIER={OWN_IDENTIFIER}"),
    ]
}

/// Returns the rules of a frontend. They follow the check of the password, so that strangers cannot write into the log.
///
/// The calls of schedulers are left out, since a scheduler sends several each second. `not_judged` leaves out the second pass of a
/// request through the gateway. mesostack names the operator in the header `From`, since all operators have the same login.
pub(super) fn rules(checks_password: bool, not_judged: &str) -> String {
    let login = match checks_password {
        true => {
            "    http-request set-var(txn.login) http_auth_user\n\
             \x20   http-request set-var(txn.operator) req.fhdr(From,1) if { var(txn.login) -m reg '^operator-[0-9]+$' } \
             { req.fhdr(From,1) -m reg '^[A-Za-z0-9._@-]{1,40}$' }\n"
        }
        false => "",
    };
    format!(
        "{login}\
         \x20   acl changes method POST PUT PATCH DELETE\n\
         \x20   acl changes path,url_dec -m sub /logging/toggle\n\
         \x20   http-request set-log-level notice if changes !{{ path /api/v1/scheduler /master/api/v1/scheduler }}{not_judged}\n\
         \x20   http-response set-var(txn.created) res.hdr(Location),field(4,/,0) if {{ status 201 }}\n\
         \x20   log-format \"change %Ts.%ms %ST %ci %[var(txn.login)] %[var(txn.operator)] %f %[var(txn.created)] %HM %HU\"\n"
    )
}
