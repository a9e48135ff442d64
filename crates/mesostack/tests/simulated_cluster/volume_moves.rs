//! `apply`, `replace` and `upgrade` move the persistent volumes of the agents that leave. The masters' work is simulated here, and
//! `test_volume_changes.py` tests it.

use std::{net::Ipv4Addr, time::Duration};

use mesos::DefinitionKind;
use mesostack_cluster::{MoveOptions, PersistentVolume};
use mesostack_node::{
    placement::NoPlace,
    volume_changes::{Phase, PlannedVolume, Reason, ReportedVolume, VolumePlan, VolumeRefusal, VolumeReport},
};
use mesostack_operations::operation::Operation;
use tokio::time::{Instant, sleep};

use crate::{
    command::TestCommand,
    data_disks::file_with_disks,
    request::Request,
    runs::{apply_or_replace, preview},
    test_cluster::{TestCluster, file},
    upgrade::OPTIONS,
    volumes::{DATABASE, Volumes},
};

const MOVED: &str = "  ~ persistent volume data of /shop/db on mesos-agent-2: is copied to another agent";
/// The seconds after its beginning at which a move has each phase.
const PHASES: [(u64, Phase); 4] =
    [(0, Phase::Copying), (3000, Phase::Reserving), (3010, Phase::Keeping), (3030, Phase::Ended)];

const ROLE: &str = "[marathon]\nmesos_role = 'apps'\n";
const GROUP: &str = "[[cluster.group]]\nname = 'web'\nagents = 1\n";

fn with_disks(agents: u16) -> String {
    file_with_disks(agents) + ROLE
}

/// The masters, as they move one volume after another.
#[derive(Debug, Default)]
pub(crate) struct Mover {
    /// The agents with room, by their short names.
    with_room: Vec<(String, Ipv4Addr)>,
    /// The number of the next moves that fail.
    failures: usize,
    /// The last move, with its beginning.
    last: Option<(Instant, VolumeReport)>,
    begun: usize,
}

impl Volumes {
    /// Advances the last move, and reports it.
    pub(crate) fn changes(&mut self) -> Option<Vec<VolumeReport>> {
        let mover = self.mover.as_mut()?;
        let Some((began, report)) = &mut mover.last else { return Some(Vec::new()) };
        let seconds = began.elapsed().as_secs();
        let was_finished = report.phase.is_finished();
        report.phase = PHASES.iter().rfind(|(from, _)| *from <= seconds).expect("the first phase").1;
        report.note = Some(format!("has sent {seconds} MB"));
        if !was_finished && report.phase.is_finished() && report.failure.is_none() {
            let target = mover.with_room.iter().find(|(name, _)| report.volumes[0].to.ends_with(name));
            for volume in self.all.iter_mut().filter(|(.., id)| *id == report.volumes[0].id) {
                (volume.0, volume.1) = target.expect("an agent with room").clone();
            }
        }
        Some(vec![report.clone()])
    }

    pub(crate) fn plan_moves(
        &self,
        ids: &[&str],
        leaving: &[String],
    ) -> Option<Vec<Result<VolumePlan, VolumeRefusal>>> {
        let mover = self.mover.as_ref()?;
        let plan = |id: &&str| {
            if mover.last.as_ref().is_some_and(|(_, report)| report.phase.is_switching()) {
                return Err(Reason::OfMasters("Marathon does not have it".to_owned()).about(id));
            }
            let prefix = PersistentVolume::id_prefix(id);
            let (agent, _, volume) =
                self.all.iter().find(|(.., volume)| volume.starts_with(&prefix)).expect("a volume");
            let to = mover
                .with_room
                .iter()
                .map(|(name, _)| format!("mesos-{name}"))
                .find(|host| !leaving.contains(host));
            let to = Some(to.ok_or_else(|| Reason::NoPlace(NoPlace::NoRoom).about(id))?);
            let agent = format!("mesos-{agent}");
            Ok(VolumePlan::of_move(
                id,
                vec![PlannedVolume {
                    id: (*volume).to_owned(),
                    name: "data".to_owned(),
                    bytes: None,
                    agent,
                    to,
                }],
            ))
        };
        Some(ids.iter().map(plan).collect())
    }

