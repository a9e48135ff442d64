//! The group `web` with a range, the days on which its load follows the hours, and the rules about its size.
//!
//! The clock jumps over the hours between two changes of the load.

use mesos::DefinitionKind::App;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{
    Checked, Rule,
    applications::UPLOADS,
    calendar::WATCH,
    cloud::Cloud,
    event::{Disturbance, Event, Run},
    file::{Edit, File},
    program::Exit,
    world::{Finished, World},
};
use crate::{
    account_limits::Limit, counts::note, one_application::marathon::definition, scheduler::Application,
    storage::zone::MINUTE,
};

/// The instances that fit on an agent.
const INSTANCES_OF_AGENT: usize = 4;

/// Gives the cluster its group at the first time when the cluster is healthy, and adds a day with load at such times.
pub(super) fn add_days(seed: u64, events: Vec<Event>) -> Vec<Event> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut all = Vec::new();
    let mut has_group = false;
    for event in events {
        let is_healthy = matches!(event, Event::FollowAdvice);
        all.push(event);
        if !is_healthy || has_group && random.random_bool(0.4) {
            continue;
        }
        all.push(Event::Edit(Edit::MaxWebAgents(random.random_range(2..=4))));
        all.extend([Event::Run(Run::by_operator("apply --yes")), Event::FollowAdvice]);
        if !has_group {
            // From now on, cron's file can have another maximum.
            all.push(Event::CopyFile);
            has_group = true;
        }
        // An evening with two agents lets the next commands find a size above the minimum.
        let needed_agents = [1, 2, random.random_range(3..=5), random.random_range(1..=2)];
        let kill = Disturbance::KilledAfter(MINUTE.mul_f64(random.random_range(0.0..1.5)));
        all.push(Event::Day { needed_agents, kill: random.random_bool(0.5).then_some(kill) });
    }
    all
}

impl Cloud {
    /// Lists the agents of the group that have been set up.
    fn web_agents(&self) -> Vec<&str> {
        let own = self
            .by_node("group")
            .into_iter()
            .filter(|(agent, group)| *group == "web" && self.tag_of("node", agent).is_some());
        own.map(|(agent, _)| agent).collect()
    }
}

impl World {
    /// Lets cron's watcher follow a load that needs these numbers of agents in the group, at night, in the morning, at noon and in the evening.
    pub(super) async fn pass_day(&mut self, needed_agents: [usize; 4], kill: Option<Disturbance>) -> Checked {
        let Some(range) = self.cloud.tags.get("mesostack.range.web") else { return Ok(()) };
        let max = range.split(' ').nth(1).and_then(|max| max.parse().ok()).expect("a maximum");
        // The other tests of scaling have the limits.
        self.cluster.set_account_limit(Limit::Volumes, -1).await;
        self.cluster.scheduler(|scheduler| {
            scheduler.keep_agents(|agent| self.cloud.serving_machine(agent).is_some())
        });
        self.cluster.start_application("/web", Application::new(App, 0)).await;
        let other_agents = self.cloud.serving_disks().len();
        let host = format!("mesos-{}", self.cloud.web_agents().last().expect("the range's minimum"));
        self.cluster.deploy_resident(definition(UPLOADS, 1, &["data"]), &[&host]).await;
        // Mesos lists the volume too, so that the watcher has to keep its agent.
        let (.., observed) =
            self.cluster.plan(&self.cluster.client(), self.cron_file.text(&self.cluster.key)).await;
        let address = observed.machine(&host).and_then(|machine| machine.address).expect("an address");
        let volume = &*self.volume_of(UPLOADS).leak();
        self.cluster.nodes.volumes.lock().expect("no panic").add(
            &host.replace("mesos-", ""),
            address,
            volume,
        );
        for needed in needed_agents {
            tokio::time::advance(5 * 60 * MINUTE).await;
            let instances =
                u32::try_from((other_agents + needed) * INSTANCES_OF_AGENT - 1).expect("a small number");
            self.cluster.scale_web(instances);
            if let Some(kill) = kill {
                self.run(&Run::by_cron(WATCH).disturbed(kill)).await?;
            }
            let output = self.run(&Run::by_cron(WATCH)).await?;
            if self.cloud.web_agents().len() != needed.min(max) {
                let agents = self.cloud.web_agents();
                return Rule::SizeFollowsLoad
                    .broken(format!("{agents:?} for a load of {needed}: {}", output.text));
            }
            let fewest = self.cluster.scheduler(|scheduler| scheduler.application("/web").fewest);
            if fewest < instances {
                return Rule::SizeFollowsLoad
                    .broken(format!("only {fewest} of {instances} instances were ready"));
            }
            self.check_saved_volumes().await?;
            let state = self.cloud.state();
            let output = self.run(&Run::by_cron(WATCH)).await?;
            if self.cloud.state() != state {
                return Rule::SteadyLoadKeepsSize.broken(output.text);
            }
        }
        self.cluster.scheduler(|scheduler| scheduler.applications.remove("/web"));
        self.cluster.nodes.residents().remove(UPLOADS);
        self.cluster.nodes.volumes.lock().expect("no panic").remove(volume);
        note("days with a changing load", 1);
        Ok(())
    }
}

impl Finished<'_> {
    /// Checks that only the watcher, `destroy` and a lower maximum remove agents of the group. `file` is the command's file.
    pub(super) fn check_size(&self, file: File) -> Checked {
        let Self { run, output, before, after } = self;
        let has_watcher = run.has("--watch") || matches!(run.disturbance, Some(Disturbance::Watcher));
        if has_watcher || run.word(0) == "destroy" || output.exit != Exit::Done {
            return Ok(());
        }
        let most = if run.word(0) == "apply" { file.max_web_agents.into() } else { usize::MAX };
        if after.web_agents().len() < before.web_agents().len().min(most) {
            return Rule::NoFewerAgents.broken(format!(
                "of {:?}, {:?} are left",
                before.web_agents(),
                after.web_agents()
            ));
        }
        Ok(())
    }
}
