//! Ports of this machine that lead to ports of nodes, over SSH.
//!
//! Most connections are passed on as they are. Those to the Mesos interface go through [`mesos_interface`]: its pages ask the
//! leading master at the cluster's public address, which the operator may not reach.

mod mesos_interface;

use std::{convert::Infallible, sync::Arc, time::Duration};

use futures::{StreamExt, stream::FuturesUnordered};
use mesostack_config::lengthened;
use remote::Stream;
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    time::{Instant, sleep},
};

use super::{endpoint::NodeEndpoint, error::Error, reach::SshNodes};
use crate::data::ports::{GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT};

/// Time limit for a connection to a node and its port.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// Pause after a connection could not be accepted, for example because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A way to a port of one node, or of the first of several that answers.
#[derive(Debug)]
pub struct Tunnel {
    nodes: SshNodes,
    endpoints: Vec<NodeEndpoint>,
    port: u16,
    is_mesos: bool,
}

impl Tunnel {
    /// Leads to the interface of the elected Mesos master.
    pub fn to_mesos(nodes: SshNodes, masters: Vec<NodeEndpoint>) -> Self {
        Self { nodes, endpoints: masters, port: GATEWAY_MESOS_PORT, is_mesos: true }
    }

    /// Leads to the leading Marathon.
    pub fn to_marathon(nodes: SshNodes, masters: Vec<NodeEndpoint>) -> Self {
        Self { nodes, endpoints: masters, port: GATEWAY_MARATHON_PORT, is_mesos: false }
    }

    /// Leads to a port of a node.
    pub fn to_port(nodes: SshNodes, node: NodeEndpoint, port: u16) -> Self {
        Self { nodes, endpoints: vec![node], port, is_mesos: false }
    }

    /// Opens a connection to the port.
    ///
    /// # Errors
    /// The error of the last node, if none answers.
    pub async fn connect(&self) -> Result<Stream, Error> {
        let mut last = Error::NoMaster { node: "the cluster".to_owned() };
        for endpoint in &self.endpoints {
            match self.connect_to(endpoint).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// Some services listen on the node's address only, and others only on its loopback interface.
    async fn connect_to(&self, endpoint: &NodeEndpoint) -> Result<Stream, Error> {
        let deadline = Instant::now() + lengthened(CONNECT_TIMEOUT);
        let session = self.nodes.reach(endpoint, deadline).await?;
        match session.open_stream("127.0.0.1", self.port, deadline).await {
            Err(remote::Error::StreamRefused { .. }) => {
                let address = endpoint.node.address.to_string();
                session.open_stream(&address, self.port, deadline).await.map_err(endpoint.error())
            }
            opened => opened.map_err(endpoint.error()),
        }
    }

    /// Passes on the connections of `listener` until the future is dropped. `report` gets the reason if one fails.
    pub async fn serve(
        self,
        listener: TcpListener,
        report: impl Fn(&Error) + Clone + Send + Sync + 'static,
    ) -> Infallible {
        let is_mesos = self.is_mesos;
        let tunnel = Arc::new(self);
        let connect = move || {
            let tunnel = Arc::clone(&tunnel);
            let report = report.clone();
            async move { tunnel.connect().await.inspect_err(|error| report(error)) }
        };
        let pass_on = async |mut accepted| {
            if is_mesos {
                mesos_interface::serve(accepted, connect.clone()).await;
            } else if let Ok(mut stream) = connect().await {
                // An end without a farewell is usual for browsers.
                let _ = copy_bidirectional(&mut accepted, &mut stream).await;
            }
        };
        serve_connections(listener, pass_on).await
    }
}

/// Gives each connection of `listener` to `pass_on`, several at a time, until the future is dropped.
pub async fn serve_connections(listener: TcpListener, pass_on: impl AsyncFn(TcpStream)) -> Infallible {
    let mut connections = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((accepted, _)) => {
                    let _ = accepted.set_nodelay(true);
                    connections.push(pass_on(accepted));
                }
                Err(_) => sleep(ACCEPT_PAUSE).await,
            },
            Some(()) = connections.next() => {}
        }
    }
}
