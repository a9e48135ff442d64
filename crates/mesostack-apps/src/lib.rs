//! Everyday work with Marathon's applications and pods: definitions, deployments, logs and commands in tasks.
//!
//! `definition`, `difference`, `planned` and `progress` are pure. All requests go through a master's gateway.

mod agent_needs;
mod change;
mod client;
mod definition;
mod deployment;
mod difference;
mod exec;
mod gateway_login;
mod job;
mod logs;
mod planned;
mod requests;
mod rotated_output;
mod shell_command;
mod tasks;
mod undo;
mod usage;

#[doc(hidden)]
pub use self::{DeploymentState as Verdict, Observations as Progress, PlannedCalls as Planned};
pub use self::{
    change::Version,
    client::Client,
    definition::{Definition, read_definitions},
    deployment::{DeploymentState, Observations},
    difference::Difference,
    exec::exec_command,
    gateway_login::GatewayLogin,
    job::{Job, JobOutput, JobState},
    logs::{FollowedReaders, Line, LogReader, Stream},
    planned::{Action, Change, PlannedCalls},
    tasks::Task,
    usage::TaskUsage,
};
