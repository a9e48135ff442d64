//! The command line that runs a program in a task's container, on the task's agent.
//!
//! `apps exec` sends this command line over SSH, since the agent's API for nested containers does not work for Docker's
//! containers.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use mesostack_node::{enter_task_code, quote_all};

use super::Task;

/// Returns the command line for the agent's login shell. Each word of `command` stays one argument.
pub fn exec_command(task: &Task, command: &[String], has_terminal: bool) -> String {
    // The line has no line break, because the login shell can be csh.
    let program =
        format!("import base64; exec(base64.b64decode(\"{}\"))", STANDARD.encode(enter_task_code()));
    let start = match &task.on_agent.docker_container {
        Some(container) => {
            vec!["docker", "exec", if has_terminal { "-it" } else { "-i" }, container.as_str()]
        }
        None => vec!["python3", "-I", "-c", &program, &task.on_agent.id],
    };
    let words = start.into_iter().chain(command.iter().map(String::as_str));
    format!("exec sudo -n {}", quote_all(words))
}
