//! Values with which Mesos 1.11, ClusterD 0.9 and Marathon 1.11 exit when they start, though their type is right.

use std::collections::BTreeSet;

use mesos::flags::{Flag, Program, ValueType};
use serde_json::Value;

use super::{MesosValue, amounts, entries};

const SECOND: f64 = 1e9;
const MINUTE: f64 = 60.0 * SECOND;

/// Flags of Marathon with 32 bits.
const SMALL_INTEGERS: [&str; 13] = [
    "event_stream_max_outstanding_messages",
    "group_versions_cache_size",
    "http_max_concurrent_requests",
    "launch_tokens",
    "leader_proxy_connection_timeout",
    "leader_proxy_max_open_connections",
    "leader_proxy_read_timeout",
    "max_apps",
    "max_concurrent_marathon_health_checks",
    "max_instances_per_offer",
    "max_running_deployments",
    "offer_matching_timeout",
    "zk_max_versions",
];

/// Capabilities without which an agent does not start.
const REQUIRED_CAPABILITIES: [&str; 7] = [
    "MULTI_ROLE",
    "HIERARCHICAL_ROLE",
    "RESERVATION_REFINEMENT",
    "AGENT_OPERATION_FEEDBACK",
    "RESOURCE_PROVIDER",
    "AGENT_DRAINING",
    "TASK_RESOURCE_LIMITS",
];

/// The allowed values if a value is not one of them.
type Checked = Result<(), String>;

/// Returns the values that the program takes, if it refuses this one.
pub(super) fn allowed_instead(program: Program, flag: Flag, text: &str) -> Option<String> {
    let checked = match (program, flag.kind) {
        (Program::Marathon, _) => check_marathon(flag.name, text),
        // Mesos reads the value from a file of the node.
        _ if text.starts_with("file://") => Ok(()),
        (_, ValueType::Json) => {
            serde_json::from_str(text).map_or(Ok(()), |json| check_json(flag.name, &json))
        }
        (_, ValueType::Duration) => check_duration(flag.name, amounts::nanoseconds(text).unwrap_or_default()),
        _ => check_mesos(flag.name, text),
    };
    checked.err()
}

fn require(holds: bool, allowed: &str) -> Checked {
    if holds { Ok(()) } else { Err(allowed.to_owned()) }
}

fn one_of(text: &str, words: &[&str]) -> Checked {
    require(words.contains(&text), &format!("one of {}", words.join(", ")))
}

fn some_of<'a>(mut entries: impl Iterator<Item = &'a str>, words: &[&str]) -> Checked {
    require(entries.all(|entry| words.contains(&entry)), &format!("a list of {}", words.join(", ")))
}

fn is_within(text: &str, low: f64, high: f64) -> bool {
    text.parse::<f64>().is_ok_and(|number| (low..=high).contains(&number))
}

fn check_duration(name: &str, nanoseconds: f64) -> Checked {
    match name {
        "agent_ping_timeout" => {
            require((SECOND..=15.0 * MINUTE).contains(&nanoseconds), "from 1secs to 15mins")
        }
        "agent_reregister_timeout" => require(nanoseconds >= 10.0 * MINUTE, "at least 10mins"),
        "offer_timeout" => require(nanoseconds > 0.0, "above 0; without the flag, offers have no limit"),
        "executor_reregistration_timeout" => require(nanoseconds <= 15.0 * SECOND, "at most 15secs"),
        "registration_backoff_factor" => require(nanoseconds <= MINUTE, "at most 1mins"),
        _ => Ok(()),
    }?;
    require(nanoseconds < i64::MAX as f64, "at most 15250weeks")
}

