//! Completions for shells. The shell's script runs this program at each completion, so that names are complete too.

pub(crate) mod names;

use clap_complete::{CompleteEnv, Shell, env::Shells};
use miette::IntoDiagnostic;
use serde_json::json;

use crate::cli::{
    run::Run,
    usage::{exit::Exit, help},
};

/// The variable with which the shell's script asks for completions. It has the name of the shell.
const VARIABLE: &str = "MESOSTACK_COMPLETE";
const PROGRAM: &str = "mesostack";
/// zsh loads a script of its function path at the first completion, and expects an answer at once.
const ZSH_FIRST_CALL: &str =
    "if [[ ${funcstack[1]} == _mesostack ]]; then _clap_dynamic_completer_mesostack \"$@\"; fi\n";

/// Answers the script of a shell, if this process was started by one.
pub(crate) fn answer_shell() -> Option<Exit> {
    let folder = std::env::current_dir().ok();
    let answer = CompleteEnv::with_factory(help::command).var(VARIABLE);
    match answer.try_complete(std::env::args_os(), folder.as_deref()) {
        Ok(false) => None,
        Ok(true) => Some(Exit::Done),
        Err(_) => Some(Exit::Failed),
    }
}

/// `mesostack completions`: prints the script of a shell.
pub(super) fn print_script(run: &Run, shell: Shell) -> miette::Result<Exit> {
    let name = shell.to_string();
    let mut script = Vec::new();
    if let Some(shell) = Shells::builtins().completer(&name) {
        // By its name, since packages contain this script.
        shell.write_registration(VARIABLE, PROGRAM, PROGRAM, PROGRAM, &mut script).into_diagnostic()?;
    }
    let mut script = String::from_utf8_lossy(&script).into_owned();
    if shell == Shell::Zsh {
        script.push_str(ZSH_FIRST_CALL);
    }
    run.print_answer(&json!({ "shell": name, "script": script }), || script.clone())?;
    Ok(Exit::Done)
}
