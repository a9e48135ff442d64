//! Load balancing in a network's router: HAProxy in the router's namespace, as on a CloudStack router.

use std::fmt::Write;
use std::fs;
use std::net::SocketAddrV4;
use std::path::Path;

use rustix::process::Signal;

use super::cgroup::{Group, Limits};
use super::error::{HostError, Result};
use super::files;
use super::process::Detached;
use super::program::Program;
use crate::driver::{Algorithm, LoadBalancerRule, Network, Stickiness};

/// Public port that a CloudStack router handles as HTTP, whatever the protocol of the rule.
const HTTP_PORT: u16 = 80;
/// Public port of HAProxy's statistics on a CloudStack router.
const STATISTICS_PORT: u16 = 8081;

/// Returns HAProxy's configuration. Time limits and retries are those of a CloudStack router.
///
/// Like it, this leaves the checks at HAProxy's defaults: a connection every 2 s, down after three failures, up after two successes.
fn configuration(balancers: &[LoadBalancerRule], directory: &Path) -> String {
    let mut text = format!(
        "global\n    maxconn 4096\n    stats socket {}/haproxy.sock mode 600 level admin expose-fd listeners\n\
         defaults\n    mode tcp\n    retries 3\n    option redispatch\n    timeout connect 5s\n\
         \x20   timeout client 50s\n    timeout server 50s\n",
        directory.display()
    );
    for balancer in balancers {
        let balance = match balancer.algorithm {
            Algorithm::RoundRobin => "roundrobin",
            Algorithm::LeastConn => "leastconn",
            Algorithm::Source => "source",
        };
        // Writing to a string cannot fail.
        let _ = writeln!(
            text,
            "listen {}\n    bind {}:{}\n    balance {balance}",
            balancer.id, balancer.address, balancer.public_port
        );
        if !balancer.sources.is_empty() {
            let sources: Vec<_> = balancer.sources.iter().map(ToString::to_string).collect();
            let _ =
                writeln!(text, "    tcp-request connection reject unless {{ src {} }}", sources.join(" "));
        }
        let has_cookie =
            matches!(balancer.stickiness, Some(Stickiness::BalancerCookie(_) | Stickiness::MemberCookie(_)));
        if balancer.public_port == HTTP_PORT || has_cookie {
            text.push_str("    mode http\n    option httpclose\n    option forwardfor\n");
        }
        let mark = match &balancer.stickiness {
            None => false,
            Some(Stickiness::BalancerCookie(name)) => {
                let _ = writeln!(text, "    cookie {name} insert indirect nocache");
                true
            }
            Some(Stickiness::MemberCookie(name)) => {
                let _ = writeln!(
                    text,
                    "    stick-table type string len 64 size 200k expire 3h\n    \
                     stick store-response res.cook({name})\n    stick match req.cook({name})"
                );
                false
            }
            Some(Stickiness::Source) => {
                let _ = writeln!(text, "    stick-table type ip size 200k expire 30m\n    stick on src");
                false
            }
        };
        for member in &balancer.members {
            let cookie = if mark { format!(" cookie {member}") } else { String::new() };
            let proxy = if balancer.proxy_protocol { " send-proxy" } else { "" };
            let _ =
                writeln!(text, "    server {member} {member}:{} check{proxy}{cookie}", balancer.private_port);
        }
    }
    text
}

/// Returns the address of the statistics. There is none without load balancer rules, or if a rule has the port.
pub(crate) fn statistics_address(network: &Network) -> Option<SocketAddrV4> {
    let source_nat = network.addresses.iter().find(|held| held.source_nat)?;
    let is_free = network.balancers.iter().all(|balancer| balancer.public_port != STATISTICS_PORT);
    (is_free && !network.balancers.is_empty()).then(|| SocketAddrV4::new(source_nat.address, STATISTICS_PORT))
}

/// Returns the section for the statistics, with CloudStack's stock path and login.
fn statistics(address: SocketAddrV4) -> String {
    format!(
        "listen statistics\n    bind {address}\n    mode http\n    stats uri /admin?stats\n    stats auth admin1:AdMiN123\n"
    )
}

