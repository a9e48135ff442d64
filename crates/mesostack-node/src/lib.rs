//! Nodes of the cluster: their files, the connections to them, and their health.
//!
//! The programs that run on nodes are in the folder `python`. This crate knows neither CloudStack's API nor plans.
//!
//! A node's configuration is a pure function of the specification, the node and the few [`Facts`] that only
//! the cloud knows. [`render`] returns its files and services with a digest. The same [`Configuration`] is
//! transferred over SSH ([`nodes::NodeSetUp`]) or in the machine's user-data ([`user_data`]), and the same script
//! applies it. A [`Service`] describes each service. The unit files of the daemons are part of the image ([`units`]).
//!
//! The engine uses nodes only through the traits in [`nodes`]. [`SshNodes`] implements them.
//!
//! The modules are layers, and each imports only those before it: [`protection`], `data`, [`placement`], `files`, `services`,
//! `rendering`, `ssh`, `actions`, `audit`, `status`, `nodes`. The names that this file exports are for other crates.

mod actions;
mod audit;
mod data;
mod files;
pub mod nodes;
pub mod placement;
pub mod protection;
mod rendering;
#[cfg(test)]
mod scripted_http;
mod services;
mod ssh;
mod status;

pub use self::{
    actions::{
        change_log::{LoggedChange, LoggedSecrets},
        drain::{DrainOutcome, DrainedAgent, MAX_CONCURRENT_DRAINS, ReportWait},
        election::EndingCandidates,
        gateway_pages::{PageError, are_nodes_outdated, read_page, read_version_page},
        ingress::report::{ApplicationRoutes, IngressReport, routes_are_current, served_routes},
        lost_agent::LostAgent,
        new_id::NEW_ID_PENDING,
        operators,
        routines::RoutineTimes,
        set_up::SetUp,
        volume_files::{RestoreFolder, VolumeChange, WorkDirectory},
        volumes::FrameworkVolumes,
        workloads::{ChangeOutcome, WorkloadChange},
        zookeeper_data::{AccessError, ZooKeeperData},
    },
    audit::{
        facts::{AuditFacts, AuditProblem, AuditRemark},
        measures::judge,
        origin::warnings_of_origin,
        script::audit_scripts,
        shared_network::judge_shared_network,
        updates::{MAX_IMAGE_DAYS, MAX_LISTS_DAYS, UPDATE_METRICS_PROGRAM, WAITING_UPDATES_SCRIPT},
    },
    data::{
        facts::{Ensemble, Facts},
        gateway::{GATEWAY_USER, ROUTES_PATH, VersionPage, public_url},
        host_names::{host_name, host_name_of},
        jobs::{JOB_FIELDS, JOB_LABEL, is_job},
        marathon_definition,
        one_line::one_line,
        paths::{SECRETS_FILE, ZOOKEEPER_DATA},
        peers::{PeerList, is_public_key},
        ports::{
            AGENT_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, LAUNCHES_PORT, MARATHON_PORT, MASTER_PORT,
            SSH_PORT, ZOOKEEPER_PORT,
        },
        roles::{
            RoleChange, RoleConflict, StoredRoles, has_principal, has_role, marathon_role, marathon_user,
            set_role,
        },
        shell::{Script, quote, quote_all},
        task_use::{TaskUse, agent_address},
        unit::Unit,
        volume_placement,
        zookeeper_servers::required_server_count,
    },
    files::{
        configuration::Configuration, file::File, programs::enter_task_code, secret_part::SecretPart,
        service::Service,
    },
    nodes::simulated::SimulatedNodes,
    rendering::{
        hosts::substitute_line,
        image::{image_files, units},
        node::render,
        replaced_flags::replaced_flags,
        user_data::{SUDO_RULE, is_user_data_of_node, login, user_data},
        variables::{daemon_variables, restore_variables},
    },
    services::{
        data_disk::DataDiskMount,
        encryption::TUNNEL_PORTS,
        gateway::metrics::path as metrics_path,
        marathon::MARATHON_JAVA_VARIABLES,
        mesos::agent_info::{AgentInfo, RestartEffect, attributes_of_new_agent, keeps_id, restart_effect},
        own_znodes::ZNODE_COMMAND,
        scheduler::job_script,
        task_secrets::TASK_SECRETS_FOLDER,
        zookeeper::{ZOOKEEPER_CLASSES, listed_servers},
    },
    ssh::{
        changed_host_keys::HostKeyChange,
        clients::Gateway,
        endpoint::NodeEndpoint,
        error::Error,
        reach::SshNodes,
        refused_logins::{LoginResults, RefusedLogin},
        time_limits::MARATHON_TIMEOUT,
        transfer,
        tunnel::{Tunnel, serve_connections},
    },
    status::{
        applications::{
            application_problems,
            problem::{ApplicationCause, ApplicationProblem, ApplicationReading},
            quotas::explain_quotas,
            read_applications, read_problems,
            stability::{MAX_TASK_FAILURES, Stability},
        },
        cluster::{
            Absence, AgentState, AgentStatus, GatewayStatus, MarathonStatus, MasterStatus, Members, Status,
            ZooKeeperRole, ZooKeeperStatus,
            faults::{DaemonFault, Fault},
            quorum::{Leadership, RestartedServices},
        },
        condition::{Condition, condition_problems, conditions},
        failing::{FailingService, read_failures},
        health::Health,
        ingress::{certificate_problems, ingress_remarks},
        masters::ask::{registry, status},
        node_outputs::Findings,
        problem::{
            Problem,
            advised_command::AdvisedCommand,
            cause::{Cause, SecretsCommand},
            exits::{ExitReason, Exits},
            remedy::{LOST_MASTERS_HELP, Remedy},
        },
        restarts::{exiting_services, unknown_exits_note, with_common_exits},
        storage::{
            MAX_SURPLUS_VERSIONS, MAX_UPKEEP_AGE_SECONDS, MAX_ZOOKEEPER_HEAP_PERCENT, MIN_FREE_DISK_PERCENT,
            storage,
        },
        usage::{AgentUse, DisconnectedFramework, ResourceUse, Usage, usage},
    },
};

