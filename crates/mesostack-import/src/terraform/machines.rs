//! Masters and agents among the machines that Terraform makes, and their addresses.

use std::{
    collections::{HashMap, HashSet},
    net::Ipv4Addr,
    ptr,
};

use cloudstack::resource::NON_STRICT_HOST_ANTI_AFFINITY;
use ipnet::Ipv4Net;
use mesostack_config::Role;

use super::{
    kinds,
    module::{Evaluated, Resource},
};
use crate::{
    evaluation::{Record, Setting},
    explain::{explain_missing, propose_setting},
    functions::MADE,
    proposal::Proposal,
    syntax::Place,
};

/// Returns the words for the role in names of machines and resources.
fn words_for(role: Role) -> &'static [&'static str] {
    match role {
        Role::Master => &["master"],
        Role::Agent => &["slave", "agent", "worker", "minion", "node"],
    }
}

/// Returns the role that a name of a machine or resource has in it. `master-node` is a master.
fn role_in_name(name: &str) -> Option<Role> {
    let name = name.to_lowercase();
    Role::ALL.into_iter().find(|role| words_for(*role).iter().any(|word| name.contains(word)))
}

/// Returns the role of a name that has words for only one. `node` does not count, since masters are nodes too.
fn only_role_in(name: &str) -> Option<Role> {
    let name = name.to_lowercase();

    let has_word = |role: &Role| words_for(*role).iter().any(|word| *word != "node" && name.contains(word));
    let mut roles = Role::ALL.into_iter().filter(has_word);
    let role = roles.next()?;
    if roles.next().is_some() { None } else { Some(role) }
}

/// Returns the role of a machine whose name or resource has a word for one. Where the name is unclear, the key of `for_each`,
/// the resource or the modules around it decide.
fn role_of_machine(machine: &Record) -> Option<Role> {
    let name = machine.text(&["name"]).unwrap_or_default();
    let possible = role_in_name(&name).or_else(|| role_in_name(machine.labels.get(1)?))?;
    // The id has the modules, the resource and the key, with dots between them.
    let id = machine.reference(&["id"]).unwrap_or_default();
    Some([name.as_str()].into_iter().chain(id.rsplit('.')).find_map(only_role_in).unwrap_or(possible))
}

/// The machines with a role.
#[derive(Default)]
pub(super) struct Machines<'a> {
    machines: Vec<Machine<'a>>,
    index: Index,
    /// Numbers of masters and agents, with the line that says so.
    counts: Vec<Count>,
    counted: Vec<CountedMachine<'a>>,
    /// Reasons why numbers are not known, with their lines.
    unknown_counts: Vec<UnknownCount>,
}

struct Machine<'a> {
    role: Role,
    record: &'a Record,
}

/// The roles of the machines, by each thing that can name a machine. The first machine with a name counts.
#[derive(Default)]
struct Index {
    by_record: HashMap<*const Record, Role>,
    by_name: HashMap<String, Role>,
    by_id: HashMap<String, Role>,
    by_resource: HashMap<String, Role>,
    addresses: HashSet<String>,
}

impl Index {
    fn of(machines: &[Machine<'_>]) -> Self {
        let mut index = Self::default();
        for &Machine { role, record } in machines.iter().rev() {
            let id = record.reference(&["id"]);
            let resource = id.as_deref().and_then(resource_and_key).map(|(resource, _)| resource.to_owned());
            index.by_record.insert(record, role);
            index.by_name.extend(record.text(&["name"]).map(|name| (name, role)));
            index.by_id.extend(id.map(|id| (id, role)));
            index.by_resource.extend(resource.map(|resource| (resource, role)));
            index.addresses.extend(record.setting(&["ip_address", "ipaddress"]).and_then(Setting::text));
        }
        index
    }
}

/// Splits the id of an instance.
fn resource_and_key(id: &str) -> Option<(&str, &str)> {
    id.strip_prefix(MADE)?.rsplit_once('.')
}

/// A machine, with the number of instances that it stands for.
pub(super) struct CountedMachine<'a> {
    pub(super) role: Role,
    pub(super) record: &'a Record,
    /// 0 if the number is not known, and more than 1 if further instances are left out.
    pub(super) stands_for: usize,
}

