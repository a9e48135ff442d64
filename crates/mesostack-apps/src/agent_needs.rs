//! The parts of a definition that Marathon accepts, and that only some agents can run.

use std::{collections::BTreeMap, ops::RangeInclusive};

use futures::{StreamExt, stream};
use mesos::DefinitionKind;
use mesostack_config::lengthened;
use mesostack_messages::UserError;
use mesostack_node::one_line;
use miette::Result;
use secret_texts::without_secrets;
use serde_json::Value;
use tokio::time::Instant;

use super::{
    Client, PlannedCalls,
    agent_users::is_plain,
    client::soon,
    tasks::{AGENT_TIMEOUT, MAX_AGENTS},
};

const DOCKER_HELP: &str = "set `docker = true` in [tasks] of mesostack.toml, then run `mesostack image build` and `mesostack upgrade`";
const LIMITS_HELP: &str = "remove `resourceLimits`, or set `limits = true` in [tasks] of mesostack.toml, then run \
                           `mesostack image build` and `mesostack upgrade`";
const FETCH_HELP: &str =
    "write a URL such as https://example.org/app.tar.gz, or an absolute path on the agents";
/// First service port that Marathon assigns for a port 0. `requirePorts` then asks the agent for that port.
const FIRST_SERVICE_PORT: u64 = 10_000;

/// A part of a definition that needs one of some texts in a flag of the agent.
#[derive(Debug, PartialEq)]
struct FlagNeed {
    what: String,
    flag: &'static str,
    texts: &'static [&'static str],
    help: &'static str,
}

/// The flags and the ports that an application or a pod needs on its agent.
struct Needs<'a> {
    id: &'a str,
    flags: Vec<FlagNeed>,
    ports: Vec<u64>,
}

impl Client {
    /// Refuses a plan that starts tasks which no agent can run. An agent that does not answer is assumed to run everything.
    pub(super) async fn check_agents(&self, planned: &PlannedCalls) -> Result<()> {
        let launching = planned.changes.iter().filter(|change| change.starts_tasks());
        let forms = launching.filter_map(|change| {
            let form = |kind| planned.after.get(kind, &change.id);
            let form = form(DefinitionKind::App).or(form(DefinitionKind::Pod))?;
            let has_instances = form["instances"] != 0 && form["scaling"]["instances"] != 0;
            (has_instances || planned.schedules.contains_key(&change.id)).then_some((&change.id, form))
        });
        let users = forms.clone().flat_map(|(id, form)| users(form).map(move |user| (user, id)));
        let users = users.collect::<BTreeMap<_, _>>();
        let needs = forms.map(|(id, form)| Needs { id, flags: flag_needs(form), ports: host_ports(form) });
        let needs = needs
            .filter(|Needs { flags, ports, .. }| !flags.is_empty() || !ports.is_empty())
            .collect::<Vec<_>>();
        if needs.is_empty() && users.is_empty() {
            return Ok(());
        }
        let capacity = self.gateway.master.capacity(soon()).await.ok().and_then(|reply| reply.leading());
        let Some(agents) =
            capacity.filter(|all| !all.expects_agents && !all.agents.is_empty()).map(|all| all.agents)
        else {
            return Ok(());
        };
        let offered = agents.iter().flat_map(|agent| agent.ports.iter().cloned()).collect::<Vec<_>>();
        for Needs { id, ports, .. } in &needs {
            check_ports(id, ports, &offered)?;
        }
        let mut unmet = needs
            .iter()
            .flat_map(|Needs { id, flags, .. }| flags.iter().map(move |need| (id, need)))
            .collect::<Vec<_>>();
        let addresses = agents.iter().map(|one| one.agent.ip_address()).collect::<Vec<_>>();
        for (user, id) in users {
            self.check_user(&addresses, id, user).await?;
        }
        let ask = async |address: Option<_>| {
            self.gateway.agent(address?).flags(Instant::now() + lengthened(AGENT_TIMEOUT)).await.ok()
        };
        let mut answers = stream::iter(addresses).map(ask).buffer_unordered(MAX_AGENTS);
        while let Some((id, FlagNeed { what, flag, help, .. })) = unmet.first() {
            let Some(flags) = answers.next().await else {
                let message =
                    format!("no agent can run {id}: the agents' flag `{flag}` does not allow {what}");
                return Err(UserError::new(message, *help).into());
            };
            unmet.retain(|(_, need)| flags.as_ref().is_some_and(|flags| need.is_unmet_by(flags)));
        }
        Ok(())
    }
}

