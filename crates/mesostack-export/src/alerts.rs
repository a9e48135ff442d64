//! Alert rules for Prometheus.

use std::fmt::Write;

use mesostack_config::{Routine, RoutineInterval, majority};
use mesostack_node::{
    MAX_IMAGE_DAYS, MAX_LISTS_DAYS, MAX_SURPLUS_VERSIONS, MAX_UPKEEP_AGE_SECONDS, MAX_ZOOKEEPER_HEAP_PERCENT,
    MIN_FREE_DISK_PERCENT,
};
use serde_json::json;

use crate::ExportedCluster;

/// A rule. `CLUSTER` in its expression stands for a label matcher.
struct Rule {
    name: &'static str,
    severity: &'static str,
    /// Time for which the expression has to be true.
    lasts: &'static str,
    expression: String,
    summary: String,
}

/// Writes rules for a cluster with these numbers of masters and agents. The text is YAML, with values quoted as in
/// JSON.
pub fn alerts(cluster: &str, masters: u16, agents: u16) -> String {
    text(cluster, rules(masters, agents))
}

/// Writes the same rules as [`alerts`], and those for the cluster's ingress and its expected routines.
pub(super) fn of_cluster(cluster: &ExportedCluster) -> String {
    let mut all = rules(cluster.wanted_masters, cluster.wanted_agents);
    if cluster.has_ingress {
        all.extend(ingress_rules(cluster.wanted_masters));
    }
    all.extend(cluster.routines.iter().map(|(routine, interval)| routine_rule(*routine, *interval)));
    if cluster.routines.contains_key(&Routine::Repository) {
        all.extend(repository_rules());
    }
    text(&cluster.name, all)
}

fn text(cluster: &str, rules: impl IntoIterator<Item = Rule>) -> String {
    let mut text = format!(
        "# Cluster {cluster}, written by `mesostack export alerts`. Name this file in Prometheus' rule_files.\n\
         groups:\n  - name: {}\n    rules:\n",
        json!(cluster)
    );
    let matcher = format!("cluster={}", json!(cluster));
    for rule in rules {
        let _ = write!(
            text,
            "      - alert: {}\n        expr: |-\n          {}\n        for: {}\n        labels: {{ severity: {}, cluster: {} }}\n\
             \x20       annotations: {{ summary: {} }}\n",
            rule.name,
            rule.expression.replace("CLUSTER", &matcher),
            rule.lasts,
            rule.severity,
            json!(cluster),
            json!(format!("{cluster}: {}", rule.summary)),
        );
    }
    text
}