    pub(crate) fn begin_move(&mut self, plan: &VolumePlan) -> VolumeReport {
        let mover = self.mover.as_mut().expect("masters that have made the plan");
        assert!(
            mover.last.as_ref().is_none_or(|(_, last)| last.phase.is_finished()),
            "a second move at the same time"
        );
        mover.begun += 1;
        let failure = (mover.failures > 0).then(|| "the disk is full".to_owned());
        mover.failures = mover.failures.saturating_sub(1);
        let PlannedVolume { id, agent, to, .. } = plan.volumes[0].clone();
        let report = VolumeReport {
            id: plan.id.clone(),
            kind: DefinitionKind::App,
            run: mover.begun.to_string(),
            phase: Phase::Copying,
            since: 0,
            note: None,
            failure,
            instances: 1,
            volumes: vec![ReportedVolume { id, agent, to: to.expect("a move") }],
        };
        mover.last = Some((Instant::now(), report.clone()));
        report
    }
}

impl TestCluster {
    /// Creates two agents, with a database on the second one. The agents with these numbers have room for it.
    async fn with_database_on_second_agent(file: &str, with_room: &[usize], failures: usize) -> Self {
        let cluster = Self::with_upgrade_model(file).await;
        cluster.add_database_on_second_agent(with_room, failures);
        cluster
    }

    pub(crate) fn add_database_on_second_agent(&self, with_room: &[usize], failures: usize) {
        self.create_volume(DATABASE);
        let agents = self.desired(file(1, 3)).spec().agents();
        let with_room =
            with_room.iter().map(|number| (agents[number - 1].name(), agents[number - 1].address)).collect();
        self.volumes().mover = Some(Mover { with_room, failures, ..Mover::default() });
    }

    pub(crate) fn agent_of_database(&self) -> String {
        self.volumes().all[0].0.clone()
    }

    fn begun_moves(&self) -> usize {
        self.volumes().mover.as_ref().expect("a mover").begun
    }

    /// Returns the text of the plan, with its obstacles.
    async fn preview_of(&self, request: &Request) -> String {
        let command = TestCommand::of(self);
        let operation = Operation {
            desired: self.desired(request),
            ..command.operation(self, self.client(), &request.file)
        };
        let planned = preview(&operation).await.expect("a plan");
        format!("{}{:?}", planned.plan(), planned.plan().obstacles())
    }

