//! Options of the commands about passwords and certificates.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use mesostack_node::protection::{LoginGroup, LoginKind, LoginName, SecretName};

use super::OperationOptions;

/// `mesostack credentials`
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Credentials {
    #[command(subcommand)]
    pub(crate) logins: Option<Logins>,
    /// Print this named login instead of the cluster's own
    #[arg(long, value_name = "NAME")]
    pub(crate) login: Option<LoginName>,
    #[command(flatten)]
    pub(crate) files: LoginFiles,
}

/// Commands for named logins.
#[derive(Debug, Subcommand)]
pub(crate) enum Logins {
    /// Add a named login, and print its password
    ///
    /// The gateways restart one at a time; for a framework, the Mesos masters do too.
    Add {
        /// Name of the user, or principal of the framework
        name: LoginName,
        /// Rights of the login
        #[arg(long, default_value = "read-only")]
        kind: Kind,
        /// Limit a login of the kind deploy to the applications and pods of this group, such as /shop [default: all groups]
        #[arg(long, value_name = "ID")]
        group: Option<LoginGroup>,
        /// Add a login of the kind deploy even if no limits of a team keep it from becoming root on the agents
        #[arg(long)]
        may_become_root: bool,
        #[command(flatten)]
        files: LoginFiles,
        #[command(flatten)]
        options: OperationOptions,
    },
    /// Remove a named login, and end its connections
    Remove {
        /// Name of the login
        name: LoginName,
        #[command(flatten)]
        options: OperationOptions,
    },
    /// List the named logins, without passwords
    List,
}

/// `mesostack secrets …`
#[derive(Debug, Subcommand)]
pub(crate) enum Secrets {
    /// Give every agent the file /etc/task-secrets/USER/NAME, which only that user can read
    ///
    /// The value comes from standard input or from a file, byte for byte. Other users keep their secrets of that name. No task restarts.
    Set {
        /// Name of the secret, and of its file
        #[arg(value_parser = SecretName::of_secret)]
        name: SecretName,
        /// A user whose tasks get the secret: one of [tasks], nobody or root. Repeat the option for several users
        #[arg(long, required = true)]
        user: Vec<String>,
        /// Read the value from this file
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
        #[command(flatten)]
        options: OperationOptions,
    },
    /// Remove a user's secret from the masters and from every agent
    Remove {
        /// Name of the secret
        #[arg(value_parser = SecretName::of_secret)]
        name: SecretName,
        /// The user who loses the secret. Repeat the option for several users
        #[arg(long, required = true)]
        user: Vec<String>,
        #[command(flatten)]
        options: OperationOptions,
    },
    /// List the secrets, without their values
    List,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Kind {
    /// Use all of Mesos and Marathon
    Full,
    /// Read metrics and state, as Prometheus does
    ReadOnly,
    /// Change applications and pods, and read their output
    Deploy,
    /// Register a framework with this name as its principal
    Framework,
}

impl From<Kind> for LoginKind {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Full => Self::Full,
            Kind::ReadOnly => Self::ReadOnly,
            Kind::Deploy => Self::Deploy,
            Kind::Framework => Self::Framework,
        }
    }
}

/// Files that a login is written to. A password that goes to a file is not printed.
#[derive(Args, Debug)]
pub(crate) struct LoginFiles {
    /// Write the certificate of the cluster's authority to this file, for browsers. It counts only for the cluster's present addresses and names
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Write the password to this file, which only you can read
    #[arg(long, value_name = "FILE")]
    pub(crate) password: Option<PathBuf>,
    /// Write a file for `curl --config`, with the password and the certificate
    #[arg(long, value_name = "FILE")]
    pub(crate) curl: Option<PathBuf>,
    /// Write a file for `mesostack apps --login-file`, with the address, the certificate and the login
    #[arg(long, value_name = "FILE")]
    pub(crate) login_file: Option<PathBuf>,
    /// The cluster's host name for that file, if security.certificate was issued for a name [default: the public address]
    #[arg(long, value_name = "NAME", requires = "login_file")]
    pub(crate) address: Option<String>,
}

/// `mesostack changes`
#[derive(Args, Debug)]
pub(crate) struct Changes {
    /// Show this many last requests
    #[arg(long, short = 'n', value_name = "NUMBER", default_value_t = 50)]
    pub(crate) lines: usize,
    /// Only the requests of this login or operator
    #[arg(long, value_name = "NAME")]
    pub(crate) by: Option<String>,
}

/// `mesostack rotate`
#[derive(Args, Debug)]
pub(crate) struct Rotate {
    /// Also replace the passwords that the masters and Marathon use among themselves, and WireGuard's keys if the cluster has
    /// encryption; Marathon's API is then briefly unavailable twice
    #[arg(long)]
    pub(crate) all: bool,
    /// Like --all, and also replace the named logins' passwords, the certificate authority and the nodes' SSH host keys, so that every client needs new files.
    /// The command lists these clients, and the secrets that it cannot replace
    #[arg(long)]
    pub(crate) revoke: bool,
    #[command(flatten)]
    pub(crate) options: OperationOptions,
}
