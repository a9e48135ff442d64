//! Questions to the masters' daemons: ZooKeeper, the Mesos master, Marathon and the gateway.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use mesos::{Address, Connect, Marathon, Master, Ping, Registry, Reply, zookeeper};
use mesostack_config::{Node, lengthened};
use mesostack_messages::wait::{Check, poll_in_task};
use remote::Session;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::{
    answers::{Answers, GatewayAnswer, MasterState, NoAnswer},
    evaluate::evaluate,
    watch_report::WatchReport,
};
use crate::{
    data::ports::{GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT, ZOOKEEPER_PORT},
    ssh::{clients::Gateway, endpoint::NodeEndpoint, reach::SshNodes, time_limits::ANSWER_TIMEOUT},
    status::cluster::{Members, Status},
};

/// Additional time for the other masters after the first one has been reached. A working master answers
/// quickly. The others are asked through a master that was reached.
const SLOW_MASTER_TIMEOUT: Duration = Duration::from_secs(3);

/// Time that gateways have to follow a new leader before they count as broken. They look for it every second.
const GATEWAY_DELAY: Duration = Duration::from_secs(4);
/// Pause before the nodes are asked again for that reason.
const GATEWAY_INTERVAL: Duration = Duration::from_millis(500);

/// Clients for the daemons of a master.
struct Daemons {
    zookeeper: zookeeper::Server,
    master: Master,
    marathon: Marathon,
    /// The elected Mesos master and the leading Marathon, as the gateway finds them.
    gateway: Gateway,
}

impl Daemons {
    fn of(connect: Arc<dyn Connect>, node: &Node) -> Self {
        let at = |port| Address::new(node.address.to_string(), port);
        Self {
            zookeeper: zookeeper::Server::new(Arc::clone(&connect), at(ZOOKEEPER_PORT)),
            master: Master::new(Arc::clone(&connect), at(MASTER_PORT)),
            marathon: Marathon::new(Arc::clone(&connect), at(MARATHON_PORT)),
            gateway: Gateway::at(
                connect,
                &node.address.to_string(),
                GATEWAY_MESOS_PORT,
                GATEWAY_MARATHON_PORT,
            ),
        }
    }
}

/// Asks all masters, each through its own session. Masters that cannot be reached are asked through another
/// master, because only their port forwarding may be broken. The leading master reports the agents.
///
/// Returns by `deadline` at most. Half of that time is available for reaching the first master. An
/// unreachable master delays the result by seconds, and so does a gateway that does not find the leaders.
pub async fn status(nodes: &SshNodes, members: Members<'_>, deadline: Instant) -> Status {
    let settled = deadline.min(Instant::now() + lengthened(GATEWAY_DELAY));
    poll_in_task(|| async move {
        let status = ask_all(nodes, members, deadline).await;
        let lags = status.gateways.iter().any(|gateway| gateway.answers && !status.finds_leaders(gateway));
        if lags {
            Check::again_until(GATEWAY_INTERVAL, settled - GATEWAY_INTERVAL, status)
        } else {
            Check::Done(status)
        }
    })
    .await
}

async fn ask_all(nodes: &SshNodes, members: Members<'_>, deadline: Instant) -> Status {
    let Members { masters, absent, .. } = members;
    let reach_by = Instant::now() + deadline.saturating_duration_since(Instant::now()) / 2;
    let first_reached = CancellationToken::new();
    let asked = join_all(masters.iter().map(|at| async {
        if absent.contains_key(&at.node.name()) {
            return Err("its machine does not run".to_owned());
        }
        let session = tokio::select! {
            biased;
            reached = nodes.reach(at, reach_by) => reached.map_err(|error| error.to_string())?,
            () = slow_master_timeout(&first_reached) => return Err("it is not reached".to_owned()),
        };
        first_reached.cancel();
        let connect = nodes.through(session.clone()).await;
        let answers = ask_daemons(connect, &at.node, members.gateways, deadline).await;
        let answers = if session.is_closed() { answers.asked_through_another_master() } else { answers };
        Ok((session, answers))
    }))
    .await;
    let other: Option<Session> = asked
        .iter()
        .find_map(|reached: &Result<_, String>| reached.as_ref().ok())
        .map(|(session, _)| session.clone());
    let answers = join_all(masters.iter().zip(asked).map(|(at, asked)| {
        let other = if absent.contains_key(&at.node.name()) { None } else { other.clone() };
        async move {
            match (asked, other) {
                (Ok((_, answers)), _) => answers,
                (Err(_), Some(session)) => {
                    let connect = nodes.through(session).await;
                    let answers = ask_daemons(connect, &at.node, members.gateways, deadline).await;
                    answers.asked_through_another_master()
                }
                (Err(reason), None) => Answers::unanswered(&at.node, &reason),
            }
        }
    }))
    .await;
    evaluate(members.agents, &answers, absent)
}

