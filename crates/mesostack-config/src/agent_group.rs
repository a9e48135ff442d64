//! The entries `[[cluster.group]]`: agents of other kinds, with an offering and flags of their own.

use std::borrow::Cow;

use mesos::flags::Program;
use toml::{Spanned, de::DeValue};

use super::{
    Node, Spec,
    agent_range::RangeKeys,
    base_path::BasePath,
    cluster::Cluster,
    custom_size::{CustomSize, SizeKeys},
    disk_size::DiskSize,
    key_type::KeyType,
    mistake::Mistake,
    name_rules::MAX_HOST_NAME_LENGTH,
    program_flags::{FlagValues, entries, read_program},
    section::{Findings, Section, wrong_type},
};

/// The key with all groups.
pub(super) const GROUPS: &str = "cluster.group";
/// The attribute by which Marathon's constraints choose a group.
const ATTRIBUTE: &str = "group";

/// Agents of one kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentGroup {
    /// Name of the group. The agents have it as the Mesos attribute `group`.
    pub name: String,
    /// Number of agents.
    pub agents: u16,
    /// Service offering; `None` for that of the agents without a group.
    pub offering: Option<String>,
    /// Processors and memory, for a custom offering.
    pub size: CustomSize,
    /// Size of the root disks; `None` for that of the agents without a group.
    pub root_disk: Option<DiskSize>,
    /// Size of the data disks; `None` for that of the agents without a group.
    pub data_disk: Option<DiskSize>,
    /// True if these agents have no data disks, although the agents without a group may have.
    pub has_no_data_disk: bool,
    /// Flags of these agents, in addition to those of `[mesos.agent]`.
    pub flags: FlagValues,
}

impl AgentGroup {
    /// Creates a group without agents, and without settings of its own.
    pub fn with_defaults(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            agents: 0,
            offering: None,
            size: CustomSize::default(),
            root_disk: None,
            data_disk: None,
            has_no_data_disk: false,
            flags: FlagValues::default(),
        }
    }

    /// Returns the path of a key of this group, such as `cluster.group.gpu.agents`.
    pub fn path_of(name: &str, key: &str) -> String {
        format!("{GROUPS}.{name}.{key}")
    }

    /// Returns the flags of the group's agents. Its flags replace those of all agents, but attributes are merged by name.
    fn all_flags(&self, of_all_agents: &FlagValues) -> FlagValues {
        let own = self.flags.text("attributes").unwrap_or_default();
        let is_replaced = |name: &str| name == ATTRIBUTE || entries(own).any(|(other, _)| other == name);
        let inherited = entries(of_all_agents.text("attributes").unwrap_or_default())
            .filter(|(name, _)| !is_replaced(name));
        let attributes = [(ATTRIBUTE, self.name.as_str())].into_iter().chain(inherited).chain(entries(own));
        let attributes = attributes.map(|(name, value)| format!("{name}:{value}")).collect::<Vec<_>>();
        of_all_agents.replaced_by(&self.flags).with_text("attributes", attributes.join(";"))
    }
}

impl Cluster {
    /// Returns the group with this name.
    pub fn group(&self, name: &str) -> Option<&AgentGroup> {
        self.groups.iter().find(|group| group.name == name)
    }

    /// Lists the numbers of agents: first those without a group, then each group, in the order of the file.
    pub fn agent_counts(&self) -> impl Iterator<Item = (Option<&str>, u16)> {
        let groups = self.groups.iter().map(|group| (Some(group.name.as_str()), group.agents));
        [(None, self.agents)].into_iter().chain(groups)
    }

    /// Returns the number of all agents.
    pub fn all_agents(&self) -> u16 {
        // More than 65535 agents have no addresses, and are reported for that.
        self.agent_counts().fold(0, |sum, (_, count)| sum.saturating_add(count))
    }

    /// Returns the key with the service offering of a group's agents, and its value.
    pub fn agent_offering_of(&self, group: Option<&str>) -> (Cow<'static, str>, &str) {
        match group.and_then(|name| self.group(name)) {
            Some(AgentGroup { name, offering: Some(offering), .. }) => {
                (AgentGroup::path_of(name, "offering").into(), offering)
            }
            _ => ("cluster.agent_offering".into(), &self.agent_offering),
        }
    }

