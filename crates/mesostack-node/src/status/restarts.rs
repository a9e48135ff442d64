//! Services that keep exiting. systemd starts such a service again at once, so the service answers most of the time.
//!
//! A node prints these lines. Ages are in seconds:
//!
//! | line | meaning |
//! | --- | --- |
//! | `changed AGE` | the end of the node's last set-up, or the last restore |
//! | `deleted AGE` | the end of a master's last large deletion of Marathon's versions |
//! | `started UNIT AGE` | the last start of a unit |
//! | `exited UNIT AGE` | an exit after which systemd has restarted the unit, the oldest first |
//! | `log UNIT TEXT` | a line of the unit's log before its last exit |

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::{
    log_lines::{looks_like_an_error, printable},
    node_outputs::{Findings, findings},
    problem::{
        Problem,
        cause::Cause,
        exits::{ExitReason, Exits},
    },
};
use crate::{
    data::{paths::node_digest_file, shell::Script, unit::Unit},
    files::service::Service,
    services::{scheduler::RESTORED_FILE, upkeep},
    ssh::{endpoint::NodeEndpoint, reach::SshNodes},
};

/// Number of exits from which a service keeps exiting.
const MIN_EXITS: usize = 3;
/// Shortest and longest time in seconds for which a service has to run before its exits count no more.
const MIN_QUIET_SECONDS: i64 = 60;
const MAX_QUIET_SECONDS: i64 = 900;
/// Time in seconds after the start of ZooKeeper or a Mesos master, in which other daemons exit for the election.
const ELECTION_SECONDS: i64 = 30;
/// Time in seconds in which a Marathon that has failed to list its versions exits, also if they are deleted meanwhile.
const LATE_EXIT_SECONDS: i64 = 60;
/// Id of systemd's message "Scheduled restart job".
const RESTART_MESSAGE: &str = "5eb03494b6584870a536b337290809b3";

impl ExitReason {
    fn in_line(unit: &str, line: &str) -> Option<Self> {
        let is_marathon = unit == Unit::Marathon.name();
        let is_full_heap =
            ["Java heap space", "GC overhead limit exceeded"].iter().any(|text| line.contains(text));
        if is_marathon && line.contains("Packet len") && line.contains("is out of range") {
            Some(Self::TooManyVersions)
        } else if (is_marathon || unit == Unit::ZooKeeper.name()) && is_full_heap {
            Some(Self::FullHeap)
        } else {
            None
        }
    }
}

/// The lines of one node.
#[derive(Debug, Default)]
struct History<'a> {
    changed: Option<i64>,
    deleted: Option<i64>,
    started: BTreeMap<&'a str, i64>,
    exited: BTreeMap<&'a str, Vec<i64>>,
    log: BTreeMap<&'a str, Vec<&'a str>>,
}

/// Finds the services that keep exiting, by `deadline` at most.
pub async fn exiting_services(nodes: &SshNodes, endpoints: &[NodeEndpoint], deadline: Instant) -> Findings {
    findings(nodes, endpoints, |_| script(), problems, deadline).await
}

/// Returns the note about the nodes for which [`exiting_services`] has no answer, if there are any.
pub fn unknown_exits_note(nodes: &[String]) -> Option<String> {
    let names = nodes.join(", ");
    (!nodes.is_empty())
        .then(|| format!("exits of services are unknown for {names}: the journal was not read in time"))
}

fn script() -> String {
    Script::default()
        .array("UNITS", Service::all().flat_map(|service| service.units))
        .array("CHANGE_FILES", [&node_digest_file(), RESTORED_FILE])
        .variable("LARGE_DELETION_FILE", upkeep::LARGE_DELETION_FILE)
        .variable("RECENT_SECONDS", MAX_QUIET_SECONDS)
        .variable("RESTART_MESSAGE", RESTART_MESSAGE)
        .text(include_str!("scripts/read-restarts.sh"))
        .into_text()
}

/// Judges the outputs of nodes, by their names.
fn problems(outputs: &BTreeMap<String, String>) -> Vec<Problem> {
    let mut histories =
        outputs.iter().map(|(node, output)| (node, History::parse(output))).collect::<Vec<_>>();
    if let Some(deleted) = histories.iter().filter_map(|(_, one)| one.deleted).min() {
        for ages in histories.iter_mut().filter_map(|(_, one)| one.exited.get_mut(Unit::Marathon.name())) {
            ages.retain(|age| *age < deleted - LATE_EXIT_SECONDS);
        }
    }
    let last_start = |unit: Unit| histories.iter().filter_map(|(_, one)| one.started.get(unit.name())).min();
    let mut found = Vec::new();
    for (node, history) in &histories {
        for unit in history.exited.keys() {
            let elections = units_whose_start_ends(unit).iter().filter_map(|other| last_start(*other));
            let last_election = elections.min().map(|age| age - ELECTION_SECONDS);
            found.extend(
                history.exits(unit, last_election).map(|exits| Problem::of(node, Cause::KeepsExiting(exits))),
            );
        }
    }
    with_common_exits(found)
}

