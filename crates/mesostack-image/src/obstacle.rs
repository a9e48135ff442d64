//! The obstacles to a build that lie in the section `[image]`, or in the resources that the section names.

use mesostack_cluster::{Obstacle, templates::simulated_zone_help};

use crate::build::TooLong;

/// A reason why an image cannot be built as the file describes.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BuildObstacle {
    #[error("access = \"guest\" reaches the build machine by its guest address")]
    GuestAccessWithoutNetwork,
    #[error("ClusterD has no packages for {base}")]
    BaseWithoutClusterd { base: String },
    #[error("this zone's virtual machines are simulated: no image can be built")]
    SimulatedZone { base: String },
}

impl From<BuildObstacle> for Obstacle {
    fn from(obstacle: BuildObstacle) -> Self {
        let message = obstacle.to_string();
        match obstacle {
            BuildObstacle::GuestAccessWithoutNetwork => Self::new("image.access", message)
                .with_help("set image.network to the network that this machine is in"),
            BuildObstacle::BaseWithoutClusterd { .. } => Self::new("image.base", message).with_help(
                "choose Debian 12, Ubuntu 22.04 or Ubuntu 24.04, or give your own packages: \
                 `packages = { debs = [ … ] }`",
            ),
            BuildObstacle::SimulatedZone { base } => {
                Self::new("cloud.zone", message).with_help(simulated_zone_help(&base))
            }
        }
    }
}

/// A reason why an image cannot be built without access to the build machine.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnattendedObstacle {
    #[error(
        "with access = \"none\", local files (.deb files, a folder, the stand-ins, a key file) cannot be copied to the \
         build machine"
    )]
    LocalFiles,
    #[error(
        "with access = \"none\", the proxy's password would be in the user-data, and on the image's disk"
    )]
    ProxyLogin,
    #[error(
        "with access = \"none\", the registry's password would be in the user-data, and on the image's disk"
    )]
    RegistryLogin,
    #[error("with access = \"none\", the packages of an image cannot be read")]
    Export,
    #[error(transparent)]
    UserData(TooLong),
    #[error("with access = \"none\", the build cannot read which packages have changed")]
    UnknownChanges,
    #[error(
        "with access = \"none\", the build machine powers itself off when it is done, and CloudStack would \
         start it again: the service offering {offering} has high availability"
    )]
    HighAvailability { offering: String },
}

impl UnattendedObstacle {
    fn key(&self) -> &'static str {
        match self {
            Self::LocalFiles => "image.packages",
            Self::ProxyLogin
            | Self::RegistryLogin
            | Self::Export
            | Self::UserData(_)
            | Self::UnknownChanges => "image.access",
            Self::HighAvailability { .. } => "image.offering",
        }
    }

    fn help(&self) -> &'static str {
        match self {
            Self::LocalFiles => "publish them and give their URLs, or use another access",
            Self::ProxyLogin => "use another access, or a proxy without a login",
            Self::RegistryLogin => "use another access for the first build, or remove image.registry_logins",
            Self::Export => "use another access, or --download",
            Self::UserData(_) => {
                "with access = \"none\", your files and scripts are part of the user-data: make them \
                 smaller, let a script download them, or use another access"
            }
            Self::UnknownChanges => "use another access, or omit --if-changed",
            Self::HighAvailability { .. } => {
                "build with an offering without high availability, or with another access; nodes can keep \
                 this offering"
            }
        }
    }
}

impl From<UnattendedObstacle> for Obstacle {
    fn from(obstacle: UnattendedObstacle) -> Self {
        Self::new(obstacle.key(), obstacle.to_string()).with_help(obstacle.help())
    }
}
