//! The way of kept packages to the build machine: from a machine of an earlier image, or from the user's folder.

use std::net::Ipv4Addr;

use cloudstack::{
    Id, JobLength, UserData,
    resource::{StartVirtualMachine, UpdateVirtualMachine, VirtualMachine},
};
use ipnet::Ipv4Net;
use remote::{HostKeyPair, Identity};
use secrecy::ExposeSecret as _;

use super::{
    Build, Shell,
    machine::{self, MachineKind, NewMachine},
    site::Site,
    user_data,
};
use crate::{
    Error, Result,
    kept::{ARRIVED, CHECKSUMS, Folder, IN_IMAGE, KeepingImage, Wanted},
    leftover,
    recipe::{File, INSTEAD_OF_KEPT, Step, single_step},
};

pub(super) const GET_KEPT: &str = "get kept packages";
pub(super) const GET_KEPT_KIND: &str = "get_kept_packages";

/// A machine of an earlier image.
pub(super) struct EarlierMachine {
    id: Id,
    /// The keys of a machine that waits for [`Build::start_for_build_machine`]. Any other machine runs.
    waiting_with: Option<CopyKeys>,
    /// The step with which the build machine copies the packages.
    pub(super) copy: Step,
}

impl EarlierMachine {
    /// Returns true if the machine cannot start before the build machine has an address.
    pub(super) fn is_waiting(&self) -> bool {
        self.waiting_with.is_some()
    }
}

/// The keys of the connection from the build machine to an [`EarlierMachine`]. They admit to no other machine.
pub(super) struct CopyKeys {
    host: HostKeyPair,
    login: Identity,
}

impl CopyKeys {
    pub(super) fn generate() -> Self {
        Self { host: HostKeyPair::generate(), login: Identity::generate() }
    }

    pub(super) fn copy_step(&self, user: &str, address: &str, image: &str, checksums: &str) -> Step {
        let private_key = self.login.private_openssh().unwrap_or_default();
        let variables = [
            ("PRIVATE_KEY", private_key.expose_secret()),
            ("HOST_KEY", &self.host.public.to_string()),
            ("LOGIN", user),
            ("ADDRESS", address),
            ("IMAGE", image),
            ("CHECKSUMS", checksums),
            ("KEPT", IN_IMAGE),
            ("ARRIVED", ARRIVED),
            ("INSTEAD", INSTEAD_OF_KEPT),
        ];
        single_step(GET_KEPT, GET_KEPT_KIND, &variables, include_str!("scripts/copy-kept.sh"))
    }
}

impl Build<'_> {
    /// Brings the kept packages to the build machine. Without a `shell`, the caller has to run the returned machine's step.
    pub(super) async fn get_kept_packages(
        &self,
        site: &Site,
        shell: Option<&dyn Shell>,
    ) -> Result<Option<EarlierMachine>> {
        if !self.recipe.wanted().can_be_supplied() {
            return Ok(None);
        }
        let work = async {
            if let (Wanted::Folder(folder), Some(shell)) = (self.recipe.wanted(), shell) {
                self.upload(folder, shell).await?;
                return Ok((None, Some(format!("from {}", folder.path.display()))));
            }
            let Some(image) = &self.supply.image else {
                return Ok((None, Some("none, so this build downloads them".to_owned())));
            };
            let earlier = self.create_earlier_machine(site, image).await?;
            if let Some(shell) = shell {
                self.run_step(shell, &earlier.copy).await?;
            }
            Ok((Some(earlier), Some(format!("from the image {}", image.id))))
        };
        self.run.step(GET_KEPT, Box::pin(work)).await
    }

    async fn upload(&self, folder: &Folder, shell: &dyn Shell) -> Result<()> {
        let run = &self.run;
        let contents = folder.checksums().into_bytes().into();
        let list = [File { path: format!("{ARRIVED}/{CHECKSUMS}"), mode: 0o644, contents }];
        run.on_machine("upload the checksums", shell.deliver(&list, run.deadline)).await?;
        for name in folder.files.keys() {
            run.report_waiting(GET_KEPT, format!("the upload of {name}"));
            let from = folder.path.join(name);
            let to = format!("{ARRIVED}/{name}");
            run.on_machine(&format!("upload {name}"), shell.upload(&from, &to, run.deadline)).await?;
        }
        Ok(())
    }

    /// Creates the machine. In a shared network it admits only the build machine, so it starts only if that address is known.
    async fn create_earlier_machine(&self, site: &Site, image: &KeepingImage) -> Result<EarlierMachine> {
        let run = &self.run;
        let user = &self.spec.image.user;
        let keys = CopyKeys::generate();
        // A machine that builds itself is created later.
        let build_machine = self.reachable.get().and_then(|target| target.host.parse::<Ipv4Addr>().ok());
        let waits = site.has_neighbours && build_machine.is_none();
        let order = NewMachine {
            kind: MachineKind::Earlier,
            build: &self.options.build,
            description: &site.purpose(&self.purpose).to_string(),
            template: &image.id,
            user_data: &self.earlier_user_data(site, &keys, build_machine)?,
            start: !waits,
        };
        let doing = format!(
            "start a machine of the image {} for its packages (--download needs no such machine)",
            image.id
        );
        let (id, job) =
            machine::deploy(run, &self.inputs, site, order).await.map_err(|error| match error {
                Error::Cloud { doing: call, source } => {
                    Error::Cloud { doing: format!("{doing}: {call}"), source }
                }
                other => other,
            })?;
        let created: VirtualMachine = run.wait_for_job(&doing, &job, JobLength::Long).await?;
        let address = machine::address(&created)?.to_string();
        let copy =
            keys.copy_step(user, &address, image.id.as_str(), image.checksums.as_deref().unwrap_or_default());
        Ok(EarlierMachine { id, waiting_with: waits.then_some(keys), copy })
    }

    fn earlier_user_data(
        &self,
        site: &Site,
        keys: &CopyKeys,
        build_machine: Option<Ipv4Addr>,
    ) -> Result<UserData> {
        let packed = user_data::attended(
            &keys.host,
            &keys.login.public_openssh(),
            &self.spec.image.user,
            self.options.lifetime,
            site.closing_command(build_machine.map(Ipv4Net::from).as_slice()),
        );
        Ok(UserData::new(&*packed.map_err(|error| Error::invalid(error.to_string()))?))
    }

    /// Starts a machine that is waiting, with a firewall that admits the build machine.
    pub(super) async fn start_for_build_machine(
        &self,
        site: &Site,
        earlier: &EarlierMachine,
        build_machine: Ipv4Addr,
    ) -> Result<()> {
        let Some(keys) = &earlier.waiting_with else { return Ok(()) };
        let doing =
            "start the machine of the earlier image for its packages (--download needs no such machine)";
        let user_data = self.earlier_user_data(site, keys, Some(build_machine))?;
        self.run.call(doing, &UpdateVirtualMachine::new(&earlier.id).user_data(user_data)).await?;
        self.run.run_job(doing, &StartVirtualMachine::new(&earlier.id), JobLength::Long).await.map(drop)
    }

    /// Destroys the machine before the test machine is created, so that a build has at most two machines.
    pub(super) async fn destroy_earlier_machine(&self, earlier: Option<EarlierMachine>) -> Result<()> {
        let Some(earlier) = earlier else { return Ok(()) };
        let destroyed = leftover::destroy_machine(self.run.client, &earlier.id, self.run.deadline).await;
        destroyed.map(drop).map_err(Error::cloud("destroy the machine of the earlier image"))
    }
}
