//! The complete `/etc/hosts`: every master with its full and short name, and the node itself.
//!
//! Distributions map the node's own name to 127.0.1.1, which Mesos and Marathon would then advertise. Other
//! agents are omitted, so that a new agent does not change the configuration of existing nodes.
//!
//! Substitute agents follow, since the virtual router does not resolve their host names. No digest covers their lines.

use std::net::Ipv4Addr;

use super::{Configuration, File, Script, ports};
use crate::config::{Node, Spec};

pub(super) const PATH: &str = "/etc/hosts";
/// End of a substitute's line.
const SUBSTITUTE_COMMENT: &str = "# substitute";

pub(super) fn file(spec: &Spec, masters: &[Node], own: &Node) -> File {
    let mut text = "# Written by mesostack\n\
                    127.0.0.1 localhost\n\
                    ::1 localhost ip6-localhost ip6-loopback\n\
                    ff02::1 ip6-allnodes\n\
                    ff02::2 ip6-allrouters\n\n"
        .to_owned();
    let itself = (!masters.contains(own)).then_some(own);
    for node in masters.iter().chain(itself) {
        text.push_str(&format!("{} {} {}\n", node.address, ports::host_name(spec, node), node.name()));
    }
    File::public(PATH, text, &[])
}

/// Returns the line for a substitute agent.
pub(crate) fn substitute_line(host_name: &str, address: Ipv4Addr) -> String {
    format!("{address} {host_name} {SUBSTITUTE_COMMENT}\n")
}

/// Script that replaces the substitutes' lines in a file.
pub(super) fn substitutes_script(path: &str, lines: &str) -> String {
    Script::default()
        .variables(&[("HOSTS_FILE", path), ("COMMENT", SUBSTITUTE_COMMENT), ("LINES_OF_SUBSTITUTES", lines)])
        .text(include_str!("scripts/write-substitutes.sh"))
        .into_text()
}

impl Configuration {
    /// Appends the substitutes' lines. The digest stays.
    pub(crate) fn add_substitutes(&mut self, lines: &str) {
        if let Some(file) = self.files.iter_mut().find(|file| file.path == PATH) {
            file.contents.push_str(lines);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, process::Command};

    use super::*;

    #[test]
    fn the_script_replaces_only_the_lines_of_substitutes() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let (path, others) =
            (file.path().to_str().expect("text"), "# Written by mesostack\n\n::1 localhost\n");
        fs::write(path, others).expect("written");
        let line = |name, last| substitute_line(name, Ipv4Addr::new(172, 16, 0, last));
        for lines in [line("a", 20) + &line("b", 21), line("a", 22), String::new()] {
            let status = Command::new("bash").args(["-c", &substitutes_script(path, &lines)]).status();
            assert!(status.expect("bash").success());
            assert_eq!(fs::read_to_string(path).expect("read"), format!("{others}{lines}"));
        }
    }
}
