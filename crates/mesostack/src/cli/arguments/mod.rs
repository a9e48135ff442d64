//! Commands and options, with their help texts.

mod apps;
mod backup;
mod changes;
mod heal;
mod image;
mod init;
mod lease;
mod machines;
mod moves;
mod nodes;
mod properties;
mod protection;
mod restore_app;
mod verify;
#[cfg(feature = "devcloud")]
mod zone;

use std::{path::PathBuf, time::Duration};

use clap::{Args, Parser, Subcommand};
use mesostack_config::{DURATION_HELP, parse_duration};

#[cfg(feature = "devcloud")]
pub(crate) use self::zone::{
    DEMO_ZONE, Demo, DemoPackages, Direction, Zone, ZoneClock, ZoneCut, ZoneExtras, ZoneFaults, ZoneMachine,
    ZoneName, ZoneUp,
};
pub(crate) use self::{
    apps::{Apps, ChangeOptions, TaskLogs},
    backup::{Backup, Recover, Restore},
    changes::{Apply, Destroy, GraphFormat, Part, Plan, RemovalOptions, Timeline},
    heal::Heal,
    image::{Image, ImagePackages, Keypair, OnError},
    init::Init,
    lease::LeaseOptions,
    machines::{Adopt, Replace, Upgrade, UpgradedNodes},
    moves::Moves,
    nodes::{CopyFiles, ExportFormat, Logs, Open, Ssh, Status},
    protection::{Changes, Credentials, Kind, LoginFiles, Logins, Rotate, Secrets},
    verify::Verify,
};
use crate::cli::{commands::completion::names, usage::environment};

/// Builds a Mesos image on Apache CloudStack and deploys a cluster from it
///
/// One file, mesostack.toml, describes the image and the cluster. All state is in the cloud; there is no state file. Every
/// command can be interrupted and run again.
#[derive(Debug, Parser)]
#[command(name = "mesostack", version, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: GlobalOptions,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Options of every command.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Global options")]
pub(crate) struct GlobalOptions {
    /// The file that describes the image and the cluster; by default, mesostack.toml is looked for in this folder and its
    /// parent folders
    #[arg(long, short, global = true, value_name = "PATH", env = environment::FILE.name, hide_env = true, default_value = "mesostack.toml")]
    pub(crate) file: PathBuf,

    #[arg(skip)]
    pub(crate) file_source: FileSource,

    /// Print results and events as JSON on standard output
    #[arg(long, global = true)]
    pub(crate) json: bool,

    /// Show no progress, only results and errors
    #[arg(long, short, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,

    /// Show more details, such as the output of commands on machines; -vv also shows every API call
    #[arg(long, short, global = true, action = clap::ArgAction::Count)]
    pub(crate) verbose: u8,

    /// Stop after this time, such as 90s, 15m or 1h30m [default: no limit for apply, replace and destroy, whose steps have
    /// limits in the file; 1h for image build; a few minutes for commands that only read]
    #[arg(long, global = true, value_name = "DURATION", value_parser = duration)]
    pub(crate) deadline: Option<Duration>,
}

/// The place that has named mesostack.toml.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FileSource {
    #[default]
    Default,
    Variable,
    Option,
}

