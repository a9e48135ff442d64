//! The log of changes: the gateways' requests that change something, and the changes of secrets.
//!
//! Each master has its own lines in its journal, and `upkeep/changes.py` copies them to ZooKeeper.

use jiff::Timestamp;
use mesos::zookeeper::SessionError;
use serde::Serialize;
use tokio::time::Instant;

use super::zookeeper_data::ZooKeeperData;
use crate::{
    data::{
        one_line::one_line,
        shell::{Script, quote},
        znodes::CHANGES_ROOT,
    },
    services::{
        gateway::change_log::{DRY_RUNS, MAX_LINE, OWN_IDENTIFIER, journal_matches},
        upkeep::copy_changes_script,
    },
    ssh::{endpoint::NodeEndpoint, error::Error, reach::SshNodes},
};

/// Largest number of lines that are read from a master.
const MAX_LINES: u32 = 100_000;

/// A request that was meant to change something in Marathon, in Mesos or among the secrets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct LoggedChange {
    pub time: Timestamp,
    /// Name of the login. A cluster without passwords has none.
    pub login: Option<String>,
    /// Name from `access.operators`, for a request of mesostack over SSH.
    pub operator: Option<String>,
    /// Address of the client, as the master sees it.
    pub client: String,
    /// `marathon`, `mesos` or `secrets`.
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
        // The copy in ZooKeeper has no more, and has to equal the journal's line.
        let line = line.chars().take(MAX_LINE).collect::<String>();
        let ["change", time, status, client, login, operator, service, created, method, path] =
            line.split(' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let text = |word: &str| (word != "-").then(|| one_line(word));
        let is_dry_run = DRY_RUNS.contains(&[method, path]);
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

    /// Sorts changes by their time, and keeps each change once. The end of a change replaces the line of its beginning.
    pub fn merge(mut changes: Vec<Self>) -> Vec<Self> {
        changes.sort_unstable();
        changes.dedup_by(|later, earlier| {
            let is_same = *later == Self { status: earlier.status.or(later.status), ..earlier.clone() };
            if is_same {
                earlier.status = later.status;
            }
            is_same
        });
        changes
    }
}

/// A change of secrets, as the log names it. It is logged before it begins and after it has ended, so a killed run leaves a line too.
#[derive(Clone, Debug)]
pub struct LoggedSecrets {
    pub time: Timestamp,
    /// `SET` or `REMOVE`.
    pub method: &'static str,
    /// The user and the name of each secret, as in `shop/password`.
    pub paths: Vec<String>,
    pub is_done: bool,
}

impl LoggedSecrets {
    fn lines(&self, operator: Option<&str>) -> String {
        let Self { time, method, paths, is_done } = self;
        let time = format!("{}.{:03}", time.as_second(), time.subsec_millisecond());
        let status = if *is_done { "200" } else { "-" };
        let operator = operator.unwrap_or("-");
        paths
            .iter()
            .map(|path| format!("change {time} {status} - - {operator} secrets - {method} {path}\n"))
            .collect()
    }
}

impl ZooKeeperData {
    /// Reads the changes that the masters have copied to ZooKeeper.
    ///
    /// # Errors
    /// The server refuses, or does not serve.
    pub async fn copied_changes(&self, deadline: Instant) -> Result<Vec<LoggedChange>, SessionError> {
        let mut session = self.server(&self.address).open(self.login.as_ref(), deadline).await?;
        let paths = session.children(&[CHANGES_ROOT.to_owned()]).await?;
        let nodes = session.data(&paths).await?;
        session.close().await;
        let text = nodes.iter().map(|(_, data)| String::from_utf8_lossy(data)).collect::<String>();
        Ok(text.lines().filter_map(LoggedChange::parse).collect())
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
        let script = Script::default().array("MATCHES", journal_matches()).variable("MAX_LINES", MAX_LINES);
        let script = script.text(include_str!("scripts/read-changes.sh")).into_text();
        let output = self.output_as_root(at, "reading the gateway's log", &script, deadline).await?;
        Ok(output.lines().filter_map(LoggedChange::parse).collect())
    }

    /// Reads the changes that ZooKeeper has, through a master.
    ///
    /// # Errors
    /// Fails if the master or its ZooKeeper does not answer by `deadline`.
    pub async fn copied_changes(
        &self,
        at: &NodeEndpoint,
        deadline: Instant,
    ) -> Result<Vec<LoggedChange>, Error> {
        let copied = self.zookeeper_data(at, deadline).await?.copied_changes(deadline).await;
        copied.map_err(|error| Error::zookeeper(at, error))
    }

    /// Adds a change of secrets to a master's log.
    ///
    /// # Errors
    /// Fails if the master does not answer by `deadline`.
    pub async fn add_to_change_log(
        &self,
        at: &NodeEndpoint,
        change: &LoggedSecrets,
        deadline: Instant,
    ) -> Result<(), Error> {
        let lines = quote(&change.lines(self.operator.as_deref())).to_string();
        let script =
            format!("printf %s {lines} | systemd-cat --identifier {OWN_IDENTIFIER} --priority notice");
        self.run_as_root(at, "logging the change", script, deadline).await
    }

    /// Copies a master's newest changes to ZooKeeper, which otherwise happens once a minute.
    pub(crate) async fn copy_changes(&self, at: &NodeEndpoint, deadline: Instant) -> Result<(), Error> {
        self.run_as_root(at, "copying the log of changes", copy_changes_script(), deadline).await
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
    fn a_change_of_secrets_is_listed_once_with_its_last_known_result() {
        let time = "2026-12-29T20:00:00.007Z".parse().unwrap();
        let results = |ends: &[bool]| {
            let change =
                |is_done| LoggedSecrets { time, method: "SET", paths: vec!["shop/key".to_owned()], is_done };
            let text = ends.iter().map(|is_done| change(*is_done).lines(Some("ada"))).collect::<String>();
            let merged = LoggedChange::merge(text.lines().filter_map(LoggedChange::parse).collect());
            assert!(merged.iter().all(|one| one.time == time && one.path == "shop/key"), "{merged:?}");
            merged.into_iter().map(|one| one.status).collect::<Vec<_>>()
        };
        assert_eq!(results(&[false, false]), [None]);
        assert_eq!(results(&[true, false, true, false]), [Some(200)]);
    }

    #[test]
    fn a_long_line_equals_its_copy() {
        let line = format!("change 1.000 200 a ci - marathon - PUT /v2/apps/{}", "a".repeat(MAX_LINE));
        let both = [line.as_str(), &line[..MAX_LINE]].map(|line| LoggedChange::parse(line).unwrap());
        assert_eq!(LoggedChange::merge(both.into()).len(), 1);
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
