//! Packer's builds: templates in JSON since 2013, and HCL of today.

mod hcl_build;
mod json_build;
mod options;
#[cfg(test)]
mod tests;
mod text_template;

use std::path::{Path, PathBuf};

use self::text_template::without_moments;
use super::{error::Error, evaluation::Record, files::Reader, proposal::Proposal, variables::Environment};

/// The parts of a build, evaluated.
#[derive(Default)]
struct Build {
    /// Builders or sources of type `cloudstack`. Their first label is their name.
    builders: Vec<Record>,
    /// Provisioners and post-processors. Their first label is their type.
    steps: Vec<Record>,
}

/// Reads a build from a file, or from a folder with HCL files. `value_files` are those for `-var-file`.
/// Of several images, the one called `template` is read.
///
/// # Errors
/// A file cannot be read, or there is no builder for CloudStack.
pub(super) fn import(
    reader: &mut Reader,
    path: &Path,
    value_files: &[PathBuf],
    template: Option<&str>,
    environment: Environment<'_>,
) -> Result<Proposal, Error> {
    let mut proposal = Proposal::default();
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default().to_lowercase();
    let is_hcl = path.is_dir() || name.ends_with(".hcl") || name.ends_with(".pkr.json");
    let build = if is_hcl {
        hcl_build::read(reader, path, value_files, environment, &mut proposal)?
    } else {
        json_build::read(reader, path, value_files, environment, &mut proposal)?
    };
    let Some(chosen) = choose(&build.builders, template) else {
        return Err(Error::Nothing { path: path.to_owned(), missing: "builder of type cloudstack" });
    };
    options::propose(chosen, environment, &mut proposal);
    for other in build.builders.iter().filter(|other| !std::ptr::eq(*other, chosen)) {
        let text = format!("another image: only that of {} is carried over", chosen.place);
        proposal.remark(Some(&other.place), text);
    }
    for step in &build.steps {
        options::explain_step(step, &mut proposal);
    }
    Ok(proposal)
}

/// Returns the builder of the template that Terraform's machines use, else one that is called after Mesos, else the first one.
fn choose<'a>(builders: &'a [Record], template: Option<&str>) -> Option<&'a Record> {
    let name = |builder: &Record| builder.text(&["template_name"]).unwrap_or_default().to_lowercase();
    let template = template.unwrap_or_default().to_lowercase();
    let is_template = |builder: &&Record| {
        let name = name(builder);
        let constant = without_moments(&name);
        // The machines can have the name of one build, with its time.
        !template.is_empty()
            && (name == template
                || !constant.is_empty() && constant != name && template.starts_with(&constant))
    };
    let is_mesos = |builder: &&Record| {
        let label = builder.labels.get(1).cloned().or_else(|| builder.text(&["name"])).unwrap_or_default();
        name(builder).contains("mesos") || label.to_lowercase().contains("mesos")
    };
    let found = builders.iter().find(is_template).or_else(|| builders.iter().find(is_mesos));
    found.or(builders.first())
}