    async fn run_command(&self, request: impl Into<Request>) -> Result<(), String> {
        let request = request.into();
        self.try_run(self.client(), Some(&request), &request).await
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_moves_before_its_agent_is_removed_or_loses_its_root_disk() {
    let with_rack = |rack| format!("{}{ROLE}[mesos.agent]\nattributes = 'rack:{rack}'\n", file(1, 2));
    let requests: [(String, Request); 5] = [
        (with_disks(2) + GROUP, (with_disks(1) + GROUP).into()),
        (with_disks(2), with_disks(1).into()),
        (with_disks(2), Request::deleting_disks(with_disks(1))),
        (with_rack("a"), Request::replacing(with_rack("a"), "agent-2")),
        (with_rack("a"), with_rack("a").replace("agents = 2", "agents = 1").into()),
    ];
    for (file, request) in requests {
        let cluster = TestCluster::with_database_on_second_agent(&file, &[2, 1], 0).await;
        let plan = cluster.preview_of(&request).await;
        assert!(plan.contains(MOVED) && !plan.contains("--destroy-volumes"), "{plan}");
        cluster.run_command(request).await.expect("a move");
        assert_eq!((cluster.agent_of_database(), cluster.begun_moves()), ("agent-1".to_owned(), 1));
        assert!(cluster.drained_agents().contains(&"agent-2".to_owned()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_volume_on_a_data_disk_stays_with_a_replaced_agent() {
    let cluster = TestCluster::with_database_on_second_agent(&with_disks(2), &[1], 0).await;
    cluster.run_command(Request::replacing(with_disks(2), "agent-2")).await.expect("a replacement");
    assert_eq!(cluster.begun_moves(), 0);
}

#[tokio::test(start_paused = true)]
async fn an_agent_stays_if_its_volume_has_no_other_place() {
    let cluster = TestCluster::with_database_on_second_agent(&with_disks(2), &[], 0).await;
    let refusal = cluster.preview_of(&with_disks(1).into()).await;
    assert!(refusal.contains("the persistent volumes of /shop/db cannot move to another agent"), "{refusal}");
    cluster.run_command(with_disks(1)).await.expect_err("no room");
    assert_eq!(cluster.drained_agents(), [""; 0]);

    let on_root_disks = file(1, 2) + ROLE;
    let cluster = TestCluster::with_database_on_second_agent(&on_root_disks, &[], 0).await;
    let plan = cluster.preview_of(&Request::replacing(on_root_disks, "agent-2")).await;
    assert!(
        plan.contains("cannot move to another agent") && plan.contains("needs --destroy-volumes"),
        "{plan}"
    );
}

#[tokio::test(start_paused = true)]
async fn with_allow_outage_a_volume_stays_on_its_kept_disk() {
    let cluster = TestCluster::with_database_on_second_agent(&with_disks(2), &[1], 9).await;
    let command = TestCommand::of(&cluster);
    let mut operation = command.operation(&cluster, cluster.client(), &with_disks(1));
    operation.desired.set_moves(MoveOptions::new(false, true));
    Box::pin(apply_or_replace(&operation)).await.expect("a removal");
    assert_eq!((cluster.begun_moves(), cluster.drained_agents()), (0, vec!["agent-2".to_owned()]));
}

#[tokio::test(start_paused = true)]
async fn a_failed_move_is_tried_once_more_and_then_keeps_its_agent() {
    let cluster = TestCluster::with_database_on_second_agent(&with_disks(2), &[1], 3).await;
    let error = cluster.run_command(with_disks(1)).await.expect_err("two failures");
    assert!(error.contains("VolumesNotMoved") && error.contains("the disk is full"), "{error}");
    assert_eq!((cluster.agent_of_database(), cluster.drained_agents()), ("agent-2".to_owned(), Vec::new()));
    let unchanged = cluster.preview_of(&with_disks(2).into()).await;
    assert!(!unchanged.contains("drain"), "the removal is still pending: {unchanged}");
    cluster.run_command(with_disks(1)).await.expect("a failure, and then a move");
    assert_eq!((cluster.agent_of_database(), cluster.begun_moves()), ("agent-1".to_owned(), 4));
}

#[tokio::test(start_paused = true)]
async fn the_next_run_waits_for_the_move_of_a_killed_run() {
    for phase in [Phase::Copying, Phase::Reserving, Phase::Keeping] {
        let cluster = TestCluster::with_database_on_second_agent(&with_disks(2), &[1], 0).await;
        let reaches_phase = async {
            while cluster.volumes().changes().into_iter().flatten().all(|change| change.phase != phase) {
                sleep(Duration::from_secs(1)).await;
            }
        };
        tokio::select! {
            ended = cluster.run_command(with_disks(1)) => panic!("{ended:?}"),
            () = reaches_phase => {}
        }
        // The masters stay in this phase until the lease of the killed run has expired.
        let paused_at = Instant::now();
        sleep(Duration::from_hours(1)).await;
        cluster.volumes().mover.as_mut().and_then(|mover| mover.last.as_mut()).expect("a move").0 +=
            paused_at.elapsed();
        cluster.run_command(with_disks(1)).await.expect("the next run");
        assert_eq!(
            (cluster.agent_of_database(), cluster.begun_moves()),
            ("agent-1".to_owned(), 1),
            "{phase:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgrade_moves_a_volume_from_a_root_disk_to_a_data_disk() {
    let before = file(3, 2) + ROLE;
    let cluster = TestCluster::with_database_on_second_agent(&before, &[1], 0).await;
    let after = with_disks(2).replace("masters = 1", "masters = 3");
    cluster.run_command(Request::replacing(after.clone(), "agent-1")).await.expect("a data disk");
    cluster.run_command(after.as_str()).await.expect("an agent that takes volumes");
    cluster.build_newer_image("mesos-agent-1", "1.11.24").await;
    cluster.upgrade(&after, &OPTIONS).await;
    assert_eq!((cluster.agent_of_database(), cluster.begun_moves()), ("agent-1".to_owned(), 1));
}
