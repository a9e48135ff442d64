#![doc = include_str!("../README.md")]
//!
//! This crate knows neither Mesos nor SSH.
//!
//! # Overview
//!
//! - [`Client`] and [`ClientBuilder`]: settings, calls ([`Client::call`], [`Client::list`]) and jobs ([`Client::start`],
//!   [`Client::run`]).
//! - [`resource`]: the commands and the resources of CloudStack.
//! - [`Jobs`]: waiting for jobs.
//! - [`Error`]: errors, grouped by what the caller has to do about them.
//! - [`credentials`]: sources of API keys.
//! - [`signature`]: signatures of requests, also for servers.
//! - [`Transport`]: the interface for transports other than HTTP.
#![deny(missing_docs)]

mod calls;
mod client;
mod client_builder;
mod command;
pub mod credentials;
mod envelope;
mod error;
mod escapes;
mod exceeded_limit;
mod id;
mod jobs;
mod lenient;
mod names;
mod parameters;
pub mod resource;
mod server_clock;
pub mod signature;
mod transport;

pub use calls::{CallCounts, SharedWriteDeadline, WriteDeadline};
pub use client::{Client, Started};
pub use client_builder::ClientBuilder;
pub use command::{AsyncCommand, Command, Effect, ListCommand, SyncCommand};
pub use credentials::Credentials;
pub use error::{ApiError, Error, Failure, TransportError, TransportFailure};
pub use exceeded_limit::ExceededLimit;
pub use id::{Id, JobId};
pub use jobs::{Finished, JobEvent, JobLength, Jobs, observe_jobs};
pub use lenient::{Secret, TextList};
pub use names::is_same_name;
pub use parameters::{
    Details, IpToNetworkList, Parameter, Parameters, TagList, UserData, UserSecurityGroupList,
};
pub use resource::Success;
pub use transport::{
    BuildError, HttpSettings, HttpTransport, Method, Obstruction, Proxy, RawReply, SignedRequest, Transport,
    is_loopback,
};
