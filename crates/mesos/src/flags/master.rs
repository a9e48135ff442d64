//! Flags of mesos-master, in Apache Mesos 1.11.0 and ClusterD 0.9. Only later builds of ClusterD have `http_cors_allowed_origins`.

use super::{
    Table,
    ValueType::{Boolean, Duration, Integer, Json, List, Number, Path, Size, Text, Weights},
};

#[rustfmt::skip]
pub(super) const TABLE: Table = &[
    (Boolean, &[
        "authenticate_agents", "authenticate_frameworks", "authenticate_http_frameworks", "authenticate_http_readonly",
        "authenticate_http_readwrite", "filter_gpu_resources", "help", "hostname_lookup", "initialize_driver_logging",
        "log_auto_initialize", "memory_profiling", "publish_per_framework_metrics", "quiet", "registry_strict",
        "require_agent_domain", "root_submissions", "version",
    ]),
    (Duration, &[
        "agent_ping_timeout", "agent_reregister_timeout", "allocation_interval", "allocator_recovery_timeout",
        "authentication_v0_timeout", "offer_timeout", "registry_fetch_timeout", "registry_gc_interval",
        "registry_max_agent_age", "registry_store_timeout", "zk_session_timeout",
    ]),
    (Integer, &[
        "cleanup_log_files", "logbufsecs", "max_agent_ping_timeouts", "max_completed_frameworks",
        "max_completed_tasks_per_framework", "max_executors_per_agent", "max_operator_event_stream_subscribers",
        "max_unreachable_tasks_per_framework", "offer_constraints_re2_max_program_size", "port", "quorum",
        "registry_max_agent_count",
    ]),
    (Number, &["allocator_agent_recovery_factor"]),
    (Size, &["offer_constraints_re2_max_mem"]),
    (List, &[
        "authenticators", "authorizers", "fair_sharing_excluded_resource_names", "hooks", "http_authenticators",
        "http_cors_allowed_origins", "http_framework_authenticators", "roles",
    ]),
    (Weights, &["weights"]),
    (Json, &["acls", "domain", "firewall_rules", "modules", "rate_limits"]),
    (Path, &["credentials", "whitelist"]),
    (Text, &[
        "advertise_ip", "advertise_port", "agent_removal_rate_limit", "allocator", "cluster", "external_log_file",
        "framework_sorter", "hostname", "ip", "ip_discovery_command", "log_dir", "logging_level", "master_contender",
        "master_detector", "min_allocatable_resources", "modules_dir", "recovery_agent_removal_limit", "registry",
        "role_sorter", "webui_dir", "work_dir", "zk",
    ]),
];

#[rustfmt::skip]
pub(super) const OLDER: &[(&str, &str)] = &[
    ("authenticate", "authenticate_frameworks"),
    ("authenticate_slaves", "authenticate_agents"),
    ("authentication_timeout", "authentication_v0_timeout"),
    ("max_executors_per_slave", "max_executors_per_agent"),
    ("max_slave_ping_timeouts", "max_agent_ping_timeouts"),
    ("recovery_slave_removal_limit", "recovery_agent_removal_limit"),
    ("slave_ping_timeout", "agent_ping_timeout"),
    ("slave_removal_rate_limit", "agent_removal_rate_limit"),
    ("slave_reregister_timeout", "agent_reregister_timeout"),
    ("user_sorter", "role_sorter"),
];
