//! `mesostack init`: writes a `mesostack.toml` for the user's cloud, or from files of other tools.

mod access;
mod cloud;
mod cluster_name;
mod connection;
mod data_disks;
mod hazards;
mod interview;
mod network;
mod own_address;
mod profile;
mod repository;
mod risks;

use std::{io::ErrorKind, path::Path};

use mesostack_config::{Document, Spec, parent_folder, write_beside};
use mesostack_import::{Proposal, Sources, import, import_cmk, to_toml};
use mesostack_node::quote as shell_quote;
use serde::Serialize;

use self::interview::Interview;
use super::schemas::{FILE_SCHEMA, file_schema};
use crate::cli::{
    arguments::Init,
    run::Run,
    terminal::report::{ErrorContext, UserError},
    usage::{exit::Exit, targets::check_one_value_each},
};

pub(super) use self::own_address::is_private;

/// The treatment of a file or a profile that exists already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IfExists {
    Refuse,
    Replace,
}

/// The result for the output.
#[derive(Debug, Serialize)]
struct Written {
    file: String,
    /// The JSON Schema beside the file, if this run has written it.
    schema: Option<String>,
    /// Values that were chosen here, with the reasons.
    chosen: Vec<String>,
    /// Parts of other tools' files that are not carried over, with their lines.
    not_carried_over: Vec<String>,
    /// Warnings about the new file.
    warnings: Vec<String>,
}

pub(super) async fn init(run: &Run, arguments: Init) -> miette::Result<Exit> {
    let path = arguments.out.clone().unwrap_or_else(|| run.options.file.clone());
    if !arguments.force && std::fs::symlink_metadata(&path).is_ok() {
        let message = format!("{} exists already", path.display());
        return Err(UserError::new(message, "--force replaces it; --out FILE writes another one").into());
    }
    check_one_value_each("--set", &arguments.set, |(key, _)| key)?;
    let mut proposal = read_sources(&arguments)?;
    proposal
        .set_given(&arguments.set)
        .map_err(|error| miette::Report::new(error).wrap_err("nothing was written: --set has a mistake"))?;
    for (key, _) in &arguments.set {
        proposal.forget_missing(key);
    }
    let if_exists = if arguments.force { IfExists::Replace } else { IfExists::Refuse };
    let mut interview = Interview::new(run, &arguments, proposal);
    if let Some(name) = &arguments.write_profile {
        profile::write(&mut interview, name, if_exists, &path).await?;
    } else if interview.is_interactive {
        connection::complete(&mut interview, &path).await?;
    }
    let own = cloud::complete(&mut interview, &path).await?;
    risks::of_values(&mut interview, &path).await?;
    let Interview { mut proposal, mut chosen, mut warnings, is_simulated, .. } = interview;
    let places = proposal.choose_free_places().into_iter();
    chosen.extend(places.map(|(key, first)| format!("{key} = {first}: the default does not fit")));
    let folder = path.parent().unwrap_or(Path::new(""));
    proposal.move_paths(folder);
    // Taplo, and the editors that use it, look for the schema in this first line.
    let text = format!("#:schema ./{FILE_SCHEMA}\n{}", to_toml(&proposal));
    let document = parse(&text, &path)?;
    write(&path, &text, if_exists).context(format!("could not write {}", path.display()))?;
    let schema_path = path.with_file_name(FILE_SCHEMA);
    let schema_name = schema_path.display().to_string();
    let schema = match write(&schema_path, &file_schema(), if_exists) {
        Ok(()) => Some(schema_name),
        // Several files in a folder share the schema.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => None,
        Err(error) => {
            warnings.push(format!("could not write {schema_name}: {error}. Only editors need that file; `mesostack schemas` writes it"));
            None
        }
    };
    warnings.extend(document.warnings.iter().map(ToString::to_string));
    if let Some(own) = own.filter(|own| !document.spec.access.lets_in(*own)) {
        warnings.push(format!(
            "`access.allow` does not have the address of this machine, {own}: add it, or run the next commands elsewhere"
        ));
    }
    let written = Written {
        file: path.display().to_string(),
        schema,
        chosen: chosen.iter().map(|line| printable(line)).collect(),
        not_carried_over: proposal.remarks().iter().map(|remark| printable(&remark.to_string())).collect(),
        warnings,
    };
    let is_from_terraform = arguments.from_terraform.is_some();
    run.print_answer(&written, || describe(&written, &document.spec, is_simulated, is_from_terraform))?;
    Ok(Exit::Done)
}

