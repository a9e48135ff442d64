//! The command line program. Only its module `cli` prints.

mod cli;

use std::{panic::resume_unwind, process::ExitCode, thread};

/// Size of the stack. Without optimisation, nested commands such as `demo` need more than the 8 MB that a program has at
/// first. Memory is used only for what they reach.
const STACK_SIZE: usize = 64 << 20;

fn main() -> ExitCode {
    cli::name_lookup::use_built_in_modules();
    match thread::Builder::new().name("main".to_owned()).stack_size(STACK_SIZE).spawn(cli::main) {
        Ok(program) => program.join().unwrap_or_else(|panic| resume_unwind(panic)),
        Err(_) => cli::main(),
    }
}
