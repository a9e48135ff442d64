//! Commands for nodes in a simulated zone. They say so, and connect to nothing.

use std::{io::ErrorKind, net::TcpListener};

use devcloud::Limits;

use super::test_zone::TestZone;

/// Commands that need a node, with their arguments.
const COMMANDS: &[&[&str]] = &[
    &["status"],
    &["status", "--wait-healthy", "10m"],
    &["status", "--watch"],
    &["ssh", "master-1", "true"],
    &["logs", "master-1"],
    &["copy", "mesostack.toml", "agent-1:/tmp"],
    &["open", "mesos"],
    &["open", "agent-1:9100"],
    &["heal", "--yes"],
    &["heal", "--watch", "--yes"],
    &["upgrade", "--yes"],
    &["replace", "agent-1", "--yes"],
    &["apply", "--yes"],
    &["apply", "--secure", "--yes"],
    &["backup", "backup.tar.gz"],
    &["audit"],
    &["verify"],
];

#[test]
fn no_command_connects_to_a_simulated_machine() {
    let zone = TestZone::at(Limits::CLOUDSTACK, 26);
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    // The ports of the interfaces, of SSH on the master and of SSH on the agent.
    let listeners = [5050, 8080, 1222, 2222].map(|port| TcpListener::bind(("127.26.0.10", port)).unwrap());
    for listener in &listeners {
        listener.set_nonblocking(true).unwrap();
    }
    let check_silence = |command: &[&str]| {
        for listener in &listeners {
            let connection = listener.accept().map(drop).map_err(|error| error.kind());
            assert_eq!(connection, Err(ErrorKind::WouldBlock), "{command:?} has connected to {listener:?}");
        }
    };
    for command in COMMANDS {
        let (code, _, errors) = zone.run(&[*command, &["--deadline", "20s"]].concat());
        let errors = errors.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
        assert_eq!(code, 1, "{command:?}: {errors}");
        assert!(errors.contains("this zone's virtual machines are simulated"), "{command:?}: {errors}");
        check_silence(command);
    }
    let (_, output, _) = zone.run(&["doctor"]);
    assert!(output.contains("this zone's virtual machines are simulated"), "{output}");
    check_silence(&["doctor"]);
    // Removing an agent drains it first, which needs a master.
    let file = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    std::fs::write(zone.path("mesostack.toml"), file.replace("agents = 1", "agents = 0")).unwrap();
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    check_silence(&["apply"]);
    let (code, _, errors) = zone.run(&["destroy", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    check_silence(&["destroy"]);
}
