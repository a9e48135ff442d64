//! The build without access to the machine: user-data runs the recipe.
//!
//! The build machine powers itself off when the recipe has succeeded. The API shows most other reasons for a stop,
//! but not all (see `power_off.rs`), so a test machine made from the template has to confirm the result. The test
//! machine powers itself off only after it has found the recipe's manifest and every program.
//! If a step fails, the machine keeps running until the deadline.

use std::time::Duration;

use cloudstack::{Id, JobLength, UserData, resource::VirtualMachine};
use jiff::Timestamp;

use super::{
    Build, Finished, UsedMachines,
    kept_packages::{CopyKeys, EarlierMachine},
    machine::{self, MachineKind, NewMachine},
    power_off,
    site::Site,
    template,
    user_data::{self, TooLong},
};
use crate::{
    error::{Error, Result},
    kept,
    manifest::{Head, Label},
    recipe::{BuildContext, Recipe, Step, TAKE_KEPT_KIND},
};

/// Checks whether a recipe fits into the user-data of a machine that builds itself.
pub(crate) fn check_user_data(image: &str, recipe: &Recipe) -> Result<(), TooLong> {
    // The base template is not known yet. Its id and name are not longer than this.
    let unknown = || "x".repeat(36);
    let head = Head {
        mesostack: env!("CARGO_PKG_VERSION").to_owned(),
        image: image.to_owned(),
        build: unknown(),
        built: Timestamp::UNIX_EPOCH,
        recipe: recipe.digest().to_owned(),
        source: recipe.source().to_owned(),
        base_id: unknown(),
        base: unknown(),
        added: recipe.added().clone(),
        tasks: recipe.tasks(),
    };
    let copy = CopyKeys::generate().copy_step(&unknown(), &unknown(), &unknown(), recipe.digest());
    let steps = steps(recipe, head, Some(copy));
    user_data::unattended(recipe.files(), &steps, &unknown(), Duration::from_secs(3600), None).map(drop)
}

/// Lists the recipe's steps, with the step that copies the packages of an earlier image.
fn steps(recipe: &Recipe, head: Head, copy: Option<Step>) -> Vec<Step> {
    let mut steps = recipe.steps(&BuildContext { head, build_key: None });
    let at = steps.iter().take_while(|step| step.kind != TAKE_KEPT_KIND).count();
    steps.splice(at..at, copy);
    steps
}

impl Build<'_> {
    pub(super) async fn unattended(&self) -> Result<Finished> {
        let too_long = |error: TooLong| Error::invalid(error.to_string());
        let site = self.prepare_site().await?;
        let earlier = self.get_kept_packages(&site, None).await?;
        let steps = steps(self.recipe, self.head(), earlier.as_ref().map(|machine| machine.copy.clone()));
        let work = user_data::unattended(
            self.recipe.files(),
            &steps,
            &self.spec.image.user,
            self.options.lifetime,
            site.closing_command(&[]),
        )
        .map_err(too_long)?;
        let name = self.options.build.test_machine_name();
        let check = user_data::unattended_check(
            &self.recipe.smoke_check(&name),
            self.options.lifetime,
            site.closing_command(&[]),
        )
        .map_err(too_long)?;
        let work = UserData::new(&*work);
        let check = UserData::new(&*check);

        let waiting = earlier.as_ref().filter(|machine| machine.is_waiting());
        let machine =
            self.run_machine(&site, MachineKind::Build, &self.inputs.base.id, &work, waiting).await?;
        let volume = template::root_volume(&self.run, &machine).await?;
        let (template, destroyed) =
            tokio::join!(self.make_template(&site, &volume), self.destroy_earlier_machine(earlier));
        let template = destroyed.and(template)?;
        let tags = kept::tags_without_manifest(self.recipe.wanted(), &self.supply, &self.options.build);
        let label = Label::from_head(self.head());
        let test = Box::pin(self.run_machine(&site, MachineKind::Test, &template, &check, None));
        let UsedMachines { test_machine, build_machine } =
            self.test_and_publish(test, &machine, &template, &label, tags).await?;
        Ok(Finished { template, label, manifest: None, site, test_machine, build_machine })
    }

    /// Creates and starts a machine, and waits until it has finished its work and powered itself off.
    ///
    /// The `waiting` machine gets the new machine's address, and starts first.
    async fn run_machine(
        &self,
        site: &Site,
        kind: MachineKind,
        template: &Id,
        user_data: &UserData,
        waiting: Option<&EarlierMachine>,
    ) -> Result<Id> {
        let run = &self.run;
        let build = &self.options.build;
        let name = kind.name(build);
        let (work, waits_for) = if kind == MachineKind::Build {
            ("let the machine build itself", "the machine to run the recipe and power off")
        } else {
            ("try the template", "a machine from the template to check itself and power off")
        };
        run.step(work, async {
            let description = site.purpose(&self.purpose).to_string();
            let order = NewMachine {
                kind,
                build,
                description: &description,
                template,
                user_data,
                start: waiting.is_none(),
            };
            let (machine, started) = machine::deploy(run, &self.inputs, site, order).await?;
            let created: VirtualMachine =
                run.wait_for_job(&format!("start the machine {name}"), &started, JobLength::Long).await?;
            if let Some(earlier) = waiting {
                self.start_for_build_machine(site, earlier, machine::address(&created)?).await?;
                machine::start(run, &machine).await?;
            }
            run.report_waiting(work, waits_for);
            power_off::wait(run, &machine, waits_for).await?;
            Ok((machine, None))
        })
        .await
    }
}