/// The labels of schedules, and the masters' reports about schedules.
pub mod schedules {
    pub use crate::{
        actions::schedules::{
            ProblemKind, Report, RunState, RunTask, Schedule, ScheduleProblem, ScheduledRun, StartReply,
            check, read, start,
        },
        data::schedules::{RUN_OF_LABEL, RUNS_IN_LABEL, SCHEDULE_LABEL, TIME_LIMIT_LABEL, is_schedule},
    };
}

/// The changes that give an application with persistent volumes a new reservation, and keep its data.
pub mod volume_changes {
    pub use crate::{
        actions::volume_changes::{
            GivenUp, begin, give_up,
            plan::{PlannedVolume, VolumePlan, Wish, plan},
            read_reports,
            refusal::{Reason, VolumeRefusal},
            report::{Patience, Phase, ReportedVolume, VolumeReport},
        },
        data::volume_changes::{AWAITING_LABEL, PLACEHOLDER_LABEL, RECORDS_NODE, is_placeholder},
    };
}

/// The copies in the repository.
pub mod repository {
    pub use crate::{
        actions::{
            masters_request::MastersRequest,
            repository::{InstanceCopy, OpenFolder, RepositoryReport, SavedInstance, SavedVolume},
            secrets::{parse_certificates, parse_team_secrets},
        },
        data::repository::{
            KEYS_FOLDER, KEYS_PASSWORD, PACKAGES_FOLDER, RESTORING_NODE, SAVED_CERTIFICATES, SAVED_SECRETS,
            SAVED_TEAM_SECRETS,
        },
        status::repository::repository_problems,
    };
}

/// The limits of `[teams]` on nodes, and what they mean for applications and logins.
pub mod teams {
    pub use crate::{
        actions::teams::{applied::AppliedTeams, review::Finding},
        audit::root_access::RootAccess,
        data::gateway::{SECRETS_PATH, TEAMS_PATH},
        nodes::teams::newest_teams,
    };
}

#[cfg(test)]
mod tests;