fn check_mesos(name: &str, text: &str) -> Checked {
    let list = || text.split(',');
    let is_unique = || list().collect::<BTreeSet<_>>().len() == list().count();
    match name {
        "logging_level" => one_of(text, &["INFO", "WARNING", "ERROR"]),
        "launcher" => one_of(text, &["linux", "posix"]),
        "image_provisioner_backend" => one_of(text, &["overlay", "copy", "bind", "aufs"]),
        "containerizers" => require(
            is_unique() && list().all(|entry| ["docker", "mesos"].contains(&entry)),
            "mesos, docker or both, without spaces",
        ),
        "image_providers" => require(
            text.to_lowercase().split(',').all(|entry| ["docker", "appc", ""].contains(&entry)),
            "docker, appc or both, without spaces",
        ),
        "isolation" => {
            let count =
                |start| list().filter(|one| one.starts_with(start) && *one != "network/ports").count();
            let mut named = list().filter(|entry| !entry.is_empty()).collect::<Vec<_>>();
            named.sort_unstable();
            require(named.windows(2).all(|pair| pair[0] != pair[1]), "a list that has each isolator once")?;
            require(count("filesystem/") <= 1, "a list with at most one filesystem/ isolator")?;
            require(
                count("network/") <= 1,
                "a list with at most one network/ isolator other than network/ports",
            )
        }
        "authenticators" | "authorizers" => require(list().count() == 1, "a single name"),
        "registry_strict" => require(text == "false", "false"),
        "max_agent_ping_timeouts" => require(text != "0", "at least 1"),
        "logbufsecs" => require(text.parse::<i32>().is_ok(), "at most 2147483647"),
        "gc_disk_headroom" => require(is_within(text, 0.0, 1.0), "a share from 0 to 1, such as 0.1"),
        "domain_socket_location" => require(text.len() < 108, "a path of at most 107 bytes"),
        "recovery_agent_removal_limit" => require(
            text.strip_suffix('%').is_some_and(|share| is_within(share, 0.0, 100.0)),
            "from \"0%\" to \"100%\"",
        ),
        "agent_removal_rate_limit" => {
            let is_rate = |(agents, time): (&str, &str)| {
                agents.parse::<i32>().is_ok_and(|agents| agents > 0) && amounts::is_mesos_duration(time)
            };
            require(text.split_once('/').is_some_and(is_rate), "agents per time, such as \"1/10mins\"")
        }
        "min_allocatable_resources" => {
            let is_amount = |(_, amount): (&str, &str)| is_within(amount, 0.0, f64::MAX);
            require(text.split('|').flat_map(entries).all(is_amount), "amounts such as \"cpus:0.01|mem:32\"")
        }
        "weights" => {
            // Mesos reads the number at the start of a weight.
            let is_weight = |(_, weight): (&str, &str)| {
                let number = weight.trim().split(|c: char| !c.is_ascii_digit() && c != '.').next();
                !weight.contains('=')
                    && number.is_some_and(|number| is_within(number, f64::MIN_POSITIVE, f64::MAX))
            };
            let mut weights = list().filter(|entry| !entry.is_empty());
            let are_weights = weights.all(|entry| entry.split_once('=').is_some_and(is_weight));
            require(are_weights, "roles with weights above 0, such as \"web=2,batch=0.5\"")
        }
        "roles" => require(
            list().filter(|role| !role.is_empty()).all(is_role),
            "of roles such as web or web/shop: without spaces, and without a hyphen first",
        ),
        "ip6" => require(text.parse::<std::net::Ipv6Addr>().is_ok(), "an IPv6 address"),
        "volume_gid_range" => require(
            matches!(MesosValue::parse(text), Ok(MesosValue::Ranges(_))),
            "a range in brackets, such as \"[10000-20000]\"",
        ),
        _ if name.ends_with("_dir") => require(
            !text.starts_with(['~', '$']),
            "a path on the node such as /data: `~` and variables are not expanded there",
        ),
        "resources" => check_resources(text),
        "attributes" => require(
            entries(text).all(|(_, value)| is_attribute(value)),
            "of texts without square brackets, braces or unpaired parentheses, of numbers from 0, or of ranges such as [1-5]",
        ),
        _ => Ok(()),
    }
}

