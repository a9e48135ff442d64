//! The user's own flags that replace those of mesostack.

use std::net::Ipv4Addr;

use mesos::flags::Program;
use mesostack_config::{AgentGroup, FlagValues, ProgramFlags, Role, Spec};

use super::node::render;
use crate::{
    data::facts::{Ensemble, Facts},
    protection::Protection,
    services::containers,
};

/// Describes each flag of the file that takes the place of a setting of mesostack.
pub fn replaced_flags(spec: &Spec) -> Vec<String> {
    let flags = &spec.program_flags;
    let mut remarks = Vec::new();
    remarks.extend(flags.first_about_authentication().map(|flag| {
        format!(
            "`{flag}` replaces mesostack's authentication: `security.authentication` is off, ZooKeeper has no password, \
             and only your flags protect Mesos"
        )
    }));
    let sections = [
        ("mesos.master".to_owned(), Program::Master, &flags.master),
        ("mesos.agent".to_owned(), Program::Agent, &flags.agent),
        ("marathon".to_owned(), Program::Marathon, &flags.marathon),
    ];
    let groups = spec.cluster.groups.iter();
    let groups =
        groups.map(|group| (AgentGroup::path_of(&group.name, "mesos"), Program::Agent, &group.flags));
    let sections = sections.into_iter().chain(groups).filter(|(.., flags)| **flags != FlagValues::default());
    for (section, program, flags) in sections {
        let lines = lines_of_mesostack(spec, program);
        for (name, value) in flags.iter() {
            let start = format!("{}=", program.variable(name));
            let ours = lines.iter().rev().find_map(|line| line.strip_prefix(&start));
            if let Some(ours) = ours.filter(|ours| *ours != value.text()) {
                remarks.push(format!("`{section}.{name}` replaces mesostack's value, {ours}"));
            }
        }
    }
    remarks
}

/// Lists the lines of a program's environment without the user's flags. Later lines count.
fn lines_of_mesostack(spec: &Spec, program: Program) -> Vec<String> {
    let role = if program == Program::Agent { Role::Agent } else { Role::Master };
    let file_name = match program {
        Program::Master => "/mesos-master.env",
        Program::Agent => "/mesos-agent.env",
        Program::Marathon => "/marathon.env",
    };
    let Some(node) = spec.node(role, 1) else { return Vec::new() };
    let plain = Spec { program_flags: ProgramFlags::default(), ..spec.clone() };
    // Without a template there are no attributes, which are merged and not replaced.
    let protection = Protection::of_new_cluster(spec.security.measures);
    let facts = Facts { public_address: Ipv4Addr::UNSPECIFIED, template: None, protection };
    let files = render(&plain, Ensemble::of(plain.cluster.masters), &node, &facts).files;
    let lines =
        files.iter().filter(|file| file.path.ends_with(file_name)).flat_map(|file| file.contents.lines());
    let mut lines = lines.map(str::to_owned).collect::<Vec<_>>();
    if role == Role::Agent {
        for (name, value) in containers::image_variables(spec.task_features()) {
            lines.push(format!("{name}={value}"));
        }
    }
    lines
}
