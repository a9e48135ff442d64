//! All commands on real machines, with stand-ins for Mesos and Marathon.
//!
//! Needs root on Linux and the packages of `scripts/host-setup.sh`, and takes minutes. Each test has a zone and an image
//! of its own, and prints the time of each step. A test has many steps, because an image takes a minute to build.
#![cfg(target_os = "linux")]
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test stops at the first error, and prints its measurements"
)]

mod cloud;
mod faults;
mod first_cluster;
mod from_2015;
#[path = "../../../devcloud/tests/machines/host.rs"]
mod host;
mod http;
mod lifecycle;
mod outsiders;
mod protect_restore_upgrade;
mod rehearsal;
mod web_server;
