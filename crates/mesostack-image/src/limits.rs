//! The check of the account's limits before a build.

use cloudstack::{Client, resource::ListCapabilities};
use mesostack_cluster::{
    AccountLimits, LimitHolder, LimitedResource::*, Needs, Obstacle, Shortage, check_limits, read_allowance,
};
use mesostack_config::Spec;

use super::{
    error::{Error, Result},
    kept::Supply,
    lookup::BuildInputs,
};

/// The build machine, and the machine that tests the template. The second is created while the first still counts.
const MACHINES: u64 = 2;

/// Checks that the limits allow a build. Makes one call, and one more for each domain above the account except ROOT.
///
/// # Errors
/// [`Error::Obstacles`] with every limit that is too low, or the call that failed.
pub(super) async fn check(client: &Client, spec: &Spec, inputs: &BuildInputs, supply: &Supply) -> Result<()> {
    let AccountLimits { allowance, owners } =
        read_allowance(client).await.map_err(Error::cloud("read the limits"))?;
    let BuildInputs { offering, size, disk, network, .. } = inputs;
    let mut disks = MACHINES;
    if supply.image.is_some() {
        // The machine of the earlier image is destroyed before the test, but its disk counts until it is expunged.
        let capabilities =
            client.call(&ListCapabilities::new()).await.map_err(Error::cloud("read the limits"))?;
        disks += u64::from(!capabilities.allow_user_expunge_recover_vm);
    }
    let mut needs = Needs::default();
    for (resource, amount) in [
        (Machines, MACHINES),
        (Volumes, disks),
        (Processors, MACHINES * size.processors.or(offering.cpu_number).map_or(0, u64::from)),
        (Memory, MACHINES * size.memory_mib.map(u64::from).or(offering.memory).unwrap_or_default()),
        (PrimaryStorage, disks * disk.gib),
        (Networks, network.is_temporary().into()),
        (Addresses, network.takes_address(spec.image.access).into()),
        (Templates, 1),
    ] {
        needs.add_new(resource, amount);
    }
    let mut obstacles = Vec::new();
    check_limits(&needs, &allowance, &mut obstacles);
    for (index, owner) in owners.iter().enumerate() {
        let Some((limit, used)) = owner.secondary_storage_gib() else { continue };
        let peak = used + disk.gib;
        if peak > limit {
            let shortage = Shortage {
                allowance: &allowance,
                holder: if index == 0 { LimitHolder::Account } else { LimitHolder::Domain },
                noun: "GiB of secondary storage",
                name: "secondary_storage",
                limit,
                used,
                peak,
            };
            obstacles.push(shortage.into());
        }
    }
    let of_image = |obstacle| Obstacle { path: "image.name".to_owned(), ..obstacle };
    let obstacles = obstacles.into_iter().map(of_image).collect::<Vec<_>>();
    if obstacles.is_empty() { Ok(()) } else { Err(Error::Obstacles { obstacles }) }
}
