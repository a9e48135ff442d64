//! Builds an image: starts a machine from the base template, runs the recipe, makes a template, tests it, and
//! removes everything else.
//!
//! The order keeps waiting times short. All rules are created while the network is still `Allocated`.
//! Independent steps run concurrently: the root disk is looked up while the machine boots, and the build
//! machine is destroyed and the tags are written while the test machine boots. With its own network and a
//! port forwarding rule, a first build takes 23 calls, not counting job polls.
//!
//! No state is kept on disk. The names of all created resources contain the build's id, so that any failure
//! is cleaned up by searching for that name (see [`crate::leftover`]).

mod access;
mod attended;
mod cleanup;
mod export;
mod graph;
mod kept_packages;
mod machine;
mod neighbours;
mod options;
mod power_off;
mod root_file_system;
mod run;
mod site;
mod template;
mod temporary;
mod unattended;
mod user_data;

#[cfg(test)]
mod tests;

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

pub use access::{Failure, MachineAccess, OnLine, ScriptOutcome, Shell, Ssh};
use cloudstack::{Client, Id};
pub use export::Exported;
pub use graph::typical_duration;
pub use mesostack_cluster::builds::{BuildId, InvalidBuildId, Purpose};
use mesostack_config::{BuildAccess, Spec};
use mesostack_messages::events::{Event, Listener};
pub use options::{AskOperator, OnError, Options};
use remote::{Identity, Target};
use secrecy::SecretString;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
pub(super) use unattended::check_user_data;
pub(super) use user_data::TooLong;

use self::{
    run::{PHASE, Run},
    site::Site,
};
use super::{
    error::{Error, Result},
    kept::Supply,
    leftover::{self, Deletion},
    limits,
    lookup::{BuildInputs, MachineUse, look_up},
    manifest::{Head, Label, Manifest},
    obstacle::UnattendedObstacle,
    package_source,
    recipe::Recipe,
    validate,
};

/// A finished image.
#[derive(Clone, Debug)]
pub struct Built {
    /// Id of the template.
    pub template: Id,
    /// Content of the template's tags.
    pub label: Label,
    /// Manifest inside the image. `None` if the machine was not accessible.
    pub manifest: Option<Manifest>,
    /// Duration, including the clean-up.
    pub took: Duration,
    /// Temporary resources that still exist, with the reason. `image gc` removes them later.
    pub leftovers: Option<String>,
}

/// Builds images.
#[derive(Clone, Debug)]
pub struct Builder {
    pub client: Client,
    /// Access to the machines.
    pub access: Arc<dyn MachineAccess>,
    /// Receiver of the build's events.
    pub listener: Arc<dyn Listener>,
    /// Cancels the build, which then cleans up.
    pub stop: CancellationToken,
}

/// The condition under which a build makes a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MakeTemplate {
    Always,
    /// No template is made that would equal the newest image.
    IfChanged,
}

/// Data shared by the parts of one build.
#[derive(Debug)]
struct Build<'a> {
    run: Run<'a>,
    access: &'a dyn MachineAccess,
    spec: &'a Spec,
    recipe: &'a Recipe,
    options: &'a Options,
    inputs: BuildInputs,
    supply: Supply,
    /// The logins for the pull of Marathon's container image.
    logins: Option<SecretString>,
    make_template: MakeTemplate,
    purpose: Purpose,
    identity: Identity,
    /// Build machine that an operator may log in to after a failure.
    reachable: OnceLock<Target>,
}

/// A template that passed its test.
struct Finished {
    template: Id,
    label: Label,
    manifest: Option<Manifest>,
    site: Site,
    /// Machine that the template was tested on.
    test_machine: Id,
    /// Result of deleting the build machine.
    build_machine: Deletion,
}

/// The two machines of a build, after the test of its template.
struct UsedMachines {
    test_machine: Id,
    /// Result of deleting the build machine.
    build_machine: Deletion,
}

