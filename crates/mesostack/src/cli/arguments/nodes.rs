//! Arguments of the commands that use the nodes: `status`, `ssh`, `copy`, `open`, `export` and `logs`.

use std::time::Duration;

use clap::{Args, ValueEnum};

use super::{duration, names};

/// `mesostack status`
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct Status {
    /// Wait until the cluster is healthy, and passes --strict if that is given, at most this long
    #[arg(long, value_name = "DURATION", value_parser = duration, conflicts_with = "watch")]
    pub(crate) wait_healthy: Option<Duration>,
    /// Print the status again whenever it changes, until Ctrl-C
    #[arg(long)]
    pub(crate) watch: bool,
    /// Check the disks and clocks of all agents, as --strict does; otherwise only in clusters of up to 20 agents
    #[arg(long)]
    pub(crate) deep: bool,
    /// Exit with 3 also if an application lacks instances, a snapshot is overdue or has failed, a certificate ends soon, a disk or ZooKeeper fills up, a backup or the watcher is overdue, a machine's lifetime ends soon, a restore is unfinished, or one of these could not be checked
    #[arg(long, conflicts_with = "watch")]
    pub(crate) strict: bool,
}

/// `mesostack ssh`
#[derive(Args, Debug)]
pub(crate) struct Ssh {
    /// The node, such as master-1 or agent-3
    #[arg(add = names::nodes())]
    pub(crate) node: String,
    /// Give the node its recorded host key again, after a boot without the router has replaced that key
    ///
    /// The value is the fingerprint of the key that the machine has now, as its console shows it.
    #[arg(long, value_name = "SHA256:…", conflicts_with = "command")]
    pub(crate) restore_host_key: Option<String>,
    /// A command to run instead of a shell; its options are its own
    #[arg(trailing_var_arg = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}

/// `mesostack copy`
#[derive(Args, Debug)]
pub(crate) struct CopyFiles {
    /// Paths to copy, and then the target; paths of nodes as agent-1:/etc/app.conf
    ///
    /// `masters:PATH` and `agents:PATH` are all masters and all agents. From several nodes, each node's files come into a folder
    /// with its name. A relative path on a node starts at the login user's home.
    #[arg(required = true, num_args = 2.., value_names = ["SOURCE", "TARGET"], add = names::places())]
    pub(crate) paths: Vec<String>,
    /// Copy folders with everything in them
    #[arg(long, short)]
    pub(crate) recursive: bool,
    /// Read and write as root on the nodes
    #[arg(long)]
    pub(crate) sudo: bool,
}

/// `mesostack open`
#[derive(Args, Debug)]
pub(crate) struct Open {
    /// `mesos`, `marathon`, a port of a node as agent-1:9100, or an application's id. `/shop/db` means its first port, and a name or a number can follow a colon
    #[arg(default_value = "mesos", value_name = "WHAT", add = names::interfaces())]
    pub(crate) what: String,
    /// Port on 127.0.0.1 [default: a free one]
    #[arg(long)]
    pub(crate) port: Option<u16>,
    /// Only print the address
    #[arg(long)]
    pub(crate) no_browser: bool,
    /// Reach an application with the login of its team, instead of mesostack.toml, API keys and SSH
    #[arg(long, value_name = "FILE")]
    pub(crate) login_file: Option<std::path::PathBuf>,
}

/// The formats of `mesostack export`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ExportFormat {
    /// A file to include from ~/.ssh/config; it has the nodes' host keys
    SshConfig,
    /// Lines for ~/.ssh/known_hosts
    KnownHosts,
    /// An inventory in YAML
    Ansible,
    /// Lines for /etc/hosts, with guest addresses
    Hosts,
    /// Targets for Prometheus' file_sd_configs, with guest addresses
    Prometheus,
    /// A configuration for Prometheus that reads all metrics at the public address
    PrometheusConfig,
    /// Alert rules for Prometheus
    Alerts,
    /// A dashboard for Grafana
    Dashboard,
    /// Import blocks for CloudStack's provider
    Terraform,
}

/// Arguments of `mesostack logs`.
#[derive(Args, Debug)]
pub(crate) struct Logs {
    /// The node, such as master-1 or agent-3
    #[arg(add = names::nodes())]
    pub(crate) node: String,
    /// Only this service; can be used several times
    #[arg(long, value_parser = crate::cli::commands::logs::service_names(), value_name = "NAME")]
    pub(crate) service: Vec<String>,
    /// Print this many lines
    #[arg(long, short = 'n', value_name = "NUMBER", default_value_t = 100)]
    pub(crate) lines: u32,
    /// Keep printing new lines
    #[arg(long)]
    pub(crate) follow: bool,
}
