//! Disks, clocks, certificates and tunnels of nodes, and restores that are not finished. One short command on a node reads all.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use tokio::time::Instant;

use super::{
    node_outputs::{Output, outputs},
    problem::{Problem, cause::Cause},
    storage::is_nearly_full,
};
use crate::{
    data::ports::GATEWAY_MESOS_PORT,
    rendering::variables::daemon_variables,
    services::{encryption, gateway::CERTIFICATE_PATH},
    ssh::{endpoint::NodeEndpoint, reach::SshNodes},
};

/// Difference of a clock that matters. The time for the question is added to it.
const MAX_CLOCK_DIFFERENCE_MS: i64 = 2_000;
/// Free space in MiB that is enough on every root disk.
const ENOUGH_FREE_MB: u64 = 10 * 1024;
/// Number of days before its end from which a certificate is reported.
const CERTIFICATE_WARNING_DAYS: i64 = 30;
const SECONDS_PER_DAY: i64 = 86_400;

/// Disk, clock, certificate and Mesos id of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    pub node: String,
    /// Free space of the file system with the data, in MiB.
    pub free_mb: u64,
    /// Size of that file system, in MiB.
    pub size_mb: u64,
    /// Difference of the node's clock to this host's, in milliseconds, and the largest error of it.
    pub clock_ahead_ms: (i64, i64),
    /// Id that the node's Mesos agent had last.
    pub agent_id: Option<String>,
    /// True if a restore has stopped the node's ZooKeeper, and has not finished.
    pub has_unfinished_restore: bool,
    /// Whole days until the certificate that the node's gateway serves expires. It is negative afterwards.
    pub certificate_days_left: Option<i64>,
    /// Nodes that this node has tried to reach through WireGuard, and that have not answered.
    pub unreachable_peers: Vec<String>,
}

/// Asks nodes about their condition, by `deadline` at most. Omits nodes that do not answer in time.
pub async fn conditions(nodes: &SshNodes, endpoints: &[NodeEndpoint], deadline: Instant) -> Vec<Condition> {
    // A change of this host's clock in between must not look like a difference between nodes.
    let clock = SystemTime::now();
    let start = Instant::now();
    let unix_ms =
        |at: Instant| milliseconds(clock.duration_since(UNIX_EPOCH).unwrap_or_default() + (at - start));
    let outputs = outputs(nodes, endpoints, |_| script(), deadline).await;
    let condition =
        |Output { node, text, asked }| parse(&node, &text, unix_ms(asked.start)..unix_ms(asked.end));
    outputs.into_iter().filter_map(condition).collect()
}

