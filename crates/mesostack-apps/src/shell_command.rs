//! The remark about a command that a shell runs as its child.
//!
//! Mesos runs a `cmd` with `sh -c`. That shell ends at once at SIGTERM, and Mesos then kills the rest of the task, whatever its
//! grace period is.

use super::Definition;

/// Words of the shell that can stand before a command.
const KEYWORDS: [&str; 4] = ["then", "else", "do", "{"];

/// Returns a remark for each command of a routed application or pod that cannot finish its requests when it is stopped.
pub(super) fn remarks(definition: &Definition) -> Vec<String> {
    if !definition.has_route_labels() {
        return Vec::new();
    }
    let containers = definition.json["containers"].as_array().into_iter().flatten();
    let serving = containers.filter(|container| container["endpoints"][0].is_object());
    let shells = serving.map(|container| ("exec.command.shell", &container["exec"]["command"]["shell"]));
    let commands = shells.chain([("cmd", &definition.json["cmd"])]);
    let unfit = commands.filter(|(_, command)| command.as_str().is_some_and(|text| !handles_signals(text)));
    let effect = "running requests fail when a task stops";
    let advice = "write `exec` before the server's command";
    unfit.map(|(field, _)| format!("{effect}, since the shell of `{field}` ends at once: {advice}")).collect()
}

/// Returns true if a program takes the place of the shell, or if the shell has a trap.
fn handles_signals(command: &str) -> bool {
    command.split([';', '&', '|', '\n', ')']).any(|part| {
        let mut words =
            part.split_whitespace().skip_while(|word| KEYWORDS.contains(word) || word.contains('='));
        match (words.next(), words.next()) {
            // With only a redirection, `exec` starts no program.
            (Some("exec"), Some(program)) => !program.contains(['<', '>']),
            (first, _) => first == Some("trap"),
        }
    })
}

#[cfg(test)]
mod tests {
    use mesos::DefinitionKind::{self, App, Pod};
    use serde_json::{Value, json};

    use super::*;

    fn count(kind: DefinitionKind, mut json: Value, group: Option<&str>) -> usize {
        json["labels"] = group.map_or(json!({}), |group| json!({ "HAPROXY_GROUP": group }));
        remarks(&Definition { kind, id: "/web".to_owned(), json }).len()
    }

    #[test]
    fn a_routed_command_needs_the_shells_own_exec_or_a_trap() {
        for (command, expected) in [
            ("python3 app.py", 1),
            ("bundle exec rails server", 1),
            ("exec 2>&1; python3 app.py", 1),
            ("exec > log; python3 app.py", 1),
            ("sh -c 'exec python3 app.py'", 1),
            ("exec python3 app.py 2>&1", 0),
            ("cd site && PORT=$PORT0 exec python3 app.py", 0),
            ("./prepare\nexec ./server", 0),
            ("if true; then exec ./server; fi", 0),
            ("trap 'wait $!' TERM; ./server & wait", 0),
        ] {
            assert_eq!(count(App, json!({ "cmd": command }), Some("external")), expected, "{command}");
        }
        assert_eq!(count(App, json!({ "cmd": "python3 app.py" }), None), 0);
        assert_eq!(count(App, json!({ "args": ["python3", "app.py"] }), Some("external")), 0);
    }

    #[test]
    fn only_the_containers_of_a_pod_that_have_endpoints_count() {
        let exec = json!({ "command": { "shell": "python3 app.py" } });
        let containers = json!([{ "exec": exec }, { "exec": exec, "endpoints": [{ "name": "http" }] }]);
        assert_eq!(count(Pod, json!({ "containers": containers }), Some("external")), 1);
    }
}
