//! Servers with addresses in the range of the cluster's network.

use super::*;

#[test]
fn a_server_in_the_range_of_an_own_network_is_named() {
    for (address, network, expected) in [
        ("172.16.0.5", "", &["logs.syslog", "ingress.acme_directory", "network.proxy"][..]),
        ("172.16.0.100", "", &["network.proxy"]),
        ("172.16.0.5", "existing = true", &[]),
        ("172.16.0.5", "range = '10.0.0.0/24'", &[]),
        ("server.example.org", "", &[]),
    ] {
        let Document { spec, warnings, .. } = accepted(&format!(
            "{MINIMAL}[network]\n{network}\nproxy = 'http://{address}:3128'\n[logs]\nsyslog = 'tcp://{address}'\n\
             [ingress]\nallow = ['192.0.2.1']\nacme_directory = 'https://{address}/dir'\nacme_mail = 'a@example.org'"
        ));
        let found = warnings.iter().filter(|one| one.message.contains("in `network.range`"));
        assert_eq!(
            Vec::from_iter(found.filter_map(|one| one.message.split('`').nth(1))),
            expected,
            "{address} {network}"
        );
        assert_eq!(spec.unreachable_proxy().is_some(), !expected.is_empty());
    }
}
