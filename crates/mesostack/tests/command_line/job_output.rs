//! The output of `apps run` and `apps logs`. The cases are in `tests/jobs` of the repository, where they can import the nodes' programs.

#![cfg(target_os = "linux")]

use std::process::Command;

fn run_cases(class: &str) {
    let status = Command::new("python3")
        .args(["-B", concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/jobs/test_output.py"), class])
        .env("MESOSTACK_PROGRAM", env!("CARGO_BIN_EXE_mesostack"))
        .status();
    assert!(status.unwrap().success());
}

#[test]
fn a_slow_reader_gets_200_mb_from_a_client_with_little_memory() {
    run_cases("LargeOutput");
}

#[test]
fn both_outputs_of_a_job_arrive_byte_for_byte() {
    run_cases("WholeOutput");
}

#[test]
fn a_job_that_loses_output_or_its_agent_says_so_and_fails() {
    run_cases("LostOutput");
}

#[test]
fn logs_mark_each_gap() {
    run_cases("Logs");
}