impl Builder {
    /// Builds the image that `spec` describes, with `recipe`. Always makes a new template. Older templates of
    /// the same name stay, and clusters use the newest one.
    ///
    /// Dropping the future leaves temporary resources behind. To cancel a build, use [`Builder::stop`].
    ///
    /// # Errors
    /// Returns the first failure. Resources created until then are removed or kept, depending on `options`.
    pub async fn build(&self, spec: &Spec, recipe: &Recipe, options: &Options) -> Result<Built> {
        self.run(spec, recipe, options, MakeTemplate::Always).await
    }

    /// Builds like [`Self::build`], but makes a template only if the recipe, the base or a package differs from the newest image.
    ///
    /// # Errors
    /// [`Error::Unchanged`] if nothing differs, and the errors of [`Self::build`].
    pub async fn build_if_changed(&self, spec: &Spec, recipe: &Recipe, options: &Options) -> Result<Built> {
        if spec.image.access == BuildAccess::None {
            return Err(Error::Obstacles { obstacles: vec![UnattendedObstacle::UnknownChanges.into()] });
        }
        self.run(spec, recipe, options, MakeTemplate::IfChanged).await
    }

    async fn run(
        &self,
        spec: &Spec,
        recipe: &Recipe,
        options: &Options,
        make_template: MakeTemplate,
    ) -> Result<Built> {
        let began = Instant::now();
        let run = self.begin(options);
        validate::recipe(spec, recipe)?;
        self.announce(graph::graph(spec.image.access, recipe));
        // The large parts are on the heap: without optimisation, each caller has several copies of this future on its stack.
        let looking_up = Box::pin(async {
            let build = self.checked_build(run, spec, recipe, options).await?;
            let detail = format!("base {}", build.inputs.base.name);
            Ok((build, Some(detail)))
        });
        let build = Build { make_template, ..run.step("look up", looking_up).await? };
        match Box::pin(build.build_image()).await {
            Ok(finished) => {
                let left = Box::pin(build.clean_up(&finished)).await;
                let took = began.elapsed();
                self.listener.on_event(Event::PhaseDone { phase: PHASE.to_owned(), took });
                let Finished { template, label, manifest, .. } = finished;
                Ok(Built { template, label, manifest, took, leftovers: left })
            }
            Err(failure) => {
                Box::pin(build.after_failure(&failure)).await;
                Err(failure)
            }
        }
    }

    fn begin(&self, options: &Options) -> Run<'_> {
        Run {
            client: &self.client,
            listener: &self.listener,
            stop: &self.stop,
            deadline: Instant::now() + options.lifetime,
            limit: options.lifetime,
        }
    }

    fn announce(&self, graph: Event) {
        let steps = if let Event::Graph { steps, .. } = &graph { steps.len() } else { 0 };
        self.listener.on_event(graph);
        self.listener.on_event(Event::PhaseStarted { phase: PHASE.to_owned(), steps });
    }

    fn build_of<'a>(
        &'a self,
        run: Run<'a>,
        spec: &'a Spec,
        recipe: &'a Recipe,
        options: &'a Options,
        inputs: BuildInputs,
    ) -> Build<'a> {
        Build {
            run,
            access: &*self.access,
            spec,
            recipe,
            options,
            inputs,
            supply: Supply::default(),
            logins: None,
            make_template: MakeTemplate::Always,
            purpose: Purpose { holder: options.holder.clone(), lifetime: options.lifetime, opened: None },
            identity: Identity::generate(),
            reachable: OnceLock::new(),
        }
    }

    /// Looks up the names in the file, and checks the zone, the needed sources of packages and the account's limits.
    async fn checked_build<'a>(
        &'a self,
        run: Run<'a>,
        spec: &'a Spec,
        recipe: &'a Recipe,
        options: &'a Options,
    ) -> Result<Build<'a>> {
        let inputs = run
            .until_stopped("look up the names in the file", look_up(&self.client, spec, MachineUse::Build))
            .await??;
        let supply = recipe.supply(&inputs.keeping, inputs.new_image(spec))?;
        let remarks = validate::folder_fit(spec, recipe, &inputs)?;
        for message in remarks.into_iter().chain(inputs.network.warnings.clone()) {
            self.listener.on_event(Event::Warning { message });
        }
        let logins = validate::needed_logins(spec, &supply)?;
        if let Some(message) = recipe.warning().filter(|_| supply.downloads_marathon()) {
            self.listener.on_event(Event::Warning { message });
        }
        if self.access.needs_real_machines() {
            if let Some(obstacle) = inputs.simulation_obstacle() {
                return Err(Error::Obstacles { obstacles: vec![obstacle] });
            }
            let check = package_source::check_missing(&spec.image.packages, &inputs.base.name, &supply);
            let findings = run.until_stopped("check the package source", check).await?.accept()?;
            for message in findings.remarks {
                self.listener.on_event(Event::Warning { message });
            }
        }
        run.until_stopped("read the limits", limits::check(&self.client, spec, &inputs, &supply)).await??;
        Ok(Build { supply, logins, ..self.build_of(run, spec, recipe, options, inputs) })
    }
}

