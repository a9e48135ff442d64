//! Arguments of `mesostack image` and `mesostack keypair`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use mesostack_image::build::BuildId;

use super::{Confirmation, names};

/// `mesostack image …`
#[derive(Debug, Subcommand)]
pub(crate) enum Image {
    /// Build an image as the file describes it
    Build {
        /// Action for the resources of a failed build
        #[arg(long, value_enum, default_value_t = OnError::Cleanup, value_name = "WHAT")]
        on_error: OnError,
        /// Make no template if the recipe, the base and all packages are those of the newest image
        #[arg(long)]
        if_changed: bool,
        /// Take Mesos and Marathon from their sources, although an earlier image keeps them
        #[arg(long)]
        download: bool,
    },
    /// Write the packages of Mesos and Marathon to a folder, for later builds
    Packages(ImagePackages),
    /// Check [image] in the file, and that everything a build needs exists in the cloud
    Validate,
    /// List the images in the cloud
    List,
    /// Delete an image; refused while machines use it
    Delete {
        /// Id of the image, or its name if only one image has it
        #[arg(add = names::images())]
        image: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Delete the older images with the name in the file that no machine uses
    Prune {
        /// Number of newest images that stay; `upgrade --back` needs two
        #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..))]
        keep: u16,
        #[command(flatten)]
        confirmation: Confirmation,
    },

    /// Remove resources that interrupted builds left in the cloud
    Gc {
        /// Remove the resources of this build, even if it may still be running or was kept on purpose
        #[arg(long, value_name = "ID")]
        build: Option<BuildId>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

/// `mesostack image packages`
#[derive(Debug, Args)]
pub(crate) struct ImagePackages {
    /// A new or empty folder
    pub(crate) folder: PathBuf,
    /// Take the packages from their sources instead of an image; needs no cloud
    #[arg(long)]
    pub(crate) download: bool,
    /// Release for a download, such as "Debian 12", if image.base does not tell it
    #[arg(long, value_name = "NAME", requires = "download")]
    pub(crate) base: Option<String>,
    /// Processor of the nodes, for a download
    #[arg(long, value_name = "NAME", default_value = "amd64", value_parser = ["amd64", "arm64"], requires = "download")]
    pub(crate) architecture: String,
}

/// Treatment of the resources of a failed build.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum OnError {
    /// Keep everything for inspection
    Keep,
    /// Ask on the terminal
    Ask,
    /// Remove everything
    Cleanup,
}

/// `mesostack keypair …`
#[derive(Debug, Subcommand)]
pub(crate) enum Keypair {
    /// Create a key pair; the private key is written to a new file
    Create {
        /// Name of the key pair in the cloud
        name: String,
        /// File for the private key; it must not exist yet
        #[arg(long, value_name = "PATH")]
        out: PathBuf,
        /// Create the key in the cloud (RSA) instead of on this machine (Ed25519)
        #[arg(long)]
        by_the_cloud: bool,
    },
    /// Register an existing public key
    Register {
        /// Name of the key pair in the cloud
        name: String,
        /// File of the public key
        #[arg(long, value_name = "PATH")]
        public_key: PathBuf,
    },
    /// List the key pairs
    List,
    /// Delete a key pair
    Delete {
        /// Name of the key pair in the cloud
        name: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}