fn is_role(role: &str) -> bool {
    let is_part = |part: &str| {
        !["", ".", "..", "*"].contains(&part) && !part.starts_with('-') && !part.contains(char::is_whitespace)
    };
    role == "*" || role.split('/').all(is_part)
}

fn check_resources(text: &str) -> Checked {
    if let Ok(Value::Array(resources)) = serde_json::from_str(text) {
        let is_whole = |resource: &Value| resource["name"].is_string() && !resource["type"].is_null();
        return require(
            resources.iter().all(is_whole),
            "a list of resources that each have a `name` and a `type`",
        );
    }
    let mut roles = entries(text).filter_map(|(name, _)| Some(name.split_once('(')?.1));
    let are_roles = roles.all(|role| role.strip_suffix(')').is_some_and(is_role));
    require(are_roles, "of resources with roles such as cpus(web)")
}

fn is_attribute(value: &str) -> bool {
    let text = match MesosValue::parse(value) {
        Ok(MesosValue::Text(text)) => text,
        Ok(MesosValue::Scalar(number)) => return number >= 0.0,
        // Mesos takes the numbers of ranges in pairs.
        _ => return value.split(['-', ',']).count().is_multiple_of(2),
    };
    let is_paired = text.matches('(').count() == text.matches(')').count();
    // `inf` and `nan` are numbers for Mesos.
    is_paired && !text.contains(['[', ']', '{', '}']) && text.parse::<f64>().is_err()
}

fn check_json(name: &str, json: &Value) -> Checked {
    let Some(object) = json.as_object() else {
        return require(false, "a table, not a list or a single value");
    };
    match name {
        "executor_environment_variables" => {
            require(object.values().all(Value::is_string), "a table of texts: write numbers in quotes")
        }
        "acls" => {
            let is_rule = |rule: &Value| {
                rule.as_object()
                    .is_some_and(|rule| rule.values().filter(|part| part.is_object()).count() >= 2)
            };
            let is_valid = |(name, value): (&String, &Value)| match (name.as_str(), value) {
                ("permissive", Value::String(text)) => text.parse::<bool>().is_ok(),
                ("permissive", other) => other.is_boolean() || other.is_null(),
                (_, rules) => rules.as_array().is_none_or(|rules| rules.iter().all(is_rule)),
            };
            require(
                object.iter().all(is_valid),
                "like { permissive = true, run_tasks = [{ principals = { type = \"ANY\" }, users = { values = [\"web\"] } }] }",
            )
        }
        "firewall_rules" => require(
            object.get("disabled_endpoints").is_none_or(Value::is_object),
            "like { disabled_endpoints = { paths = [\"/files/browse\"] } }",
        ),
        "default_container_info" => require(
            json["type"] == "MESOS" || json["type"] == "DOCKER",
            "a table with the `type` MESOS or DOCKER",
        ),
        "image_gc_config" => require(
            object.contains_key("image_disk_headroom") && json["image_disk_watch_interval"].is_object(),
            "like { image_disk_headroom = 0.1, image_disk_watch_interval = { nanoseconds = 60000000000 } }",
        ),
        "domain" => require(
            ["region", "zone"].iter().all(|part| json["fault_domain"][part]["name"].is_string()),
            "like { fault_domain = { region = { name = \"a\" }, zone = { name = \"b\" } } }",
        ),
        "agent_features" => {
            let given = json["capabilities"].as_array().map(Vec::as_slice).unwrap_or_default();
            require(
                REQUIRED_CAPABILITIES.iter().all(|name| given.iter().any(|one| one["type"] == *name)),
                &format!(
                    "like {{ capabilities = [{{ type = \"…\" }}] }}, with each of {}",
                    REQUIRED_CAPABILITIES.join(", ")
                ),
            )
        }
        "default_container_dns" => require(
            are_dns_settings(&json["mesos"], &["CNI"])
                && are_dns_settings(&json["docker"], &["BRIDGE", "USER"]),
            "like { docker = [{ network_mode = \"BRIDGE\", dns = { nameservers = [\"192.0.2.1\"] } }] }, with each network once. \
             The mode is CNI under `mesos`, and BRIDGE or USER under `docker`",
        ),
        "rate_limits" => {
            let is_rate = |rate: &Value| rate.as_f64().is_none_or(|rate| rate > 0.0);
            let mut limits = json["limits"].as_array().into_iter().flatten();
            let are_limits = limits.all(|limit| limit["principal"].is_string() && is_rate(&limit["qps"]));
            require(
                are_limits && is_rate(&json["aggregate_default_qps"]),
                "like { limits = [{ principal = \"a\", qps = 10 }] }, with rates above 0",
            )
        }
        _ => Ok(()),
    }
}

