//! The first half of a restore from the repository: the agents fetch the copies. The application runs meanwhile.

use futures::FutureExt;
use jiff::Timestamp;
use mesos::StoredDefinitions;
use mesostack_backup::{Change, repository::SavedRun};
use mesostack_cluster::PersistentVolume;
use mesostack_messages::{UserError, counted};
use mesostack_node::{
    RestoreFolder, one_line,
    repository::{InstanceCopy, MastersRequest, SavedInstance},
};
use miette::Result;
use serde::Serialize;

use super::{
    choice::by_instance,
    cluster::{Cluster, agents_of, with_steps},
    marathon::Application,
    overview::Overview,
    refusal::Refused,
};
use crate::{change::Confirmed, commands::restore::definitions::RunningMarathon, repository::LONGEST_RUN};

/// A present volume, and the copy that it gets.
#[derive(Debug, Serialize)]
pub(super) struct Fetch<'a> {
    pub(super) to: PersistentVolume,
    pub(super) time: Timestamp,
    #[serde(skip)]
    name: &'a str,
    #[serde(skip)]
    copy: &'a InstanceCopy,
}

/// The copies for the volumes of an application that Marathon has.
#[derive(Debug)]
pub(super) struct FetchPlan<'a> {
    target: &'a str,
    run: &'a SavedRun<'a>,
    fetches: Vec<Fetch<'a>>,
    unchanged: Vec<PersistentVolume>,
}

/// The copies for an application that Marathon lacks. The masters create it on volumes that have the data.
#[derive(Debug)]
pub(super) struct Creation<'a> {
    target: &'a str,
    run: &'a SavedRun<'a>,
    /// The application, after the groups above it.
    changes: Vec<Change>,
}

impl<'a> FetchPlan<'a> {
    /// Gives each instance a copy of `original`, and checks the application and its agents. Changes nothing.
    pub(super) async fn new(
        cluster: &Cluster<'_>,
        application: &Application,
        target: &'a str,
        original: &str,
        run: &'a SavedRun<'a>,
    ) -> Result<Self> {
        application.check()?;
        for agent in agents_of(&application.volumes) {
            cluster.work_directory(&agent, target).await?;
        }
        let all = run.instances.iter().chain(&run.spare_instances);
        let mut saved = Vec::from_iter(all.filter(|one| one.application == original && one.copy.is_some()));
        // The stopped instances come last, and only an application that has been scaled up again needs them.
        saved.truncate(run.copies_of(original).len().max(by_instance(&application.volumes).len()));
        let fetches = fetches(target, saved, &application.volumes)?;
        let definition = cluster.definition(&application.spec).await?;
        let sizes = StoredDefinitions::volume_sizes(&definition);
        for Fetch { name, copy, .. } in &fetches {
            let saved_mb = copy.volumes[*name].bytes >> 20;
            if let Some(size) = sizes.get(name).filter(|size| saved_mb > **size) {
                let message = format!(
                    "the copy of the volume {} has {saved_mb} MB, and {target} has {size} MB for it",
                    one_line(name)
                );
                return Err(UserError::new(
                    message,
                    "nothing was changed. Deploy the application with a larger volume first",
                )
                .into());
            }
        }
        let is_fetched = |volume: &&PersistentVolume| fetches.iter().any(|fetch| fetch.to == **volume);
        let unchanged = application.volumes.iter().filter(|volume| !is_fetched(volume)).cloned().collect();
        Ok(Self { target, run, fetches, unchanged })
    }

    pub(super) fn overview(&self) -> Overview<'_> {
        Overview {
            application: self.target,
            fetches: &self.fetches,
            unchanged: self.unchanged.iter().collect(),
            ..Overview::default()
        }
    }

    /// Puts the saved data into folders beside the volumes, and returns these volumes.
    pub(super) async fn fetch(
        &self,
        cluster: &Cluster<'_>,
        confirmed: &Confirmed<'_>,
        run: &str,
    ) -> Result<Vec<PersistentVolume>> {
        let masters = cluster.inventory().masters_in_service();
        for Fetch { to, name, copy, .. } in &self.fetches {
            let saved = &copy.volumes[*name];
            let request = MastersRequest::Fetch {
                source: &self.run.source,
                snapshot: &copy.snapshot,
                name,
                saved,
                run,
                volume: &to.id,
            };
            let folder = RestoreFolder { run: run.to_owned(), volume: to.id.clone() };
            let fetching = async {
                cluster.operation.ask_masters::<()>(&*cluster.nodes, &masters, &request, LONGEST_RUN).await?;
                // The task can have another user by now.
                cluster
                    .ask_agent(&to.agent, async |files, at, deadline| {
                        files.change_owner(at, &folder, deadline).await
                    })
                    .await
            };
            let step = format!("fetch the data for the {to}");
            with_steps(confirmed, async |steps| steps.run(&step, fetching.boxed_local(), |()| None).await)
                .await?;
        }
        Ok(self.fetches.iter().map(|fetch| fetch.to.clone()).collect())
    }
}