/// The number of a resource's machines in one role.
struct Count {
    role: Role,
    machines: usize,
    place: Place,
}

/// A resource whose number of machines is not known.
struct UnknownCount {
    role: Role,
    reason: String,
    place: Place,
}

impl<'a> Machines<'a> {
    pub(super) fn of(evaluated: &'a Evaluated, proposal: &mut Proposal) -> Self {
        let mut found = Self::default();
        for record in evaluated.records_of("cloudstack_instance") {
            let label = record.labels.get(1).map(String::as_str).unwrap_or_default();
            match role_of_machine(record) {
                Some(role) => found.machines.push(Machine { role, record }),
                None => {
                    let text = format!(
                        "machine {label}: its name says neither master nor agent, so it is not in the cluster"
                    );
                    proposal.remark(Some(&record.place), text);
                }
            }
        }
        found.leave_out_others(proposal);
        found.index = Index::of(&found.machines);
        for resource in &evaluated.resources {
            found.count(resource);
        }
        found
    }

    fn records(&self) -> impl Iterator<Item = &'a Record> {
        self.machines.iter().map(|machine| machine.record)
    }

    fn records_of(&self, role: Role) -> impl Iterator<Item = &'a Record> {
        self.machines.iter().filter(move |machine| machine.role == role).map(|machine| machine.record)
    }

    /// Leaves out masters and agents of other systems, if some of the role are called after Mesos.
    fn leave_out_others(&mut self, proposal: &mut Proposal) {
        for role in Role::ALL {
            let is_mesos = |record: &Record| system(record).contains("mesos");
            if self.records_of(role).any(is_mesos) {
                for record in self.records_of(role).filter(|record| !is_mesos(record)) {
                    let label = record.labels.get(1).map(String::as_str).unwrap_or_default();
                    let text = format!(
                        "machine {label}: other machines have \"mesos\" in their names and this machine does not, \
                            so it is not in the cluster"
                    );
                    proposal.remark(Some(&record.place), text);
                }
                self.machines.retain(|machine| machine.role != role || is_mesos(machine.record));
            }
            let mut systems = self.records_of(role).map(system).collect::<Vec<_>>();
            systems.retain(|name| !name.is_empty());
            systems.dedup();
            if let [first, second, ..] = systems.as_slice()
                && let Some(record) = self.records_of(role).next()
            {
                let text = format!(
                    "machines called {first} and {second} are all {}s of the cluster; --set cluster.{}s=… changes their number",
                    role.name(),
                    role.name()
                );
                proposal.remark(Some(&record.place), text);
            }
        }
    }

    fn count(&mut self, resource: &'a Resource) {
        let mut roles = Vec::new();
        for record in &resource.instances {
            if let Some(&role) = self.index.by_record.get(&ptr::from_ref(record)) {
                roles.push(role);
                self.counted.push(CountedMachine {
                    role,
                    record,
                    stands_for: usize::from(resource.count.is_ok()),
                });
            }
        }
        // A resource without instances still says of what there is none.
        let is_off = resource.kind == "cloudstack_instance" && resource.instances.is_empty();
        let role_of_resource = if is_off { role_in_name(&resource.name) } else { None };
        let Some(last) = roles.last().copied().or(role_of_resource) else {
            return;
        };
        match &resource.count {
            Ok(count) => {
                let hidden = count.saturating_sub(resource.instances.len());
                if !roles.is_empty()
                    && let Some(machine) = self.counted.last_mut()
                {
                    machine.stands_for += hidden;
                }
                for role in Role::ALL {
                    let shown = roles.iter().filter(|one| **one == role).count();
                    let all = shown + if role == last { hidden } else { 0 };
                    if all > 0 || (is_off && role == last) {
                        self.counts.push(Count { role, machines: all, place: resource.place.clone() });
                    }
                }
            }
            Err(reason) => self.unknown_counts.push(UnknownCount {
                role: last,
                reason: reason.clone(),
                place: resource.place.clone(),
            }),
        }
    }

    /// Lists the first of these attributes of each machine that has one.
    pub(super) fn settings(&self, names: &[&str]) -> impl Iterator<Item = &'a Setting> {
        self.records().filter_map(|record| record.setting(names))
    }

    /// Returns whether a record is a machine of the cluster.
    pub(super) fn has(&self, record: &Record) -> bool {
        self.index.by_record.contains_key(&ptr::from_ref(record))
    }

    /// Returns whether a connection to this address, name or id leads to a machine of the cluster.
    pub(super) fn has_host(&self, host: &str) -> bool {
        self.role_of(host).is_some() || self.index.addresses.contains(host)
    }

    /// Returns whether a resource has machines of the cluster.
    pub(super) fn has_some_of(&self, resource: &Resource) -> bool {
        resource.instances.iter().any(|record| self.has(record))
    }

    /// Returns the role of the machine that a port forwarding rule names, by its name or id.
    pub(super) fn role_of(&self, reference: &str) -> Option<Role> {
        let Index { by_name, by_id, by_resource, .. } = &self.index;
        by_name.get(reference).or(by_id.get(reference)).copied().or_else(|| {
            // Not all instances of a resource are known. The key of one can say its role.
            let (resource, key) = resource_and_key(reference)?;
            let role = by_resource.get(resource)?;
            Some(only_role_in(key).unwrap_or(*role))
        })
    }

    pub(super) fn propose(&self, evaluated: &Evaluated, proposal: &mut Proposal) {
        let in_groups = kinds::propose(evaluated, &self.counted, proposal);
        for record in self.records() {
            propose_setting(record, &["zone"], "cloud.zone", proposal);
            propose_setting(record, &["project"], "cloud.project", proposal);
            propose_setting(record, &["template"], "image.name", proposal);
            propose_setting(record, &["keypair", "keypairs"], "access.key_pair", proposal);
        }
        for role in Role::ALL {
            self.propose_count(role, if role == Role::Agent { in_groups } else { 0 }, proposal);
            self.propose_addresses(role, proposal);
        }
        self.propose_name(proposal);
        for group in evaluated.records_of("cloudstack_affinity_group") {
            if group.text(&["type"]).is_some_and(|kind| kind == NON_STRICT_HOST_ANTI_AFFINITY)
                && self.has_master_in(group)
            {
                proposal.add("cluster.anti_affinity", "non-strict", &group.place);
            }
        }
    }

    /// Proposes the number of a role's machines that are in no group.
    fn propose_count(&self, role: Role, in_groups: usize, proposal: &mut Proposal) {
        let key = format!("cluster.{}s", role.name());
        let counts = self.counts.iter().filter(|count| count.role == role).collect::<Vec<_>>();
        for UnknownCount { reason, place, .. } in
            self.unknown_counts.iter().filter(|count| count.role == role)
        {
            if counts.is_empty() {
                proposal.remark_missing(&key, place, format!("{reason}; --set {key}=… sets it"));
            } else {
                proposal.remark(Some(place), format!("{reason}, so these machines are not counted"));
            }
        }
        let Some(first) = counts.first() else { return };
        let all = counts.iter().map(|count| count.machines).fold(0, usize::saturating_add);
        let without_group = all.saturating_sub(in_groups);
        // A cluster without masters is none: then the default is right.
        if without_group > 0 || role == Role::Agent {
            proposal.add(&key, i64::try_from(without_group).unwrap_or(i64::MAX), &first.place);
        }
    }

    /// Returns whether a master names this affinity group, by its name or id.
    fn has_master_in(&self, group: &Record) -> bool {
        let names = ["id", "name"].map(|name| group.reference(&[name]));
        let masters = self.records_of(Role::Master);
        let named =
            masters.filter_map(|record| record.setting(&["affinity_group_ids", "affinity_group_names"]));
        named.flat_map(Setting::texts).any(|named| names.contains(&Some(named)))
    }

    /// Proposes the place of the first address in the network. Machines without an address get one from mesostack.
    fn propose_addresses(&self, role: Role, proposal: &mut Proposal) {
        let settings =
            self.records_of(role).filter_map(|record| record.setting(&["ip_address", "ipaddress"]));
        let settings = settings.collect::<Vec<_>>();
        for setting in &settings {
            if let Err(reason) = &setting.value {
                explain_missing(setting, &format!("cluster.first_{}", role.name()), reason, proposal);
            }
        }
        let mut addresses =
            settings.into_iter().filter_map(|setting| Some((address(setting)?, setting))).collect::<Vec<_>>();
        addresses.sort_by_key(|(address, _)| *address);
        let Some((first, setting)) = addresses.first() else { return };
        let key = format!("cluster.first_{}", role.name());
        let range = proposal.text("network.range").unwrap_or("172.16.0.0/24").to_owned();
        let Some(range) = range.parse::<Ipv4Net>().ok().filter(|range| range.contains(first)) else {
            let reason = format!("it is not in {range}, the range of the cluster's network");
            return explain_missing(setting, &key, &reason, proposal);
        };
        let offset = u32::from(*first) - u32::from(range.network());
        proposal.add(&key, i64::from(offset), &setting.place);
        let numbers = addresses.iter().map(|(address, _)| u32::from(*address)).collect::<Vec<_>>();
        remark_gaps(&numbers, &format!("the addresses of the {}s", role.name()), &setting.place, proposal);
    }

    /// Proposes what the names of the machines start with, such as `lab` for `lab-master-0`.
    fn propose_name(&self, proposal: &mut Proposal) {
        let Some(record) = self.records().next() else { return };
        let Some(setting) = record.setting(&["name"]) else { return };
        if let Some(name) = host_label(before_role(&setting.text().unwrap_or_default())) {
            proposal.add("cluster.name", name, &setting.place);
        }
        let text = "name: machines are called after `cluster.name`, their role and a number from 1";
        proposal.remark(Some(&setting.place), text);
    }
}

