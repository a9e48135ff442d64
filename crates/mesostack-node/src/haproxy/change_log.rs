//! The gateway's log of the requests that change something: the rules that write it, and its reader.

use jiff::Timestamp;
use serde::Serialize;
use tokio::time::Instant;

use crate::{Error, NodeEndpoint, Script, SshNodes, Unit, one_line, teams::TEAMS_PATH};

/// Largest number of lines that are read from a master.
const MAX_LINES: u32 = 100_000;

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

/// A request that was meant to change something in Marathon or Mesos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LoggedChange {
    pub time: Timestamp,
    /// Name of the login. A cluster without passwords has none.
    pub login: Option<String>,
    /// Name from `access.operators`, for a request of mesostack over SSH.
    pub operator: Option<String>,
    /// Address of the client, as the master sees it.
    pub client: String,
    /// `marathon` or `mesos`.
    pub service: String,
    pub method: String,
    pub path: String,
    /// The id of the application, pod or group that the request has created.
    pub created: Option<String>,
    /// The status of the reply. It is `None` if the client has not waited for the reply.
    pub status: Option<u16>,
}

impl LoggedChange {
    /// Parses a line of the log. Returns `None` for a dry run and for an invalid definition, which change nothing.
    fn parse(line: &str) -> Option<Self> {
        let ["change", time, status, client, login, operator, service, created, method, path] =
            line.split(' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let text = |word: &str| (word != "-").then(|| one_line(word));
        let is_dry_run = path == TEAMS_PATH
            || path.strip_prefix("/v2/groups").is_some_and(|rest| rest == "?dryRun=true") && method == "PUT";
        (!is_dry_run && !matches!(status, "400" | "422")).then_some(Self {
            time: Timestamp::from_millisecond(time.replace('.', "").parse().ok()?).ok()?,
            login: text(login),
            operator: text(operator),
            client: one_line(client),
            service: one_line(service),
            method: one_line(method),
            path: path.replace(char::is_control, "?"),
            created: text(created).map(|id| format!("/{id}")),
            status: status.parse().ok(),
        })
    }
}

impl SshNodes {
    /// Reads the changes that the journal of a master has, the oldest first.
    ///
    /// # Errors
    /// Fails if the master does not answer by `deadline`.
    pub async fn logged_changes(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Vec<LoggedChange>, Error> {
        let script =
            Script::default().variable("UNIT", Unit::Gateway.name()).variable("MAX_LINES", MAX_LINES);
        let script = script.text(include_str!("../scripts/read-changes.sh")).into_text();
        let output = self.output_as_root(at, "reading the gateway's log", &script, deadline).await?;
        Ok(output.lines().filter_map(LoggedChange::parse).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_who_has_changed_what() {
        let line = "change 1798574400.007 201 198.18.0.1 operator-2 ada marathon shop/web POST /v2/apps";
        assert_eq!(
            serde_json::json!(LoggedChange::parse(line)),
            serde_json::json!({
                "time": "2026-12-29T20:00:00.007Z", "login": "operator-2", "operator": "ada", "client": "198.18.0.1",
                "service": "marathon", "method": "POST", "path": "/v2/apps", "created": "/shop/web", "status": 201,
            })
        );
    }

    #[test]
    fn only_the_checks_before_a_deployment_are_left_out() {
        let is_shown = |status, path| {
            LoggedChange::parse(&format!("change 1.000 {status} a ci - marathon - PUT {path}")).is_some()
        };
        assert!(!is_shown(422, "/v2/apps") && !is_shown(200, "/v2/groups?dryRun=true"));
        assert!(
            is_shown(403, "/v2/apps") && is_shown(-1, "/v2/apps") && is_shown(200, "/v2/apps/a?dryRun=true")
        );
    }
}
