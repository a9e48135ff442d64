//! Subcommands of `mesostack apps`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::Confirmation;

/// `mesostack apps …`
#[derive(Debug, Subcommand)]
pub(crate) enum Apps {
    /// List the applications and pods; the same as `mesostack apps`
    #[command(hide = true)]
    List,
    /// Create or change applications, pods and groups
    ///
    /// Shows what changes, follows the deployment, and prints the addresses. A file has one or more of Marathon's definitions,
    /// in YAML or JSON. It asks for confirmation only if a group's definition removes applications. Exits with 3 if the
    /// applications do not become healthy.
    Deploy {
        /// Files with definitions; - is standard input
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        variables: VariableOptions,
        /// Allow a definition to drop persistent volumes, and a group's definition to remove applications with such volumes
        #[arg(long)]
        destroy_volumes: bool,
        /// Return to the last working definitions if the deployment fails; the exit code is still 3
        #[arg(long)]
        rollback_on_failure: bool,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// Show the instances, addresses and versions of an application or a pod
    Show {
        /// The id, such as web or /shop/web
        id: String,
        /// Print only the definition, as JSON with all fields
        #[arg(long)]
        definition: bool,
        /// Print only the definition, as YAML without Marathon's defaults
        #[arg(long)]
        yaml: bool,
    },
    /// Print stdout and stderr of the tasks
    ///
    /// If no task runs, it prints those of the task that has ended last.
    Logs(TaskLogs),
    /// Show the processors and the memory of each task, and the requests at the ingress
    Top {
        /// Only the tasks of this application or pod
        id: Option<String>,
    },
    /// Run a command or a shell in the container of a task
    Exec {
        /// The id, such as web or /shop/web
        id: String,
        /// The task or the pod's container with this name, or else the first task with this text in its name [default: the first task that runs]
        #[arg(long, value_name = "NAME")]
        task: Option<String>,
        /// The program and its arguments [default: sh]
        #[arg(trailing_var_arg = true, value_name = "COMMAND")]
        command: Vec<String>,
    },
    /// Run a command once, with the image, variables, user and secrets of a definition
    ///
    /// The definition need not be deployed. The command never runs twice. Ctrl-C ends it, and so does --deadline, which is a day
    /// by default. Exits with the command's exit code.
    Run {
        /// File with the definition of an application; - is standard input
        #[arg(value_name = "FILE")]
        definition: PathBuf,
        #[command(flatten)]
        variables: VariableOptions,
        /// The id of the application, if the file has several
        #[arg(long)]
        id: Option<String>,
        /// The program and its arguments
        #[arg(last = true, required = true, value_name = "COMMAND")]
        command: Vec<String>,
    },
    /// Start a run of a schedule now, and wait for its end
    ///
    /// A schedule is a deployed application with the label `MESOSTACK_SCHEDULE`. The run also starts during a pause, and continues
    /// after Ctrl-C. Prints the last lines of the run's output, and exits with the command's exit code.
    Start {
        /// The id, such as dump or /shop/dump
        id: String,
    },
    /// Start no more runs of a schedule; a running run continues
    Pause {
        /// The id, such as dump or /shop/dump
        id: String,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// End the pause of a schedule; the times of the pause get no run
    Resume {
        /// The id, such as dump or /shop/dump
        id: String,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// Change the number of instances
    Scale {
        /// The id, such as web or /shop/web
        id: String,
        /// The number of instances
        #[arg(value_parser = clap::value_parser!(u32).range(..=100_000))]
        instances: u32,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// Replace all tasks by new ones, a few at a time
    Restart {
        /// The id, such as web or /shop/web
        id: String,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// Return to the previous definition; the number of instances stays
    Rollback {
        /// The id, such as web or /shop/web
        id: String,
        /// Return to this version, which `show` lists
        #[arg(long, value_name = "VERSION")]
        to: Option<String>,
        #[command(flatten)]
        options: ChangeOptions,
    },
    /// Remove applications, pods or groups, with their tasks
    Remove {
        /// The ids, such as web or /shop
        #[arg(required = true, value_name = "ID")]
        ids: Vec<String>,
        /// Allow the removal of persistent volumes
        #[arg(long)]
        destroy_volumes: bool,
        /// Take the ids as those of disconnected frameworks, which `mesostack status` lists
        #[arg(long, conflicts_with_all = ["destroy_volumes", "force"])]
        framework: bool,
        #[command(flatten)]
        options: ChangeOptions,
    },
}

/// Options of the subcommands that read definitions.
#[derive(Args, Debug)]
pub(crate) struct VariableOptions {
    /// The value of `${var.NAME}` in the definitions; can be repeated
    #[arg(long = "var", value_name = "NAME=VALUE")]
    pub(crate) assignments: Vec<String>,
    /// A file with a line `NAME: VALUE` for each variable; later files and --var replace its values
    #[arg(long = "var-file", value_name = "FILE")]
    pub(crate) variable_files: Vec<PathBuf>,
}

/// Options of the subcommands that change something.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct ChangeOptions {
    /// Cancel a deployment that locks the application
    #[arg(long)]
    pub(crate) force: bool,
    /// Wait until the deadline for instances that no agent has room for
    #[arg(long)]
    pub(crate) wait_for_room: bool,
    #[command(flatten)]
    pub(crate) confirmation: Confirmation,
}

/// `mesostack apps logs`
#[derive(Args, Debug)]
pub(crate) struct TaskLogs {
    /// The id, such as web or /shop/web
    pub(crate) id: String,
    /// Keep printing new lines, also those of new tasks
    #[arg(long)]
    pub(crate) follow: bool,
    /// Print this many last lines of each output
    #[arg(long, short = 'n', value_name = "NUMBER", default_value_t = 100)]
    pub(crate) lines: usize,
    /// Only the tasks with this text in their names, also if they have ended
    #[arg(long, value_name = "NAME")]
    pub(crate) task: Option<String>,
    /// Print the output of the task that has ended last
    #[arg(long, visible_alias = "previous", conflicts_with = "follow")]
    pub(crate) ended: bool,
    /// Only stdout
    #[arg(long, conflicts_with = "stderr")]
    pub(crate) stdout: bool,
    /// Only stderr
    #[arg(long)]
    pub(crate) stderr: bool,
}

impl Apps {
    /// Returns the options of a subcommand that changes something.
    pub(crate) fn change_options(&self) -> Option<ChangeOptions> {
        match self {
            Self::Deploy { options, .. }
            | Self::Scale { options, .. }
            | Self::Pause { options, .. }
            | Self::Resume { options, .. }
            | Self::Restart { options, .. }
            | Self::Rollback { options, .. }
            | Self::Remove { options, .. } => Some(*options),
            Self::List
            | Self::Show { .. }
            | Self::Logs(_)
            | Self::Top { .. }
            | Self::Exec { .. }
            | Self::Start { .. }
            | Self::Run { .. } => None,
        }
    }
}
