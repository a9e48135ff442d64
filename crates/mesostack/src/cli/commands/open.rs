//! `mesostack open`: the interfaces of a cluster through SSH, and the ports of applications.

use std::{
    net::Ipv4Addr,
    process::{Command, Stdio},
    time::Duration,
};

use mesostack_messages::events::Event;
use mesostack_node::{Tunnel, transfer::NodeSelection};
use serde_json::json;
use tokio::net::TcpListener;

use super::apps::open::ApplicationTunnel;
use crate::cli::{
    arguments::Open,
    cluster::Cluster,
    run::Run,
    terminal::report::{ErrorContext, UserError},
    usage::exit::Exit,
};

/// Time limit for the first connection.
const TIMEOUT: Duration = Duration::from_secs(40);

/// Destination of a tunnel.
#[derive(Debug, PartialEq, Eq)]
enum Destination {
    Node(NodeDestination),
    Application { id: String, port: Option<String> },
}

#[derive(Debug, PartialEq, Eq)]
enum NodeDestination {
    Mesos,
    Marathon,
    Port { node: String, port: u16 },
}

pub(super) async fn open(run: &Run, arguments: Open) -> miette::Result<Exit> {
    let destination = destination(&arguments.what)?;
    let wanted = arguments.port.unwrap_or(0);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, wanted)).await;
    let listener = listener.map_err(|error| {
        let message = format!("port {wanted} of 127.0.0.1 cannot be used");
        UserError::new(message, "choose another --port, or leave it out").caused_by(error)
    })?;
    let port = listener.local_addr().context("the local port is unknown")?.port();
    let url = format!("http://127.0.0.1:{port}/");
    let announce = || {
        run.print_answer(&json!({ "url": url, "port": port }), || url.clone())?;
        run.print_note("Ctrl-C closes it");
        miette::Result::<()>::Ok(())
    };
    match destination {
        // The port of an application need not speak HTTP.
        Destination::Application { id, port } => {
            let opening = ApplicationTunnel::new(run, arguments.login_file.as_deref(), id, port);
            let tunnel = run.within(TIMEOUT, Box::pin(opening)).await?;
            announce()?;
            run.stop.run_until_cancelled(Box::pin(tunnel.serve(run, listener))).await;
        }
        Destination::Node(_) if arguments.login_file.is_some() => {
            let help = "name an application, as in /shop/db, or leave out --login-file";
            return Err(UserError::new("a login reaches no interface and no port of a node", help).into());
        }
        Destination::Node(destination) => {
            let tunnel = run.within(TIMEOUT, connect(run, destination)).await?;
            announce()?;
            if !arguments.no_browser && !run.options.json {
                open_browser(&url);
            }
            let listener_of_events = run.progress.listener();
            let report = move |error: &mesostack_node::Error| {
                listener_of_events.on_event(Event::Warning { message: error.to_string() });
            };
            run.stop.run_until_cancelled(tunnel.serve(listener, report)).await;
        }
    }
    Ok(Exit::Done)
}

fn destination(what: &str) -> miette::Result<Destination> {
    let wrong = || {
        let message = format!("`{what}` is neither mesos nor marathon nor a port of a node");
        UserError::new(
            message,
            "write, for example, agent-1:9100, or an application's id with its first slash",
        )
    };
    let (name, port) = what.split_once(':').map_or((what, None), |(name, port)| (name, Some(port)));
    Ok(match (name, port) {
        ("mesos", None) => Destination::Node(NodeDestination::Mesos),
        ("marathon", None) => Destination::Node(NodeDestination::Marathon),
        _ if name.starts_with('/') => {
            Destination::Application { id: name.to_owned(), port: port.map(str::to_owned) }
        }
        _ => {
            let port = port.and_then(|port| port.parse().ok()).filter(|port| *port > 0).ok_or_else(wrong)?;
            Destination::Node(NodeDestination::Port { node: name.to_owned(), port })
        }
    })
}

/// Makes the tunnel, and checks that something answers at its other end.
async fn connect(run: &Run, destination: NodeDestination) -> miette::Result<Tunnel> {
    let (cluster, observed) = Cluster::open_existing(run).await?;
    let nodes = cluster.nodes()?;
    let masters = || cluster.select_endpoints(&observed, &NodeSelection::Masters);
    let tunnel = match destination {
        NodeDestination::Mesos => Tunnel::to_mesos(nodes, masters()?),
        NodeDestination::Marathon => Tunnel::to_marathon(nodes, masters()?),
        NodeDestination::Port { node, port } => {
            let mut endpoints = cluster.select_endpoints(&observed, &NodeSelection::One(node))?;
            Tunnel::to_port(nodes, endpoints.remove(0), port)
        }
    };
    tunnel
        .connect()
        .await
        .map_err(|error| cluster.unreachable("there is no connection to the cluster", error))?;
    Ok(tunnel)
}

/// Opens the address in the desktop's browser, if there is a desktop.
fn open_browser(url: &str) {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let program = match std::env::consts::OS {
        "macos" => "open",
        _ if is_set("DISPLAY") || is_set("WAYLAND_DISPLAY") => "xdg-open",
        _ => return,
    };
    let mut command = Command::new(program);
    command.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // Without the program, the user opens the printed address.
    if let Ok(mut child) = command.spawn() {
        std::thread::spawn(move || child.wait());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interface_or_a_port_can_be_opened() {
        assert_eq!(destination("mesos").unwrap(), Destination::Node(NodeDestination::Mesos));
        let application =
            Destination::Application { id: "/shop/db".to_owned(), port: Some("sql".to_owned()) };
        assert_eq!(destination("/shop/db:sql").unwrap(), application);
        let port = Destination::Node(NodeDestination::Port { node: "agent-1".to_owned(), port: 9100 });
        assert_eq!(destination("agent-1:9100").unwrap(), port);
        for wrong in ["mesoss", "agent-1", "agent-1:", "agent-1:0", "agent-1:http"] {
            assert!(destination(wrong).is_err(), "{wrong}");
        }
    }
}