    /// Returns the key with the root disk of a group's agents, and its value.
    pub fn agent_root_disk_of(&self, group: Option<&str>) -> (Cow<'static, str>, Option<DiskSize>) {
        match group.and_then(|name| self.group(name)) {
            Some(AgentGroup { name, root_disk: size @ Some(_), .. }) => {
                (AgentGroup::path_of(name, "root_disk").into(), *size)
            }
            _ => ("cluster.agent_root_disk".into(), self.agent_root_disk),
        }
    }

    /// Returns the key with the data disk of a group's agents, and its value.
    pub fn agent_data_disk_of(&self, group: Option<&str>) -> (Cow<'static, str>, Option<DiskSize>) {
        match group.and_then(|name| self.group(name)) {
            Some(AgentGroup { name, data_disk, has_no_data_disk, .. })
                if data_disk.is_some() || *has_no_data_disk =>
            {
                (AgentGroup::path_of(name, "data_disk").into(), *data_disk)
            }
            _ => ("cluster.agent_data_disk".into(), self.agent_data_disk),
        }
    }

    /// Lists the keys with service offerings of agents, and their values.
    pub fn agent_offerings(&self) -> Vec<(Cow<'static, str>, &str)> {
        let uses_default = self.groups.is_empty()
            || self.agents > 0
            || self.groups.iter().any(|group| group.offering.is_none());
        let default = uses_default.then(|| self.agent_offering_of(None));
        let own = self.groups.iter().filter(|group| group.offering.is_some());
        default.into_iter().chain(own.map(|group| self.agent_offering_of(Some(&group.name)))).collect()
    }

    /// Reads the files that are values of the groups' flags. Returns the problems, by the path of the flag.
    pub(super) fn load_files(&mut self) -> Vec<(String, String)> {
        let groups = self.groups.iter_mut();
        groups
            .flat_map(|AgentGroup { name, flags, .. }| {
                flags.load_files(Program::Agent, &AgentGroup::path_of(name, "mesos"))
            })
            .collect()
    }
}

impl Spec {
    /// Returns the flags of an agent: those of all agents, with those of its group.
    pub fn agent_flags(&self, agent: &Node) -> Cow<'_, FlagValues> {
        self.flags_of_group(agent.group.as_deref())
    }

    /// Returns the flags of a group's agents, or of the agents without a group.
    pub fn flags_of_group(&self, group: Option<&str>) -> Cow<'_, FlagValues> {
        let of_all_agents = &self.program_flags.agent;
        match group.and_then(|name| self.cluster.group(name)) {
            Some(group) => Cow::Owned(group.all_flags(of_all_agents)),
            None => Cow::Borrowed(of_all_agents),
        }
    }

    /// Lists the sections with flags that agents get, each with all flags of its agents.
    pub(super) fn agent_sections(&self) -> Vec<(String, FlagValues)> {
        let of_all_agents = &self.program_flags.agent;
        let is_used = self.cluster.agents > 0 || self.cluster.all_agents() == 0;
        let without_group = is_used.then(|| ("mesos.agent".to_owned(), of_all_agents.clone()));
        let groups = self.cluster.groups.iter().filter(|group| group.agents > 0);
        let groups = groups.map(|group| {
            (AgentGroup::path_of(&group.name, "mesos"), of_all_agents.replaced_by(&group.flags))
        });
        without_group.into_iter().chain(groups).collect()
    }

    /// Returns the specification with the flags that this node gets.
    pub fn for_node(&self, node: &Node) -> Cow<'_, Self> {
        let Cow::Owned(flags) = self.agent_flags(node) else { return Cow::Borrowed(self) };
        let mut spec = self.clone();
        spec.program_flags.agent = flags;
        Cow::Owned(spec)
    }
}