impl Build<'_> {
    async fn build_image(&self) -> Result<Finished> {
        match self.spec.image.access {
            BuildAccess::None => self.unattended().await,
            BuildAccess::PortForwarding | BuildAccess::GuestAddress => self.attended().await,
        }
    }

    fn head(&self) -> Head {
        Head {
            mesostack: env!("CARGO_PKG_VERSION").to_owned(),
            image: self.spec.image.name.clone(),
            build: self.options.build.to_string(),
            built: self.options.began,
            recipe: self.recipe.digest().to_owned(),
            source: self.recipe.source().to_owned(),
            base_id: self.inputs.base.id.to_string(),
            base: self.inputs.base.name.clone(),
            added: self.recipe.added().clone(),
            tasks: self.recipe.tasks(),
        }
    }

    async fn prepare_site(&self) -> Result<Site> {
        let work = "prepare network";
        let build = &self.options.build;
        self.run
            .step(work, async {
                let site =
                    Site::prepare(&self.run, self.spec, &self.inputs, build, &self.purpose, work).await?;
                let detail = site.public_ports.as_ref().map(|entrance| entrance.address.to_string());
                Ok((site, detail))
            })
            .await
    }

    async fn make_template(&self, site: &Site, volume: &Id) -> Result<Id> {
        // The description of the template also records the ports to close: for a moment the template is all
        // that is left of a build.
        let purpose = site.purpose(&self.purpose);
        self.run
            .step("make template", async {
                let template =
                    template::make(&self.run, &self.inputs, volume, &self.options.build, &purpose).await?;
                let detail = template.size.map(|bytes| format!("{} MiB", bytes >> 20));
                Ok((template.id, detail))
            })
            .await
    }

    async fn destroy_build_machine(&self, machine: &Id) -> Result<Deletion> {
        self.run
            .step("destroy build machine", async {
                let gone = leftover::destroy_machine(self.run.client, machine, self.run.deadline)
                    .await
                    .map_err(Error::cloud("destroy the build machine"))?;
                Ok((gone, None))
            })
            .await
    }

    /// Tests and labels the template while the build machine is destroyed, and then publishes the template.
    async fn test_and_publish(
        &self,
        test: impl Future<Output = Result<Id>>,
        build_machine: &Id,
        template: &Id,
        label: &Label,
        further_tags: Vec<(String, String)>,
    ) -> Result<UsedMachines> {
        let (tested, destroyed, labelled) = tokio::join!(
            test,
            self.destroy_build_machine(build_machine),
            template::label(&self.run, template, label, further_tags)
        );
        let test_machine = tested?;
        labelled?;
        let destroyed = destroyed?;
        self.publish(template, label).await?;
        Ok(UsedMachines { test_machine, build_machine: destroyed })
    }

    async fn publish(&self, template: &Id, label: &Label) -> Result<()> {
        self.run
            .step("publish", async {
                template::publish(&self.run, template, label).await?;
                Ok(((), Some(format!("{} {template}", label.head.image))))
            })
            .await
    }
}
