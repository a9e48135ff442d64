//! The usual build: runs the recipe over SSH, step by step, and reports the output.

use cloudstack::{
    Id, JobLength, UserData,
    resource::{StopVirtualMachine, VirtualMachine},
};
use mesostack_config::{BuildAccess, without_passwords};
use mesostack_messages::{
    counted,
    events::{Event, Work},
};
use remote::{HostKeyPair, Target};
use secrecy::ExposeSecret as _;

use super::{
    Build, Finished, MakeTemplate, UsedMachines,
    access::Shell,
    machine::{self, MachineKind, NewMachine},
    root_file_system,
    site::Site,
    template, user_data,
};
use crate::{
    error::{Error, Result},
    manifest::Manifest,
    recipe::{BuildContext, File, LOGINS, MANIFEST, Step, TAKE_KEPT_KIND, WARNING},
};

/// Offsets to the site's first public port: one for the build machine, one for the test machine.
const BUILD_PORT_OFFSET: u16 = 0;
const TEST_PORT_OFFSET: u16 = 1;

/// The running build machine.
pub(super) struct StartedMachine {
    machine: Id,
    /// The root disk.
    volume: Id,
    pub(super) shell: Box<dyn Shell>,
}

impl Build<'_> {
    pub(super) async fn attended(&self) -> Result<Finished> {
        let site = self.prepare_site().await?;
        let StartedMachine { machine, volume, shell } =
            self.start_first_machine(&site, MachineKind::Build, &self.inputs.base.id).await?;
        let text = Box::pin(self.run_recipe(&site, &*shell)).await?;
        let manifest = Manifest::parse(&text).map_err(|source| Error::Manifest { source })?;
        let kept_tags = manifest.kept_tags(self.recipe.wanted(), &self.supply);
        let contents = manifest.contents_digest(&kept_tags);
        drop(shell);
        if self.make_template == MakeTemplate::IfChanged
            && let Some(template) =
                template::with_same_contents(&self.run, &self.inputs.zone.id, &manifest.head.image, &contents)
                    .await?
        {
            return Err(Error::Unchanged { template });
        }
        self.stop(&machine).await?;
        let template = self.make_template(&site, &volume).await?;
        let label = manifest.label();
        let test = Box::pin(self.test_template(&site, &template));
        let tags = [template::contents_tag(&contents), kept_tags].concat();
        let UsedMachines { test_machine, build_machine } =
            self.test_and_publish(test, &machine, &template, &label, tags).await?;
        Ok(Finished { template, label, manifest: Some(manifest), site, test_machine, build_machine })
    }

    /// Starts the site's first machine, and connects to that machine.
    pub(super) async fn start_first_machine(
        &self,
        site: &Site,
        kind: MachineKind,
        template: &Id,
    ) -> Result<StartedMachine> {
        let host_key = HostKeyPair::generate();
        let work = "start build machine";
        let run = &self.run;
        let user = &self.spec.image.user;
        let (machine, volume, target) = run
            .step(work, async {
                let open = site.open_firewall(run, &self.spec.access.allow, work);
                let order = self.deploy_stopped(site, kind, template, &host_key);
                let machine = if site.is_temporary {
                    let (opened, ordered) = tokio::join!(open, order);
                    opened?;
                    let machine = ordered?;
                    machine::forward_ssh(run, site, &machine, BUILD_PORT_OFFSET, work).await?;
                    machine
                } else {
                    // This order makes sure that leftovers always record which ports to close, and for which
                    // build.
                    let machine = order.await?;
                    machine::forward_ssh(run, site, &machine, BUILD_PORT_OFFSET, work).await?;
                    open.await?;
                    machine
                };
                run.report_waiting(work, "the network's router and the machine");
                let (started, volume) =
                    tokio::join!(machine::start(run, &machine), template::root_volume(run, &machine));
                let target = machine::target(site, &started?, BUILD_PORT_OFFSET, user, &host_key.public)?;
                let detail = Some(format!("{}:{}", target.host, target.port));
                Ok(((machine, volume?, target), detail))
            })
            .await?;
        let _ = self.reachable.set(target.clone());
        let shell = self.reach("reach build machine", &target).await?;
        Ok(StartedMachine { machine, volume, shell })
    }

    /// Creates a machine without starting it, and waits until the job has finished.
    async fn deploy_stopped(
        &self,
        site: &Site,
        kind: MachineKind,
        template: &Id,
        host_key: &HostKeyPair,
    ) -> Result<Id> {
        let run = &self.run;
        let user = &self.spec.image.user;
        let key = self.identity.public_openssh();
        let packed = user_data::attended(
            host_key,
            &key,
            user,
            self.options.lifetime,
            site.closing_command(&self.spec.access.allow),
        )
        .map_err(|error| Error::invalid(error.to_string()))?;
        let description = site.purpose(&self.purpose).to_string();
        let name = kind.name(&self.options.build);
        let order = NewMachine {
            kind,
            build: &self.options.build,
            description: &description,
            template,
            user_data: &UserData::new(&*packed),
            start: false,
        };
        let (machine, started) = machine::deploy(run, &self.inputs, site, order).await?;
        let _: VirtualMachine =
            run.wait_for_job(&format!("make the machine {name}"), &started, JobLength::Short).await?;
        Ok(machine)
    }

    async fn reach(&self, work: &str, target: &Target) -> Result<Box<dyn Shell>> {
        let run = &self.run;
        run.step(work, async {
            let opened_to = match self.spec.image.access {
                BuildAccess::PortForwarding => self.spec.access.only_networks(),
                _ => None,
            };
            let opened_to = opened_to.map(|names| format!(", open to {names} only")).unwrap_or_default();
            run.report_waiting(work, format!("SSH at {}:{}{opened_to}", target.host, target.port));
            let reached = self.access.reach(target, &self.identity, run.deadline);
            let shell = run.on_machine(work, reached).await?;
            Ok((shell, None))
        })
        .await
    }

    /// Runs all steps, and returns the text of the manifest. The kept packages arrive while the distribution's packages are installed.
    async fn run_recipe(&self, site: &Site, shell: &dyn Shell) -> Result<String> {
        let run = &self.run;
        run.step("deliver files", async {
            self.check_root_file_system(shell).await?;
            let doing = "deliver the recipe's files";
            run.on_machine(doing, shell.deliver(self.recipe.files(), run.deadline)).await?;
            if let Some(logins) = &self.logins {
                let file = [File {
                    path: LOGINS.to_owned(),
                    mode: 0o600,
                    contents: logins.expose_secret().as_bytes().into(),
                }];
                run.on_machine(doing, shell.deliver(&file, run.deadline)).await?;
            }
            Ok(((), Some(counted(self.recipe.files().len(), "file"))))
        })
        .await?;
        let key = self.identity.public_openssh();
        let circumstances =
            BuildContext { head: self.head(), build_key: key.split(' ').nth(1).map(str::to_owned) };
        let steps = self.recipe.steps(&circumstances);
        let (first, rest) =
            steps.split_at(steps.iter().take_while(|step| step.kind != TAKE_KEPT_KIND).count());
        let (ran, earlier) =
            tokio::join!(self.run_steps(shell, first), self.get_kept_packages(site, Some(shell)));
        let earlier = ran.and(earlier)?;
        let (manifest, destroyed) =
            tokio::join!(self.run_steps(shell, rest), self.destroy_earlier_machine(earlier));
        let manifest = manifest?.ok_or_else(|| Error::invalid("the recipe writes no manifest"))?;
        destroyed.map(|()| manifest)
    }

    /// Runs steps in their order. Returns the text of the manifest if one of these steps writes it.
    async fn run_steps(&self, shell: &dyn Shell, steps: &[Step]) -> Result<Option<String>> {
        let mut manifest = None;
        for step in steps {
            let said =
                self.run.step(step.name, async { Ok((self.run_step(shell, step).await?, None)) }).await?;
            if step.name == MANIFEST {
                manifest = Some(said.lines().last().unwrap_or_default().to_owned());
            }
        }
        Ok(manifest)
    }

    async fn check_root_file_system(&self, shell: &dyn Shell) -> Result<()> {
        let run = &self.run;
        let doing = "read the size of the root file system";
        let answer =
            run.on_machine(doing, shell.run(root_file_system::QUESTION, run.deadline, &mut |_| {})).await?;
        if let Some(message) = root_file_system::warning(&answer.stdout, self.inputs.disk.gib) {
            run.listener.on_event(Event::Warning { message });
        }
        Ok(())
    }

    pub(super) async fn run_step(&self, shell: &dyn Shell, step: &Step) -> Result<String> {
        let run = &self.run;
        let work = Work::new(step.name);
        // The scripts name the addresses of packages that they cannot fetch.
        let mut report = |line: &str| {
            run.listener.on_event(match line.strip_prefix(WARNING) {
                Some(message) => Event::Warning { message: without_passwords(message) },
                None => Event::Output { work: work.clone(), line: without_passwords(line) },
            });
        };
        let ran = run.on_machine(step.name, shell.run(&step.script, run.deadline, &mut report)).await?;
        if ran.success {
            Ok(ran.stdout)
        } else {
            Err(Error::Step {
                step: step.name.to_owned(),
                status: ran.status,
                said: without_passwords(&ran.last_lines),
            })
        }
    }

    async fn stop(&self, machine: &Id) -> Result<()> {
        self.run
            .step("stop build machine", async {
                let doing = "stop the build machine";
                self.run.run_job(doing, &StopVirtualMachine::new(machine), JobLength::Long).await?;
                Ok(((), None))
            })
            .await
    }

    /// Starts a machine from the new template and checks that everything is installed.
    async fn test_template(&self, site: &Site, template: &Id) -> Result<Id> {
        let host_key = HostKeyPair::generate();
        let name = self.options.build.test_machine_name();
        let work = "start a machine from the template";
        let run = &self.run;
        let user = &self.spec.image.user;
        let (machine, target) = run
            .step(work, async {
                let machine = self.deploy_stopped(site, MachineKind::Test, template, &host_key).await?;
                machine::forward_ssh(run, site, &machine, TEST_PORT_OFFSET, work).await?;
                let started = machine::start(run, &machine).await?;
                let target = machine::target(site, &started, TEST_PORT_OFFSET, user, &host_key.public)?;
                Ok(((machine, target), None))
            })
            .await?;
        let shell = self.reach("reach the machine from the template", &target).await?;
        let step = Step {
            name: "try the template",
            kind: "try_the_template",
            script: self.recipe.smoke_check(&name),
        };
        run.step(step.name, async { Ok((self.run_step(&*shell, &step).await?, None)) }).await?;
        Ok(machine)
    }
}