/// Reads all groups.
pub(super) fn read(
    cluster: &mut Section<'_, '_>,
    base_path: &BasePath,
    range_keys: &mut RangeKeys,
) -> Vec<AgentGroup> {
    const EXPECTED: &str = "a list of groups: write [[cluster.group]] above each";
    let Some(list) = cluster.list("group", KeyType::Table, EXPECTED) else { return Vec::new() };
    let mut groups: Vec<AgentGroup> = Vec::new();
    for entry in list.value {
        let Some(group) = read_group(entry, cluster.found, base_path, EXPECTED, range_keys) else { continue };
        if groups.iter().any(|other| other.name == group.name) {
            let message = format!("two groups have the name `{}`", group.name);
            let span = cluster.found.spans.of(&AgentGroup::path_of(&group.name, "name"));
            let problem = Mistake::new(span, message).label("the second one");
            cluster
                .found
                .add_problem(problem.help("choose another name, or write one group with all agents"));
        }
        groups.push(group);
    }
    groups
}

fn read_group(
    entry: &Spanned<DeValue<'_>>,
    found: &mut Findings,
    base_path: &BasePath,
    expected: &str,
    range_keys: &mut RangeKeys,
) -> Option<AgentGroup> {
    let DeValue::Table(table) = entry.get_ref() else {
        found.add_problem(wrong_type(GROUPS, entry.span(), expected, entry.get_ref()));
        return None;
    };
    // Paths contain the name, so that problems that are found later point at this group.
    let name = table.get("name").and_then(|name| name.get_ref().as_str());
    let path = match name.filter(|name| check_name(name).is_ok()) {
        Some(name) => format!("{GROUPS}.{name}"),
        None => GROUPS.to_owned(),
    };
    found.spans.insert(path.clone(), entry.span());
    let mut keys = Section::inline(&path, entry.span(), table, found);
    keys.require("name", "group");
    keys.require("agents", "group");
    let name = keys.optional_text("name").and_then(|name| match check_name(&name.value) {
        Ok(()) => Some(name.value),
        Err(reason) => {
            let message = format!("`{}` cannot be the name of a group: {reason}", name.value);
            keys.found.add_problem(Mistake::new(name.span, message));
            None
        }
    });
    let agents = keys.optional_number("agents", 0..=u16::MAX);
    range_keys.read_maximum(&mut keys, Some(name.clone().unwrap_or_default()));
    let offering = keys.optional_text("offering").map(|offering| offering.value);
    let size = CustomSize::read(&mut keys, SizeKeys::WITHOUT_ROLE);
    let root_disk = DiskSize::read(&mut keys, "root_disk");
    let data_disk = DiskSize::read_or_none(&mut keys, "data_disk");
    let has_no_data_disk = data_disk.is_none() && keys.contains("data_disk");
    let flags = read_program(Program::Agent, keys.section("mesos"), base_path);
    if entries(flags.text("attributes").unwrap_or_default()).any(|(name, _)| name == ATTRIBUTE) {
        let span = keys.found.spans.of(&format!("{path}.mesos.attributes"));
        let problem = Mistake::new(span, format!("mesostack sets the attribute `{ATTRIBUTE}` itself"));
        keys.found.add_problem(problem.label("cannot be set").help("it is the name of the group"));
    }
    keys.reject_unknown_keys();
    Some(AgentGroup {
        name: name?,
        agents: agents.unwrap_or_default(),
        offering,
        size,
        root_disk,
        data_disk,
        has_no_data_disk,
        flags,
    })
}

/// Checks that a name can be the value of an attribute, as a text, and part of the names that other tools get.
fn check_name(name: &str) -> Result<(), String> {
    let is_legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if let Some(bad) = name.chars().find(|c| !is_legal(*c)) {
        return Err(format!("it can have lower-case letters, digits and hyphens, not `{bad}`"));
    }
    if !name.starts_with(|first: char| first.is_ascii_lowercase()) || name.ends_with('-') {
        return Err("it must start with a letter, and not end with a hyphen".to_owned());
    }
    if name.len() > MAX_HOST_NAME_LENGTH {
        return Err(format!("it has {} characters, and {MAX_HOST_NAME_LENGTH} are possible", name.len()));
    }
    // `inf` and `nan`.
    match name.parse::<f64>() {
        Ok(_) => Err("Mesos would read it as a number".to_owned()),
        Err(_) => Ok(()),
    }
}