/// Lists the users of an application or a pod that an agent can lack, and whose names can be a part of a path.
fn users(form: &Value) -> impl Iterator<Item = &str> {
    let all = entries(&form["containers"]).chain([form]).filter_map(|part| part["user"].as_str());
    all.filter(move |user| !matches!(*user, "root" | "nobody") && is_plain(user))
}

impl FlagNeed {
    fn is_unmet_by(&self, flags: &BTreeMap<String, String>) -> bool {
        let value = flags.get(self.flag).map(|value| value.to_lowercase()).unwrap_or_default();
        !flags.is_empty() && (value.is_empty() || !self.texts.iter().any(|text| value.contains(text)))
    }
}

/// Lists the needs of an application or a pod in the form that Marathon stores.
fn flag_needs(form: &Value) -> Vec<FlagNeed> {
    let mut needs = Vec::new();
    let mut add =
        |what: &str, flag, texts, help| needs.push(FlagNeed { what: what.to_owned(), flag, texts, help });
    let parts = || entries(&form["containers"]).chain([form]);
    if form["container"]["type"] == "DOCKER" {
        add("a Docker container", "containerizers", &["docker"][..], DOCKER_HELP);
    } else {
        if form["container"]["docker"].is_object() || parts().any(|part| part["image"].is_object()) {
            add("a Docker image", "image_providers", &["docker"], DOCKER_HELP);
        }
        if entries(&form["networks"]).any(|network| network["mode"] != "host") {
            add("a network other than the host's", "network_cni_config_dir", &[""], DOCKER_HELP);
        }
        if entries(&form["container"]["volumes"]).any(|volume| volume["hostPath"].is_string()) {
            add(
                "a volume with a `hostPath`",
                "isolation",
                &["filesystem/linux", "filesystem/shared"],
                DOCKER_HELP,
            );
        }
        for (name, isolators) in
            [("cpus", &["cgroups/cpu", "cgroups/all"]), ("mem", &["cgroups/mem", "cgroups/all"])]
        {
            if parts().any(|part| !part["resourceLimits"][name].is_null()) {
                add(&format!("resourceLimits.{name}"), "isolation", isolators, LIMITS_HELP);
            }
        }
    }
    let files = parts().flat_map(|part| entries(&part["fetch"]).chain(entries(&part["artifacts"])));
    for uri in files.filter_map(|file| file["uri"].as_str()) {
        let path = uri.strip_prefix("file://").map_or(uri, |path| path.trim_start_matches("localhost"));
        if !path.starts_with('/') && !path.contains("://") {
            add(
                &format!("fetching the relative path {}", one_line(&without_secrets(uri))),
                "frameworks_home",
                &[""],
                FETCH_HELP,
            );
        }
    }
    needs
}

/// Lists the ports of an agent that an instance needs.
fn host_ports(form: &Value) -> Vec<u64> {
    let mut ports = Vec::new();
    if form["requirePorts"] == true {
        let required = entries(&form["portDefinitions"]).filter_map(|definition| definition["port"].as_u64());
        ports.extend(required.map(|port| if port == 0 { FIRST_SERVICE_PORT } else { port }));
    }
    let endpoints = entries(&form["containers"]).flat_map(|container| entries(&container["endpoints"]));
    let mappings = entries(&form["container"]["portMappings"]).chain(endpoints);
    ports.extend(mappings.filter_map(|mapping| mapping["hostPort"].as_u64()).filter(|port| *port != 0));
    ports
}

fn check_ports(id: &str, ports: &[u64], offered: &[RangeInclusive<u16>]) -> Result<(), UserError> {
    let is_offered =
        |port: u64| u16::try_from(port).is_ok_and(|port| offered.iter().any(|range| range.contains(&port)));
    let Some(port) = ports.iter().find(|port| !is_offered(**port)) else { return Ok(()) };
    let ranges = offered.iter().map(|range| format!("{} to {}", range.start(), range.end()));
    let ranges = Vec::from_iter(ranges.collect::<std::collections::BTreeSet<_>>()).join(", ");
    Err(UserError::new(
        format!(
            "no agent can run {id}: it needs the agent's port {port}, and the agents offer the ports {ranges}"
        ),
        "remove `requirePorts` or set `hostPort` to 0, so that Marathon chooses a port. Or choose an offered port, or add the port to \
         `resources.ports` in [mesos.agent] of mesostack.toml",
    ))
}

