//! Prometheus' scrape configuration, and targets for `file_sd_configs`.

use std::fmt::Write;

use mesostack_config::MESOS_PORT;
use mesostack_node::{AGENT_PORT, MARATHON_PORT, MASTER_PORT, metrics_path};
use serde_json::{Value, json};

use super::{ExportedCluster, ExportedNode};

/// Services of a master with metrics.
const MASTER_SERVICES: &[&str] =
    &["zookeeper", "mesos-master", "marathon", "applications", "gateway", "node"];
/// Services of an agent with metrics.
const AGENT_SERVICES: &[&str] = &["mesos-agent", "tasks", "node"];

/// Settings of all targets, which say how Prometheus reaches the gateway.
const ACCESS: &str = "    scheme: http\n";
/// The same for a cluster that has TLS and no password.
const ACCESS_WITHOUT_PASSWORD: &str = "\
\x20   scheme: https
    # mesostack credentials --certificate cluster.pem
    tls_config: { ca_file: cluster.pem }
";
/// The same for a protected cluster. The files are those of a read-only login.
const PROTECTED_ACCESS: &str = "\
\x20   scheme: https
    # mesostack credentials add prometheus --password prometheus.password --curl prometheus.curl
    tls_config: { ca_file: prometheus.curl.pem }
    basic_auth: { username: prometheus, password_file: prometheus.password }
";

/// Writes a scrape configuration that reads all metrics at the public address. The text is YAML, with values quoted
/// as in JSON.
pub(super) fn scrape_configuration(export: &ExportedCluster) -> String {
    let cluster = &export.name;
    let access = match (export.has_tls, export.has_password) {
        (false, _) => ACCESS,
        (true, false) => ACCESS_WITHOUT_PASSWORD,
        (true, true) => PROTECTED_ACCESS,
    };
    let mut text = format!(
        "# Cluster {cluster}, written by `mesostack export prometheus-config`. Use this file as prometheus.yml, or name it in\n\
         # scrape_config_files (Prometheus 2.43 or later).\n\
         # As prometheus.yml, it loads the rules of `mesostack export alerts > mesos-alerts.yml` with this line:\n\
         # rule_files: [mesos-alerts.yml]\n\
         scrape_configs:\n  - job_name: {}\n{access}    static_configs:\n",
        json!(cluster)
    );
    if export.public_name.is_none() && !export.machine_addresses.is_empty() {
        text += "    # These targets have the address of one master. Set `network.public_names`, so that they outlast that master.\n";
    }
    let host = export.public_name.clone().unwrap_or_else(|| export.public_address.to_string());
    let address = json!(format!("{host}:{MESOS_PORT}"));
    for node in &export.nodes {
        let role = if node.is_master { "master" } else { "agent" };
        let services = if node.is_master { MASTER_SERVICES } else { AGENT_SERVICES };
        for service in services.iter().chain((node.is_master && export.has_ingress).then_some(&"ingress")) {
            let labels = [
                ("cluster", cluster.as_str()),
                ("node", &node.endpoint.name),
                ("role", role),
                ("service", service),
                ("instance", &node.endpoint.host_name),
                ("__metrics_path__", &metrics_path(node.endpoint.address, service)),
            ];
            let labels = labels.map(|(name, value)| format!("{name}: {}", json!(value))).join(", ");
            let _ = write!(text, "      - targets: [{address}]\n        labels: {{ {labels} }}\n");
        }
    }
    text
}

/// Lists each service with its guest address, for a Prometheus in the cluster's network.
pub(super) fn targets(export: &ExportedCluster) -> String {
    let target = |node: &ExportedNode, service: &str, port: u16| -> Value {
        let mut labels = json!({ "cluster": export.name, "node": node.endpoint.name, "service": service });
        if let Some(group) = &node.endpoint.group {
            labels["group"] = json!(group);
        }
        json!({ "targets": [format!("{}:{port}", node.endpoint.address)], "labels": labels })
    };
    let of_node = |node: &ExportedNode| {
        if node.is_master {
            vec![target(node, "mesos-master", MASTER_PORT), target(node, "marathon", MARATHON_PORT)]
        } else {
            vec![target(node, "mesos-agent", AGENT_PORT)]
        }
    };
    let targets = export.nodes.iter().flat_map(of_node).collect::<Value>();
    format!("{targets:#}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{example, example_with_group};

    #[test]
    fn each_service_is_read_at_the_public_address() {
        insta::assert_snapshot!(scrape_configuration(&example("/key")));
    }

    #[test]
    fn the_ingress_is_read_on_masters() {
        let text = scrape_configuration(&ExportedCluster { has_ingress: true, ..example("/key") });
        assert!(
            text.contains("/metrics/172.16.0.20/ingress") && !text.contains("/metrics/172.16.0.40/ingress")
        );
    }

    #[test]
    fn each_service_is_a_target_with_its_node() {
        let targets: Value = serde_json::from_str(&targets(&example("/key"))).expect("JSON");
        let addresses = targets.as_array().expect("a list").iter().map(|target| target["targets"][0].clone());
        assert_eq!(
            addresses.collect::<Vec<_>>(),
            ["172.16.0.20:5050", "172.16.0.20:8080", "172.16.0.40:5051"]
        );
        assert_eq!(targets[2]["labels"]["node"], "agent-1");
        assert_eq!(targets[2]["labels"].get("group"), None);
    }

    #[test]
    fn agents_of_a_group_have_it_as_a_label() {
        let targets: Value = serde_json::from_str(&targets(&example_with_group("gpu"))).expect("JSON");
        assert_eq!(
            (targets[0]["labels"].get("group"), &targets[2]["labels"]["group"]),
            (None, &json!("gpu"))
        );
    }
}
