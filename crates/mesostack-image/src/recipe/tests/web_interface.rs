//! The change to the web interface, tested with the known versions of the function.

use std::{fs, process::Command};

/// Script of the web interface that reads an agent's host name from `hostname`.
fn interface(hostname: &str) -> String {
    format!(
        "(function() {{\n  function agentURLPrefix(agent, withName) {{\n    var port = agent.pid.split(':')[1];\n    \
         var url = '//' + {hostname} + ':' + port;\n    if (withName) {{\n      url += '/' + agent.pid.split('@')[0];\n    \
         }}\n    return url;\n  }}\n  var own = '//' + agent.hostname + ':' + port;\n}})();\n"
    )
}

/// Script after the change, and the messages.
fn change(text: &str) -> (String, String) {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("app/controllers.js");
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(&file, text).unwrap();
    let body = include_str!("../scripts/web_interface.sh")
        .replace("/usr/share/mesos/webui", &directory.path().display().to_string());
    let script = super::script(&[], &[&body]);
    let output = Command::new("bash").args(["--noprofile", "--norc", "-c", &script]).output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "the build goes on: {said}");
    (fs::read_to_string(&file).unwrap(), said)
}

#[test]
fn agents_pages_are_asked_for_at_the_page_s_own_origin() {
    for hostname in ["agent.hostname", "agent.agent_info.hostname"] {
        let (changed, said) = change(&interface(hostname));
        assert_eq!(said, "");
        assert!(changed.contains("var url = '/agent/' + agent.pid"), "{changed}");
        assert!(
            changed.contains("var own = '//' + agent.hostname + ':' + port;"),
            "nothing else is changed: {changed}"
        );
        let function = changed
            .lines()
            .skip(1)
            .take_while(|line| !line.contains("var own"))
            .collect::<Vec<_>>()
            .join("\n");
        let call = "var agent = { pid: 'slave(1)@172.16.0.100:5051' };\n\
                    console.log(agentURLPrefix(agent, false) + ' ' + agentURLPrefix(agent, true));";
        let output =
            Command::new("node").args(["-e", &format!("{function}\n{call}")]).output().expect("node");
        let urls = String::from_utf8(output.stdout).unwrap();
        assert_eq!(urls.trim(), "/agent/172.16.0.100 /agent/172.16.0.100/slave(1)");
    }
}

#[test]
fn an_interface_of_another_shape_is_left_as_it_is_with_a_warning() {
    let other = "function address(agent) { return agent.url; }\n";
    let (changed, said) = change(other);
    assert_eq!(changed, other);
    assert!(said.starts_with(crate::recipe::WARNING) && said.contains("task logs"), "{said}");
}
