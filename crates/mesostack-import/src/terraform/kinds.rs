//! Offerings, custom sizes and disks of the machines. Agents that differ in them become groups.

use mesostack_config::Role;
use toml::{Table, Value};

use super::{
    addresses::target,
    machines::{CountedMachine, host_label},
    module::Evaluated,
};
use crate::{
    evaluation::{Record, Setting},
    explain::{as_disk_size, propose_text},
    proposal::Proposal,
};

/// The keys of a group. Those of `[cluster]` start with the role.
const KEYS: [&str; 6] = ["offering", "root_disk", "data_disk", "processors", "memory", "processor_mhz"];

/// Machines of a role with the same offering and disks.
struct Kind<'a> {
    first: &'a Record,
    /// Values for [`KEYS`].
    settings: [Option<Setting>; KEYS.len()],
    count: usize,
}

impl Kind<'_> {
    fn texts(&self) -> [Option<String>; KEYS.len()] {
        self.settings.each_ref().map(|setting| Some(setting.as_ref()?.text()?.to_lowercase()))
    }
}

/// Proposes offerings and disks. Returns the number of agents in groups.
pub(super) fn propose(
    evaluated: &Evaluated,
    machines: &[CountedMachine<'_>],
    proposal: &mut Proposal,
) -> usize {
    let mut disks = DataDisks::of(evaluated);
    let mut agents = Vec::<Kind<'_>>::new();
    for &CountedMachine { role, record: first, stands_for: count } in machines {
        let offering = first.setting(&["service_offering"]).cloned();
        let root_disk = first.setting(&["root_disk_size"]).and_then(as_disk_size);
        let data_disk = disks.take_size(role, first, proposal);
        let [processors, memory, mhz] = custom_size(first, proposal);
        let kind = Kind { first, settings: [offering, root_disk, data_disk, processors, memory, mhz], count };
        match agents.iter_mut().find(|other| other.texts() == kind.texts()) {
            _ if role == Role::Master => propose_for_role(role, &kind, proposal),
            Some(same) => same.count = same.count.saturating_add(count),
            None => agents.push(kind),
        }
    }
    for disk in disks.others {
        let text = "cloudstack_disk: only the first data disk of an agent is carried over; keep this one in Terraform";
        proposal.remark(Some(&disk.record.place), text);
    }
    // A group has the disks of the agents without a group, unless it names others.
    agents.sort_by_key(|kind| kind.settings[1..3].iter().flatten().count());
    let Some((without_group, others)) = agents.split_first() else { return 0 };
    propose_for_role(Role::Agent, without_group, proposal);
    let mut groups = Vec::new();
    for kind in others {
        groups.push(group(kind, &groups, proposal));
    }
    if let Some(kind) = others.first() {
        proposal.add("cluster.group", groups, &kind.first.place);
    }
    others.iter().fold(0, |sum, kind| sum.saturating_add(kind.count))
}

fn propose_for_role(role: Role, kind: &Kind<'_>, proposal: &mut Proposal) {
    for (key, setting) in KEYS.iter().zip(&kind.settings) {
        let Some(setting) = setting else { continue };
        let path = format!("cluster.{}_{key}", role.name());
        match number(key, setting) {
            Some(number) => proposal.add(&path, number, &setting.place),
            None => propose_text(setting, &path, proposal),
        }
    }
}

/// Returns the value for a key that has a number in the file.
fn number(key: &str, setting: &Setting) -> Option<i64> {
    if key.starts_with("processor") { setting.whole() } else { None }
}

/// Returns the processors, the memory and the clock rate in a machine's `details`.
fn custom_size(machine: &Record, proposal: &mut Proposal) -> [Option<Setting>; 3] {
    const NAMES: [&str; 3] = ["cpuNumber", "memory", "cpuSpeed"];
    // Files before Terraform 0.12 can have a block.
    let mut details = machine
        .all_blocks("details")
        .into_iter()
        .flat_map(|block| block.settings.clone())
        .collect::<Vec<_>>();
    if let Some(setting) = machine.setting(&["details"]) {
        match &setting.value {
            Ok(hcl::Value::Object(entries)) => details.extend(entries.iter().map(|(name, value)| Setting {
                name: name.clone(),
                value: Ok(value.clone()),
                place: setting.place.clone(),
            })),
            Ok(_) => {}
            Err(reason) => proposal.remark(Some(&setting.place), format!("details: {reason}")),
        }
    }
    for other in details.iter().filter(|detail| !NAMES.contains(&detail.name.as_str())) {
        proposal.remark(Some(&other.place), format!("details.{}: mesostack has no such setting", other.name));
    }
    NAMES.map(|name| {
        let detail = details.iter().find(|detail| detail.name == name)?;
        let value = match detail.whole().filter(|number| *number > 0) {
            Some(mib) if name == "memory" => Ok(format!("{mib}MB").into()),
            Some(number) => Ok(number.into()),
            None => Err(detail.value.clone().err().unwrap_or_else(|| "it is no positive number".to_owned())),
        };
        Some(Setting { value, ..detail.clone() })
    })
}

/// Makes a group that is called after its resource, with a number if one of the `earlier` groups has that name.
fn group(kind: &Kind<'_>, earlier: &[Table], proposal: &mut Proposal) -> Table {
    let label = kind.first.labels.get(1).and_then(|label| host_label(label));
    let mut name = label.filter(|label| label.len() < 50).unwrap_or_else(|| "agents".to_owned());
    if earlier.iter().any(|group| group["name"].as_str() == Some(&name)) {
        name = format!("{name}-{}", earlier.len() + 1);
    }
    let mut group = Table::new();
    for (key, setting) in KEYS.into_iter().zip(&kind.settings) {
        let Some(setting) = setting else { continue };
        if let Some(reason) = setting.value.clone().err().or_else(|| setting.unwritable()) {
            let text = format!("{}: {reason}; --set cluster.group.{name}.{key}=… sets it", setting.name);
            proposal.remark(Some(&setting.place), text);
        } else {
            let value = number(key, setting).map(Value::from).or_else(|| setting.text().map(Value::from));
            group.extend(value.map(|value| (key.to_owned(), value)));
        }
    }
    group.insert("agents".to_owned(), Value::from(i64::try_from(kind.count).unwrap_or(i64::MAX)));
    group.insert("name".to_owned(), Value::from(name));
    group
}

/// The resources `cloudstack_disk` that no agent has taken yet.
struct DataDisks<'a> {
    others: Vec<DataDisk<'a>>,
}