/// Reads the files and the profile that the user named.
fn read_sources(arguments: &Init) -> miette::Result<Proposal> {
    let sources = Sources {
        packer: arguments.from_packer.clone(),
        terraform: arguments.from_terraform.clone(),
        value_files: arguments.var_file.clone(),
    };
    let environment = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
    let mut proposal = import(&sources, &environment).context("nothing was written")?;
    if let Some(name) = &arguments.from_cmk {
        let config = cloudstack::credentials::cmk_default_path().unwrap_or_default();
        let profile = import_cmk(&config, name).context("could not read the profile")?;
        // The profile has an address of its own, and its keys belong to that.
        proposal.remove("cloud.api_url");
        for (key, value) in profile.values() {
            proposal.set(key, value.value.clone());
            proposal.forget_missing(key);
        }
    }
    Ok(proposal)
}

/// Returns a file that says how to connect. The zone and `allow` are not known yet, and a connection does not use them.
fn cloud_document(proposal: &Proposal, path: &Path) -> miette::Result<Document> {
    let mut of_cloud = proposal.clone();
    for (key, _) in proposal.values() {
        if !key.starts_with("cloud.") {
            of_cloud.remove(key);
        }
    }
    of_cloud.set("cloud.zone", "any");
    of_cloud.set("access.allow", vec!["192.0.2.1"]);
    parse(&to_toml(&of_cloud), path)
}

/// Returns the cluster that the file would describe with the present values.
fn proposed_spec(proposal: &Proposal, path: &Path) -> miette::Result<Spec> {
    let mut proposal = proposal.clone();
    proposal.choose_free_places();
    Ok(parse(&to_toml(&proposal), path)?.spec)
}

/// Parses the new text, so that no unusable file is written.
fn parse(text: &str, path: &Path) -> miette::Result<Document> {
    let folder = std::path::absolute(path).ok().and_then(|path| path.parent().map(Path::to_owned));
    let document = Document::parse(text, &path.display().to_string(), &folder.unwrap_or_default());
    document.map_err(|error| {
        let report = miette::Report::new(error);
        report.wrap_err("nothing was written: --set KEY=VALUE changes a value")
    })
}

/// Writes the file completely or not at all.
fn write(path: &Path, text: &str, if_exists: IfExists) -> std::io::Result<()> {
    std::fs::create_dir_all(parent_folder(path))?;
    // The file has no secrets. The user's umask applies.
    let file = write_beside(path, text, 0o666)?;
    let written = match if_exists {
        IfExists::Replace => file.persist(path),
        IfExists::Refuse => file.persist_noclobber(path),
    };
    written.map(drop).map_err(|error| error.error)
}

fn describe(written: &Written, spec: &Spec, is_simulated: bool, is_from_terraform: bool) -> String {
    let mut text = format!("wrote {}\n", written.file);
    if let Some(schema) = &written.schema {
        text.push_str(&format!("wrote {schema}, with which an editor checks that file\n"));
    }
    for (heading, lines) in [
        ("chosen", &written.chosen),
        ("not carried over, or not as it was", &written.not_carried_over),
        ("warnings", &written.warnings),
    ] {
        if !lines.is_empty() {
            text.push_str(&format!("\n{heading}:\n"));
            for line in lines {
                text.push_str(&format!("  {line}\n"));
            }
        }
    }
    let file = if Path::new(&written.file) == Path::new("mesostack.toml") {
        String::new()
    } else {
        format!(" --file {}", shell_quote(&written.file))
    };
    if spec.ingress.is_none() && !is_simulated {
        text.push_str(
            "\nTo reach applications from outside, add the section [ingress] before `image build`.\n",
        );
    }
    let commands: &[&str] = if is_simulated {
        text.push_str("\nnext, since a simulated zone builds no image and runs no node:\n");
        &["validate", "apply --only infrastructure"]
    } else {
        text.push_str("\nnext:\n");
        &["image build", "validate", "apply"]
    };
    text.extend(commands.iter().map(|command| format!("  mesostack{file} {command}\n")));
    if is_from_terraform {
        text.push_str(&format!(
            "\nor, to take over the cluster that Terraform has made:\n  mesostack{file} adopt --dry-run\n"
        ));
    }
    text
}

/// Returns a text with names of the cloud or of files, without anything that could steer the terminal.
fn printable(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).collect()
}