/// A command.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Write a mesostack.toml for your cloud, or from files of Packer and Terraform
    ///
    /// Looks up the cloud's zones, offerings and templates. On a terminal, you are asked to choose among them. API keys are
    /// never written to the file.
    Init(Init),
    /// Check mesostack.toml, and that everything it names exists in the cloud
    Validate(Validate),
    /// Show every setting, its value and where it is from
    Config,
    /// Check this computer, your keys and the cloud, to find out why commands fail
    ///
    /// Also checks the cluster, and gives advice for each problem. Changes nothing.
    Doctor,
    /// Build the image from which all nodes are created; list and remove images
    #[command(subcommand)]
    Image(Image),
    /// Show what apply would change
    ///
    /// Exits with 2 if there are changes.
    Plan(Plan),
    /// Create the cluster, or change its nodes, operators and settings as the file says
    ///
    /// Shows the plan, asks for confirmation, applies it, sets up every node and waits until the cluster is healthy. If it is
    /// interrupted, the next apply continues from there.
    ///
    /// To grow or shrink the cluster, change cluster.agents or cluster.masters in mesostack.toml. To add or remove an operator, change
    /// access.operators. After removing an operator, also run `mesostack rotate --revoke`.
    Apply(Apply),
    /// Replace the machine of a node with a new one from the current image
    ///
    /// The node keeps its name, address and ports. An agent is drained first. A master is destroyed only if the quorum survives
    /// without it; this is checked immediately before. If a replacement is interrupted, the next apply completes it.
    ///
    /// Other differences from the file are applied first. With --yes, the command is refused if they would remove a node, widen
    /// access or reduce snapshots.
    Replace(Replace),
    /// Replace all nodes that were created from an older image
    ///
    /// One agent is replaced first, to test the image. The masters follow one at a time, with the leaders last. Then the
    /// other agents are replaced, a few at a time. Before an agent is replaced, its tasks move to other agents. If an
    /// upgrade is interrupted or fails, run it again to continue.
    ///
    /// Other differences from the file are applied first. With --yes, the command is refused if they would remove a node, widen
    /// access or reduce snapshots.
    Upgrade(Upgrade),
    /// Repair the nodes that do not work, one step at a time
    ///
    /// Starts stopped machines, creates missing ones, attaches detached data disks, restarts services that failed, and replaces a node that stays broken.
    /// Changes of the file need `mesostack apply` instead. If most masters are lost, use `mesostack recover`.
    ///
    /// With --watch, also adds and removes agents where the applied file has max_agents.
    Heal(Heal),
    /// End all tasks cleanly, and stop all machines
    ///
    /// The agents are drained and stopped first, and then the masters. Applications, data and addresses are kept for `mesostack
    /// start`. If a stop is interrupted, run it again, or undo it with `mesostack start`.
    Stop {
        /// Stop the machines even if Mesos cannot end all tasks, and do not wait for running jobs
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        options: OperationOptions,
    },

    /// Start a stopped cluster, and wait until its nodes and applications are healthy
    ///
    /// If a start is interrupted, run it again.
    Start {
        #[command(flatten)]
        options: OperationOptions,
    },

    /// Take over a running cluster that Terraform or somebody else made
    ///
    /// Shows which machines become which nodes, and which settings of the file do not fit yet. Then it writes tags of the
    /// cluster's network, by which the other commands know the cluster, and changes nothing else.
    Adopt(Adopt),
    /// Print the password for Mesos and Marathon; add and remove named logins
    ///
    /// Named logins are for developers, CI jobs and frameworks. Operators have SSH keys instead: see `mesostack help apply`.
    Credentials(Credentials),
    /// Set, list and remove the secrets of applications
    Secrets {
        /// Manage the secrets of a team with its login, instead of mesostack.toml, API keys and SSH
        #[arg(long, global = true, value_name = "FILE")]
        login_file: Option<PathBuf>,
        #[command(subcommand)]
        command: Secrets,
    },
    /// Replace passwords and certificates, as a routine or after an operator has left
    ///
    /// Without an option, replaces the certificates and the passwords of the login mesos and of the agents. Applications keep
    /// answering. If the command is interrupted, run it again.
    Rotate(Rotate),
    /// Show who has changed what in Marathon, in Mesos and among the secrets
    ///
    /// Reads the logs of all masters, and the copy in ZooKeeper, which outlasts their machines. Exits with 3 if a part is missing.
    Changes(Changes),
    /// Check that a running cluster is protected as the file says
    ///
    /// Sends harmless requests without a password, from here and from a master, and looks at files and processes of each node.
    /// Exits with 3 if a protection is missing.
    Audit,
    /// Copy ZooKeeper's data, the applications and the secrets to one encrypted file
    ///
    /// The cluster keeps running. The file gets its name only when the backup is complete and has been checked. Exits with
    /// 3 if the backup lacks a part: the list of applications, the secrets, your certificates, or the snapshot of a disk.
    Backup(Backup),
    /// Bring back an application's data, a data disk, or a whole cluster
    ///
    /// --app restores the persistent volumes of one application from snapshots, and --disk the whole data disk of an agent.
    ///
    /// With only a backup: if the cluster does not exist, creates it with the backup's disks, applications, secrets, logins and certificates.
    ///
    /// In a running cluster, replaces only the data of ZooKeeper, including the state that Marathon stores there. The Mesos masters and
    /// Marathon stop meanwhile, but tasks keep running. The present state is saved first.
    ///
    /// If a restore is interrupted, the same command continues it.
    Restore(Restore),
    /// Create new masters for a cluster that has lost most of them
    ///
    /// Saves the data of the remaining masters, says what is lost, and asks for confirmation. The new masters get the saved
    /// data. Tasks keep running.
    Recover(Recover),
    /// Write back the tags that somebody has deleted from the cluster's network
    ///
    /// The nodes stay as they are.
    RepairTags(OperationOptions),
    /// Print the public address, SSH ports and user interfaces of the cluster
    Output,
    /// Print the cluster for another tool: ssh, Ansible, Prometheus, Grafana, Terraform
    Export {
        /// The format
        format: ExportFormat,
    },
    /// List the account's clusters, images and snapshots
    ///
    /// Also lists the networks and disks that destroyed clusters have left.
    List {
        /// List only the snapshots of data disks
        #[arg(long)]
        snapshots: bool,
    },
    /// Show how long the last runs took, and which steps took the time
    ///
    /// Commands such as apply, upgrade, destroy and image build record each run in a journal on this computer. The last 20
    /// journals of a cluster are kept. Only timelines and time estimates use the journals.
    Timeline(Timeline),
    /// Show the health of nodes and applications, with the next step for each problem
    ///
    /// The state of ZooKeeper, the masters, the agents and Marathon is read over SSH. No other port has to be open. Exits with 3
    /// unless the cluster is healthy, and with 1 if a master refuses your SSH key or shows another host key.
    Status(Status),
    /// List, deploy, scale and remove applications and pods; show their logs
    ///
    /// Without a subcommand, it lists them with their healthy instances and addresses. With [ingress] in the file, it also shows
    /// their names and routes, and the labels that have no effect.
    Apps {
        /// Use the login in this file instead of mesostack.toml, API keys and SSH; `mesostack credentials` writes the file
        #[arg(long, global = true, value_name = "FILE")]
        login_file: Option<PathBuf>,
        #[command(subcommand)]
        command: Option<Apps>,
    },
    /// Check that the agents can run tasks, by starting small test applications
    ///
    /// Checks a task with its health check and its log, a pod, and the features that [tasks] in the file turns on. The test
    /// applications are removed at the end, even after Ctrl-C. The checks have three minutes, unless --deadline gives them
    /// more. Exits with 3 if a check fails.
    Verify(Verify),
    /// Open a shell on a node, or run a command there
    Ssh(Ssh),
    /// Print log lines of a node's services
    Logs(Logs),
    /// Copy files to and from nodes
    ///
    /// A file or folder appears under its name only when it is complete. Modes and times are kept. A link that is named is
    /// followed; links inside a folder stay links.
    Copy(CopyFiles),
    /// Reach Mesos, Marathon, an application or any port of a node through a tunnel
    ///
    /// Listens on 127.0.0.1 until Ctrl-C. Except for an application, it also opens a browser. The address of this computer has to be in access.allow.
    Open(Open),
    /// Remove the cluster: machines, rules, public address and network
    Destroy(Destroy),
    /// Create, register, list and delete the SSH key pairs of your CloudStack account
    #[command(subcommand)]
    Keypair(Keypair),
    /// Run a local CloudStack zone for tests: start, inspect, inject faults, reset, remove
    #[cfg(feature = "devcloud")]
    #[command(subcommand)]
    Zone(Zone),
    /// Not in this build, which lacks the feature devcloud
    #[cfg(not(feature = "devcloud"))]
    Zone(UnreadArguments),
    /// Try mesostack without a cloud: a zone, an image and a cluster on this host
    #[cfg(feature = "devcloud")]
    Demo(Demo),
    /// Not in this build, which lacks the feature devcloud
    #[cfg(not(feature = "devcloud"))]
    Demo(UnreadArguments),
    /// Print the version
    Version,
    /// Print command completions for a shell
    ///
    /// The shell then also completes names of nodes, images, zones and profiles.
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write the JSON Schemas with which editors complete and check files
    ///
    /// mesostack-toml.schema.json describes mesostack.toml, and definitions.schema.json the files of `apps deploy`. Earlier files with
    /// these names are replaced, so run the command again after an update of mesostack.
    Schemas {
        /// The folder; created if it does not exist
        #[arg(default_value = ".")]
        folder: PathBuf,
    },
    /// Write the manual pages to a folder
    #[command(hide = true)]
    ManPages {
        /// The folder; created if it does not exist
        folder: PathBuf,
    },
}

