//! Stand-ins for mesos-master, mesos-agent and Marathon, for a rehearsal without the internet.
//!
//! This crate knows neither CloudStack nor mesostack.
//!
//! One program replaces all three, selected by the name with which it is called. Each stand-in has the flags, the
//! variables and the ports of the real program. It takes part in an election through a real ZooKeeper, and serves the
//! endpoints that operators use.
//!
//! An agent runs a task's command as a process, with its ports and health checks. Marathon refuses containers, pods,
//! volumes, files from other hosts and networks other than the host's.
//!
//! Limits: a stand-in enforces no resource limits, makes no offers and has no TLS.
//! Access control lists apply to registrations, changes of agents and metrics, and hide nothing in other replies. Among
//! themselves, the stand-ins use simple HTTP under `/standin/` instead of the protocol of Mesos.
//!
//! Version, log and web page of a stand-in name it as one. `tests/rehearsal/facts.rs` compares its replies with those
//! of the real programs. The program also writes the Debian packages that install it in place of the real ones.

#![forbid(unsafe_code)]

mod acls;
mod address;
mod agent;
mod credentials;
mod executor;
mod exit;
mod flags;
mod host;
mod http;
mod log;
mod log_tool;
mod marathon;
mod master;
mod notice;
mod packages;
mod peer_monitor;
mod protocol;
mod rate_limit;
mod realm;
mod replica;
mod reply;
mod resources;
mod start;
mod task;
mod zookeeper;

use std::process::ExitCode;

use self::exit::Exit;

/// The program to run, from the name or the first argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Master,
    Agent,
    Executor,
    Marathon,
    /// The tool mesos-log.
    Log,
}

impl Role {
    fn called(name: &str) -> Option<Self> {
        let name = name.rsplit('/').next().unwrap_or(name);
        match name {
            "mesos-master" => Some(Self::Master),
            "mesos-agent" | "mesos-slave" => Some(Self::Agent),
            executor::NAME => Some(Self::Executor),
            "marathon" => Some(Self::Marathon),
            "mesos-log" => Some(Self::Log),
            _ => None,
        }
    }
}

/// Runs a command line: `mesos-master …`, `mesostack-standin mesos-master …` or `mesostack-standin packages --out DIR`.
/// Returns the exit code when the daemon ends.
pub fn run(arguments: Vec<String>, environment: Vec<(String, String)>) -> ExitCode {
    let mut arguments = arguments.into_iter();
    let program = arguments.next().unwrap_or_default();
    let mut arguments: Vec<String> = arguments.collect();
    let role = Role::called(&program).or_else(|| {
        let role = arguments.first().and_then(|first| Role::called(first))?;
        arguments.remove(0);
        Some(role)
    });
    let Some(role) = role else {
        return packages::command::run(&program, &arguments);
    };
    let exit = match role {
        Role::Master => master::main(&arguments, &environment),
        Role::Agent => agent::main(&arguments, &environment),
        Role::Executor => executor::main(&arguments),
        Role::Marathon => marathon::main(&arguments, &environment),
        Role::Log => log_tool::main(&arguments),
    };
    conclude(&exit)
}

#[expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a daemon's last words, and --help and --version"
)]
fn conclude(exit: &Exit) -> ExitCode {
    match exit {
        Exit::Success { text } => print!("{text}"),
        Exit::FlagsRefused { text, .. } => eprint!("{text}"),
        Exit::Failed { reason, .. } => tracing::error!("{reason}"),
    }
    ExitCode::from(exit.code())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_daemon_follows_from_the_name_it_is_called_by() {
        assert_eq!(Role::called("/usr/bin/mesos-master"), Some(Role::Master));
        assert_eq!(Role::called("mesos-agent"), Some(Role::Agent));
        assert_eq!(Role::called("/usr/bin/marathon"), Some(Role::Marathon));
        assert_eq!(Role::called("/usr/lib/mesostack-standin/mesostack-standin"), None);
    }
}