/// Returns true if a containerizer has no list in `default_container_dns`, or one with these modes and each network once.
fn are_dns_settings(list: &Value, modes: &[&str]) -> bool {
    let mut networks = BTreeSet::new();
    let is_valid = |entry: &Value| {
        let mode = entry["network_mode"].as_str().unwrap_or_default();
        let name = if mode == "BRIDGE" { None } else { entry["network_name"].as_str() };
        modes.contains(&mode)
            && entry["dns"].is_object()
            && networks.insert((mode.to_owned(), name.map(str::to_owned)))
    };
    list.is_null() || list.as_array().is_some_and(|entries| entries.iter().all(is_valid))
}

fn check_marathon(name: &str, text: &str) -> Checked {
    let list = || text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
    let at_least = |least: f64| require(is_within(text, least, f64::MAX), &format!("at least {least}"));
    match name {
        "enable_features" => {
            some_of(list(), &["external_volumes", "gpu_resources", "secrets", "task_killing", "vips"])
        }
        "deprecated_features" => require(
            list().all(|feature| feature.starts_with("disable_")),
            "left out: Marathon 1.11 has removed all of these features",
        ),
        "default_accepted_resource_roles" => {
            require(false, "left out: `accepted_resource_roles_default_behavior` has replaced the flag")
        }
        "accepted_resource_roles_default_behavior" => {
            one_of(&text.to_lowercase(), &["any", "reserved", "unreserved"])
        }
        "new_group_enforce_role" => one_of(&text.to_lowercase(), &["off", "top"]),
        "gpu_scheduling_behavior" => one_of(text, &["restricted", "unrestricted"]),
        "metrics_datadog_protocol" => one_of(text, &["udp", "api"]),
        "mesos_role" => {
            require(is_role(text), "a role such as web: without spaces, and without a hyphen first")
        }
        "mesos_bridge_name" => {
            let is_legal = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
            let is_name = text.chars().all(is_legal) && text.trim_matches('-') == text;
            require(is_name, "of lower-case letters and digits, with hyphens between them")
        }
        "backup_location" => require(
            text.starts_with("file:/") || text.starts_with("s3://"),
            "an address such as file:///var/backups/marathon.tar or s3://bucket/key",
        ),
        "logstash" => require(
            ["tcp://", "udp://", "ssl://"].iter().any(|scheme| text.starts_with(scheme)),
            "an address with tcp://, udp:// or ssl://",
        ),
        "metrics_histogram_reservoir_significant_digits" => require(is_within(text, 0.0, 5.0), "from 0 to 5"),
        "metrics_histogram_reservoir_resetting_chunks" if text != "0" => at_least(2.0),
        "metrics_histogram_reservoir_highest_trackable_value" => at_least(2.0),
        "metrics_datadog_port" | "metrics_statsd_port" => {
            require(is_within(text, 1.0, 65535.0), "from 1 to 65535")
        }
        "zk_compression_threshold" | "zk_max_node_size" => at_least(0.0),
        _ if name.ends_with("_interval_ms") => at_least(1.0),
        _ if SMALL_INTEGERS.contains(&name) => require(text.parse::<i32>().is_ok(), "at most 2147483647"),
        _ => Ok(()),
    }
}
