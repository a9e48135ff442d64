//! The resources that the executors of an agent use.

use serde::Deserialize;
use tokio::time::Instant;

use super::Agent;
use crate::Error;

/// The resources of an executor with its tasks. A figure is missing if no isolator of the agent measures it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ExecutorUsage {
    /// Id of the executor.
    pub id: String,
    /// Id of the executor's framework. Two frameworks can have executors with the same id.
    pub framework_id: String,
    /// Time of the measurement, in seconds since 1970.
    pub at: f64,
    /// Processor time since the executor's start.
    pub cpu_seconds: Option<f64>,
    /// Processors that the tasks and the executor have reserved.
    pub cpus_reserved: Option<f64>,
    /// Memory of the processes, without cached files.
    pub mem_used_bytes: Option<u64>,
    /// Memory that the tasks and the executor have reserved.
    pub mem_reserved_bytes: Option<u64>,
    /// Number of periods in which CFS has throttled the container.
    pub throttled_periods: Option<u64>,
}

impl Agent {
    /// Returns the resources of the executors that run.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn usage(&self, deadline: Instant) -> Result<Vec<ExecutorUsage>, Error> {
        let all: Vec<UsageReply> = self.get("/monitor/statistics", deadline).await?.json()?;
        Ok(all.into_iter().map(UsageReply::usage).collect())
    }

    /// Returns the number of periods in which CFS has throttled an executor's container.
    /// Returns `None` if the agent does not count them, or the executor does not run.
    ///
    /// # Errors
    /// The same as [`Master::metrics`](crate::Master::metrics).
    pub async fn throttled_periods(&self, executor: &str, deadline: Instant) -> Result<Option<u64>, Error> {
        let usage = self.usage(deadline).await?.into_iter().find(|usage| usage.id == executor);
        Ok(usage.and_then(|usage| usage.throttled_periods))
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct UsageReply {
    executor_id: String,
    framework_id: String,
    statistics: StatisticsReply,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct StatisticsReply {
    timestamp: f64,
    cpus_user_time_secs: Option<f64>,
    cpus_system_time_secs: Option<f64>,
    cpus_limit: Option<f64>,
    cpus_soft_limit: Option<f64>,
    cpus_nr_throttled: Option<u64>,
    mem_rss_bytes: Option<u64>,
    mem_limit_bytes: Option<f64>,
    mem_soft_limit_bytes: Option<f64>,
}

impl UsageReply {
    fn usage(self) -> ExecutorUsage {
        let Self { executor_id, framework_id, statistics: of } = self;
        // Mesos before 1.10 has no soft limits, and reports the reservation as the limit.
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a whole number of bytes"
        )]
        let mem_reserved_bytes = of.mem_soft_limit_bytes.or(of.mem_limit_bytes).map(|bytes| bytes as u64);
        ExecutorUsage {
            id: executor_id,
            framework_id,
            at: of.timestamp,
            cpu_seconds: of.cpus_user_time_secs.map(|user| user + of.cpus_system_time_secs.unwrap_or(0.0)),
            cpus_reserved: of.cpus_soft_limit.or(of.cpus_limit),
            mem_used_bytes: of.mem_rss_bytes,
            mem_reserved_bytes,
            throttled_periods: of.cpus_nr_throttled,
        }
    }
}
