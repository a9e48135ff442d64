//! The flags of the Mesos master and of the Mesos agent.

use mesostack_config::Spec;

use super::agent_info::IMAGE_ATTRIBUTE;
use crate::{
    data::{
        host_names::host_name,
        paths::{AGENT_WORK_DIRECTORY, ZOOKEEPER_URL_FILE},
        ports::{AGENT_PORT, MASTER_PORT},
        unit::Unit,
        zookeeper_servers::zookeeper_url,
    },
    files::{environment::environment_file, file::File, service::Inputs},
    services::{authentication, containers, proxy},
};

/// Environment of the Mesos master. It advertises its guest address, so that its redirects work for frameworks inside the
/// cluster. The gateway and `rendering/scripts/mend-web-interface.sh` keep that address from clients outside.
pub(super) fn master(Inputs { spec, ensemble, masters, own, facts, .. }: Inputs<'_>) -> File {
    let zookeeper = if facts.protection.used.authentication {
        format!("file://{ZOOKEEPER_URL_FILE}")
    } else {
        zookeeper_url(masters, "mesos")
    };
    let variables = [
        ("MESOS_ZK", zookeeper),
        ("MESOS_QUORUM", ensemble.quorum.to_string()),
        ("MESOS_CLUSTER", spec.cluster.name.clone()),
        ("MESOS_IP", own.address.to_string()),
        ("MESOS_PORT", MASTER_PORT.to_string()),
        ("MESOS_HOSTNAME", own.address.to_string()),
        ("MESOS_WORK_DIR", "/var/lib/mesos/master".to_owned()),
        // A new leader asks the other replicas only once. If one of them restarts just then, nobody leads until this time has
        // passed, which is a minute by default.
        ("MESOS_REGISTRY_FETCH_TIMEOUT", "15secs".to_owned()),
        // Some builds have a wrong default path.
        ("MESOS_WEBUI_DIR", "/usr/share/mesos/webui".to_owned()),
        // An empty value means no limit. Every gateway polls every master once per second, and the
        // default limit is two replies per second.
        ("LIBPROCESS_METRICS_SNAPSHOT_ENDPOINT_RATE_LIMIT", String::new()),
    ];
    let mut protected = authentication::of_master(facts.protection);
    protected.extend(sender_check(spec));
    environment_file(spec, Unit::MesosMaster, "mesos-master", &[variables.as_slice(), &protected].concat())
}

/// Environment of the Mesos agent.
///
/// The posix launcher and isolators measure resource use without limiting it, and work on every host. An image
/// with limits or Docker replaces them: see [`containers`]. Support for systemd is off because it prevents the
/// agent's start on hosts with cgroups v2.
pub(super) fn agent(Inputs { spec, masters, own, facts, .. }: Inputs<'_>) -> File {
    let mut variables = vec![
        ("MESOS_MASTER", zookeeper_url(masters, "mesos")),
        ("MESOS_IP", own.address.to_string()),
        ("MESOS_PORT", AGENT_PORT.to_string()),
        ("MESOS_HOSTNAME", host_name(spec, own)),
        ("MESOS_WORK_DIR", AGENT_WORK_DIRECTORY.to_owned()),
        ("MESOS_FETCHER_CACHE_DIR", "/var/lib/mesos/fetcher-cache".to_owned()),
        ("MESOS_CONTAINERIZERS", "mesos".to_owned()),
        ("MESOS_LAUNCHER", "posix".to_owned()),
        // The last one makes the volumes that the containers of a pod share.
        ("MESOS_ISOLATION", "posix/cpu,posix/mem,disk/du,volume/sandbox_path".to_owned()),
        // Ends a task whose sandbox exceeds its requested disk space. Tasks without such a request have no
        // limit.
        ("MESOS_ENFORCE_CONTAINER_DISK_QUOTA", "true".to_owned()),
        // Mesos deletes ended sandboxes earlier as the disk fills. None is left when `status` reports the disk, which does not
        // count the 5 % that ext4 keeps for root.
        ("MESOS_GC_DISK_HEADROOM", "0.25".to_owned()),
        ("MESOS_SYSTEMD_ENABLE_SUPPORT", "false".to_owned()),
        // With this policy the agent keeps its tasks after a change to a larger offering or a new attribute.
        ("MESOS_RECONFIGURATION_POLICY", "additive".to_owned()),
    ];
    if let Some(template) = &facts.template {
        variables.push(("MESOS_ATTRIBUTES", format!("{IMAGE_ATTRIBUTE}:{}", legal_attribute(template))));
    }
    variables.extend(authentication::of_agent(facts.protection));
    if spec.closes_mesos_ports(facts.protection.required) {
        // After a restart, all executors pass the filter at once, and Mesos ends those that are late. It allows no longer time.
        variables.push(("MESOS_EXECUTOR_REREGISTRATION_TIMEOUT", "15secs".to_owned()));
    } else {
        variables.extend(sender_check(spec));
    }
    variables.extend(spec.tasks.as_ref().and_then(containers::logins_variable));
    // The fetcher and the pulls of images inherit these variables, and tasks do not.
    variables.extend(proxy::variables(spec));
    environment_file(spec, Unit::MesosAgent, "mesos-agent", &variables)
}

/// Replaces characters that Mesos does not allow in attributes.
fn legal_attribute(text: &str) -> String {
    text.chars().map(|c| if c.is_ascii_alphanumeric() || "_-.".contains(c) { c } else { '-' }).collect()
}

/// Returns the variable with which a Mesos master or agent refuses a message whose sender names another machine as its own.
///
/// Mesos' messages are not signed, so this check keeps a team's task from posing as Marathon or as the master also in a cluster
/// without the agents' filter. An agent with the filter must not check: it gets the messages of bridges from its own address.
fn sender_check(spec: &Spec) -> Option<(&'static str, String)> {
    (!spec.teams.is_empty()).then(|| ("LIBPROCESS_REQUIRE_PEER_ADDRESS_IP_MATCH", "true".to_owned()))
}