/// Makes the router's HAProxy serve exactly the network's rules. Connections of the other rules stay open.
pub(crate) fn serve(network: &Network, directory: &Path, namespace: &str, group: &Group) -> Result<()> {
    let applied_file = directory.join("haproxy.told");
    if network.balancers.is_empty() {
        files::remove(&applied_file)?;
        return group.kill();
    }
    let mut wanted = configuration(&network.balancers, directory);
    wanted.extend(statistics_address(network).map(statistics));
    let runs = group.populated();
    if runs && fs::read_to_string(&applied_file).is_ok_and(|applied| applied == wanted) {
        return Ok(());
    }
    let file = directory.join("haproxy.cfg");
    files::write_whole(&file, wanted.as_bytes())?;
    let path = file.display().to_string();
    // A reload does not report errors in the file, so the file is checked first.
    Program::new("haproxy").args(["-c", "-q", "-f", &path]).in_namespace(namespace).run()?;
    files::remove(&applied_file)?;
    let process_file = directory.join("haproxy.pid");
    if !(runs && group.signal_process_in(&process_file, Signal::USR2)) {
        group.kill()?;
        let process_path = process_file.display().to_string();
        let command = ["haproxy", "-W", "-D", "-p", &process_path, "-f", &path].map(str::to_owned).into();
        let log = &directory.join("haproxy.log");
        Detached {
            command,
            namespace: Some(namespace),
            group,
            limits: Limits::default(),
            log,
            environment: &[],
        }
        .run_until_it_forks()?;
        if !group.populated() {
            return Err(HostError::Other(format!("HAProxy ended at once; its log is {}", log.display())));
        }
    }
    files::write_whole(&applied_file, wanted.as_bytes())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use uuid::Uuid;

    use super::*;

    fn balancer() -> LoadBalancerRule {
        LoadBalancerRule {
            id: Uuid::nil(),
            address: Ipv4Addr::new(198, 18, 0, 10),
            public_port: 5050,
            private_port: 15050,
            algorithm: Algorithm::LeastConn,
            members: vec![Ipv4Addr::new(172, 16, 0, 20)],
            stickiness: None,
            sources: Vec::new(),
            proxy_protocol: false,
        }
    }

    #[test]
    fn sources_and_the_proxy_protocol_are_configured() {
        let range = |text: &str| text.parse().expect("a range");
        let sources = vec![range("10.0.0.0/8"), range("192.0.2.7/32")];
        let balancer = LoadBalancerRule { sources, proxy_protocol: true, ..balancer() };
        let text = configuration(&[balancer], Path::new("/run/x"));
        assert!(
            text.contains("\n    tcp-request connection reject unless { src 10.0.0.0/8 192.0.2.7/32 }\n"),
            "{text}"
        );
        assert!(text.ends_with(" 172.16.0.20:15050 check send-proxy\n"), "{text}");
    }

    #[test]
    fn port_80_is_http_also_with_the_proxy_protocol() {
        let balancer = LoadBalancerRule { public_port: 80, proxy_protocol: true, ..balancer() };
        let text = configuration(&[balancer], Path::new("/run/x"));
        assert!(text.contains("mode http\n    option httpclose\n    option forwardfor\n"), "{text}");
        assert!(text.ends_with(" send-proxy\n"), "{text}");
    }

    #[test]
    fn time_limits_and_checks_are_those_of_a_cloudstack_router() {
        let text = configuration(&[balancer()], Path::new("/run/x"));
        let limits = text.lines().filter_map(|line| line.trim().strip_prefix("timeout "));
        assert_eq!(limits.collect::<Vec<_>>(), ["connect 5s", "client 50s", "server 50s"]);
        assert!(!text.contains("default-server"), "{text}");
    }

    #[test]
    fn every_rule_has_a_listener_and_checked_members() {
        let text = configuration(&[balancer()], Path::new("/run/x"));
        let listener = text.split_once("listen ").map(|(_, listener)| listener);
        assert_eq!(
            listener,
            Some(
                "00000000-0000-0000-0000-000000000000\n    bind 198.18.0.10:5050\n    balance leastconn\n    \
                 server 172.16.0.20 172.16.0.20:15050 check\n"
            )
        );
    }

    #[test]
    fn a_change_of_the_rules_sets_no_time_limit_for_older_connections() {
        let text = configuration(&[balancer()], Path::new("/run/x"));
        assert!(!text.contains("hard-stop-after"), "{text}");
    }
}
