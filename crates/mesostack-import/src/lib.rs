//! Makes a `mesostack.toml` of files of other tools, and of what a cloud has.
//!
//! The module [`adopt`] finds the machines of a cluster that other tools have made.
//! This crate only reads and proposes. It does not know how a change is confirmed or carried out.
//!
//! ```text
//! Packer, Terraform, cloudmonkey ──▶ Proposal ──▶ text of mesostack.toml
//!                                       ▲
//! zones, offerings, templates ──────────┘
//! ```
//!
//! API keys of the files are never a part of the text or of a remark.

pub mod adopt;
mod blocks;
mod choices;
mod cloud;
mod cmk;
mod containers;
mod error;
mod evaluation;
mod explain;
mod expression;
mod files;
mod free_places;
mod functions;
mod given;
mod packer;
mod paths;
mod proposal;
mod ranges;
mod secrets;
mod syntax;
mod terraform;
#[cfg(test)]
mod tests;
mod text;
mod types;
mod variables;

use std::path::{Path, PathBuf};

use mesostack_image::Release;

use self::files::Reader;
pub use self::{
    choices::{
        Choice, Question, balancing_tier, base_templates, default_login, existing_networks, is_network_of,
        network_offerings, service_offerings, tier_offerings, tier_range, vpcs, zones,
    },
    cmk::import_cmk,
    error::Error,
    given::UnusableKeys,
    proposal::{ApiKeys, Proposal, ProposedValue, Remark},
    syntax::Place,
    text::to_toml,
    variables::Environment,
};

/// The files of an import.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Packer's template, or a folder with its HCL files.
    pub packer: Option<PathBuf>,
    /// Folder with Terraform's files.
    pub terraform: Option<PathBuf>,
    /// Files with values of variables, for both tools.
    pub value_files: Vec<PathBuf>,
}

/// Reads the files. The image is Packer's, everything else Terraform's where both have it.
///
/// # Errors
/// A file cannot be read or parsed, or has nothing to import.
pub fn import(sources: &Sources, environment: Environment<'_>) -> Result<Proposal, Error> {
    let mut reader = Reader::default();
    let files = sources.value_files.as_slice();
    let terraform =
        sources.terraform.as_ref().map(|path| terraform::import(&mut reader, path, files, environment));
    let mut terraform = terraform.transpose()?.unwrap_or_default();
    let template = terraform.text("image.name");
    let packer =
        sources.packer.as_ref().map(|path| packer::import(&mut reader, path, files, template, environment));
    let mut packer = packer.transpose()?.unwrap_or_default();
    cloud::keep_one(&mut packer, &terraform);
    // The image that Packer builds is the one that Terraform uses.
    let mut proposal = Proposal::default();
    proposal.take(&mut packer, |key| key.starts_with("image."));
    proposal.take(&mut terraform, |_| true);
    proposal.merge(packer);
    proposal.merge(terraform);
    proposal.keep_image_apart_from_base();
    proposal.share_login();
    proposal.remove_secrets();
    Ok(proposal)
}

impl Proposal {
    /// Removes an `image.name` that names the base, or a stock template, which then becomes the base. An image with its base's
    /// name would make that name ambiguous.
    pub fn keep_image_apart_from_base(&mut self) {
        let Some(name) = self.text("image.name") else { return };
        let is_base = match self.text("image.base") {
            Some(base) => cloudstack::is_same_name(base, name),
            None => Release::of(name).is_some() && !name.to_lowercase().contains("mesos"),
        };
        if let Some(template) = is_base.then(|| self.remove("image.name")).flatten() {
            let text =
                format!("template {}: it is the base, not an image that mesostack has built", template.value);
            self.remark(template.origin.as_ref(), text);
            self.add_value("image.base", template);
        }
    }

    /// Lets the cluster use the base template, if the zone is simulated and so builds no image. Returns whether it is.
    ///
    /// An image that has a name keeps it.
    pub fn use_base_if_simulated(&mut self, templates: &[cloudstack::resource::Template]) -> bool {
        let Some(base) = self.text("image.base").map(str::to_owned) else { return false };
        let mut bases = templates.iter().filter(|template| cloudstack::is_same_name(&template.name, &base));
        let is_simulated =
            bases.any(|template| mesostack_cluster::templates::is_simulator(&template.hypervisor));
        if is_simulated && self.get("image.name").is_none() {
            self.set("image.name", base);
        }
        is_simulated
    }

    /// Changes paths so that they start at the folder of `mesostack.toml`.
    pub fn move_paths(&mut self, folder: &Path) {
        for key in ["access.private_key", "repository.login"] {
            if let Some(path) = self.text(key) {
                let path = paths::relative(path, folder);
                self.change(key, path);
            }
        }
    }
}
