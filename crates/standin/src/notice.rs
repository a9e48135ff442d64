//! All texts with which the stand-ins identify themselves, so that they are not taken for the real programs.

/// The replaced release of Mesos.
pub(crate) const MESOS_VERSION: &str = "1.11.0";
/// The replaced release of Marathon.
pub(crate) const MARATHON_VERSION: &str = "1.11.24";

/// The output of `--version`.
pub(crate) fn version(daemon: &str, version: &str) -> String {
    format!(
        "{daemon} {version} (mesostack stand-in {}, for rehearsals; not the real one)\n",
        env!("CARGO_PKG_VERSION")
    )
}

/// The build information in `/version` and `/state`.
pub(crate) fn build() -> serde_json::Value {
    serde_json::json!({
        "version": MESOS_VERSION,
        "build_date": "1970-01-01 00:00:00",
        "build_time": 0.0,
        "build_user": "mesostack-standin",
        "git_sha": "mesostack-standin",
        "git_tag": MESOS_VERSION,
    })
}

/// The first line of a log.
pub(crate) fn first_line(daemon: &str, version: &str) -> String {
    format!("This is mesostack's stand-in for {daemon} {version}: it runs commands, but no containers")
}

/// The page at `/`.
pub(crate) fn page(daemon: &str, version: &str, facts: &[(&str, String)]) -> String {
    let rows: String = facts
        .iter()
        .map(|(name, value)| format!("<tr><th align=left>{name}</th><td>{}</td></tr>\n", escape(value)))
        .collect();
    format!(
        "<!doctype html>\n<title>{daemon} (stand-in)</title>\n<h1>A stand-in for {daemon} {version}</h1>\n\
         <p>This is mesostack's stand-in, made for rehearsals. It is not {daemon}: elections, registrations and \
         tasks with a command are real. It runs no containers.</p>\n<table>\n{rows}</table>\n"
    )
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
