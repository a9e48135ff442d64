//! Runs commands in a running machine. The host's `systemd-run` talks to the machine's systemd over its bus.
//! No program of the machine runs outside it, and it gets no descriptor of a terminal of this host.

use std::fs;
use std::path::Path;
use std::process::Command;

use uuid::Uuid;

use super::cgroup::{Group, Hierarchies};
use super::error::{HostError, Result};
use super::machine::group_of;
use crate::zone_name::ZoneName;

/// PATH for programs of this host.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Registers the process `$0` as the init process of a container named "machine", visible only to this
/// program, and then runs the rest. There may be no systemd-machined on this host to register with.
const REGISTER_MACHINE: &str = include_str!("scripts/register-machine.sh");

/// Machine that can run commands, with the process id of its init process.
#[derive(Debug)]
pub(crate) struct Entrance {
    first: i32,
}

impl Entrance {
    /// Finds a running machine. Returns `None` until its systemd accepts commands.
    ///
    /// # Errors
    /// Returns an error if this host's control groups cannot be read.
    pub(crate) fn find(zone: &ZoneName, machine: Uuid) -> Result<Option<Self>, HostError> {
        let group = group_of(&Hierarchies::find()?.zone(zone), machine);
        let first = first_process(&group.child("payload"));
        Ok(first.filter(|first| has_system_bus(*first)).map(|first| Self { first }))
    }

    /// Returns a command line of this host that runs a command as root in the machine, as a unit with this
    /// name.
    ///
    /// The machine's systemd starts the command, which therefore has the machine's limits and ends with it.
    /// It uses the standard streams; with `terminal`, it gets its own terminal, whose contents are shown on
    /// this one.
    pub(crate) fn run(&self, unit: &str, command: &[String], terminal: bool) -> Command {
        let mut line = self.machine_command("systemd-run");
        line.extend(["--quiet", "--wait", "--collect", "--pipe", "--unit", unit].map(str::to_owned));
        line.extend(["--working-directory=/root", "--setenv=HOME=/root"].map(str::to_owned));
        if let Some(kind) = std::env::var("TERM").ok().filter(|_| terminal) {
            line.push(format!("--setenv=TERM={kind}"));
        }
        line.push("--".to_owned());
        if terminal {
            // A terminal that is only passed on would not become the command's controlling terminal.
            line.extend(["setsid", "--ctty", "--wait"].map(str::to_owned));
        }
        let mut words = command.iter();
        // systemd expands variables only in the arguments after the program's name.
        line.extend(words.next().map(|word| if terminal { literal(word) } else { word.clone() }));
        line.extend(words.map(|word| literal(word)));
        match terminal {
            true => {
                let quoted: Vec<String> = line.iter().map(|word| quoted(word)).collect();
                let mut program = host_command("script");
                program.args(["--quiet", "--return", "--command", &quoted.join(" "), "/dev/null"]);
                program
            }
            false => as_command(&line),
        }
    }

    /// Returns a command line that stops the unit.
    pub(crate) fn end(&self, unit: &str) -> Command {
        let mut line = self.machine_command("systemctl");
        line.extend(["--quiet", "stop", unit].map(str::to_owned));
        as_command(&line)
    }

    /// Returns the start of a command line that runs a program of systemd for the machine.
    fn machine_command(&self, program: &str) -> Vec<String> {
        let first = self.first.to_string();
        let line =
            ["unshare", "--mount", "--propagation", "private", "--", "sh", "-c", REGISTER_MACHINE, &first];
        line.into_iter().chain([program, "--machine=machine"]).map(str::to_owned).collect()
    }
}

/// Creates a command of this host without our environment.
fn host_command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", PATH).env("SHELL", "/bin/sh");
    // `script` uses this for its terminal.
    command.envs(std::env::var_os("TERM").map(|kind| ("TERM", kind)));
    command
}

fn as_command(line: &[String]) -> Command {
    let mut command = host_command(line.first().map_or("false", String::as_str));
    command.args(line.iter().skip(1));
    command
}

/// Quotes a word for a shell.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Escapes an argument, since systemd expands variables.
fn literal(argument: &str) -> String {
    argument.replace('$', "$$")
}

/// Returns true if the machine with this init process has a system bus, over which its systemd takes
/// commands.
fn has_system_bus(first: i32) -> bool {
    Path::new(&format!("/proc/{first}/root/run/dbus/system_bus_socket")).exists()
}

/// Returns the host's process id of the machine's init process.
pub(super) fn first_process(payload: &Group) -> Option<i32> {
    // systemd moves itself into a child group.
    [payload.child("init.scope"), payload.clone()].iter().flat_map(Group::members).find_map(|pid| {
        let pid = pid.as_raw_nonzero().get();
        let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        is_init_of_namespace(&status).then_some(pid)
    })
}

/// Returns true if `/proc/PID/status` is that of an init process in a child namespace.
fn is_init_of_namespace(status: &str) -> bool {
    let numbers = status.lines().find_map(|line| line.strip_prefix("NSpid:"));
    let numbers: Vec<&str> = numbers.unwrap_or_default().split_whitespace().collect();
    numbers.len() > 1 && numbers.last() == Some(&"1")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(of: &Command) -> Vec<String> {
        of.get_args().map(|argument| argument.to_string_lossy().into_owned()).collect()
    }

    #[test]
    fn variables_in_arguments_are_not_expanded() {
        let command = ["sh", "-c", "echo $HOME $$"].map(str::to_owned);
        let line = arguments(&Entrance { first: 4711 }.run("unit", &command, false));
        let last = line.last().map(String::as_str);
        assert_eq!(last, Some("echo $$HOME $$$$"), "systemd reads each $$ as one $");
    }

    #[test]
    fn no_program_of_the_machine_is_run_from_the_host() {
        let entrance = Entrance { first: 4711 };
        for line in [entrance.run("unit", &["id".to_owned()], false), entrance.end("unit")] {
            let words = arguments(&line);
            assert_eq!(line.get_program(), "unshare");
            assert!(words.contains(&"--machine=machine".to_owned()) && words.contains(&"4711".to_owned()));
            assert!(!words.iter().any(|word| word.contains("nsenter")), "{words:?}");
        }
    }

    #[test]
    fn arguments_are_quoted_for_a_terminal() {
        let command = ["printf", "it's $HOME", "a b"].map(str::to_owned);
        let line = arguments(&Entrance { first: 4711 }.run("unit", &command, true));
        let quoted_line = &line[line.iter().position(|word| word == "--command").expect("a command") + 1];
        let script = format!("for word in {quoted_line}; do printf '%s\\n' \"$word\"; done");
        let read = Command::new("sh").args(["-c", &script]).output().expect("sh").stdout;
        let read = String::from_utf8(read).expect("text");
        assert!(read.ends_with("setsid\n--ctty\n--wait\nprintf\nit's $$HOME\na b\n"), "{read}");
    }

    #[test]
    fn only_the_init_process_of_a_child_namespace_is_recognised() {
        assert!(is_init_of_namespace("Name:\tsystemd\nNSpid:\t4711\t1\nThreads:\t1\n"));
        assert!(!is_init_of_namespace("Name:\tsystemd\nNSpid:\t1\n"));
        assert!(!is_init_of_namespace("Name:\tsh\nNSpid:\t4712\t21\n"));
        assert!(!is_init_of_namespace("Name:\tsh\n"));
    }
}
