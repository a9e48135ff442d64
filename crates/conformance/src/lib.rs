//! Behaviours of Apache CloudStack, each with its source, and the checks that compare a server with them.
//!
//! This crate does not know which server it checks.
//!
//! The suite uses a zone, offerings and a template of the server. Everything that it creates has a name with the prefix
//! `conform-` and is deleted afterwards. It reports each difference from a real CloudStack 4.23. Checks that the server
//! does not support are skipped with the reason. Differences that a setting of the server explains are accepted.
//!
//! The suite knows a server only by its HTTP API.

mod answer;
mod behaviour;
mod caller;
mod cleanup;
mod finding;
mod fixture;
mod http_api;
mod public_key;
mod report;
mod run;
mod server_info;
mod settings;

pub use behaviour::{Behaviour, Source, all as behaviours};
pub use report::{Checked, Outcome, Report, Server, markdown};
pub use run::{Error, clean, run};
pub use settings::{Login, Preferences, Settings};
