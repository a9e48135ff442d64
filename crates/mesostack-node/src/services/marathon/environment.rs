//! The flags of Marathon.

use mesostack_config as config;

use super::LOGBACK_CONFIG_PATH;
use crate::{
    data::{
        gateway::public_url,
        ports::{MARATHON_LIBPROCESS_PORT, MARATHON_PORT},
        roles::{has_role, marathon_user},
        unit::Unit,
        zookeeper_servers::{zookeeper_servers, zookeeper_url},
    },
    files::{
        environment::environment_file,
        file::File,
        own_flags,
        secret_part::{MastersPasswords, SecretPart},
        service::Inputs,
    },
    services::{authentication, volume_placement},
};

/// Share of the master's memory that Marathon's heap can take, unless the file gives its size.
const MARATHON_HEAP_PERCENT: u8 = 30;
/// Pause of Marathon's own collector of old versions in seconds, near the longest time of its timers. `upkeep` does that work.
///
/// With Java 9 and later, the collector deletes the versions of running deployments, whose times have more digits than the names of
/// the stored versions. No later leader continues any deployment then.
const MARATHON_COLLECTOR_PAUSE: &str = "20000000";

/// Least time between two requests of Marathon for new offers, in milliseconds. An application with volumes waits three times
/// for offers when it gets a new reservation, and Marathon's own interval is 5 s.
const MARATHON_REVIVE_INTERVAL: &str = "200";

/// Environment of Marathon. Mesos masters connect to `LIBPROCESS_*`, other instances to its host name.
///
/// Marathon exits when its ZooKeeper server goes away. It only knows the server of its own master. Therefore
/// it keeps running when another master is lost, unless that one led ZooKeeper. A new master does not change its
/// configuration. It finds the Mesos leader through the same server.
pub(super) fn file(Inputs { spec, own, facts, .. }: Inputs<'_>) -> File {
    let server = std::slice::from_ref(own);
    let own = own.address.to_string();
    let authenticates = facts.protection.used.authentication;
    let url = |port| public_url(facts.public_address, port, facts.protection);
    let mut variables = vec![
        ("MARATHON_MASTER", zookeeper_url(server, "mesos")),
        ("MARATHON_ZK", zookeeper_url(server, "marathon")),
        // In milliseconds. ZooKeeper serves only when most masters are running, and waiting is faster
        // than restarting Marathon.
        ("MARATHON_ZK_CONNECTION_TIMEOUT", "60000".to_owned()),
        ("MARATHON_HOSTNAME", own.clone()),
        ("MARATHON_HTTP_ADDRESS", own.clone()),
        ("MARATHON_HTTP_PORT", MARATHON_PORT.to_string()),
        ("MARATHON_MESOS_USER", marathon_user(spec).to_owned()),
        ("MARATHON_WEBUI_URL", url(config::MARATHON_PORT)),
        ("MARATHON_MESOS_LEADER_UI_URL", url(config::MESOS_PORT)),
        ("LIBPROCESS_IP", own),
        ("LIBPROCESS_PORT", MARATHON_LIBPROCESS_PORT.to_string()),
        ("JAVA_OPTS", own_flags::heap_option(spec.daemons.marathon_heap, MARATHON_HEAP_PERCENT)),
        // Marathon needs access to `java.lang`, which Java 16 and later refuse without this option. Java
        // 8 does not know the option, but ignores this variable.
        ("JDK_JAVA_OPTIONS", "--add-opens=java.base/java.lang=ALL-UNNAMED".to_owned()),
        ("JAVA_TOOL_OPTIONS", format!("-Dlogback.configurationFile={LOGBACK_CONFIG_PATH}")),
    ];
    variables.extend(spec.tasks.as_ref().map(|tasks| ("MARATHON_MESOS_ROLE", tasks.role.clone())));
    if has_role(spec) {
        variables.push(("MARATHON_MIN_REVIVE_OFFERS_INTERVAL", MARATHON_REVIVE_INTERVAL.to_owned()));
    }
    // With this feature, Marathon knows that a task is being stopped, and the ingress takes it out at once.
    if spec.ingress.is_some() {
        variables.push(("MARATHON_ENABLE_FEATURES", "task_killing".to_owned()));
    }
    variables.extend(volume_placement::variables(spec));
    if authenticates {
        // The address with the password is part of the secret lines.
        variables.retain(|(name, _)| *name != "MARATHON_ZK");
    }
    variables.extend(authentication::of_marathon(facts.protection));
    let protection = facts.protection;
    let secret = authenticates.then(|| SecretPart::Marathon {
        servers: zookeeper_servers(server),
        authenticates: protection.frameworks,
        passwords: MastersPasswords::used(protection),
    });
    // Only a Marathon from a package restarts for the pause. On the container image's Java 8, the collector leaves the versions
    // of deployments. It can delete the version of a running instance, which `apps` and `upkeep` allow for.
    let is_package = matches!(spec.image.packages, mesostack_config::Packages::Debs(_));
    let restart_relevant =
        (!is_package).then(|| environment_file(spec, Unit::Marathon, "marathon", &variables).contents);
    variables.push(("MARATHON_STORAGE_COMPACTION_INTERVAL", MARATHON_COLLECTOR_PAUSE.to_owned()));
    File { secret, restart_relevant, ..environment_file(spec, Unit::Marathon, "marathon", &variables) }
}
