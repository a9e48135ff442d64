//! The port of a running task that `mesostack open` leads to.

use mesos::DefinitionKind;
use mesostack_messages::UserError;
use mesostack_node::one_line;
use miette::Result;
use serde_json::Value;

use super::{Client, Task};

/// A port of a running task.
#[derive(Debug)]
pub struct TaskPort {
    pub task: Task,
    /// The port at which the task's program listens.
    pub in_task: u16,
    /// The agent's port that leads there. A port of a container need not have one.
    pub on_agent: Option<u16>,
}

/// A port of a definition.
#[derive(Debug, PartialEq, Eq)]
struct DefinedPort {
    name: Option<String>,
    /// The port in the container's own network.
    container_port: Option<u16>,
    /// The container of a pod.
    container: Option<String>,
}

impl Client {
    /// Finds the port with this name or number, or else the first port, in an instance that is ready, or else in one that runs.
    ///
    /// # Errors
    /// No instance runs, or the definition has no such port.
    pub async fn task_port(&self, id: &str, wanted: Option<&str>) -> Result<TaskPort> {
        let of = self.find(id).await?;
        let (definition, (tasks, _)) = tokio::try_join!(self.definition(&of), self.tasks(&of))?;
        let help = format!("`mesostack apps show {}` lists its tasks and their ports", of.id);
        let running = of.instances.iter().filter(|one| one.is_running).min_by_key(|one| !one.is_ready);
        let no_task = || UserError::new(format!("{} has no running task", of.id), &help);
        let instance = running.ok_or_else(no_task)?;
        let defined = defined_ports(of.kind, &definition);
        let on_agent = |at: usize| instance.defined_ports.get(at).copied().flatten();
        let number = wanted.and_then(|text| text.parse::<u16>().ok()).filter(|port| *port > 0);
        let is_wanted = |(at, port): &(usize, &DefinedPort)| {
            let has_number = number.is_some() && [port.container_port, on_agent(*at)].contains(&number);
            wanted.is_none() || port.name.as_deref() == wanted || has_number
        };
        let (in_task, on_agent, container) = match defined.iter().enumerate().find(is_wanted) {
            Some((at, port)) => {
                (port.container_port.or(on_agent(at)), on_agent(at), port.container.as_deref())
            }
            // A program in the agent's network can listen at a port that its definition does not name.
            None => (number, number.filter(|_| !has_own_network(&definition)), None),
        };
        let in_task = in_task.ok_or_else(|| {
            let named = wanted.map(|name| format!(" `{}`", one_line(name))).unwrap_or_default();
            UserError::new(
                format!("{} has no port{named}", of.id),
                format!("write a number, as in {}:5432", of.id),
            )
        })?;
        let start = container.map_or_else(|| instance.id.clone(), |name| format!("{}.{name}.", instance.id));
        let is_own =
            |task: &Task| task.on_agent.state == "TASK_RUNNING" && task.on_agent.id.starts_with(&start);
        Ok(TaskPort { task: tasks.into_iter().find(is_own).ok_or_else(no_task)?, in_task, on_agent })
    }
}

fn has_own_network(definition: &Value) -> bool {
    list(&definition["networks"]).any(|network| network["mode"] != "host")
}

/// Lists the ports in the order of an instance's `defined_ports`.
fn defined_ports(kind: DefinitionKind, definition: &Value) -> Vec<DefinedPort> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let port = |port: &Value, container: &Value| {
        let number = port["containerPort"].as_u64().and_then(|number| u16::try_from(number).ok());
        DefinedPort {
            name: text(&port["name"]),
            container_port: number.filter(|number| *number > 0 && has_own_network(definition)),
            container: text(&container["name"]),
        }
    };
    if kind == DefinitionKind::Pod {
        let containers = list(&definition["containers"]);
        return containers
            .flat_map(|one| list(&one["endpoints"]).map(move |endpoint| port(endpoint, one)))
            .collect();
    }
    let ports = list(&definition["container"]["portMappings"]).chain(list(&definition["portDefinitions"]));
    ports.map(|one| port(one, &Value::Null)).collect()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn container_ports(kind: DefinitionKind, definition: &Value) -> Vec<Option<u16>> {
        defined_ports(kind, definition).iter().map(|port| port.container_port).collect()
    }

    #[test]
    fn a_port_of_a_container_counts_only_in_its_own_network() {
        let mappings = json!([{ "containerPort": 5432 }, { "containerPort": 0, "hostPort": 0 }]);
        let bridged = json!({ "networks": [{ "mode": "container/bridge" }], "container": { "portMappings": mappings } });
        assert_eq!(container_ports(DefinitionKind::App, &bridged), [Some(5432), None]);
        for (mode, port) in [("host", None), ("container/bridge", Some(80))] {
            let containers =
                json!([{ "name": "a" }, { "name": "b", "endpoints": [{ "containerPort": 80 }] }]);
            let pod = json!({ "networks": [{ "mode": mode }], "containers": containers });
            let wanted = DefinedPort { name: None, container_port: port, container: Some("b".to_owned()) };
            assert_eq!(defined_ports(DefinitionKind::Pod, &pod), [wanted]);
        }
    }
}