struct DataDisk<'a> {
    record: &'a Record,
    /// Id or name of the machine that the disk is attached to.
    machine: Option<String>,
}

impl<'a> DataDisks<'a> {
    fn of(evaluated: &'a Evaluated) -> Self {
        let attachments = evaluated.records_of("cloudstack_attach_volume").collect::<Vec<_>>();
        let with_machine = |disk: &'a Record| {
            let attachment =
                attachments.iter().find(|it| it.reference(&["volume_id"]) == disk.reference(&["id"]));
            DataDisk { record: disk, machine: target(attachment.copied().unwrap_or(disk)) }
        };
        Self { others: evaluated.records_of("cloudstack_disk").map(with_machine).collect() }
    }

    /// Returns the size of an agent's first data disk, and proposes its offering.
    fn take_size(&mut self, role: Role, machine: &Record, proposal: &mut Proposal) -> Option<Setting> {
        let own = machine.setting(&["disk_offering"]).filter(|offering| !offering.is_off());
        if role == Role::Master {
            proposal.remark(Some(&own?.place), "disk_offering: masters have no data disk");
            return None;
        }
        let names = [machine.reference(&["id"]), machine.reference(&["name"])];
        let disk = match own {
            Some(_) => machine,
            None => {
                let is_attached =
                    |disk: &DataDisk<'_>| disk.machine.is_some() && names.contains(&disk.machine);
                let index = self.others.iter().position(is_attached)?;
                self.others.remove(index).record
            }
        };
        let text = "data disk: new agents get an empty one, for Mesos' work directory";
        proposal.remark(Some(own.map_or(&disk.place, |own| &own.place)), text);
        let offering = disk.setting(&["disk_offering"]);
        if let Some(offering) = offering {
            propose_text(offering, "cluster.data_disk_offering", proposal);
        }
        let unknown = Err("the files do not have the size of its disks".to_owned());
        disk.setting(&["size"])
            .and_then(as_disk_size)
            .or_else(|| Some(Setting { value: unknown, ..offering?.clone() }))
    }
}
