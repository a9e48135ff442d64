//! The stand-in for Marathon. Several instances elect a leader in ZooKeeper, and the others forward all requests to it.
//! The leader is a framework of Mesos and stores the applications. It places their tasks on the registered agents.
//! Like a real Marathon, it ends after serious errors, with the same exit codes.

mod apps;
mod configuration;
mod endpoints;
mod events;
mod groups;
mod java;
mod latch;
mod proxy;
mod request_log;
mod scheduler;
mod store;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{Notify, watch};

use self::apps::Apps;
use self::configuration::Configuration;
use self::events::Events;
use self::latch::LeaderState;
use self::request_log::RequestLog;
use crate::exit::Exit;
use crate::flags::marathon::{self as flags, Invocation};
use crate::notice::MARATHON_VERSION;
use crate::start::Start;
use crate::{http, log, notice};

/// The exit codes of a real Marathon.
mod code {
    pub(super) const FLAGS: u8 = 1;
    pub(super) const NO_ZOOKEEPER: u8 = 100;
    pub(super) const ZOOKEEPER_LOST: u8 = 101;
    pub(super) const LEADERSHIP_LOST: u8 = 103;
    pub(super) const REFUSED_BY_MASTER: u8 = 106;
    pub(super) const UNCAUGHT: u8 = 107;
    pub(super) const BIND: u8 = 111;
    /// The exit code of a Java program after SIGTERM.
    pub(super) const TERMINATED: u8 = 143;
}

/// The state of the instance.
#[derive(Debug)]
struct Marathon {
    configuration: Configuration,
    request_log: RequestLog,
    leader_state: watch::Sender<LeaderState>,
    apps: Mutex<Apps>,
    events: Events,
    framework_id: Mutex<Option<String>>,
    /// Notified when applications have changed, or the master has sent a ping.
    resubscribe: Notify,
    /// Notified when the leader must abdicate.
    abdicate: Notify,
}

impl Marathon {
    fn apps(&self) -> MutexGuard<'_, Apps> {
        self.apps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn framework_id(&self) -> MutexGuard<'_, Option<String>> {
        self.framework_id.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs Marathon.
pub(crate) fn main(arguments: &[String], environment: &[(String, String)]) -> Exit {
    let java = match java::release(environment) {
        Ok(release) => release,
        Err(exit) => return exit,
    };
    let flags = match flags::load(arguments, environment) {
        Ok(Invocation::Run(flags)) => flags,
        Ok(Invocation::Help) => return Exit::Success { text: flags::usage() },
        Err(refusal) => {
            return Exit::FlagsRefused { code: code::FLAGS, text: format!("[scallop] Error: {refusal}\n") };
        }
    };
    log::start(flags.get("logging_level").unwrap_or_default());
    tracing::info!("{}", notice::first_line("Marathon", MARATHON_VERSION));
    if let Err(reason) = java::check(java, environment) {
        return Exit::failed(code::UNCAUGHT, reason);
    }
    let configuration = match Configuration::of(&flags, environment) {
        Ok(configuration) => configuration,
        Err(reason) => return Exit::failed(code::FLAGS, reason),
    };
    match Start::Marathon.takes(environment) {
        Ok(time) => std::thread::sleep(time),
        Err(reason) => return Exit::failed(code::FLAGS, reason),
    }
    match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let exit = runtime.block_on(run(configuration, RequestLog::of(environment)));
            // Time to close the session with ZooKeeper.
            runtime.shutdown_timeout(std::time::Duration::from_millis(200));
            exit
        }
        Err(error) => Exit::failed(1, format!("Failed to start the runtime: {error}")),
    }
}

async fn run(configuration: Configuration, request_log: RequestLog) -> Exit {
    let listener = match http::listen(configuration.listen).await {
        Ok(listener) => listener,
        Err(error) => {
            return Exit::failed(code::BIND, format!("Failed to bind on {}: {error}", configuration.listen));
        }
    };
    tracing::info!("Marathon {} listens on {}", configuration.own, configuration.listen);
    let marathon = Arc::new(Marathon {
        configuration,
        request_log,
        leader_state: watch::Sender::new(LeaderState::default()),
        apps: Mutex::default(),
        events: Events::new(),
        framework_id: Mutex::default(),
        resubscribe: Notify::new(),
        abdicate: Notify::new(),
    });
    let server = http::serve(listener, endpoints::router(&marathon));
    tokio::select! {
        error = server => Exit::failed(code::BIND, format!("Failed to serve: {error}")),
        exit = latch::run(&marathon) => exit,
        () = terminated() => Exit::failed(code::TERMINATED, "Terminated"),
    }
}

async fn terminated() {
    use tokio::signal::unix::{SignalKind, signal};
    match signal(SignalKind::terminate()) {
        Ok(mut signals) => drop(signals.recv().await),
        Err(_) => std::future::pending().await,
    }
}
