//! The end of a year: the zone is lost, and the team's last file brings a cluster back from the repository in another zone.
//! A volume then moves in that cluster.
//!
//! The simulated masters store nothing, so the run is that of a real cluster. The year's models do not know its data.

use futures::FutureExt;
use rand::{SeedableRng, rngs::StdRng};

use super::{
    calendar::{self, WATCH, cron_line},
    cloud::Cloud,
    event::{Disturbance, Run},
    file::File,
    program::Exit,
    world::World,
};
use crate::{
    from_repository::{WITH_VOLUMES, filled, has_ended},
    shared_network::Filtering,
};

pub(super) const RESTORE: &str = "restore --repository --yes";

impl World {
    pub(super) async fn return_in_another_zone(&mut self, seed: u64, shared: Option<Filtering>) {
        self.team_file = File { agents: 2, has_repository: true, has_teams: true, ..self.team_file };
        self.cron_file = self.team_file;
        self.log = format!("# seed {seed}, in another zone: {:?}\n", self.team_file);
        self.cluster = Self::empty_zone(calendar::zone(seed), shared).await;
        self.cluster.scheduler(|scheduler| scheduler.reports_resources = true);

        let kill = Disturbance::KilledAfter(calendar::moment(&mut StdRng::seed_from_u64(seed)));
        self.run_without_models(Run::by_operator(RESTORE).disturbed(kill)).await;
        if !has_ended(&self.cluster) {
            self.expect_success(Run::by_operator(RESTORE)).await;
        }
        assert_eq!(filled(&self.cluster), WITH_VOLUMES, "{}", self.log);
        assert_eq!(self.started_applications(), 0, "{}", self.log);
        self.expect_success(Run::by_operator("restore --start --yes")).await;
        assert_ne!(self.started_applications(), 0, "{}", self.log);

        self.cluster.add_database_on_second_agent(&[1], 0);
        self.team_file.agents = 1;
        self.run_without_models(Run::by_operator("apply --yes").disturbed(kill)).await;
        self.expect_success(Run::by_operator("apply --yes")).await;
        assert_eq!(self.cluster.agent_of_database(), "agent-1", "{}", self.log);

        self.expect_success(Run::by_cron(WATCH)).await;
        self.expect_success(Run::by_cron(&cron_line("backup"))).await;
        assert_eq!(self.cluster.nodes.runs.lock().expect("no panic").report().answered, 1, "{}", self.log);
        self.cloud = Cloud::read(&self.cluster).await;
        assert_eq!(self.complaint().await, None, "{}", self.log);
    }

    async fn run_without_models(&mut self, run: Run) -> Exit {
        self.commands += 1;
        let output = self.run_disturbed(&run).boxed_local().await;
        self.log += &format!("{run}  # {:?}\n{}\n", output.exit, output.text);
        output.exit
    }

    async fn expect_success(&mut self, run: Run) {
        assert_eq!(self.run_without_models(run).await, Exit::Done, "{}", self.log);
    }

    fn started_applications(&self) -> usize {
        let applications = self.cluster.nodes.applications.lock().expect("no panic");
        applications.all.iter().filter(|app| app["instances"] != 0).count()
    }
}