fn milliseconds(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

/// Script that prints six lines, without root. The last four can be empty.
///
/// 1. the time
/// 2. the free and the whole space
/// 3. the id of the Mesos agent
/// 4. the name of the file that a restore keeps until it is finished
/// 5. the end of the gateway's certificate
/// 6. the peers that do not answer through WireGuard
fn script() -> String {
    daemon_variables()
        .deadline_factor()
        .variable("CERTIFICATE", CERTIFICATE_PATH)
        .variable("GATEWAY_PORT", GATEWAY_MESOS_PORT)
        .variable("ENCRYPTION", encryption::FOLDER)
        .text(include_str!("scripts/read-condition.sh"))
        .into_text()
}

/// Parses the script's output. `asked` has the times before and after the question.
fn parse(node: &str, output: &str, asked: Range<i64>) -> Option<Condition> {
    let mut lines = output.lines();
    let clock = lines.next()?.trim().parse::<i64>().ok()?;
    let mut space = lines.next()?.split_whitespace().map(str::parse::<u64>);
    let free_mb = space.next()?.ok()?;
    let size_mb = space.next()?.ok()?;
    let id = lines.next().and_then(|link| link.trim().rsplit('/').next()).filter(|id| !id.is_empty());
    let has_unfinished_restore = lines.next().is_some_and(|file| !file.trim().is_empty());
    let certificate_end = lines.next().and_then(|seconds| seconds.trim().parse::<i64>().ok());
    let error = (asked.end - asked.start) / 2;
    Some(Condition {
        node: node.to_owned(),
        free_mb,
        size_mb,
        clock_ahead_ms: (clock.saturating_sub(asked.start + error), error),
        agent_id: id.map(str::to_owned),
        has_unfinished_restore,
        certificate_days_left: certificate_end
            .map(|end| end.saturating_sub(asked.start / 1000).div_euclid(SECONDS_PER_DAY)),
        unreachable_peers: lines.next().unwrap_or_default().split_whitespace().map(str::to_owned).collect(),
    })
}

/// Finds disks that are nearly full, clocks that differ from those of most nodes, the certificate that expires first, and
/// broken tunnels.
pub fn condition_problems(conditions: &[Condition]) -> Vec<Problem> {
    let mut problems = disk_problems(conditions);
    problems.extend(clock_problems(conditions));
    problems.extend(certificate_problem(conditions));
    problems.extend(tunnel_problems(conditions));
    problems
}

fn disk_problems(conditions: &[Condition]) -> Vec<Problem> {
    let mut problems = Vec::new();
    for condition in conditions {
        let Condition { free_mb, size_mb, .. } = *condition;
        if free_mb < ENOUGH_FREE_MB && is_nearly_full(free_mb, size_mb) {
            problems.push(Problem::of(&condition.node, Cause::DiskNearlyFull { free_mb, size_mb }));
        }
    }
    problems
}

/// Compares each clock with the median of all clocks.
fn clock_problems(conditions: &[Condition]) -> Vec<Problem> {
    let mut clocks = conditions.iter().map(|condition| condition.clock_ahead_ms).collect::<Vec<_>>();
    clocks.sort_unstable();
    let (median, error_of_median) = clocks.get(clocks.len() / 2).copied().unwrap_or_default();
    let mut problems = Vec::new();
    for condition in conditions {
        let (clock, error) = condition.clock_ahead_ms;
        let ahead_ms = clock.saturating_sub(median);
        if ahead_ms.saturating_abs() > MAX_CLOCK_DIFFERENCE_MS + error + error_of_median {
            problems.push(Problem::of(&condition.node, Cause::ClockDiffers { ahead_ms }));
        }
    }
    problems
}

/// Names the certificate that expires first, if that certificate expires soon.
fn certificate_problem(conditions: &[Condition]) -> Option<Problem> {
    let (days_left, node) = conditions
        .iter()
        .filter_map(|condition| Some((condition.certificate_days_left?, &condition.node)))
        .min()?;
    if days_left >= CERTIFICATE_WARNING_DAYS {
        return None;
    }
    Some(Problem::of(node, Cause::CertificateExpires { days_left }))
}

/// Names few nodes that explain all pairs without a tunnel. A node that does not answer over SSH has another problem.
fn tunnel_problems(conditions: &[Condition]) -> Vec<Problem> {
    let mut broken =
        conditions.iter().map(|condition| (&condition.node, BTreeSet::new())).collect::<BTreeMap<_, _>>();
    for condition in conditions {
        for peer in &condition.unreachable_peers {
            if let Some(others) = broken.get_mut(peer) {
                others.insert(&condition.node);
                broken.entry(&condition.node).or_default().insert(peer);
            }
        }
    }
    let mut problems = Vec::new();
    while let Some((node, others)) =
        broken.iter().rev().max_by_key(|(_, others)| others.len()).filter(|most| !most.1.is_empty())
    {
        let node = *node;
        let others = others.clone();
        broken.remove(node);
        for other in &others {
            broken.entry(other).or_default().remove(node);
        }
        problems.push(Problem::of(node, Cause::TunnelBroken(others.into_iter().cloned().collect())));
    }
    problems
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn node(name: &str, clock: i64, free_mb: u64) -> Condition {
        let clock_ahead_ms = (clock, 50);
        let node = name.to_owned();
        let size_mb = 20_000;
        Condition {
            node,
            free_mb,
            size_mb,
            clock_ahead_ms,
            agent_id: None,
            has_unfinished_restore: false,
            certificate_days_left: None,
            unreachable_peers: Vec::new(),
        }
    }

    fn texts(conditions: &[Condition]) -> Vec<String> {
        condition_problems(conditions).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn the_script_says_the_time_and_the_space_of_this_host() {
        let now = || milliseconds(SystemTime::now().duration_since(UNIX_EPOCH).unwrap());
        let before = now();
        let output = std::process::Command::new("bash").args(["-c", &script()]).output().unwrap();
        let condition = parse("a", &String::from_utf8(output.stdout).unwrap(), before..now()).unwrap();
        assert!(condition.clock_ahead_ms.0.abs() <= condition.clock_ahead_ms.1 + 1, "{condition:?}");
        assert!(condition.size_mb > 0 && condition.free_mb <= condition.size_mb);
    }

    #[test]
    fn a_clock_that_differs_from_most_is_named_whatever_this_hosts_clock_says() {
        for here in [-90_000, 0, 90_000] {
            let clocks = [here + 40, here, here - 37_000, here + 1_900];
            let nodes = clocks.map(|clock| node(&format!("n{}", clock - here), clock, 10_000));
            assert_eq!(texts(&nodes), ["the clock of n-37000 is 38 s behind the other nodes'"]);
        }
    }

    #[test]
    fn a_disk_is_nearly_full_with_less_than_a_fifth_free() {
        assert_eq!(
            texts(&[node("a", 0, 3_999), node("b", 0, 4_000)]),
            ["the disk of a is nearly full: 3999 of 20000 MB are free"]
        );
        let large = Condition { size_mb: 4_000_000, ..node("c", 0, ENOUGH_FREE_MB) };
        assert_eq!(texts(&[large]), Vec::<String>::new());
    }

    #[test]
    fn the_first_certificate_to_expire_is_named_from_thirty_days_before() {
        let with_hours_left = |hours: i64| {
            let now = 1_800_000_000;
            let nodes = [("a", hours + 48), ("b", hours)].map(|(name, hours)| {
                let output = format!("{now}000\n 5 10\n\n\n{}\n", now + hours * 3600);
                parse(name, &output, now * 1000..now * 1000).unwrap()
            });
            texts(&nodes).join("; ")
        };
        assert_eq!(with_hours_left(30 * 24), "");
        assert_eq!(
            with_hours_left(30 * 24 - 1),
            "the certificate of the gateway of b expires within 30 days"
        );
        assert_eq!(with_hours_left(1), "the certificate of the gateway of b expires within a day");
        assert_eq!(with_hours_left(-1), "the certificate of the gateway of b has expired");
    }

    #[test]
    fn the_node_that_most_broken_tunnels_share_is_named() {
        let nodes = [
            ("master-1", ""),
            ("agent-1", "agent-2 agent-9"),
            ("agent-2", "master-1 agent-3"),
            ("agent-3", ""),
        ];
        let nodes =
            nodes.map(|(name, peers)| parse(name, &format!("1000\n 5 10\n\n\n\n{peers}\n"), 0..0).unwrap());
        assert_eq!(
            texts(&nodes),
            ["agent-2 cannot be reached through WireGuard from agent-1, agent-3, master-1"]
        );
    }

    #[test]
    fn the_agents_id_is_the_last_part_of_the_link() {
        let id = |link: &str| parse("a", &format!("1000\n 5 10\n{link}"), 0..0).unwrap().agent_id;
        assert_eq!(id("/var/lib/mesos/agent/meta/slaves/a-S1\n").as_deref(), Some("a-S1"));
        assert_eq!(id(""), None);
    }

    #[test]
    fn a_restore_that_is_not_finished_has_left_its_file() {
        let file = include_str!("../../../mesostack-backup/src/scripts/prelude.sh")
            .lines()
            .find_map(|line| line.strip_prefix("drop_in="));
        let file = file.unwrap();
        assert!(script().contains(file), "{file}");
        let has_restore =
            |rest: &str| parse("a", &format!("1000\n 5 10\n{rest}"), 0..0).unwrap().has_unfinished_restore;
        assert!(has_restore(&format!("\n{file}\n")) && has_restore(&format!("latest/a-S1\n{file}\n")));
        assert!(!has_restore("\n") && !has_restore("latest/a-S1\n"));
    }

    proptest! {
        #[test]
        fn any_output_is_parsed_or_refused(output in "[0-9 \n/a]{0,60}", start in 0..i64::MAX / 4, took in 0..1_000_000_i64) {
            let parsed = parse("a", &output, start..start + took);
            condition_problems(&parsed.into_iter().collect::<Vec<_>>());
        }
    }
}