/// Gives the reason [`ExitReason::OnSeveralMasters`] to the unexplained exits of a daemon that is in several of these problems.
pub fn with_common_exits(mut problems: Vec<Problem>) -> Vec<Problem> {
    for unit in [Unit::ZooKeeper, Unit::MesosMaster, Unit::Marathon] {
        let reasons = problems.iter_mut().filter_map(|problem| match &mut problem.cause {
            Cause::KeepsExiting(exits) if exits.unit == unit.name() => Some(&mut exits.reason),
            _ => None,
        });
        let reasons = reasons.collect::<Vec<_>>();
        if reasons.len() > 1 {
            for reason in reasons.into_iter().filter(|reason| **reason == ExitReason::Unknown) {
                *reason = ExitReason::OnSeveralMasters;
            }
        }
    }
    problems
}

/// Lists the daemons whose restart on any master makes a unit exit on purpose.
fn units_whose_start_ends(unit: &str) -> &'static [Unit] {
    if unit == Unit::Marathon.name() {
        &[Unit::ZooKeeper, Unit::MesosMaster]
    } else if unit == Unit::MesosMaster.name() {
        &[Unit::ZooKeeper]
    } else {
        &[]
    }
}

impl<'a> History<'a> {
    fn parse(output: &'a str) -> Self {
        let mut history = Self::default();
        for line in output.lines() {
            let age = |text: &str| text.parse::<i32>().ok().map(i64::from);
            match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
                ["changed", text] => history.changed = history.changed.into_iter().chain(age(text)).min(),
                ["deleted", text] => history.deleted = age(text),
                ["started", unit, text] => history.started.extend(age(text).map(|age| (unit, age))),
                ["exited", unit, text] => history.exited.entry(unit).or_default().extend(age(text)),
                ["log", unit, text] => history.log.entry(unit).or_default().push(text),
                _ => {}
            }
        }
        history
    }

    /// Describes the exits of a unit, if the unit keeps exiting. Exits before the age `last_election` are expected.
    fn exits(&self, unit: &str, last_election: Option<i64>) -> Option<Exits> {
        let log = self.log.get(unit).map_or(&[][..], Vec::as_slice);
        let known = log.iter().rev().find_map(|line| Some((ExitReason::in_line(unit, line)?, line)));
        // A known cause returns with each start, so one exit is enough, whatever else has happened.
        let oldest = self.changed.into_iter().chain(last_election.filter(|_| known.is_none())).min();
        let ages = self.exited[unit].iter().copied().filter(|age| oldest.is_none_or(|oldest| *age < oldest));
        let ages = ages.collect::<Vec<_>>();
        let quiet_seconds = match known {
            Some(_) => MAX_QUIET_SECONDS,
            None => {
                let gaps = ages.last_chunk::<MIN_EXITS>()?.windows(2).map(|pair| pair[0] - pair[1]);
                (2 * gaps.max()?).clamp(MIN_QUIET_SECONDS, MAX_QUIET_SECONDS)
            }
        };
        if *ages.last()? > quiet_seconds {
            return None;
        }
        let error = || log.iter().rev().find(|line| looks_like_an_error(line)).or(log.last());
        Some(Exits {
            unit: printable(unit),
            count: ages.len(),
            minutes: ages[0].unsigned_abs() / 60 + 1,
            log_line: known.map(|(_, line)| line).or_else(error).map(|line| printable(line)),
            reason: known.map_or(ExitReason::Unknown, |(reason, _)| reason),
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TOO_LONG: &str = "java.io.IOException: Packet len4484160 is out of range!";

    /// Returns the output of a master whose Marathon has exited at these ages, after these further lines.
    fn output(lines: &str, ages: &[i64]) -> String {
        let exits = ages.iter().map(|age| format!("exited marathon.service {age}\n")).collect::<String>();
        format!("changed 9000\nstarted zookeeper.service 9000\n{lines}\n{exits}")
    }

    fn found(outputs: &[String]) -> Vec<Problem> {
        let names = (1..).map(|number| format!("master-{number}"));
        problems(&names.zip(outputs.iter().cloned()).collect())
    }

    fn reasons(outputs: &[String]) -> Vec<ExitReason> {
        let reason = |problem: Problem| match problem.cause {
            Cause::KeepsExiting(exits) => exits.reason,
            other => panic!("{other:?}"),
        };
        found(outputs).into_iter().map(reason).collect()
    }

    #[test]
    fn the_script_reads_the_exits_of_all_restarting_units_with_one_search() {
        const PROGRAMS: &str = r#"
            id() { echo 0; }
            date() { echo 1000; }
            stat() { [[ $3 == *:zookeeper.service ]] && echo 50; }
            systemctl() {
                case $1 in
                    list-units) printf '%s loaded active running\n' {zookeeper,marathon,mesos-master,once}.service ;;
                    cat) printf '# /etc/systemd/system/%s.service\nRestart=%s\n' zookeeper always marathon always once no mesos-master always ;;
                esac
            }
            journalctl() {
                case ${*: -2} in
                    'UNIT=marathon.service UNIT=mesos-master.service')
                        printf '%s.5 node systemd[1]: marathon.service: Scheduled restart job\n' 900 990 ;;
                    *) echo "${*: -1}" ;;
                esac
            }
        "#;
        let output = std::process::Command::new("bash")
            .args(["-c", &format!("{PROGRAMS}\n{}", script())])
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(
            String::from_utf8(output.stdout).unwrap(),
            "started marathon.service 0\nstarted mesos-master.service 0\nstarted zookeeper.service 950\n\
             exited marathon.service 100\nexited marathon.service 10\nlog marathon.service _SYSTEMD_UNIT=marathon.service\n"
        );
    }

    #[test]
    fn three_exits_are_a_problem_with_the_last_error_of_the_log() {
        let log = "log marathon.service ERROR no such role\nlog marathon.service shutting down";
        let [problem] = &found(&[output(log, &[400, 220, 40])])[..] else { panic!() };
        assert_eq!(
            problem.to_string(),
            "marathon.service of master-1 keeps exiting, 3 times within 7 minutes: ERROR no such role"
        );
        assert_eq!(reasons(&[output(log, &[220, 40])]), []);
    }

    #[test]
    fn the_problem_ends_after_twice_the_time_between_the_exits() {
        for (ages, is_problem) in
            [([720, 540, 360], true), ([721, 541, 361], false), ([64, 62, 60], true), ([65, 63, 61], false)]
        {
            assert_eq!(!found(&[output("", &ages)]).is_empty(), is_problem, "{ages:?}");
        }
    }

    #[test]
    fn exits_before_a_set_up_or_for_an_election_on_another_master_do_not_count() {
        let exiting = output("", &[400, 220, 40]);
        assert_eq!(reasons(&[output("changed 300", &[400, 220, 40])]), []);
        for unit in ["zookeeper", "mesos-master"] {
            let elected = |age| output(&format!("started {unit}.service {age}"), &[]);
            assert_eq!(reasons(&[exiting.clone(), elected(420)]), [], "{unit}");
            assert_eq!(reasons(&[exiting.clone(), elected(440)]), [ExitReason::Unknown], "{unit}");
        }
    }

    #[test]
    fn a_cause_in_the_shared_data_is_named_from_the_first_exit_until_the_next_set_up() {
        let log = format!("log marathon.service {TOO_LONG}\nlog marathon.service ERROR Committing suicide");
        let [problem] = &found(&[output(&format!("{log}\nstarted zookeeper.service 5"), &[800])])[..] else {
            panic!()
        };
        assert!(problem.to_string().ends_with(TOO_LONG), "{problem}");
        assert!(problem.next_step().contains("`mesostack apply`"), "{}", problem.next_step());
        assert_eq!(reasons(&[output(&format!("{log}\nchanged 10"), &[800])]), []);
        let full = "exited zookeeper.service 3\nlog zookeeper.service Terminating due to java.lang.OutOfMemoryError: Java heap space";
        assert_eq!(reasons(&[output(full, &[])]), [ExitReason::FullHeap]);
    }

    #[test]
    fn marathons_exits_before_a_large_deletion_on_any_master_do_not_count() {
        for line in [TOO_LONG, "ERROR something else"] {
            let exiting = output(&format!("log marathon.service {line}"), &[400, 220, 40]);
            let after_deletion = |age| reasons(&[exiting.clone(), output(&format!("deleted {age}"), &[])]);
            assert_eq!(after_deletion(10), [], "{line}");
            assert_eq!(after_deletion(500).len(), 1, "{line}");
        }
    }

    #[test]
    fn the_same_exits_on_two_masters_have_a_common_cause() {
        let exiting = output("", &[400, 220, 40]);
        assert_eq!(reasons(&[exiting.clone(), exiting]), [ExitReason::OnSeveralMasters; 2]);
    }

    proptest! {
        #[test]
        fn any_output_is_judged(output in "((exited|started|log) (marathon|zookeeper).service |changed |-?[0-9]{1,11}\n|.){0,30}") {
            for problem in found(&[output]) {
                prop_assert!(!problem.to_string().chars().any(char::is_control));
            }
        }
    }
}
