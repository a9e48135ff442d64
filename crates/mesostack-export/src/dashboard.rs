//! A dashboard for Grafana.

use serde_json::{Value, json};

/// Width of a dashboard, in Grafana's columns.
const COLUMNS: usize = 24;

/// A panel with its title, unit, queries and their legends.
type Panel = (&'static str, &'static str, &'static [(&'static str, &'static str)]);

/// Single numbers. `CLUSTER` stands for a label matcher.
const NUMBERS: &[Panel] = &[
    ("Mesos leaders", "none", &[("sum(mesos_master_elected{CLUSTER})", "")]),
    ("Registry replicas", "none", &[("sum(mesos_registrar_log_recovered{CLUSTER})", "")]),
    ("ZooKeeper servers in the quorum", "none", &[("sum(zk_serving{CLUSTER})", "")]),
    ("Marathon leaders", "none", &[("sum(marathon_leading{CLUSTER})", "")]),
    ("Agents connected", "none", &[("max(mesos_master_slaves_connected{CLUSTER})", "")]),
    ("Tasks running", "none", &[("max(mesos_master_tasks_running{CLUSTER})", "")]),
    ("Applications", "none", &[("max(marathon_apps_active_gauge{CLUSTER})", "")]),
    ("Targets away", "none", &[("count(up{CLUSTER} == 0) or vector(0)", "")]),
];

/// Graphs over time.
const GRAPHS: &[Panel] = &[
    (
        "Processors",
        "none",
        &[
            ("max(mesos_master_cpus_used{CLUSTER})", "allocated"),
            ("max(mesos_master_cpus_total{CLUSTER})", "total"),
        ],
    ),
    (
        "Memory of agents",
        "mbytes",
        &[
            ("max(mesos_master_mem_used{CLUSTER})", "allocated"),
            ("max(mesos_master_mem_total{CLUSTER})", "total"),
        ],
    ),
    (
        "Agents",
        "none",
        &[
            ("max(mesos_master_slaves_active{CLUSTER})", "active"),
            ("max(mesos_master_slaves_inactive{CLUSTER})", "inactive"),
            ("max(mesos_master_slaves_unreachable{CLUSTER})", "unreachable"),
        ],
    ),
    ("Tasks of each agent", "none", &[("mesos_slave_tasks_running{CLUSTER}", "{{node}}")]),
    (
        "Ended tasks per minute",
        "none",
        &[
            ("60 * sum(rate(mesos_master_tasks_finished{CLUSTER}[5m]))", "finished"),
            ("60 * sum(rate(mesos_master_tasks_failed{CLUSTER}[5m]))", "failed"),
            ("60 * sum(rate(mesos_master_tasks_killed{CLUSTER}[5m]))", "killed"),
            ("60 * sum(rate(mesos_master_tasks_lost{CLUSTER}[5m]))", "lost"),
        ],
    ),
    (
        "Marathon",
        "none",
        &[
            ("max(marathon_instances_running_gauge{CLUSTER})", "instances running"),
            ("max(marathon_instances_staged_gauge{CLUSTER})", "instances staged"),
            ("max(marathon_deployments_active_gauge{CLUSTER})", "deployments"),
        ],
    ),
    (
        "Requests at the public address",
        "reqps",
        &[(
            "sum by (proxy, code) (rate(haproxy_frontend_http_responses_total{CLUSTER,proxy=~\"mesos|marathon\"}[5m]))",
            "{{proxy}} {{code}}",
        )],
    ),
    ("ZooKeeper's mean latency", "ms", &[("zk_avg_latency{CLUSTER}", "{{node}}")]),
    (
        "Time to write the registry",
        "ms",
        &[("mesos_registrar_state_store_ms_p99{CLUSTER}", "99 %, {{node}}")],
    ),
    ("Load of nodes", "none", &[("node_load1{CLUSTER}", "{{node}}")]),
    (
        "Memory of nodes in use",
        "percentunit",
        &[("1 - node_memory_MemAvailable_bytes{CLUSTER} / node_memory_MemTotal_bytes", "{{node}}")],
    ),
    (
        "Disks of nodes in use",
        "percentunit",
        &[(
            "1 - min by (node) (node_filesystem_avail_bytes{CLUSTER,fstype!~\"tmpfs|ramfs|squashfs|overlay|iso9660\"} \
             / node_filesystem_size_bytes)",
            "{{node}}",
        )],
    ),
];

/// Writes a dashboard for all clusters that a Prometheus reads. It shows this one first.
pub fn dashboard(cluster: &str) -> String {
    let numbers = NUMBERS.iter().enumerate().map(|(at, panel)| {
        let width = COLUMNS / NUMBERS.len();
        render(panel, "stat", at, [width * at, 0, width, 4])
    });
    let graphs = GRAPHS.iter().enumerate().map(|(at, panel)| {
        let width = COLUMNS / 3;
        render(panel, "timeseries", NUMBERS.len() + at, [width * (at % 3), 4 + 8 * (at / 3), width, 8])
    });
    let dashboard = json!({
        "uid": "mesostack",
        "title": "Mesos clusters",
        "tags": ["mesos"],
        "schemaVersion": 36,
        "editable": true,
        "refresh": "1m",
        "time": { "from": "now-3h", "to": "now" },
        "templating": { "list": [
            { "name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus" },
            {
                "name": "cluster",
                "label": "Cluster",
                "type": "query",
                "datasource": datasource(),
                "query": "label_values(mesos_master_elected, cluster)",
                "refresh": 2,
                "current": { "text": cluster, "value": cluster },
            },
        ] },
        "panels": numbers.chain(graphs).collect::<Value>(),
    });
    format!("{dashboard:#}\n")
}

fn datasource() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

fn render((title, unit, queries): &Panel, kind: &str, at: usize, [x, y, w, h]: [usize; 4]) -> Value {
    let queries = queries.iter().zip('A'..).map(|((query, legend), name)| {
        let query = query.replace("CLUSTER", "cluster=\"$cluster\"");
        json!({ "refId": name, "datasource": datasource(), "expr": query, "legendFormat": legend })
    });
    json!({
        "id": at + 1,
        "title": title,
        "type": kind,
        "datasource": datasource(),
        "gridPos": { "x": x, "y": y, "w": w, "h": h },
        "fieldConfig": { "defaults": { "unit": unit, "min": 0 }, "overrides": [] },
        "targets": queries.collect::<Value>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panels_do_not_overlap_and_fill_the_width() {
        let dashboard: Value = serde_json::from_str(&dashboard("mesos")).expect("JSON");
        let panels = dashboard["panels"].as_array().expect("panels");
        let mut cells = std::collections::BTreeMap::<u64, usize>::new();
        for panel in panels {
            let of = |key: &str| panel["gridPos"][key].as_u64().expect("a number");
            for row in of("y")..of("y") + of("h") {
                *cells.entry(row).or_default() += usize::try_from(of("w")).expect("a width");
            }
        }
        assert!(cells.values().all(|width| *width == COLUMNS), "{cells:?}");
    }
}
