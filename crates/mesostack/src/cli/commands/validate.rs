//! `mesostack validate`: checks the file, and that everything it names exists in the cloud.

use std::{collections::BTreeMap, time::Duration};

use mesostack_cluster as cluster;
use mesostack_image::{Error as ImageError, recipe::Additions};
use mesostack_messages::counted;
use mesostack_node::replaced_flags;
use mesostack_operations::check_obstacles;
use serde::Serialize;

use crate::cli::{
    arguments, cluster::Cluster, run::Run, terminal::agent_groups::in_groups, usage::exit::Exit,
};

/// Time limit for the calls to the cloud.
const TIMEOUT: Duration = Duration::from_secs(60);

const WITHOUT_TASKS: &str =
    "the file has no [tasks], which gives limits, Docker, and a role for persistent volumes";

#[derive(Debug, Serialize)]
struct Valid {
    file: String,
    /// True if the names were checked in the cloud.
    against_the_cloud: bool,
    masters: u16,
    /// Number of all agents.
    agents: u16,
    /// Number of agents in each group.
    groups: BTreeMap<String, u16>,
    warnings: Vec<String>,
    /// Notes about things that could not be checked, that the file lacks, or that its flags replace.
    remarks: Vec<String>,
}

pub(super) async fn validate(run: &Run, arguments: arguments::Validate) -> miette::Result<Exit> {
    let mut remarks = Vec::new();
    let document = if arguments.offline {
        run.read_file()?
    } else {
        run.within(TIMEOUT, async {
            let cluster = Cluster::open(run).await?;
            let found = cluster::inspection::validate(&cluster.client, &cluster.desired).await?;
            remarks = found.remarks;
            check_obstacles(&found.problems, &cluster.document.source).map(|()| cluster.document)
        })
        .await?
    };
    if let Err(ImageError::Obstacles { obstacles }) = Additions::load(&document.spec.image.additions) {
        check_obstacles(&obstacles, &document.source)?;
    }
    let spec = &document.spec;
    // The plan of the other check has them too.
    if arguments.offline {
        remarks.extend(replaced_flags(spec));
    }
    if spec.tasks.is_none() {
        remarks.push(WITHOUT_TASKS.to_owned());
    }
    let valid = Valid {
        file: document.source.name().to_owned(),
        against_the_cloud: !arguments.offline,
        masters: spec.cluster.masters,
        agents: spec.cluster.all_agents(),
        groups: spec.cluster.groups.iter().map(|group| (group.name.clone(), group.agents)).collect(),
        warnings: document.warnings.iter().map(ToString::to_string).collect(),
        remarks,
    };
    for remark in &valid.remarks {
        run.print_note(remark);
    }
    run.print_answer(&valid, || {
        let cloud = if valid.against_the_cloud {
            ", and everything it names exists in the cloud"
        } else {
            "; nothing was checked in the cloud"
        };
        let groups = in_groups(&valid.groups);
        format!(
            "{} is valid{cloud}: {}, {}{groups}",
            valid.file,
            counted(valid.masters, "master"),
            counted(valid.agents, "agent")
        )
    })?;
    Ok(Exit::Done)
}