/// Waits until another master has been reached, and then a little longer.
async fn slow_master_timeout(first_reached: &CancellationToken) {
    first_reached.cancelled().await;
    sleep(lengthened(SLOW_MASTER_TIMEOUT)).await;
}

impl Answers {
    /// Marks connection errors as inconclusive, because the connection itself may have failed. The watch was another master's.
    fn asked_through_another_master(self) -> Self {
        let zookeeper = self
            .zookeeper
            .map_err(|(NoAnswer::Down(reason) | NoAnswer::NotAsked(reason))| NoAnswer::NotAsked(reason));
        Self { zookeeper, watch: WatchReport::default(), ..self }
    }

    fn unanswered(node: &Node, reason: &str) -> Self {
        Self {
            node: node.clone(),
            zookeeper: Err(NoAnswer::NotAsked(reason.to_owned())),
            master: Err(reason.to_owned()),
            agents: None,
            marathon: Err(reason.to_owned()),
            gateway: None,
            watch: WatchReport::default(),
        }
    }
}

async fn ask_daemons(
    connect: Arc<dyn Connect>,
    node: &Node,
    has_gateway: bool,
    deadline: Instant,
) -> Answers {
    let until = deadline.min(Instant::now() + lengthened(ANSWER_TIMEOUT));
    let daemons = Daemons::of(Arc::clone(&connect), node);
    let watch =
        async { if has_gateway { WatchReport::ask(&*connect, until).await } else { WatchReport::default() } };
    let gateway = async { if has_gateway { Some(ask_gateway(&daemons.gateway, until).await) } else { None } };
    let (zookeeper, metrics, agents, ping, gateway, watch) = tokio::join!(
        daemons.zookeeper.mntr(until),
        daemons.master.metrics(until),
        daemons.master.agent_list(until),
        daemons.marathon.ping(until),
        gateway,
        watch,
    );
    Answers {
        node: node.clone(),
        zookeeper: zookeeper.map_err(|error| match &error {
            mesos::Error::Connect { .. } => NoAnswer::Down(error.to_string()),
            _ => NoAnswer::NotAsked(error.to_string()),
        }),
        master: metrics
            .map(|metrics| MasterState { elected: metrics.elected(), recovered: metrics.log_recovered() })
            .map_err(|e| e.to_string()),
        agents: agents.ok().and_then(Reply::leading),
        marathon: ping.map_err(|e| e.to_string()),
        gateway,
        watch,
    }
}

/// Asks for the leaders through a gateway. Without a leader, the gateway answers with an error status.
async fn ask_gateway(gateway: &Gateway, until: Instant) -> Result<GatewayAnswer, String> {
    let (metrics, ping) = tokio::join!(gateway.master.metrics(until), gateway.marathon.ping(until));
    match (metrics, ping) {
        (Err(error), Err(_)) if error.is_unreachable() => Err(error.to_string()),
        (metrics, ping) => Ok(GatewayAnswer {
            mesos: metrics.is_ok_and(|metrics| metrics.elected()),
            marathon: matches!(ping, Ok(Ping::Leading)),
        }),
    }
}

/// Reads which agents the leading master's registry has as unreachable or gone. Returns `None` if the master
/// does not say it.
pub async fn registry(nodes: &SshNodes, leader: &NodeEndpoint, deadline: Instant) -> Option<Registry> {
    let deadline = deadline.min(Instant::now() + lengthened(ANSWER_TIMEOUT));
    let session = timeout_at(deadline, nodes.reach(leader, deadline)).await.ok()?.ok()?;
    Daemons::of(nodes.through(session).await, &leader.node).master.registry(deadline).await.ok()
}
