//! The reader of the gateway's log of the requests that change something.

use jiff::Timestamp;
use serde::Serialize;
use tokio::time::Instant;

use crate::{
    data::{gateway::TEAMS_PATH, one_line::one_line, shell::Script, unit::Unit},
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// Largest number of lines that are read from a master.
const MAX_LINES: u32 = 100_000;

/// A request that was meant to change something in Marathon or Mesos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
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
        let script = script.text(include_str!("scripts/read-changes.sh")).into_text();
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
