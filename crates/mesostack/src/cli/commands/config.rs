//! `mesostack config`: shows every setting, its value and where it is from.

use std::{fmt::Write, time::Duration};

use cloudstack::Proxy;
use mesostack_config::{Document, Setting, looks_like_secret, without_passwords};
use mesostack_node::replaced_flags;
use serde::Serialize;

use crate::cli::{
    cloud::connection::{ConnectionSettings, Unused},
    run::Run,
    terminal::table::table,
    usage::{environment, exit::Exit},
};

/// Time limit for a program that prints the API keys.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Serialize)]
struct Answer {
    settings: Vec<Row>,
    /// Settings that are there and have no effect, because others win over them.
    unused: Vec<Unused>,
    /// Reason why the keys or the address are missing.
    problem: Option<String>,
    /// Flags of the file that replace settings of mesostack.
    remarks: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Row {
    name: String,
    /// The value. Secrets and settings without a value have none.
    value: Option<String>,
    /// True if there is a value that is not shown.
    secret: bool,
    source: String,
}

pub(super) async fn config(run: &Run) -> miette::Result<Exit> {
    let document = run.read_file()?;
    let connection = run.within(TIMEOUT, async { Ok(ConnectionSettings::find(&document).await) }).await?;
    let mut settings = file_settings(&document);
    let mut unused = Vec::new();
    let mut problem = None;
    match connection {
        Ok(connection) => {
            settings = with_connection(settings, &connection);
            unused = connection.unused;
        }
        Err(error) => problem = Some(messages(&error)),
    }
    settings.extend(variables());
    let answer = Answer { settings, unused, problem, remarks: replaced_flags(&document.spec) };
    run.print_answer(&answer, || text(&answer))?;
    Ok(Exit::Done)
}

impl Row {
    fn new(name: &str, value: impl ToString, source: impl Into<String>) -> Self {
        Self { name: name.to_owned(), value: Some(value.to_string()), secret: false, source: source.into() }
    }
}

/// Returns the settings of the file. Paths are those that are used.
fn file_settings(document: &Document) -> Vec<Row> {
    let spec = &document.spec;
    let file = document.source.name();
    let row = |setting: Setting| {
        let value = match setting.name.as_str() {
            // Flags of the file can take their place.
            "security.authentication" => Some(spec.security.measures.authentication.to_string()),
            "tasks.user" => spec.tasks.as_ref().map(|tasks| tasks.user.clone()),
            "tasks.role" => spec.tasks.as_ref().map(|tasks| tasks.role.clone()),
            "access.private_key" => Some(spec.access.private_key.display().to_string()),
            "cloud.ca_file" => spec.cloud.ca_file.as_ref().map(|path| path.display().to_string()),
            _ => setting.value,
        };
        let source = setting.line.map_or_else(|| "default".to_owned(), |line| format!("{file}:{line}"));
        Row { name: setting.name, value, secret: setting.is_secret, source }
    };
    document.source.settings().into_iter().map(row).collect()
}

/// Replaces the settings of the connection by those that are used, and adds the keys and the proxy.
fn with_connection(settings: Vec<Row>, connection: &ConnectionSettings) -> Vec<Row> {
    let ConnectionSettings { endpoint, credentials, verify_tls, ca_file, .. } = connection;
    let mut used = vec![
        Row::new("cloud.api_url", without_passwords(endpoint.value.as_str()), &endpoint.source),
        Row { name: "API keys".to_owned(), value: None, secret: true, source: credentials.source.clone() },
        Row::new("cloud.verify_tls", verify_tls.value, &verify_tls.source),
    ];
    used.extend(ca_file.iter().map(|file| Row::new("cloud.ca_file", file.value.display(), &file.source)));
    used.push(match Proxy::of_environment(&endpoint.value) {
        Ok(Some(proxy)) => Row::new("proxy", proxy.address(), format!("variable {}", proxy.variable)),
        Ok(None) => {
            Row { name: "proxy".to_owned(), value: None, secret: false, source: "default".to_owned() }
        }
        Err(error) => Row::new("proxy", error, "environment"),
    });
    let others = settings.into_iter().filter(|row| !used.iter().any(|used| used.name == row.name));
    let others = others.collect::<Vec<_>>();
    used.into_iter().chain(others).collect()
}

/// Lists the other environment variables that are set.
fn variables() -> Vec<Row> {
    let names = environment::ALL.iter().map(|variable| variable.name);
    let others = names.filter(|name| !environment::CONNECTION.contains(name));
    let rows = others.filter_map(|name| Some(Row::new(name, environment::value(name)?, "environment")));
    let hide = |row: Row| {
        let is_secret =
            row.name == environment::PASSWORD.name || row.value.as_deref().is_some_and(looks_like_secret);
        if is_secret { Row { value: None, secret: true, ..row } } else { row }
    };
    rows.map(hide).collect()
}

/// Returns an error with its causes, or with its problems, in one line.
pub(super) fn messages(error: &miette::Report) -> String {
    let related =
        error.related().into_iter().flatten().map(|problem| problem.to_string()).collect::<Vec<_>>();
    if !related.is_empty() {
        return related.join("; ");
    }
    let mut text = String::new();
    for cause in error.chain().map(|cause| cause.to_string()).filter(|cause| !cause.is_empty()) {
        if !text.contains(&cause) {
            let separator = if text.is_empty() { "" } else { ": " };
            let _ = write!(text, "{separator}{cause}");
        }
    }
    text
}

fn text(answer: &Answer) -> String {
    let shown = |value: &Option<String>, secret: bool| match value {
        Some(value) => value.clone(),
        None if secret => "(set, not shown)".to_owned(),
        None => "-".to_owned(),
    };
    let row = |row: &Row| [row.name.clone(), shown(&row.value, row.secret), row.source.clone()];
    let rows = answer.settings.iter().map(row).collect::<Vec<_>>();
    let mut text = table(["SETTING", "VALUE", "FROM"], &rows);
    if !answer.unused.is_empty() {
        text.push_str("\n\nSet, but without effect:\n");
        for unused in &answer.unused {
            let _ = writeln!(text, "  {}  {}", unused.name, shown(&unused.value, true));
        }
    }
    for problem in answer.remarks.iter().chain(&answer.problem) {
        let _ = write!(text, "\n\n! {problem}");
    }
    text
}
