//! The lines of `mesostack status` about the agents' resources and disconnected frameworks.

use std::fmt::Write;

use mesostack_node::{AgentUse, ResourceUse, Usage};

/// Largest number of frameworks in the text.
const MAX_FRAMEWORKS: usize = 10;

/// Formats a line for each resource: the sum of all agents, and the most that one task can still get.
pub(super) fn resources_text(Usage { resources: agents, .. }: &Usage) -> String {
    let line = |name: &str, of: fn(&AgentUse) -> ResourceUse, divisor: f64, unit: &str| {
        let mut used = 0.0;
        let mut total = 0.0;
        let mut free = 0.0;
        for resource in agents.iter().map(of) {
            used += resource.used;
            total += resource.total;
            free = f64::max(free, resource.total - resource.used);
        }
        let percent = 100.0 * used / f64::max(total, f64::EPSILON);
        let rounded = |amount: f64| (amount / divisor * 10.0).round() / 10.0;
        let used = rounded(used);
        let total = rounded(total);
        let free = rounded(free);
        format!(
            "{name:10} {used} of {total}{unit} reserved ({percent:.0}%); at most {free}{unit} free on one agent\n"
        )
    };
    if agents.is_empty() {
        String::new()
    } else {
        line("processors", |agent| agent.cpus, 1.0, "")
            + &line("memory", |agent| agent.mem, 1024.0, " GiB")
            + &line("disk", |agent| agent.disk, 1024.0, " GiB")
    }
}

/// Lists the first disconnected frameworks, and says how to remove them.
pub(super) fn frameworks_text(Usage { disconnected_frameworks: frameworks, .. }: &Usage) -> String {
    let mut text = String::new();
    for framework in frameworks.iter().take(MAX_FRAMEWORKS) {
        let _ = writeln!(
            text,
            "! framework {} ({}) is not connected, and its tasks keep their resources",
            framework.name, framework.id
        );
    }
    if !frameworks.is_empty() {
        text += "  next: start its scheduler again, or end the framework with its tasks: `mesostack apps remove --framework ID`\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_has_the_sum_and_the_largest_free_amount() {
        let agent = |used| {
            let mem = ResourceUse { used, total: 2048.0 };
            AgentUse { host: String::new(), cpus: ResourceUse::default(), mem, disk: ResourceUse::default() }
        };
        let text =
            resources_text(&Usage { resources: vec![agent(512.0), agent(1536.0)], ..Usage::default() });
        assert!(
            text.contains("memory     2 of 4 GiB reserved (50%); at most 1.5 GiB free on one agent\n"),
            "{text}"
        );
        assert!(text.starts_with("processors 0 of 0 reserved (0%)"), "{text}");
    }
}
