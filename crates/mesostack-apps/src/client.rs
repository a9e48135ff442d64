//! The connection to Marathon and Mesos, which moves to another master when its own fails.

use std::{io::ErrorKind, sync::Arc, time::Duration};

use mesos::{Connect, FrameworkSummary, RunSpec};
use mesostack_config::{MARATHON_PORT, MESOS_PORT, lengthened, most_similar};
use mesostack_messages::{ErrorContext, UserError};
use mesostack_node::{
    ApplicationProblem, ApplicationRoutes, Gateway, NodeEndpoint, PageError, ROUTES_PATH, SshNodes,
    are_nodes_outdated, explain_quotas, one_line, read_page, read_problems,
};
use miette::Result;
use remote::Identity;
use serde::Deserialize;
use tokio::{sync::OnceCell, time::Instant};

use super::{GatewayLogin, teams::Teams};

/// Time limit for one request. The gateway lets a request wait up to 30 s for Marathon's next leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(40);

/// A client for the applications of a cluster.
pub struct Client {
    pub(super) nodes: SshNodes,
    pub(super) masters: Vec<NodeEndpoint>,
    pub(super) gateway: Gateway,
    /// The gateway's answer about teams, which a command needs several times.
    pub(super) teams: OnceCell<Teams>,
}

/// Returns the deadline of a request that starts now.
pub(super) fn soon() -> Instant {
    Instant::now() + lengthened(REQUEST_TIMEOUT)
}

impl Client {
    /// Connects through the first master whose gateway finds the leading Marathon.
    ///
    /// # Errors
    /// No master's gateway does.
    pub async fn connect(nodes: SshNodes, masters: Vec<NodeEndpoint>) -> Result<Self> {
        let connect = nodes.gateway(&masters, soon()).await;
        let connect =
            connect.ok_or_else(|| UserError::new("no Marathon leads", "`mesostack status` shows why"))?;
        Ok(Self::with_connection(nodes, masters, connect))
    }

    /// Creates a client whose requests take an existing way to a gateway.
    pub fn with_connection(nodes: SshNodes, masters: Vec<NodeEndpoint>, connect: Arc<dyn Connect>) -> Self {
        Self::with_gateway(nodes, masters, Gateway::new(connect))
    }

    fn with_gateway(nodes: SshNodes, masters: Vec<NodeEndpoint>, gateway: Gateway) -> Self {
        Self { nodes, masters, gateway, teams: OnceCell::new() }
    }

    /// Connects to the cluster's public address with a login. Such a client has no [masters](Self::masters) to reach over SSH.
    ///
    /// # Errors
    /// No gateway answers, its certificate is not trusted, or it refuses the login.
    pub async fn log_in(login: &GatewayLogin) -> Result<Self> {
        let host = crate::hosts_of_login(login).join(", ");
        let user = &login.credentials.user;
        let mut first = 0;
        let gateway = loop {
            let connect = login.connections(first).context("the login's certificate cannot be used")?;
            let gateway = Gateway::at(connect, login.host(), MESOS_PORT, MARATHON_PORT);
            let Err(error) = gateway.marathon.info(soon()).await else { break gateway };
            // A master that is cut off from the others answers, and finds no leader.
            first += 1;
            if matches!(error, mesos::Error::Status { status: 503, .. })
                && first < crate::hosts_of_login(login).len()
            {
                continue;
            }
            let new_file = format!(
                "an operator writes the present login with `mesostack credentials --login {user} --login-file FILE`. `mesostack rotate --revoke` \
                 makes all earlier files useless"
            );
            let help = match &error {
                mesos::Error::Status { status: 401, .. } => new_file,
                mesos::Error::Connect { source, .. } if source.kind() == ErrorKind::InvalidData => new_file,
                mesos::Error::Status { .. } => {
                    "an operator's `mesostack status` shows the cluster's health".to_owned()
                }
                _ => "check the address, and ask an operator whether `access.allow` lets this computer in"
                    .to_owned(),
            };
            return Err(UserError::new(format!("could not use Marathon at {host} as {user}"), help)
                .caused_by(error)
                .into());
        };
        Ok(Self::with_gateway(SshNodes::new(user, Identity::generate()), Vec::new(), gateway))
    }

