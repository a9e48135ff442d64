//! Root disks that CloudStack would refuse, or would give another size than the file says.

use mesostack_config::DiskSize;

use crate::{
    desired::WantedMachine,
    state::{Catalogue, Obstacle},
};

/// Reports the root disks, processors and memory that new machines cannot get. Machines with the same problem share one obstacle.
pub(super) fn check(new: &[&WantedMachine], catalogue: &Catalogue, obstacles: &mut Vec<Obstacle>) {
    let of_machine =
        |wanted: &&WantedMachine| [obstacle(wanted, catalogue), wanted.requested_size(catalogue).err()];
    for obstacle in new.iter().flat_map(of_machine).flatten() {
        if !obstacles.contains(&obstacle) {
            obstacles.push(obstacle);
        }
    }
}

fn obstacle(wanted: &WantedMachine, catalogue: &Catalogue) -> Option<Obstacle> {
    let WantedMachine { offering, offering_path, root_disk, root_disk_path, .. } = wanted;

    let fixed = catalogue.template.as_ref().and_then(|template| catalogue.fixed_sizes.get(&template.id));
    let asked = wanted.offered_root_disk_gib(catalogue).or(root_disk.map(|size| size.gib()));
    let is_refused = fixed.zip(asked).is_some_and(|(only, gib)| *only != Some(gib << 30));
    let obstacle = match (wanted.offered_root_disk_gib(catalogue), *root_disk, catalogue.image_gib()) {
        (Some(offered), Some(size), _) if offered != size.gib() => {
            RootDiskObstacle::FixedByOffering { root_disk_path, offering_path, offering, offered, size }
        }
        (Some(offered), _, Some(image)) if offered < image => {
            RootDiskObstacle::OfferingBelowImage { offering_path, offering, offered, image }
        }
        (None, Some(size), Some(image)) if size.gib() < image => {
            RootDiskObstacle::SizeBelowImage { root_disk_path, size, image }
        }
        (Some(_), ..) if is_refused => RootDiskObstacle::FixedByImage { path: offering_path },
        (None, ..) if is_refused => RootDiskObstacle::FixedByImage { path: root_disk_path },
        _ => return None,
    };
    Some(obstacle.into())
}

const SMALLER_IMAGE: &str = "or build a smaller image with `image.root_disk`";

/// A size that a root disk cannot get. `offered` and `image` are sizes in GiB.
#[derive(Debug, thiserror::Error)]
enum RootDiskObstacle<'a> {
    #[error("root disks cannot get {size}: the service offering {offering} fixes them at {offered}GB")]
    FixedByOffering {
        root_disk_path: &'a str,
        offering_path: &'a str,
        offering: &'a str,
        offered: u64,
        size: DiskSize,
    },
    #[error("the service offering {offering} has root disks of {offered}GB, and the image needs {image}GB")]
    OfferingBelowImage { offering_path: &'a str, offering: &'a str, offered: u64, image: u64 },
    #[error("root disks cannot get {size}: the image needs {image}GB")]
    SizeBelowImage { root_disk_path: &'a str, size: DiskSize, image: u64 },
    #[error("VMware cannot give root disks from this image another size")]
    FixedByImage { path: &'a str },
}

impl From<RootDiskObstacle<'_>> for Obstacle {
    fn from(obstacle: RootDiskObstacle<'_>) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            RootDiskObstacle::FixedByOffering { root_disk_path, offering_path, offered, .. } => {
                Self::new(root_disk_path, message).with_help(format!(
                    "write \"{offered}GB\", or set `{offering_path}` to an offering without a root disk size"
                ))
            }
            RootDiskObstacle::OfferingBelowImage { offering_path, .. } => Self::new(offering_path, message)
                .with_help(format!(
                    "choose an offering with larger root disks or without a root disk size, {SMALLER_IMAGE}"
                )),
            RootDiskObstacle::SizeBelowImage { root_disk_path, image, .. } => {
                Self::new(root_disk_path, message)
                    .with_help(format!("write \"{image}GB\" or more, {SMALLER_IMAGE}"))
            }
            RootDiskObstacle::FixedByImage { path } => Self::new(path, message).with_help(
                "remove the size, or build from a base whose detail `rootDiskController` is not IDE",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::state::{Allowance, Reading};
    use crate::{LimitedResource, Quota, Size, plan::Plan, planner::plan, test_model::*};

    /// Plans 1 master and 3 agents, from an image of 8 GB and an offering with this root size.
    fn first_plan(lines: &str, offered: u64, storage_limit: u64) -> Plan {
        let desired = desired_from_toml(&format!("masters = 1\n{lines}"), "'10.0.0.0/8'");
        let mut observed = empty_zone(&desired);
        let size = Size { processors: 1, memory_mib: 1024, root_disk_gib: offered, ..Size::default() };
        observed.catalogue.sizes.insert("t1.medium".to_owned(), size);
        observed.catalogue.template_sizes.insert(named("mesos").id, 8);
        let quota = Quota { resource: LimitedResource::PrimaryStorage, limit: storage_limit, used: 0 };
        observed.allowance = Reading::Known(Allowance { quotas: vec![quota], ..Allowance::default() });
        plan(&desired, &observed)
    }

    fn problems(plan: &Plan) -> Vec<String> {
        plan.obstacles().iter().map(|obstacle| format!("{}: {}", obstacle.path, obstacle.message)).collect()
    }

    #[test]
    fn a_size_that_machines_cannot_get_is_refused_once_at_its_key() {
        for (lines, offered, problem) in [
            (
                "agent_root_disk = '7GB'",
                0,
                "cluster.agent_root_disk: root disks cannot get 7GB: the image needs 8GB",
            ),
            (
                "[[cluster.group]]\nname = 'a'\nagents = 2\nroot_disk = '7GB'",
                0,
                "cluster.group.a.root_disk: ",
            ),
            (
                "master_root_disk = '40GB'",
                20,
                "cluster.master_root_disk: root disks cannot get 40GB: the service",
            ),
            (
                "agents = 0",
                7,
                "cluster.master_offering: the service offering t1.medium has root disks of 7GB",
            ),
        ] {
            let plan = first_plan(lines, offered, 1000);
            let problems = problems(&plan);
            assert!(matches!(&problems[..], [only] if only.starts_with(problem)), "{problems:?}");
            assert!(plan.is_empty(), "{plan}");
        }
    }

    #[test]
    fn storage_is_counted_with_the_sizes_that_machines_get() {
        for (lines, offered, gib) in [
            ("", 0, 32),
            ("agent_root_disk = '8GB'", 0, 32),
            ("agent_root_disk = '40GB'", 0, 128),
            ("agent_root_disk = '20GB'", 20, 80),
        ] {
            assert_eq!(problems(&first_plan(lines, offered, gib)), [""; 0], "{lines}");
            let problems = problems(&first_plan(lines, offered, gib - 1));
            assert!(problems[0].ends_with(&format!(" {gib} more needed")), "{problems:?}");
        }
    }
}
