//! A dashboard for Grafana.

use serde_json::{Value, json};

/// Width of a dashboard, in Grafana's columns.
const COLUMNS: usize = 24;

/// A number or a graph on the dashboard.
struct Panel {
    title: &'static str,
    unit: &'static str,
    /// Each query with its legend.
    queries: &'static [(&'static str, &'static str)],
}

/// The position and the size of a panel, in Grafana's columns and rows.
#[derive(Clone, Copy)]
struct GridPosition {
    x: usize,
    y: usize,
    width: usize,
    height: usize,
}

/// Single numbers. `CLUSTER` stands for a label matcher.
const NUMBERS: &[Panel] = &[
    Panel { title: "Mesos leaders", unit: "none", queries: &[("sum(mesos_master_elected{CLUSTER})", "")] },
    Panel {
        title: "Registry replicas",
        unit: "none",
        queries: &[("sum(mesos_registrar_log_recovered{CLUSTER})", "")],
    },
    Panel {
        title: "ZooKeeper servers in the quorum",
        unit: "none",
        queries: &[("sum(zk_serving{CLUSTER})", "")],
    },
    Panel { title: "Marathon leaders", unit: "none", queries: &[("sum(marathon_leading{CLUSTER})", "")] },
    Panel {
        title: "Agents connected",
        unit: "none",
        queries: &[("max(mesos_master_slaves_connected{CLUSTER})", "")],
    },
    Panel {
        title: "Tasks running",
        unit: "none",
        queries: &[("max(mesos_master_tasks_running{CLUSTER})", "")],
    },
    Panel {
        title: "Applications",
        unit: "none",
        queries: &[("max(marathon_apps_active_gauge{CLUSTER})", "")],
    },
    Panel { title: "Targets away", unit: "none", queries: &[("count(up{CLUSTER} == 0) or vector(0)", "")] },
];

/// Graphs over time.
const GRAPHS: &[Panel] = &[
    Panel {
        title: "Processors",
        unit: "none",
        queries: &[
            ("max(mesos_master_cpus_used{CLUSTER})", "allocated"),
            ("max(mesos_master_cpus_total{CLUSTER})", "total"),
        ],
    },
    Panel {
        title: "Memory of agents",
        unit: "mbytes",
        queries: &[
            ("max(mesos_master_mem_used{CLUSTER})", "allocated"),
            ("max(mesos_master_mem_total{CLUSTER})", "total"),
        ],
    },
    Panel {
        title: "Agents",
        unit: "none",
        queries: &[
            ("max(mesos_master_slaves_active{CLUSTER})", "active"),
            ("max(mesos_master_slaves_inactive{CLUSTER})", "inactive"),
            ("max(mesos_master_slaves_unreachable{CLUSTER})", "unreachable"),
        ],
    },
    Panel {
        title: "Tasks of each agent",
        unit: "none",
        queries: &[("mesos_slave_tasks_running{CLUSTER}", "{{node}}")],
    },
    Panel {
        title: "Ended tasks per minute",
        unit: "none",
        queries: &[
            ("60 * sum(rate(mesos_master_tasks_finished{CLUSTER}[5m]))", "finished"),
            ("60 * sum(rate(mesos_master_tasks_failed{CLUSTER}[5m]))", "failed"),
            ("60 * sum(rate(mesos_master_tasks_killed{CLUSTER}[5m]))", "killed"),
            ("60 * sum(rate(mesos_master_tasks_lost{CLUSTER}[5m]))", "lost"),
        ],
    },
    Panel {
        title: "Marathon",
        unit: "none",
        queries: &[
            ("max(marathon_instances_running_gauge{CLUSTER})", "instances running"),
            ("max(marathon_instances_staged_gauge{CLUSTER})", "instances staged"),
            ("max(marathon_deployments_active_gauge{CLUSTER})", "deployments"),
        ],
    },
    Panel {
        title: "Requests at the public address",
        unit: "reqps",
        queries: &[(
            "sum by (proxy, code) (rate(haproxy_frontend_http_responses_total{CLUSTER,proxy=~\"mesos|marathon\"}[5m]))",
            "{{proxy}} {{code}}",
        )],
    },
    Panel {
        title: "ZooKeeper's mean latency",
        unit: "ms",
        queries: &[("zk_avg_latency{CLUSTER}", "{{node}}")],
    },
    Panel {
        title: "Time to write the registry",
        unit: "ms",
        queries: &[("mesos_registrar_state_store_ms_p99{CLUSTER}", "99 %, {{node}}")],
    },
    Panel {
        title: "Requests to applications",
        unit: "reqps",
        queries: &[(
            "sum by (application) (rate(mesostack_ingress_responses_total{CLUSTER}[5m]))",
            "{{application}}",
        )],
    },
    Panel {
        title: "Errors of applications",
        unit: "reqps",
        queries: &[
            (
                "sum by (application) (rate(mesostack_ingress_responses_total{CLUSTER,code=\"5xx\"}[5m]))",
                "{{application}} 5xx",
            ),
            (
                "sum by (application) (rate(mesostack_ingress_connection_errors_total{CLUSTER}[5m])) > 0",
                "{{application}} failed connections",
            ),
        ],
    },
    Panel {
        title: "Connections to applications",
        unit: "none",
        queries: &[("sum by (application) (mesostack_ingress_connections{CLUSTER})", "{{application}}")],
    },
    Panel { title: "Load of nodes", unit: "none", queries: &[("node_load1{CLUSTER}", "{{node}}")] },
    Panel {
        title: "Memory of nodes in use",
        unit: "percentunit",
        queries: &[("1 - node_memory_MemAvailable_bytes{CLUSTER} / node_memory_MemTotal_bytes", "{{node}}")],
    },
    Panel {
        title: "Disks of nodes in use",
        unit: "percentunit",
        queries: &[(
            "1 - min by (node) (node_filesystem_avail_bytes{CLUSTER,fstype!~\"tmpfs|ramfs|squashfs|overlay|iso9660\"} \
             / node_filesystem_size_bytes)",
            "{{node}}",
        )],
    },
];

/// Writes a dashboard for all clusters that a Prometheus reads. It shows this one first.
pub fn dashboard(cluster: &str) -> String {
    let numbers = NUMBERS.iter().enumerate().map(|(at, panel)| {
        let width = COLUMNS / NUMBERS.len();
        render(panel, "stat", at, GridPosition { x: width * at, y: 0, width, height: 4 })
    });
    let graphs = GRAPHS.iter().enumerate().map(|(at, panel)| {
        let width = COLUMNS / 3;
        let position = GridPosition { x: width * (at % 3), y: 4 + 8 * (at / 3), width, height: 8 };
        render(panel, "timeseries", NUMBERS.len() + at, position)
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

fn render(panel: &Panel, kind: &str, at: usize, position: GridPosition) -> Value {
    let Panel { title, unit, queries } = panel;
    let queries = queries.iter().zip('A'..).map(|((query, legend), name)| {
        let query = query.replace("CLUSTER", "cluster=\"$cluster\"");
        json!({ "refId": name, "datasource": datasource(), "expr": query, "legendFormat": legend })
    });
    json!({
        "id": at + 1,
        "title": title,
        "type": kind,
        "datasource": datasource(),
        "gridPos": { "x": position.x, "y": position.y, "w": position.width, "h": position.height },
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