    /// Asks the gateway for the ingress' routes and names. Returns `None` for a cluster without an ingress.
    pub async fn routes(&self) -> Option<Result<Vec<ApplicationRoutes>, mesos::Error>> {
        #[derive(Deserialize)]
        struct Report {
            applications: Vec<ApplicationRoutes>,
        }
        match read_page::<Report>(&self.gateway.marathon, ROUTES_PATH, soon()).await {
            Ok(report) => Some(Ok(report.applications)),
            Err(PageError::OutdatedNodes | PageError::Request(mesos::Error::Status { status: 404, .. })) => {
                None
            }
            Err(PageError::Request(error)) => Some(Err(error)),
        }
    }

    /// Returns the advice for a failure that outdated nodes can cause, if the nodes are known to be outdated.
    pub async fn advice_on_outdated_nodes(&self) -> Option<&'static str> {
        let are_outdated = are_nodes_outdated(&self.gateway.marathon, soon()).await.ok()?;
        are_outdated.then_some(
            "the nodes have the programs of an earlier release, so an operator has to run `mesostack apply`",
        )
    }

    /// Returns the SSH client, which has sessions with the masters.
    pub fn nodes(&self) -> &SshNodes {
        &self.nodes
    }

    /// Returns the endpoints of the masters.
    pub fn masters(&self) -> &[NodeEndpoint] {
        &self.masters
    }

    /// Looks for a master again, after a request has failed.
    pub async fn reconnect(&mut self) {
        if let Some(connect) = self.nodes.gateway(&self.masters, soon()).await {
            self.gateway = Gateway::new(connect);
        }
    }

    /// Lists all applications and pods by id.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn list(&self) -> Result<Vec<RunSpec>> {
        let mut all =
            self.gateway.marathon.run_specs(soon()).await.context("could not list the applications")?;
        all.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(all)
    }

    /// Finds an application or a pod by its id, with or without the first slash.
    ///
    /// # Errors
    /// Marathon does not answer, or has none with this id.
    pub async fn find(&self, id: &str) -> Result<RunSpec> {
        let all = self.list().await?;
        let id = absolute(id);
        Ok(all.iter().find(|one| one.id == id).cloned().ok_or_else(|| unknown(&id, &all))?)
    }

    /// Returns why an application or a pod lacks healthy instances, if it does.
    ///
    /// # Errors
    /// Marathon does not answer.
    pub async fn problem(&self, of: &RunSpec) -> Result<Option<ApplicationProblem>> {
        let mut all =
            read_problems(&self.gateway.marathon, soon()).await.context("could not read Marathon's queue")?;
        all.retain(|problem| problem.id == of.id);
        explain_quotas(&self.gateway, &mut all, soon()).await;
        Ok(all.pop())
    }

    /// Finds a framework whose scheduler is not connected.
    ///
    /// # Errors
    /// The leaders do not answer, there is no such framework, or it is Marathon.
    pub async fn disconnected_framework(&self, id: &str) -> Result<FrameworkSummary> {
        let answers =
            tokio::try_join!(self.gateway.master.summary(soon()), self.gateway.marathon.info(soon()));
        let (summary, marathon) = answers.context("could not list the frameworks")?;
        let is_other = marathon.framework_id.is_some_and(|own| own != id);
        let mut frameworks = summary.leading().unwrap_or_default().frameworks.into_iter();
        Ok(frameworks.find(|one| one.id == id && one.connected == Some(false) && is_other).ok_or_else(|| {
            UserError::new(format!("no disconnected framework has the id {}", one_line(id)), "`mesostack status` lists the disconnected frameworks; stop a scheduler before you remove its framework")
        })?)
    }

    /// Ends a framework with all its tasks.
    ///
    /// # Errors
    /// No master leads, or the leader refuses.
    pub async fn end_framework(&self, framework: &FrameworkSummary) -> Result<()> {
        let reply = self
            .gateway
            .master
            .teardown(&framework.id, soon())
            .await
            .context("could not end the framework")?;
        Ok(reply
            .leading()
            .ok_or_else(|| UserError::new("no Mesos master leads", "`mesostack status` shows why"))?)
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

pub fn absolute(id: &str) -> String {
    format!("/{}", id.trim_matches('/'))
}

/// Returns the error for an id that none of these applications and pods has.
pub(super) fn unknown(id: &str, all: &[RunSpec]) -> UserError {
    let ids = all.iter().map(|one| one.id.as_str()).collect::<Vec<_>>();
    let meant = most_similar(id, &ids).map(|meant| format!("did you mean {meant}? ")).unwrap_or_default();
    UserError::new(
        format!("Marathon has no application or pod {}", one_line(id)),
        format!("{meant}`mesostack apps` lists them"),
    )
}
