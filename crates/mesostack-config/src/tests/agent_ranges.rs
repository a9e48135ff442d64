//! `max_agents` and `shrink_after` in the file.

use super::*;

fn cluster(lines: &str) -> String {
    format!("{MINIMAL}[cluster]\n{lines}\n")
}

#[test]
fn a_new_cluster_has_the_minimum_of_each_range() {
    let file = cluster(
        "agents = 2\nmax_agents = 5\nshrink_after = '1h'\n[[cluster.group]]\nname = 'gpu'\nagents = 1\nmax_agents = 3",
    );
    let spec = accepted(&file).spec;
    assert_eq!(spec.agents().len(), 3);
    assert_eq!(spec.agent_ranges[&None].to_string(), "2 to 5 agents, shrinks after 1h");
    assert_eq!(spec.agent_ranges[&Some("gpu".to_owned())].to_string(), "1 to 3 agents, shrinks after 1h");
    assert!(accepted(MINIMAL).spec.agent_ranges.is_empty());
}

#[test]
fn a_range_that_cannot_work_is_refused_at_its_key() {
    for (lines, what) in [
        ("max_agents = 2", "less than `agents = 3`"),
        ("agents = 0\nmax_agents = 2", "needs `agents = 1` or more"),
        ("max_agents = 5\nagent_data_disk = '10GB'", "`cluster.agent_data_disk`"),
        (
            "agent_data_disk = '10GB'\n[[cluster.group]]\nname = 'web'\nagents = 1\nmax_agents = 2",
            "`cluster.group.web.max_agents` is not possible",
        ),
        ("max_agents = 200", "too few for 200 agents"),
        ("max_agents = 3000\n[network]\nrange = '10.0.0.0/16'", "would get the SSH port 5050"),
    ] {
        refused(&cluster(lines), what, "max_agents");
    }
    refused(
        &cluster("max_agents = 9\n[ingress]\nallow = ['192.0.2.1']\nports = [2229]"),
        "SSH to agent-8",
        "ports",
    );
}

#[test]
fn a_time_without_a_range_gets_a_warning() {
    assert!(accepted(&cluster("shrink_after = '1h'")).warnings[0].message.contains("without `max_agents`"));
}

#[test]
fn a_range_can_keep_its_agents() {
    let spec = accepted(&cluster("agents = 2\nmax_agents = 5\nshrink_after = 'never'")).spec;
    assert_eq!(spec.agent_ranges[&None].to_string(), "2 to 5 agents, never shrinks");
}
