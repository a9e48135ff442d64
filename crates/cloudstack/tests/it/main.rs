//! Tests of the public interface: with servers on loopback, and with a scripted server on simulated time.

#![expect(clippy::unwrap_used, reason = "a test stops where it cannot go on")]

mod commands;
mod errors;
mod http;
mod job_waits;
mod lists;
mod projects;
mod replies;
mod scripted;
mod secrets;
mod throttle;
mod tls;
mod write_deadline;
