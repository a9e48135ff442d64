//! Builds of Packer in HCL: `variable`, `locals`, `source "cloudstack"`, `build`.

use std::path::{Path, PathBuf};

use hcl::{Map, Value};

use super::Build;
use crate::{
    error::Error,
    evaluation::{Record, Setting, insert_by_labels},
    expression::{Context, evaluate},
    files::Reader,
    functions::ENVIRONMENT,
    paths::absolute,
    proposal::Proposal,
    syntax::{Attribute, Body, JsonText, parse_hcl, parse_json},
    variables::{Environment, ValueFiles, given_values, variables},
};

const VALUE_FILES: ValueFiles = ValueFiles {
    is_automatic: |name| name.ends_with(".auto.pkrvars.hcl") || name.ends_with(".auto.pkrvars.json"),
    is_optional: |name| {
        (name.ends_with(".pkrvars.hcl") || name.ends_with(".pkrvars.json")) && !name.contains(".auto.")
    },
};

/// Local values can refer to others further down. More steps than this are not followed.
const MAX_STEPS: usize = 8;

/// Reads a file with everything that the other files of its folder declare, or a whole folder.
pub(super) fn read(
    reader: &mut Reader,
    path: &Path,
    value_files: &[PathBuf],
    environment: Environment<'_>,
    proposal: &mut Proposal,
) -> Result<Build, Error> {
    let is_folder = path.is_dir();
    let folder = if is_folder { path } else { path.parent().unwrap_or(Path::new("")) };
    let mut all = Body::default();
    let mut own = Body::default();
    let is_build = |name: &str| name.ends_with(".pkr.hcl") || name.ends_with(".pkr.json");
    let mut files = reader.folder(folder, is_build)?;
    if !is_folder && !files.iter().any(|file| Path::new(&file.name) == path) {
        files.push(reader.file(path)?);
    }
    let mut variables = Map::new();
    for file in files {
        variables.extend(environment_of(&file.text, environment));
        let is_json = file.name.ends_with(".json");
        let body =
            if is_json { with_labels(parse_json(&file, JsonText::Template)?) } else { parse_hcl(&file)? };
        if is_folder || Path::new(&file.name) == path {
            own.extend(body.clone());
        }
        all.extend(body);
    }
    let values = VALUE_FILES.read(reader, folder, value_files, proposal)?;
    let given = given_values(&all, &values, "PKR_VAR_", environment);
    let mut context = context(&all, &given, variables, folder, proposal);
    let mut build = Build::default();
    let mut named = Vec::<(String, Vec<Setting>)>::new();
    for block in own.blocks("build") {
        let record = Record::of("build", &[], &block.place, &block.body, &mut context);
        let sources = record.setting(&["sources"]).into_iter().flat_map(|sources| sources.texts());
        named.extend(sources.map(|name| (name, Vec::new())));
        // A source in the build can set some of its attributes.
        let sources = record.blocks.iter().filter(|block| block.kind == "source");
        named.extend(sources.map(|block| (block.labels.concat(), block.settings.clone())));
        let is_step = |block: &Record| {
            block.kind.starts_with("provisioner") || block.kind.starts_with("post-processor")
        };
        let inner = record
            .blocks
            .iter()
            .filter(|block| block.kind == "post-processors")
            .flat_map(|block| block.blocks.clone());
        build.steps.extend(
            inner.chain(record.blocks.clone()).filter(|block| is_step(block) && !block.labels.is_empty()),
        );
    }
    for source in all.blocks("source") {
        let name = format!("{}.{}", source.label(0), source.label(1));
        // A build can be in another file than its source.
        let is_this = |used: &str| used.trim_start_matches("source.").trim_start_matches("sources.") == name;
        let mut uses =
            named.iter().filter(|(used, _)| is_this(used)).map(|(_, own)| own.as_slice()).collect::<Vec<_>>();
        if named.is_empty() {
            uses.push(&[]);
        }
        if uses.is_empty() {
            continue;
        }
        if source.label(0) != "cloudstack" {
            let text = format!("source \"{}\": mesostack builds images on CloudStack only", source.label(0));
            proposal.remark(Some(&source.place), text);
            continue;
        }
        for own in uses {
            let mut builder = Record::of("source", &source.labels, &source.place, &source.body, &mut context);
            builder.settings.retain(|setting| !own.iter().any(|one| one.name == setting.name));
            builder.settings.extend_from_slice(own);
            // Several images can have the same source.
            if let Some(first) = own.first() {
                builder.place = first.place.clone();
            }
            build.builders.push(builder);
        }
    }
    Ok(build)
}

/// Returns the variables of the environment that a text names with `env("…")`.
fn environment_of(text: &str, environment: Environment<'_>) -> Map<String, Value> {
    let calls = text.split("env(").skip(1).filter_map(|call| {
        // JSON has a backslash before each quote.
        let name = call.trim_start_matches([' ', '\\', '"']).split(['\\', '"']).next()?;
        Some((name.to_owned(), Value::from(environment(name)?)))
    });
    calls.collect()
}

/// Returns a context with variables, local values and the names of sources.
fn context(
    all: &Body,
    given: &Map<String, Value>,
    environment: Map<String, Value>,
    folder: &Path,
    proposal: &mut Proposal,
) -> Context {
    let mut context = Context::new();
    let path = [("root", absolute(".", folder)), ("cwd", absolute(".", Path::new("")))];
    context.declare_var("path", Value::from_iter(path));
    context.declare_var(ENVIRONMENT, Value::Object(environment));
    let variables = variables(all, given, &context, proposal);
    context.declare_var("var", Value::Object(variables));
    let mut sources = Map::<String, Value>::new();
    for source in all.blocks("source") {
        let name = format!("{}.{}", source.label(0), source.label(1));
        insert_by_labels(&mut sources, source, Value::from(name));
    }
    context.declare_var("source", Value::Object(sources.clone()));
    context.declare_var("sources", Value::Object(sources));
    let locals = all.blocks("locals").flat_map(|block| block.body.values());
    let single = all.blocks("local").filter_map(|block| {
        let value = block.body.value("expression")?;
        Some(Attribute { name: block.label(0).to_owned(), ..value })
    });
    let locals = locals.chain(single).collect::<Vec<_>>();
    let mut known = Map::<String, Value>::new();
    for _ in 0..MAX_STEPS {
        context.declare_var("local", Value::Object(known.clone()));
        let before = known.len();
        for local in &locals {
            if let Ok(value) = evaluate(&local.expression, &context) {
                known.insert(local.name.clone(), value);
            }
        }
        if known.len() == before {
            break;
        }
    }
    context
}

/// Turns the nested objects of JSON into blocks with labels.
fn with_labels(body: Body) -> Body {
    let mut body = body.lift_labels(|kind| match kind {
        "source" => 2,
        "variable" | "local" => 1,
        _ => 0,
    });
    let of_steps = |kind: &str| usize::from(matches!(kind, "provisioner" | "post-processor"));
    for build in body.blocks.iter_mut().filter(|block| block.kind == "build") {
        build.body = std::mem::take(&mut build.body).lift_labels(of_steps);
    }
    body
}
