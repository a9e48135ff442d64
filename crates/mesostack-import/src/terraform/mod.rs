//! Terraform's configuration of a cluster: files of version 0.6 and of today.

mod addresses;
mod connections;
mod data_sources;
mod firewall;
mod instances;
mod kinds;
mod machines;
mod module;
mod network;
mod old_variables;
mod overrides;
mod providers;
mod reasons;
mod references;
mod rules;
mod scope;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use self::{addresses::Addresses, machines::Machines, module::Module, scope::Scope};
use super::{
    error::Error,
    files::Reader,
    proposal::Proposal,
    variables::{Environment, ValueFiles, given_values},
};

const VALUE_FILES: ValueFiles = ValueFiles {
    is_automatic: |name| {
        let name = name.strip_suffix(".json").unwrap_or(name);
        name == "terraform.tfvars" || name.ends_with(".auto.tfvars")
    },
    is_optional: |name| {
        let name = name.strip_suffix(".json").unwrap_or(name);
        name.ends_with(".tfvars") && name != "terraform.tfvars" && !name.ends_with(".auto.tfvars")
    },
};

/// Reads a folder. `value_files` are those for `-var-file`.
///
/// # Errors
/// A file cannot be read, or there are no files of Terraform.
pub(super) fn import(
    reader: &mut Reader,
    folder: &Path,
    value_files: &[PathBuf],
    environment: Environment<'_>,
) -> Result<Proposal, Error> {
    let mut proposal = Proposal::default();
    // People name one of the files too.
    let folder = if folder.is_file() { folder.parent().unwrap_or(Path::new("")) } else { folder };
    let module = Module::load(reader, folder, 0)?;
    if module.body.blocks.is_empty() {
        return Err(Error::Nothing { path: folder.to_owned(), missing: "files of Terraform (.tf)" });
    }
    let values = VALUE_FILES.read(reader, folder, value_files, &mut proposal)?;
    let given = given_values(&module.body, &values, "TF_VAR_", environment);
    let workspace = workspace(reader, folder, environment)?;
    let evaluated = module.evaluate(&given, &Scope::new(folder, &workspace), &mut proposal);
    for (place, text) in &evaluated.remarks {
        proposal.remark(Some(place), text.as_str());
    }
    let machines = Machines::of(&evaluated, &mut proposal);
    providers::propose(&evaluated, &machines, environment, &mut proposal);
    network::propose(&evaluated, &machines, &mut proposal);
    machines.propose(&evaluated, &mut proposal);
    let ssh = rules::propose(&evaluated, &machines, &mut proposal);
    let addresses = Addresses::of(&evaluated, &machines);
    addresses.propose(&evaluated, &mut proposal);
    firewall::propose(&evaluated, &machines, &addresses, &ssh, &mut proposal);
    connections::propose(&evaluated, &machines, &addresses, folder, &mut proposal);
    old_variables::propose(&evaluated, folder, environment, &mut proposal);
    reasons::explain(&evaluated, &module.body, &mut proposal);
    Ok(proposal)
}

/// Returns the name of the workspace that Terraform would use.
fn workspace(reader: &mut Reader, folder: &Path, environment: Environment<'_>) -> Result<String, Error> {
    let chosen = folder.join(".terraform/environment");
    let name = match environment("TF_WORKSPACE") {
        Some(name) => name,
        None if chosen.is_file() => reader.file(&chosen)?.text.trim().to_owned(),
        None => String::new(),
    };
    Ok(if name.is_empty() { "default".to_owned() } else { name })
}
