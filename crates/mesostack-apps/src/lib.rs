//! Everyday work with Marathon's applications and pods: definitions, deployments, logs and commands in tasks.
//!
//! The module [`verify`] checks a cluster with small applications.
//! This crate needs only connections to nodes. It knows neither CloudStack's API nor plans.
//!
//! `files`, `definition`, `difference`, `planned` and `deployment` decide without a request. Requests to Marathon go through a master's gateway.

mod agent_needs;
mod agent_users;
mod change;
mod client;
mod defaults;
mod definition;
mod deployment;
mod difference;
mod exec;
mod files;
mod gateway_connections;
mod gateway_login;
mod images;
mod job;
mod logs;
mod planned;
mod ports;
mod refusal;
mod requests;
mod rotated_output;
mod schedules;
#[cfg(test)]
#[path = "../../mesostack-node/src/scripted_http.rs"]
mod scripted_http;
mod secrets;
mod session;
mod shell_command;
mod tasks;
mod teams;
mod traffic;
mod undo;
mod usage;
pub mod verify;
mod version_name;
mod volumes;

pub use self::{
    change::Version,
    client::{Client, absolute},
    definition::Definition,
    deployment::{DeploymentState, Observations},
    difference::Difference,
    exec::exec_command,
    files::{DefinitionFiles, FileError, Variables, json_schema, yaml_text},
    gateway_login::{GatewayLogin, hosts_of_login, login_accepts_server},
    job::{Job, JobOutput, JobState, plan_job},
    logs::{FollowedReaders, Line, LogReader, Stream},
    planned::{Action, Change, PlannedCalls},
    ports::TaskPort,
    refusal::Refusal,
    schedules::{Activity, refuse_schedule},
    secrets::{ChangedSecret, ListedSecrets},
    session::{SessionTerminal, TaskSession, Ticket},
    tasks::Task,
    traffic::Traffic,
    usage::TaskUsage,
};
