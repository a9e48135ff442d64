//! Keys with the words of other tools, and keys in another section.

use super::*;

#[test]
fn the_advice_names_the_key_that_has_the_meaning() {
    let group = "[[cluster.group]]\nname = 'web'\nagents = 1";
    let range = "[cluster]\nmax_agents = 5";
    for (section, keys, advice) in [
        (
            range,
            "min_agents agents_min minimum-agents min_size min_nodes min",
            "`cluster.agents`, which is the minimum",
        ),
        (group, "min_agents min_count", "`cluster.group.web.agents`, which is the minimum"),
        (range, "num_slaves workers agent_count desired_capacity", "`cluster.agents`?"),
        ("[cluster]", "agents_max max_size maximum max_workers", "`cluster.max_agents`?"),
        ("[cluster]", "num_masters master_count min_masters", "`cluster.masters`?"),
        ("[cluster]", "agent_cpus worker_cores", "`cluster.agent_processors`?"),
        ("[cluster]", "master_ram", "`cluster.master_memory`?"),
        ("[network]", "cidr", "`network.range`?"),
        ("[network]", "http_proxy HTTPS_PROXY", "`network.proxy`?"),
        (group, "shrink_after", "is a key of [cluster]"),
        ("[image]", "proxy", "is a key of [network]"),
        ("[cluster]", "docker", "is a key of [tasks]"),
        ("[network]", "allow", "is a key of [access] and [ingress]"),
    ] {
        for key in keys.split(' ') {
            let error = parse(&format!("{MINIMAL}{section}\n{key} = 2")).expect_err(key);
            let help = error.problems()[0].help.as_deref().unwrap_or_default();
            assert!(help.contains(advice), "{key}: {help}");
        }
    }
}
