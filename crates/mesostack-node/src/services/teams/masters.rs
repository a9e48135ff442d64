//! The rules of a master that lead each label's connections to that label's ports of the ingress.

use std::{collections::BTreeSet, net::Ipv4Addr};

use mesostack_config::{Ingress, LABELLED_PORTS, LABELS, SERVICE_PORTS, Spec};

use crate::{
    data::{shell::Script, teams::FIRST_LABELLED_PORTS},
    services::mesos_filter::rules::IS_FIRST,
};

/// Creates the contents of the table. It is empty without an ingress.
pub(super) fn chains(spec: &Spec, address: Ipv4Addr) -> String {
    let Some(ingress) = &spec.ingress else { return String::new() };
    let list = |ports: BTreeSet<u16>| Vec::from_iter(ports.iter().map(u16::to_string)).join(", ");
    let listed = ingress.ports.iter().filter(|port| !SERVICE_PORTS.contains(port));
    let further = listed.map(|port| format!(", {port}")).collect::<String>();
    let further = format!("{{ {}-{}{further} }}", SERVICE_PORTS.start(), SERVICE_PORTS.end());
    let asked = [Ingress::HTTP_PORT.to_string(), Ingress::HTTPS_PORT.to_string(), further];
    let translations = asked.into_iter().zip(FIRST_LABELLED_PORTS).map(|(ports, first)| {
        let by_label = LABELS.zip(first..).map(|(label, port)| format!("{label} : {port}"));
        let by_label = Vec::from_iter(by_label).join(", ");
        format!("        tcp dport {ports} dnat ip to {address} : ip ttl map {{ {by_label} }}\n")
    });
    format!(
        "    chain to_ingress {{
        type nat hook prerouting priority dstnat; policy accept;
        ip saddr != {} accept
        ip daddr != {address} accept
        tcp dport {{ {} }} accept
{}    }}
    chain others_to_labelled_ports {{
        type filter hook input priority filter; policy accept;
        ct status dnat accept
        tcp dport {}-{} {IS_FIRST} reject with tcp reset
    }}
",
        spec.network.range,
        list(Ingress::MASTERS_PORTS.into()),
        translations.collect::<String>(),
        LABELLED_PORTS.start(),
        LABELLED_PORTS.end(),
    )
}

/// Part of the set-up script before the rules are loaded.
pub(super) fn await_ingress() -> Script {
    Script::default()
        .variable("LABELLED_PORT", LABELLED_PORTS.start())
        .variable("HTTP_PORT", Ingress::HTTP_PORT)
        .text(include_str!("await-labelled-ports.sh"))
}
