//! The words with which people see a step.
//!
//! Events, journals and saved plans have the step's name. A saved plan is compared by these names, so they stay as they are.

use mesostack_messages::events::Work;

/// Names that do not say what their step does, with their titles.
const TITLES: &[(&str, &str)] = &[
    ("look up", "look up the names in the file"),
    ("prepare network", "prepare the build's network"),
    ("reach build machine", "connect to the build machine"),
    ("deliver files", "copy files to the build machine"),
    ("prepare", "prepare the build machine"),
    ("find the daemons", "find the installed programs"),
    ("install units", "install systemd units"),
    ("check", "check the installation"),
    ("seal", "remove the build machine's keys and logs"),
    ("start a machine from the template", "start a test machine from the template"),
    ("reach the machine from the template", "connect to the test machine"),
    ("try the template", "check the test machine"),
    ("publish", "tag the template as an image"),
    ("clean up", "remove the build's resources"),
    ("await network", "wait until the network is ready"),
    ("write tags", "write the network's tags"),
    ("forget nodes", "remove the tags of former nodes"),
    ("disband the masters", "remove the masters' tags"),
    ("own the rules", "take over the firewall rules"),
    ("open egress", "allow outgoing connections"),
    ("everything written down", "prepare the start of the machines"),
    ("begin the registry", "initialize the masters' registry"),
    ("await health", "check the nodes' health"),
];

/// The same for names with one word that varies. A `*` stands for that word.
const PATTERNS: &[(&str, &str)] = &[
    ("raise *", "start zone *"),
    ("forward *", "forward port *"),
    ("remove forward *", "stop forwarding port *"),
    ("launch *", "deploy and start *"),
    ("discard *", "remove *"),
    ("let * leave", "take * out of service"),
    ("await *", "check the health of *"),
];

/// Returns the title of a step. For most steps, that is their name.
pub(super) fn title(work: &Work) -> String {
    let name = &*work.0;
    let fixed = TITLES.iter().find(|(known, _)| *known == name).map(|(_, title)| (*title).to_owned());
    let filled = |(pattern, title): &(&str, &str)| {
        let (before, after) = pattern.split_once('*')?;
        let word = name.strip_prefix(before)?.strip_suffix(after)?;
        (!word.contains(' ')).then(|| title.replace('*', word))
    };
    fixed.or_else(|| PATTERNS.iter().find_map(filled)).unwrap_or_else(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_says_what_a_step_does() {
        for (name, expected) in [
            ("raise demo", "start zone demo"),
            ("await health", "check the nodes' health"),
            ("await mesos-agent-2", "check the health of mesos-agent-2"),
            ("remove forward 2222", "stop forwarding port 2222"),
            ("let mesos-agent-2 leave", "take mesos-agent-2 out of service"),
            ("let the machine build itself", "let the machine build itself"),
            ("check the quorum without mesos-master-1", "check the quorum without mesos-master-1"),
        ] {
            assert_eq!(title(&Work::new(name)), expected);
        }
    }
}
