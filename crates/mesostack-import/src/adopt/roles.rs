//! The roles of a network's machines: masters and agents.

use mesostack_cluster::VirtualMachine;
use mesostack_config::{Role, Spec};

/// A machine that may become a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate<'a> {
    pub(super) machine: &'a VirtualMachine,
    /// Port of the public address that leads to its SSH port.
    pub(super) ssh_port: Option<u16>,
    /// Name of its resource in Terraform's configuration.
    pub(super) resource: Option<&'a str>,
}

impl Candidate<'_> {
    /// Returns the role that the machine's name, its resource's name or else its SSH port shows.
    pub(super) fn role(&self, spec: &Spec) -> Option<Role> {
        let names = [Some(self.machine.reference.name.as_str()), self.resource];
        names.into_iter().flatten().find_map(role_in_name).or_else(|| {
            let port = self.ssh_port?;
            let within = |first: u16, count: u16| (first..first.saturating_add(count)).contains(&port);
            match (
                within(spec.access.first_master_port, spec.cluster.masters),
                within(spec.access.first_agent_port, spec.cluster.all_agents()),
            ) {
                (true, _) => Some(Role::Master),
                (_, true) => Some(Role::Agent),
                _ => None,
            }
        })
    }

    /// Returns a key by which `slave-2` comes before `slave-10`.
    pub(super) fn natural_order(&self) -> (&str, u64) {
        let name = self.machine.reference.name.as_str();
        let text = name.trim_end_matches(|c: char| c.is_ascii_digit());
        (text, name[text.len()..].parse().unwrap_or_default())
    }
}

/// Returns the role that a name contains, if it is exactly one.
fn role_in_name(name: &str) -> Option<Role> {
    let name = name.to_lowercase();
    let is_agent = ["agent", "slave", "worker"].into_iter().any(|word| name.contains(word));
    match (name.contains("master"), is_agent) {
        (true, false) => Some(Role::Master),
        (false, true) => Some(Role::Agent),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_show_the_role() {
        for (name, role) in [
            ("master-0", Some(Role::Master)),
            ("mesos-slave-12", Some(Role::Agent)),
            ("MesosAgent01", Some(Role::Agent)),
            ("database", None),
            ("master-of-slaves", None),
        ] {
            assert_eq!(role_in_name(name), role, "{name}");
        }
    }
}
