//! `mesostack open ID`: connections to a port of an application or a pod, over SSH or with the login of a team.

use std::{convert::Infallible, path::Path};

use mesos::Stream;
use mesostack_apps::{TaskPort, TaskSession, Ticket};
use mesostack_node::{Tunnel, serve_connections};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::Mutex,
};

use super::{ObservedCluster, Opened, TIMEOUT, login, open_target};
use crate::cli::{run::Run, terminal::report::UserError};

/// A way to a port of an application. It moves to another task when its task has ended.
pub(in super::super) struct ApplicationTunnel {
    opened: Opened,
    id: String,
    port: Option<String>,
    last: Mutex<Option<Way>>,
}

/// The way to the port of one task.
enum Way {
    Ssh(Box<Tunnel>),
    Login(Ticket),
}

enum Connection {
    Ssh(Box<dyn Stream>),
    Login(TaskSession),
}

impl ApplicationTunnel {
    /// Makes the tunnel, and checks that something answers at its other end. `port` is a name or a number.
    pub(in super::super) async fn new(
        run: &Run,
        login_file: Option<&Path>,
        id: String,
        port: Option<String>,
    ) -> miette::Result<Self> {
        let opened = Box::pin(open_target(run, login::given(run, login_file)?, true)).await?;
        let tunnel = Self { opened, id, port, last: Mutex::default() };
        tunnel.connect().await?;
        Ok(tunnel)
    }

    /// Passes on the connections of `listener` until the future is dropped.
    pub(in super::super) async fn serve(&self, run: &Run, listener: TcpListener) -> Infallible {
        serve_connections(listener, async |accepted| self.pass_on(run, accepted).await).await
    }

    async fn pass_on(&self, run: &Run, mut accepted: TcpStream) {
        // An end without a farewell is usual for browsers.
        match run.within(TIMEOUT, self.connect()).await {
            Ok(Connection::Ssh(mut stream)) => drop(copy_bidirectional(&mut accepted, &mut stream).await),
            Ok(Connection::Login(session)) => {
                let (input, output) = accepted.split();
                let _ = session.attach(input, output, tokio::io::sink(), None).await;
            }
            Err(error) => run.warn(error.to_string()),
        }
    }

    async fn connect(&self) -> miette::Result<Connection> {
        let mut last = self.last.lock().await;
        if let Some(way) = &*last
            && let Ok(connection) = way.connect().await
        {
            return Ok(connection);
        }
        last.insert(self.find_way().await?).connect().await
    }

    async fn find_way(&self) -> miette::Result<Way> {
        let Opened { client, of_operator, .. } = &self.opened;
        let TaskPort { task, in_task, on_agent } = client.task_port(&self.id, self.port.as_deref()).await?;
        let Some(ObservedCluster { cluster, observed }) = of_operator else {
            return Ok(Way::Login(client.ticket_for_port(&task, in_task).await?));
        };
        let port = on_agent.ok_or_else(|| {
            let message = format!("no port of the agent leads to the port {in_task} of {}", self.id);
            UserError::new(message, "give the definition a mapping for that port with `hostPort: 0`")
        })?;
        let endpoint = cluster.existing_endpoint(observed, cluster.parse_node_name(&task.host)?)?;
        Ok(Way::Ssh(Box::new(Tunnel::to_port(cluster.nodes()?, endpoint, port))))
    }
}

impl Way {
    async fn connect(&self) -> miette::Result<Connection> {
        match self {
            Self::Login(ticket) => ticket.open().await.map(Connection::Login),
            Self::Ssh(tunnel) => {
                let stream = tunnel.connect().await.map_err(|error| {
                    let help = "`mesostack apps logs ID` shows whether its program has started";
                    UserError::new("the task's port takes no connection", help).caused_by(error)
                })?;
                Ok(Connection::Ssh(Box::new(stream)))
            }
        }
    }
}