/// The arguments of a command that this build lacks.
#[cfg(not(feature = "devcloud"))]
#[derive(Args, Debug)]
pub(crate) struct UnreadArguments {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// `mesostack validate`
#[derive(Args, Debug)]
pub(crate) struct Validate {
    /// Check only the file, without calls to the cloud
    #[arg(long)]
    pub(crate) offline: bool,
}

/// Options of the commands that ask before they change something. [`Command::is_dry_run`] lists these commands.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct Confirmation {
    /// Do not ask for confirmation; required if there is no terminal
    #[arg(long, short = 'y', visible_alias = "auto-approve")]
    pub(crate) yes: bool,
    /// Only show what the command would change; takes no lease and asks for no confirmation
    #[arg(long)]
    pub(crate) dry_run: bool,
}

/// Options of the commands that change a cluster while they hold its lease.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct OperationOptions {
    #[command(flatten)]
    pub(crate) lease_options: LeaseOptions,

    #[command(flatten)]
    pub(crate) confirmation: Confirmation,
}

fn duration_or_zero(text: &str) -> Result<Duration, String> {
    parse_duration(text).ok_or_else(|| format!("not a duration; {DURATION_HELP}"))
}

fn duration(text: &str) -> Result<Duration, String> {
    match duration_or_zero(text)? {
        Duration::ZERO => Err("the duration must be longer than zero".to_owned()),
        duration => Ok(duration),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn clap_accepts_the_definitions() {
        Cli::command().debug_assert();
    }

    #[test]
    fn lease_options_have_the_documented_defaults() {
        let cli = Cli::try_parse_from(["mesostack", "apply"]).unwrap();
        let Command::Apply(apply) = cli.command else { panic!("{:?}", cli.command) };
        assert_eq!(
            (apply.options.lease_options.lease, apply.options.lease_options.wait),
            (LeaseOptions::default().lease, None)
        );
        for (argument, wait) in [("--wait", None), ("--wait=5m", Some(Duration::from_secs(300)))] {
            let cli = Cli::try_parse_from(["mesostack", "destroy", argument]).unwrap();
            let Command::Destroy(destroy) = cli.command else { panic!("{:?}", cli.command) };
            assert_eq!(destroy.options.lease_options.wait, Some(wait));
        }
        assert!(Cli::try_parse_from(["mesostack", "apply", "--lease", "5s"]).is_err());
    }

    #[test]
    fn durations_need_a_number_and_a_unit() {
        assert_eq!(duration("90s"), Ok(Duration::from_secs(90)));
        assert_eq!(duration("1h30m"), Ok(Duration::from_secs(5400)));
        assert_eq!(duration("15 m"), Ok(Duration::from_secs(900)));
        for wrong in ["", "90", "0s", "-5s", "soon"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn each_option_with_a_duration_takes_days() {
        for line in [
            "plan --deadline",
            "apply --wait",
            "apply --lease",
            "upgrade --soak",
            "status --wait-healthy",
            "zone clock --forward",
        ] {
            let cli = Cli::try_parse_from(format!("mesostack {line}=1.5d").split(' ')).unwrap();
            assert!(format!("{cli:?}").contains("129600s"), "{line}");
        }
    }
}
