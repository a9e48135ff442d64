//! The calls on the fake nodes that concern applications: their routes, tasks, volumes, roles and limits.

use mesostack_node::volume_changes::{VolumePlan, VolumeRefusal, VolumeReport};

use super::*;

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl IngressRoutes for FakeNodes {
    async fn serves_routes(&self, master: &NodeEndpoint) -> bool {
        !self.without_routes.lock().expect("no panic").contains(&master.node.name())
    }

    async fn drain_ingress(&self, master: &NodeEndpoint) {
        self.ingress_drains.lock().expect("no panic").push(master.node.name());
    }

    async fn drain_connections(&self, _: &[NodeEndpoint], tasks: &[String]) {
        self.drained_tasks.lock().expect("no panic").extend(tasks.iter().map(|task| (task.clone(), false)));
    }

    async fn accept_connections(&self, _: &[NodeEndpoint], addresses: &[SocketAddrV4]) -> Option<Vec<bool>> {
        let scheduler = self.scheduler.lock().expect("no panic");
        Some(addresses.iter().map(|address| scheduler.accepts(*address)).collect())
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl RunningTasks for FakeNodes {
    async fn agent_resources(&self, _: &[NodeEndpoint]) -> Option<Vec<AgentResources>> {
        sleep(Duration::from_millis(100)).await;
        let of_model = self.upgrade.lock().expect("no panic").as_ref().map(UpgradeModel::agent_resources);
        of_model.or_else(|| self.scheduler.lock().expect("no panic").agent_resources())
    }

    async fn workloads(&self, _: &[NodeEndpoint]) -> Option<Workloads> {
        sleep(Duration::from_millis(100)).await;
        (!self.leaderless.load(Ordering::Relaxed))
            .then(|| self.scheduler.lock().expect("no panic").workloads())
    }

    async fn load(&self, masters: &[NodeEndpoint]) -> Option<Load> {
        self.workloads(masters).await?;
        let volumes = self.registered_volumes(masters).await?;
        self.scheduler.lock().expect("no panic").load(volumes)
    }

    async fn change_workloads(&self, _: &[NodeEndpoint], changes: &[WorkloadChange]) -> Vec<ChangeOutcome> {
        for (task, is_killed) in self.drained_tasks.lock().expect("no panic").iter_mut() {
            *is_killed |= changes.iter().any(
                |change| matches!(change, WorkloadChange::KillAndScale { tasks, .. } if tasks.contains(task)),
            );
        }
        let outcomes = changes.iter().map(|change| self.scheduler.lock().expect("no panic").change(change));
        let outcomes = outcomes.collect();
        sleep(Duration::from_millis(100)).await;
        outcomes
    }

    async fn frameworks(&self, _: &[NodeEndpoint]) -> Option<Vec<FrameworkInfo>> {
        let user = self.roles.lock().expect("no panic").user.clone();
        let marathon = serde_json::json!({ "name": "marathon", "user": user.as_deref().unwrap_or("root") });
        Some(vec![serde_json::from_value(marathon).expect("a framework")])
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl PersistentVolumes for FakeNodes {
    async fn registered_volumes(&self, _: &[NodeEndpoint]) -> Option<Vec<AgentVolumes>> {
        Some(self.volumes.lock().expect("no panic").registered())
    }

    async fn volumes_on_disk(&self, at: &NodeEndpoint) -> Option<Vec<String>> {
        let answers = !self.unreachable.lock().expect("no panic").contains(&at.node.name());
        answers.then(|| self.volumes.lock().expect("no panic").on_disk(&at.node.name()))
    }

    async fn framework_volumes(&self, _: &[NodeEndpoint]) -> FrameworkVolumes {
        self.volumes.lock().expect("no panic").of_frameworks()
    }

    async fn volume_changes(&self, _: &[NodeEndpoint]) -> Option<Vec<VolumeReport>> {
        self.volumes.lock().expect("no panic").changes()
    }

    async fn plan_volume_moves(
        &self,
        _: &[NodeEndpoint],
        ids: &[&str],
        leaving: &[String],
    ) -> Option<Vec<Result<VolumePlan, VolumeRefusal>>> {
        self.volumes.lock().expect("no panic").plan_moves(ids, leaving)
    }

    async fn begin_volume_change(
        &self,
        _: &[NodeEndpoint],
        plan: &VolumePlan,
    ) -> Result<VolumeReport, VolumeRefusal> {
        let deactivated = self.scheduler.lock().expect("no panic").deactivated_agents().len();
        assert_eq!(deactivated, 0, "Marathon needs the offers of the agent that a volume leaves");
        Ok(self.volumes.lock().expect("no panic").begin_move(plan))
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl MarathonRoles for FakeNodes {
    async fn stored_roles(&self, _: &[NodeEndpoint]) -> Result<StoredRoles, node::Error> {
        Ok(self.roles.lock().expect("no panic").stored())
    }

    async fn update_applications(&self, _: &[NodeEndpoint], updates: &[Value]) -> Result<(), node::Error> {
        sleep(Duration::from_secs(1)).await;
        self.roles.lock().expect("no panic").update(updates);
        Ok(())
    }
}

#[async_trait]
#[deny(clippy::missing_trait_methods, reason = "the tests have to see each request")]
impl TeamLimits for FakeNodes {
    async fn applied_teams(&self, at: &NodeEndpoint, deadline: Instant) -> Option<node::teams::AppliedTeams> {
        let needed = *self.time_for_teams.lock().expect("no panic");
        if !needed.is_zero() {
            tokio::time::timeout_at(deadline, sleep(needed)).await.ok()?;
        }
        if self.unreachable.lock().expect("no panic").contains(&at.node.name()) {
            return None;
        }
        Some(self.passwords.lock().expect("no panic").access.get(&machine_of(at))?.teams.clone())
    }

    /// Finds nothing: the filter's Python judges definitions, and its own tests cover that.
    async fn review_teams(&self, _: &[NodeEndpoint], _: &Spec) -> Option<Vec<node::teams::Finding>> {
        Some(Vec::new())
    }
}