/// Returns what a name starts with before the word for its role.
fn before_role(name: &str) -> &str {
    let lower = name.to_ascii_lowercase();
    let words = Role::ALL.into_iter().flat_map(words_for);
    let start = words.filter_map(|word| lower.find(word)).min().unwrap_or_default();
    &name[..start]
}

/// Returns the start of a machine's name, or else of its resource's name, such as `mesos` for `mesos-master-0`.
fn system(record: &Record) -> String {
    let name = record.text(&["name"]).and_then(|name| host_label(before_role(&name)));
    let label = || host_label(before_role(record.labels.get(1)?));
    name.or_else(label).unwrap_or_default()
}

fn address(setting: &Setting) -> Option<Ipv4Addr> {
    setting.text()?.parse().ok()
}

/// Says that numbers will follow one another if they do not so far. `numbers` are sorted.
pub(super) fn remark_gaps(numbers: &[u32], what: &str, place: &Place, proposal: &mut Proposal) {
    let has_gap = numbers.windows(2).any(|pair| pair[1] > pair[0] + 1);
    if has_gap {
        proposal.remark(
            Some(place),
            format!(
                "{what} are not consecutive; mesostack assigns consecutive numbers, starting with the first"
            ),
        );
    }
}

/// Turns a text into a start of host names: lower-case letters, digits and hyphens.
pub(super) fn host_label(text: &str) -> Option<String> {
    let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
    let label = text.chars().map(plain).collect::<String>();
    let label = label.trim_matches('-').to_owned();
    label.starts_with(|first: char| first.is_ascii_lowercase()).then_some(label)
}