/// Pairs the saved instances with the present ones: first those with the same volumes, and then the others in their order.
fn fetches<'a>(
    target: &str,
    mut saved: Vec<&'a SavedInstance>,
    volumes: &[PersistentVolume],
) -> Result<Vec<Fetch<'a>>, UserError> {
    let mut present = by_instance(volumes);
    if saved.len() != present.len() {
        return Err(UserError::new(
            format!(
                "the copy has {}, and {target} has {} with volumes",
                counted(saved.len(), "instance"),
                present.len()
            ),
            "nothing was changed. Choose another time with --before, or restore --into an application with as many instances",
        ));
    }
    let is_same = |saved: &SavedInstance, volumes: &[PersistentVolume]| {
        volumes.iter().any(|one| saved.volumes.values().any(|id| *id == one.id))
    };
    present.sort_by_cached_key(|volumes| !saved.iter().any(|one| is_same(one, volumes)));
    let mut fetches = Vec::new();
    for volumes in present {
        let instance = saved.remove(saved.iter().position(|one| is_same(one, &volumes)).unwrap_or(0));
        let Some(copy) = &instance.copy else { continue };
        for to in volumes {
            if let Some(name) = copy.volumes.keys().find(|name| to.name() == Some(name.as_str())) {
                fetches.push(Fetch { to, time: copy.time, name, copy });
            }
        }
    }
    if fetches.is_empty() {
        let help = "nothing was changed. Give its volumes the paths that the saved application had";
        return Err(UserError::new(format!("no volume of {target} has the name of a saved volume"), help));
    }
    Ok(fetches)
}

impl<'a> Creation<'a> {
    pub(super) async fn new(
        cluster: &Cluster<'_>,
        target: &'a str,
        original: &str,
        run: &'a SavedRun<'a>,
    ) -> Result<Self> {
        if target != original || run.definitions.find(target).is_none() {
            return Err(Refused::NotDeployed { application: target.to_owned() }.into());
        }
        if run.instances.iter().any(|instance| instance.application == target && instance.copy.is_none()) {
            let help = "nothing was changed. Choose another time with --before";
            return Err(
                UserError::new(format!("an instance of {target} has no copy in that run"), help).into()
            );
        }
        let marathon = RunningMarathon::read(cluster.operation, &cluster.observed).await?;
        Ok(Self { target, run, changes: marathon.addition_of(target, &run.definitions) })
    }

    pub(super) fn overview(&self) -> Overview<'_> {
        let created_from = self.run.copies_of(self.target).iter().map(|copy| copy.time).collect();
        Overview { application: self.target, created_from, ..Overview::default() }
    }

    /// Creates the application, waits for its tasks, and returns its volumes.
    pub(super) async fn create(
        self,
        cluster: &Cluster<'_>,
        confirmed: &Confirmed<'_>,
    ) -> Result<Vec<PersistentVolume>> {
        let operation = confirmed.operation;
        let marathon = RunningMarathon::read(operation, &cluster.observed).await?;
        with_steps(confirmed, async |steps| {
            marathon.add_with_data(operation, steps, self.changes, self.run).await
        })
        .await?
        .check("--before chooses an earlier copy")?;
        let ready = cluster.await_application(self.target, Application::is_ready).await?;
        let message = format!("{} has got its data, but its tasks are not ready", self.target);
        let late =
            || UserError::new(message, "`mesostack status` says why. The restore need not be repeated");
        Ok(ready.ok_or_else(late)?.volumes)
    }
}
