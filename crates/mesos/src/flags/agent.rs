//! Flags of mesos-agent, in Apache Mesos 1.11.0 and ClusterD 0.9. Only later builds of ClusterD have `http_cors_allowed_origins`.

use super::{
    Table,
    ValueType::{Attributes, Boolean, Duration, Integer, Json, List, Number, Path, Resources, Size, Text},
};

#[rustfmt::skip]
pub(super) const TABLE: Table = &[
    (Attributes, &["attributes"]),
    (Resources, &["resources"]),
    (Boolean, &[
        "authenticate_http_executors", "authenticate_http_readonly", "authenticate_http_readwrite",
        "cgroups_cpu_enable_pids_and_tids_count", "cgroups_enable_cfs", "cgroups_limit_swap",
        "check_agent_port_range_only", "disallow_sharing_agent_ipc_namespace", "disallow_sharing_agent_pid_namespace",
        "docker_ignore_runtime", "docker_kill_orphans", "docker_volume_chown", "egress_unique_flow_per_container",
        "enforce_container_disk_quota", "enforce_container_ports", "gc_non_executor_container_sandboxes", "help",
        "hostname_lookup", "http_command_executor", "http_executor_domain_sockets",
        "ingress_isolate_existing_containers", "initialize_driver_logging", "memory_profiling", "network_cni_metrics",
        "network_cni_root_dir_persist", "network_enable_rate_statistics", "network_enable_snmp_statistics",
        "network_enable_socket_statistics_details", "network_enable_socket_statistics_summary", "quiet",
        "revocable_cpu_low_priority", "strict", "switch_user", "systemd_enable_support", "version",
        "xfs_kill_containers",
    ]),
    (Duration, &[
        "authentication_backoff_factor", "authentication_timeout_max", "authentication_timeout_min",
        "cgroups_destroy_timeout", "container_disk_watch_interval", "container_ports_watch_interval",
        "disk_watch_interval", "docker_remove_delay", "docker_stop_timeout", "executor_registration_timeout",
        "executor_reregistration_retry_interval", "executor_reregistration_timeout", "executor_shutdown_grace_period",
        "fetcher_stall_timeout", "gc_delay", "http_heartbeat_interval", "network_rate_statistics_interval",
        "network_rate_statistics_window", "oversubscribed_resources_interval",
        "perf_duration", "perf_interval", "qos_correction_interval_min", "recovery_timeout",
        "register_retry_interval_min", "registration_backoff_factor", "zk_session_timeout",
    ]),
    (Integer, &[
        "cleanup_log_files", "ephemeral_ports_per_container", "logbufsecs", "max_completed_executors_per_framework",
        "port",
    ]),
    (Number, &["gc_disk_headroom"]),
    (Size, &[
        "default_container_shm_size", "egress_burst", "egress_ceil_limit", "egress_rate_limit_per_container",
        "egress_rate_per_cpu", "fetcher_cache_size", "ingress_burst", "ingress_ceil_limit",
        "ingress_rate_limit_per_container", "maximum_egress_rate_limit", "maximum_ingress_rate_limit",
        "minimum_egress_rate_limit", "minimum_ingress_rate_limit", "network_link_speed", "xfs_quota_headroom",
    ]),
    (List, &[
        "agent_subsystems", "containerizers", "hooks", "http_authenticators", "http_cors_allowed_origins",
        "image_providers", "isolation", "nvidia_gpu_devices", "perf_events",
    ]),
    (Json, &[
        "acls", "agent_features", "allowed_devices", "bounding_capabilities", "default_container_dns",
        "default_container_info", "docker_config", "domain", "effective_capabilities", "executor_environment_variables",
        "firewall_rules", "image_gc_config", "modules",
    ]),
    (Path, &["credential", "http_credentials", "jwt_secret_key"]),
    (Text, &[
        "advertise_ip", "advertise_port", "appc_simple_discovery_uri_prefix", "appc_store_dir", "authenticatee",
        "authorizer", "cgroups_hierarchy", "cgroups_net_cls_primary_handle", "cgroups_net_cls_secondary_handles",
        "cgroups_root", "container_logger", "container_ports_isolated_range", "csi_plugin_config_dir", "default_role",
        "disk_profile_adaptor", "docker", "docker_mesos_image", "docker_registry", "docker_socket", "docker_store_dir",
        "docker_volume_checkpoint_dir", "domain_socket_location", "egress_flow_classifier_parent", "eth0_name",
        "external_log_file", "fetcher_cache_dir", "frameworks_home", "hadoop_home", "host_path_volume_force_creation",
        "hostname", "image_provisioner_backend", "ingress_rate_per_cpu", "ip", "ip6", "ip6_discovery_command",
        "ip_discovery_command", "launcher", "launcher_dir", "lo_name", "log_dir", "logging_level", "master",
        "master_detector", "modules_dir",
        "network_cni_config_dir", "network_cni_plugins_dir", "qos_controller", "reconfiguration_policy", "recover",
        "resource_estimator", "resource_provider_config_dir", "runtime_dir", "sandbox_directory", "seccomp_config_dir",
        "seccomp_profile_name", "secret_resolver", "systemd_runtime_directory", "volume_gid_range", "work_dir",
        "xfs_project_range",
    ]),
];

#[rustfmt::skip]
pub(super) const OLDER: &[(&str, &str)] = &[
    ("allowed_capabilities", "effective_capabilities"),
    ("executor_secret_key", "jwt_secret_key"),
    ("slave_subsystems", "agent_subsystems"),
];
