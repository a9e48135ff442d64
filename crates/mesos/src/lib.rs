//! Clients for ZooKeeper, Mesos and Marathon: leaders, registered agents, health and metrics.
//!
//! This crate knows neither CloudStack nor SSH.
//!
//! The caller provides the streams ([`Connect`]), so the same clients work directly over TCP and through an SSH
//! connection. Every request has a deadline. Replies are decoded by pure functions that accept any bytes. An [`Error`]
//! names the daemon, the request and the reply.
//!
//! ```no_run
//! # async fn example() -> Result<(), mesos::Error> {
//! use mesos::{Address, Master, Reply, TcpConnect};
//! use std::sync::Arc;
//! use std::time::Duration;
//! use tokio::time::Instant;
//!
//! let master = Master::new(Arc::new(TcpConnect), Address::new("10.0.0.11", 5050));
//! match master.agents(Instant::now() + Duration::from_secs(5)).await? {
//!     Reply::Leading(agents) => println!("{} agents", agents.iter().filter(|agent| agent.active).count()),
//!     Reply::NotLeading(leader) => println!("the leader is {leader:?}"),
//! }
//! # Ok(())
//! # }
//! ```

#![forbid(unsafe_code)]

mod address;
mod agent;
mod amounts;
mod connect;
mod credentials;
mod error;
pub mod flags;
mod http;
mod marathon;
mod master;
mod metrics;
pub mod zookeeper;

pub use address::Address;
pub use agent::{Agent, AgentTask, Executor, ExecutorUsage};
pub use amounts::Amounts;
pub use connect::{Connect, Stream, TcpConnect};
pub use credentials::BasicCredentials;
pub use error::{Error, Peer, Service};
pub use marathon::{
    ChangeReply, Conflict, Constraint, CountedQueue, DefinitionKind, FailedTask, FieldShape, Health,
    IgnoredField, Instance, InstanceVolume, KnownVersions, LocalVolume, Marathon, MarathonInfo, Needs, Ping,
    Queue, QueueEntry, RunSpec, ScalarType, StoredDefinitions, TaskFailure, Versions, VolumeNeeds, WayOut,
};
pub use master::{
    AgentCapacity, AgentList, AgentOverview, AgentResources, AgentSummary, AgentVolumes, Capacity, DiskKind,
    Drain, Framework, FrameworkInfo, FrameworkSummary, FurtherDisk, KnownAgents, LeaderInfo, Master,
    MasterState, Quota, RecoveredAgent, RegisteredAgent, Registry, Reply, Reservation, ReservationKind,
    ReservedPorts, RoleQuotas, Summary,
};
pub use metrics::Metrics;