/// Gives the result of an expression the label `team`, which is the top-level group of the id in another label.
fn with_team(label: &str, expression: &str) -> String {
    format!(r#"label_replace({expression}, "team", "$1", "{label}", "/([^/]+)/.*")"#)
}

fn warning(name: &'static str, lasts: &'static str, expression: &str, summary: &str) -> Rule {
    Rule { name, severity: "warning", lasts, expression: expression.to_owned(), summary: summary.to_owned() }
}

fn critical(name: &'static str, expression: &str, summary: &str) -> Rule {
    Rule { severity: "critical", ..warning(name, "1m", expression, summary) }
}

fn rules(masters: u16, agents: u16) -> Vec<Rule> {
    // Without any answer, only the first alert is raised.
    let missing = |name, metric: &str, summary: &str| {
        critical(name, &format!("absent({metric} == 1) and on () count(up{{CLUSTER}} == 1)"), summary)
    };
    let fewer = |name, metric: &str, what: &str| {
        let summary = format!("only {{{{ $value }}}} of {masters} {what}");
        warning(name, "5m", &format!("count({metric} == 1) < {masters}"), &summary)
    };
    let little_left = |name, free: &str, all: &str, what: &str| {
        let expression = format!(
            "min by (node, mountpoint) (node_filesystem_{free}{{CLUSTER,fstype!~\"tmpfs|ramfs|squashfs|overlay|iso9660\"}} \
             / node_filesystem_{all}) < {MIN_FREE_DISK_PERCENT} / 100"
        );
        let summary =
            format!("{{{{ $labels.node }}}} has {{{{ $value | humanizePercentage }}}} of {what} left");
        warning(name, "5m", &expression, &summary)
    };
    vec![
        critical(
            "MesosClusterUnreachable",
            "absent(up{CLUSTER} == 1)",
            "nothing answers at the public address",
        ),
        missing("ZooKeeperWithoutQuorum", "zk_serving{CLUSTER}", "ZooKeeper has no quorum"),
        fewer("ZooKeeperServersMissing", "zk_serving{CLUSTER}", "ZooKeeper servers are in the quorum"),
        missing("MesosWithoutLeader", "mesos_master_elected{CLUSTER}", "no Mesos master leads"),
        // A replica that has recovered once says so for as long as it runs.
        critical(
            "MesosRegistryWithoutQuorum",
            &format!(
                "mesos_master_elected{{CLUSTER}} == 1 and (mesos_registrar_log_recovered == 0 or mesos_registrar_log_ensemble_size < {})",
                majority(masters)
            ),
            "the leading master's registry has no quorum",
        ),
        fewer(
            "MesosMastersMissing",
            "mesos_registrar_log_recovered{CLUSTER}",
            "masters have a replica of the registry",
        ),
        missing("MarathonWithoutLeader", "marathon_leading{CLUSTER}", "no Marathon leads"),
        fewer("MarathonsMissing", "up{CLUSTER,service=\"marathon\"}", "Marathons answer"),
        fewer("MesosGatewaysMissing", "up{CLUSTER,service=\"gateway\"}", "gateways answer"),
        warning(
            "MesosGatewayDown",
            "1m",
            "up{CLUSTER,service=\"gateway\"} == 0 and on () count(up{CLUSTER} == 1)",
            "the gateway of {{ $labels.node }} does not answer",
        ),
        warning(
            "MesosGatewayWithoutLeader",
            "1m",
            "haproxy_backend_active_servers{CLUSTER,proxy=~\"elected-master|leading-marathon\"} == 0",
            "the gateway of {{ $labels.node }} finds no {{ $labels.proxy }}",
        ),
        warning(
            "MarathonInstancesMissing",
            "5m",
            &with_team("application", "max by (application) (marathon_missing_instances{CLUSTER})"),
            "{{ $labels.application }} lacks {{ $value }} healthy instances",
        ),
        // Each master reports all schedules, and a master that reaches no leader keeps its last values.
        warning(
            "ScheduledRunFailed",
            "0m",
            &with_team(
                "schedule",
                "max by (schedule) (mesostack_schedule_failing{CLUSTER} and on (node) time() - mesostack_schedules_checked_timestamp_seconds{CLUSTER} < 300) == 1",
            ),
            "a run of {{ $labels.schedule }} has failed, was missed, or is overdue",
        ),
        warning(
            "SchedulesUnchecked",
            "5m",
            "time() - max(mesostack_schedules_checked_timestamp_seconds{CLUSTER}) > 300",
            "no master starts the runs of schedules",
        ),
        warning(
            "MarathonApplicationsUnknown",
            "5m",
            "absent(marathon_applications_listed{CLUSTER} == 1) and on () marathon_leading{CLUSTER} == 1",
            "the leading Marathon does not list its applications",
        ),
        warning(
            "MesosAgentsMissing",
            "5m",
            &format!("max(mesos_master_slaves_connected{{CLUSTER}}) < {agents}"),
            &format!("only {{{{ $value }}}} of {agents} agents are connected"),
        ),
        warning(
            "MesosAgentsLeftDrained",
            "30m",
            "max(mesos_master_slaves_inactive{CLUSTER} - mesos_master_slaves_disconnected) > 0",
            "{{ $value }} agents are connected and get no tasks, as after a draining",
        ),
        little_left("MesosDiskAlmostFull", "avail_bytes", "size_bytes", "{{ $labels.mountpoint }}"),
        little_left(
            "MesosInodesAlmostUsedUp",
            "files_free",
            "files",
            "the inodes of {{ $labels.mountpoint }}",
        ),
        warning(
            "ZooKeeperHeapFilling",
            "15m",
            &format!(
                "max(mesostack_zookeeper_needed_heap_bytes{{CLUSTER}} / mesostack_zookeeper_max_heap_bytes) > {MAX_ZOOKEEPER_HEAP_PERCENT} / 100"
            ),
            "ZooKeeper's data needs {{ $value | humanizePercentage }} of its heap",
        ),
        warning(
            "ZooKeeperUnmeasured",
            "5m",
            &format!(
                "time() - max(mesostack_zookeeper_measured_timestamp_seconds{{CLUSTER}}) > {MAX_UPKEEP_AGE_SECONDS}"
            ),
            "no master measures ZooKeeper's size and deletes old versions",
        ),
        warning(
            "MarathonVersionsGrowing",
            "15m",
            &format!(
                "max(mesostack_marathon_versions{{CLUSTER}} > 2 * mesostack_marathon_kept_versions + {MAX_SURPLUS_VERSIONS})"
            ),
            "Marathon has stored {{ $value }} versions, and the masters do not delete them",
        ),
        warning(
            "NodeImageOld",
            "1h",
            &format!(
                "floor((time() - min(mesostack_image_built_timestamp_seconds{{CLUSTER}})) / 86400) >= {MAX_IMAGE_DAYS}"
            ),
            "nodes have an image that is {{ $value }} days old",
        ),
        // unattended-upgrades needs a day.
        warning(
            "NodeSecurityUpdatesWaiting",
            "2d",
            "sum by (node) (max_over_time(apt_upgrades_pending{CLUSTER,origin=~\".*[Ss]ecurity.*\"}[15m])) > 0",
            "{{ $labels.node }} has {{ $value }} security updates waiting",
        ),
        warning(
            "NodeRunsReplacedSoftware",
            "1h",
            "count by (node) (mesostack_kernel_replaced{CLUSTER} == 1 or node_processes_linking_deleted_libraries{CLUSTER} > 0)",
            "{{ $labels.node }} still runs a replaced kernel or library",
        ),
        warning(
            "NodeUpdatesUnknown",
            "3h",
            &format!(
                "up{{CLUSTER,service=\"node\"}} == 1 unless on (node) time() - mesostack_package_lists_timestamp_seconds{{CLUSTER}} < {MAX_LISTS_DAYS} * 86400"
            ),
            "it is not known whether {{ $labels.node }} has updates waiting",
        ),
    ]
}

/// Makes the rule for an overdue routine. It also fires if the masters answer without the metric, as those of earlier releases do.
fn routine_rule(routine: Routine, interval: RoutineInterval) -> Rule {
    let (name, summary) = match routine {
        Routine::Backup => ("BackupOverdue", format!("no backup has finished within {interval}")),
        Routine::Watcher => ("WatcherOverdue", format!("no watcher has read the cluster within {interval}")),
        Routine::Repository => {
            ("RepositoryOverdue", format!("the masters have missed a run, which is due every {interval}"))
        }
    };
    let expression = format!(
        "time() - (max(mesostack_last_{}_timestamp_seconds{{CLUSTER}}) or 0 * count(up{{CLUSTER}} == 1)) > {}",
        routine.name(),
        routine.longest_age(interval).as_secs()
    );
    // A master updates the metric once a minute.
    warning(name, "90s", &expression, &summary)
}

fn repository_rules() -> [Rule; 2] {
    [
        warning(
            "VolumeCopyOverdue",
            "90s",
            "max(mesostack_repository_overdue_volumes{CLUSTER}) > 0",
            "the volumes of {{ $value }} instances have missed their copy in the repository",
        ),
        warning(
            "RepositoryFails",
            "15m",
            "max(mesostack_repository_failures{CLUSTER}) > 0",
            "the repository's store is away, is full, refuses the login, or has damaged data",
        ),
    ]
}

fn ingress_rules(masters: u16) -> [Rule; 9] {
    let of_master = |name, expression, summary| warning(name, "1m", expression, summary);
    let of_cluster = |name, expression: &str, summary: &str| warning(name, "5m", expression, summary);
    let responses = |codes| {
        format!(
            "sum by (application) (rate(mesostack_ingress_responses_total{{CLUSTER,code=~\"{codes}\"}}[5m]))"
        )
    };
    [
        of_cluster(
            "IngressesMissing",
            &format!("(sum(mesostack_ingress_up{{CLUSTER}}) or vector(0)) < {masters}"),
            &format!("only {{{{ $value }}}} of {masters} masters serve the routes"),
        ),
        of_master(
            "IngressDown",
            "(up{CLUSTER,service=\"ingress\"} == 0 or mesostack_ingress_up{CLUSTER} == 0) and on () count(up{CLUSTER} == 1)",
            "the ingress of {{ $labels.node }} does not answer",
        ),
        of_master(
            "IngressRoutesUnreachable",
            "mesostack_ingress_unreachable_routes{CLUSTER} > 0",
            "{{ $labels.node }} cannot reach the tasks of {{ $value }} routes",
        ),
        of_master(
            "IngressRefusesConnections",
            "mesostack_ingress_accepting{CLUSTER} == 0",
            "the ingress of {{ $labels.node }} refuses connections, since another master serves better",
        ),
        of_cluster(
            "IngressOutdated",
            "mesostack_ingress_seconds_without_marathon{CLUSTER} > 60",
            "the routes of {{ $labels.node }} do not follow Marathon",
        ),
        of_cluster(
            "IngressCertificateExpires",
            "min by (file, name) (mesostack_ingress_certificate_warning_timestamp_seconds{CLUSTER}) <= time()",
            "the certificate {{ $labels.file }} for {{ $labels.name }} expires soon",
        ),
        of_cluster(
            "IngressCertificateOrderFails",
            "max by (name) (mesostack_ingress_certificate_order_failing{CLUSTER})",
            "the order of a certificate for {{ $labels.name }} fails",
        ),
        of_cluster(
            "IngressRouteWithoutTasks",
            &with_team("application", "max by (application) (mesostack_ingress_tasks{CLUSTER}) == 0"),
            "{{ $labels.application }} has a route and no healthy task",
        ),
        of_cluster(
            "IngressRequestsFail",
            &with_team("application", &format!("{} / {} > 0.05", responses("5xx"), responses(".xx"))),
            "{{ $value | humanizePercentage }} of the requests to {{ $labels.application }} fail",
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::example;

    #[test]
    fn the_rules_name_the_cluster_and_its_size() {
        insta::assert_snapshot!(alerts("mesos", 3, 12));
    }

    #[test]
    fn an_ingress_adds_rules() {
        let cluster = ExportedCluster { has_ingress: true, wanted_masters: 3, ..example("/key") };
        let rules = of_cluster(&cluster);
        insta::assert_snapshot!(rules.strip_prefix(&alerts("mesos", 3, 1)).unwrap());
    }

    #[test]
    fn each_expected_routine_adds_a_rule() {
        let expected_routines =
            Routine::ALL.map(|routine| (routine, RoutineInterval { seconds: 600 })).into();
        let rules = of_cluster(&ExportedCluster { routines: expected_routines, ..example("/key") });
        insta::assert_snapshot!(rules.strip_prefix(&alerts("mesos", 1, 1)).unwrap());
    }
}