fn entries(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use mesos::StoredDefinitions;
    use serde_json::json;

    use super::*;

    fn form(mut definition: Value) -> Value {
        let kind =
            if definition["containers"].is_array() { DefinitionKind::Pod } else { DefinitionKind::App };
        let mut stored = StoredDefinitions::default();
        definition["id"] = "/a".into();
        stored.put(kind, &definition);
        stored.get(kind, "/a").unwrap().clone()
    }

    fn unmet(definition: &Value, flags: &[(&str, &str)]) -> Vec<&'static str> {
        let flags = flags.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        flag_needs(&form(definition.clone()))
            .iter()
            .filter(|need| need.is_unmet_by(&flags))
            .map(|need| need.flag)
            .collect()
    }

    #[test]
    fn images_networks_limits_and_relative_files_need_their_flags() {
        let plain =
            [("containerizers", "mesos"), ("isolation", "posix/cpu,posix/mem"), ("frameworks_home", "")];
        let complete = [
            ("containerizers", "docker,mesos"),
            ("isolation", "cgroups/all,filesystem/linux"),
            ("image_providers", "DOCKER"),
            ("network_cni_config_dir", "/etc/cni"),
            ("frameworks_home", "/srv"),
        ];
        for (definition, flag) in [
            (
                json!({ "container": { "docker": { "image": "a" } }, "resourceLimits": { "cpus": 2 } }),
                "containerizers",
            ),
            (json!({ "container": { "type": "MESOS", "docker": { "image": "a" } } }), "image_providers"),
            (json!({ "containers": [{ "image": { "kind": "DOCKER", "id": "a" } }] }), "image_providers"),
            (json!({ "networks": [{ "mode": "container/bridge" }] }), "network_cni_config_dir"),
            (json!({ "container": { "type": "MESOS", "volumes": [{ "hostPath": "/srv" }] } }), "isolation"),
            (json!({ "resourceLimits": { "cpus": "unlimited" } }), "isolation"),
            (json!({ "containers": [{ "resourceLimits": { "mem": 512 } }] }), "isolation"),
            (json!({ "fetch": [{ "uri": "app.tar.gz" }] }), "frameworks_home"),
            (json!({ "uris": ["file://app.tar.gz"] }), "frameworks_home"),
            (json!({ "containers": [{ "artifacts": [{ "uri": "./app" }] }] }), "frameworks_home"),
        ] {
            assert_eq!(unmet(&definition, &plain), [flag], "{definition}");
            assert_eq!(unmet(&definition, &complete), [""; 0], "{definition}");
            assert_eq!(unmet(&definition, &[]), [""; 0], "an agent that hides its flags");
        }
        let absolute = json!({ "uris": ["/a", "file:///a", "file://localhost/a", "https://example.org/a"], "resourceLimits": {} });
        assert_eq!(unmet(&absolute, &plain), [""; 0]);
    }

    #[test]
    fn a_port_that_no_agent_offers_is_refused_with_the_offered_ports() {
        let checked =
            |definition| check_ports("/a", &host_ports(&form(definition)), &[31000..=32000, 31000..=32000]);
        let bridge = json!([{ "mode": "container/bridge" }]);
        for (definition, port) in [
            (json!({ "requirePorts": true, "portDefinitions": [{ "port": 5432 }] }), 5432),
            (json!({ "requirePorts": true, "ports": [31000, 80] }), 80),
            (json!({ "requirePorts": true }), 10000),
            (json!({ "networks": bridge, "container": { "portMappings": [{ "hostPort": 81 }] } }), 81),
            (json!({ "containers": [{ "endpoints": [{ "hostPort": 82 }] }] }), 82),
        ] {
            let message = checked(definition).unwrap_err().to_string();
            assert!(
                message.ends_with(&format!("port {port}, and the agents offer the ports 31000 to 32000")),
                "{message}"
            );
        }
        checked(json!({ "portDefinitions": [{ "port": 5432 }] })).unwrap();
        checked(json!({ "requirePorts": true, "networks": bridge })).unwrap();
    }
}
