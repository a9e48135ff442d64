//! Arguments of the commands that compare the file with the cloud: `plan`, `apply` and `destroy`; and of `timeline`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::{Moves, OperationOptions, names};

impl RemovalOptions {
    /// Returns the options for a command line, each with a space before it.
    pub(crate) fn to_arguments(&self) -> String {
        let remove = self.remove.iter().map(|node| format!(" --remove {node}"));
        let flags = [
            (self.moves.surge, " --surge"),
            (self.moves.allow_outage, " --allow-outage"),
            (self.prune, " --prune"),
            (self.replace_rules, " --replace-rules"),
            (self.destroy_volumes, " --destroy-volumes"),
            (self.delete_data_disks, " --delete-data-disks"),
        ];
        let given = flags.into_iter().filter(|(is_given, _)| *is_given);
        remove.chain(given.map(|(_, flag)| flag.to_owned())).collect()
    }
}

/// Removals that the file does not describe.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct RemovalOptions {
    /// Remove this agent instead of the one with the highest number; can be used several times
    ///
    /// Lower `agents` in the file by the number of agents to remove.
    #[arg(long, value_name = "NODE", add = names::nodes())]
    pub(crate) remove: Vec<String>,
    /// Remove resources in the cluster's network that the file does not describe: rules, addresses, virtual machines
    ///
    /// The plan marks them with a minus. Without this option, it marks them with a question mark, and they stay.
    #[arg(long)]
    pub(crate) prune: bool,
    /// Replace the firewall rules that others made for an adopted cluster, and stop using their extra public address
    ///
    /// New rules exist before the old ones are removed. The old address answers until `--prune` releases it.
    #[arg(long, conflicts_with = "prune")]
    pub(crate) replace_rules: bool,
    /// Destroy the persistent volumes that the plan names, with their data; --yes does not imply it
    #[arg(long)]
    pub(crate) destroy_volumes: bool,
    /// Delete the data disks of agents that are removed, or were removed earlier, with their data
    #[arg(long)]
    pub(crate) delete_data_disks: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
}

/// `mesostack plan`
#[derive(Args, Debug)]
pub(crate) struct Plan {
    #[command(flatten)]
    pub(crate) removals: RemovalOptions,
    /// Show only this part of the work
    #[arg(long, value_enum, value_name = "PART", conflicts_with = "surge")]
    pub(crate) only: Option<Part>,
    /// Save the plan to a file for `mesostack apply FILE`; the file contains no secrets
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Print the plan as a graph
    #[arg(long, value_enum, value_name = "FORM", conflicts_with = "json")]
    pub(crate) graph: Option<GraphFormat>,
}

/// Format of a graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphFormat {
    /// The DOT language of Graphviz
    Dot,
    /// An SVG drawing
    Svg,
}

/// `mesostack apply`
#[derive(Args, Debug)]
pub(crate) struct Apply {
    /// Apply this plan, saved by `plan --out`, without confirmation; refused if the file or the cloud has changed since
    #[arg(value_name = "PLAN")]
    pub(crate) plan: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) removals: RemovalOptions,
    /// Do only this part of the work
    #[arg(long, value_enum, value_name = "PART", conflicts_with = "surge")]
    pub(crate) only: Option<Part>,
    /// Protect the services of an existing cluster as [security] in the file says
    ///
    /// New clusters are protected from the beginning. An existing cluster is changed in steps, and stays in service. Mesos
    /// and Marathon then need HTTPS and a password, which `mesostack credentials` prints.
    #[arg(long, conflicts_with_all = ["plan", "only", "remove", "prune", "destroy_volumes", "delete_data_disks", "surge", "allow_outage"])]
    pub(crate) secure: bool,
    /// Delete mesostack's snapshots of earlier disks, earlier policies and unfinished backups; `mesostack list` says which stay
    #[arg(long, conflicts_with_all = ["plan", "secure", "surge"])]
    pub(crate) delete_snapshots: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}

/// A part of `apply`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    /// Network, public address, rules and machines, without setting up the nodes
    Infrastructure,
}

/// `mesostack timeline`
#[derive(Args, Debug)]
pub(crate) struct Timeline {
    /// Number of the run [default: the last one]
    #[arg(long, value_name = "N")]
    pub(crate) run: Option<u64>,
    /// List the recorded runs
    #[arg(long, conflicts_with_all = ["run", "svg", "html"])]
    pub(crate) list: bool,
    /// Write the timeline to a file as an SVG drawing
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Write the timeline to a file as a web page, with details of each step
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
}

/// `mesostack destroy`
#[derive(Args, Debug)]
pub(crate) struct Destroy {
    /// Destroy the persistent volumes that the plan names, with their data; --yes does not imply it
    #[arg(long)]
    pub(crate) destroy_volumes: bool,
    /// Delete the snapshots that [snapshots] and `backup --snapshots` have taken
    #[arg(long)]
    pub(crate) delete_snapshots: bool,
    /// Delete the cluster's data disks too, with their data
    #[arg(long)]
    pub(crate) delete_data_disks: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}
