//! Templates of Packer in JSON: `variables`, `builders`, `provisioners`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use hcl::{Expression, Value};

use super::{Build, text_template::Names};
use crate::{
    error::Error,
    evaluation::{Record, Setting},
    files::{Reader, names},
    functions::text,
    paths::absolute,
    proposal::Proposal,
    syntax::{Attribute, Block, Body, JsonText, parse_json},
    variables::{Environment, is_secret},
};

/// Reads a template, with its file of variables.
pub(super) fn read(
    reader: &mut Reader,
    path: &Path,
    value_files: &[PathBuf],
    environment: Environment<'_>,
    proposal: &mut Proposal,
) -> Result<Build, Error> {
    let file = reader.file(path)?;
    let body = parse_json(&file, JsonText::Plain)?;
    let folder = absolute(".", &file.folder);
    let mut names = Names { variables: BTreeMap::new(), folder, environment };
    let declared =
        body.blocks("variables").flat_map(|block| block.body.attributes.clone()).collect::<Vec<_>>();
    let given = read_values(reader, path, value_files, &declared, proposal)?;
    for variable in declared.iter().chain(&given) {
        // `null` says that the user has to give a value.
        let Some(value) = text(&Value::from(variable.expression.clone())) else { continue };
        if let Ok(value) = names.expand(&value) {
            if is_secret(&variable.name) {
                proposal.hide(&value);
            }
            names.variables.insert(variable.name.clone(), value);
        }
    }
    let mut build = Build::default();
    for block in &body.blocks {
        let mut record = record(block, &names);
        let kind = record.text(&["type"]).unwrap_or_default();
        record.labels = vec![kind.clone()];
        match block.kind.as_str() {
            "builders" if kind == "cloudstack" => build.builders.push(record),
            "builders" => {
                let text = format!("builder \"{kind}\": mesostack builds images on CloudStack only");
                proposal.remark(Some(&block.place), text);
            }
            "provisioners" => build.steps.push(Record { kind: "provisioner".into(), ..record }),
            "post-processors" => build.steps.push(Record { kind: "post-processor".into(), ..record }),
            _ => {}
        }
    }
    Ok(build)
}

/// Reads the chosen files for `-var-file`. Without any, reads the only file beside the template that has its variables.
fn read_values(
    reader: &mut Reader,
    template: &Path,
    chosen: &[PathBuf],
    declared: &[Attribute],
    proposal: &mut Proposal,
) -> Result<Vec<Attribute>, Error> {
    let is_ours = |name: &str| {
        name.ends_with(".json")
            && ![".pkr.json", ".tf.json", ".tfvars.json"].iter().any(|end| name.ends_with(end))
    };
    let chosen = chosen.iter().filter(|path| path.to_str().is_some_and(is_ours)).collect::<Vec<_>>();
    if !chosen.is_empty() {
        let bodies = chosen.into_iter().map(|path| parse_json(&reader.file(path)?, JsonText::Plain));
        let bodies = bodies.collect::<Result<Vec<_>, Error>>()?;
        return Ok(bodies.into_iter().flat_map(|body| body.attributes).collect());
    }
    let folder = template.parent().unwrap_or(Path::new(""));
    let is_declared = |value: &Attribute| declared.iter().any(|variable| variable.name == value.name);
    let has_values = |body: &Body| {
        body.blocks.is_empty() && !body.attributes.is_empty() && body.attributes.iter().all(is_declared)
    };
    let mut found = Vec::new();
    for name in names(folder, is_ours)? {
        let path = folder.join(&name);
        if path.file_name() == template.file_name() {
            continue;
        }
        // Any other JSON file can be there too.
        let body = reader.file(&path).and_then(|file| parse_json(&file, JsonText::Plain));
        if let Some(body) = body.ok().filter(has_values) {
            found.push((path, body));
        }
    }
    match found.len() {
        1 => {
            let (path, body) = found.remove(0);
            proposal.remark(None, format!("{}: its values are used, as with -var-file", path.display()));
            Ok(body.attributes)
        }
        0 => Ok(Vec::new()),
        _ => {
            let paths = found.iter().map(|(path, _)| path.display().to_string()).collect::<Vec<_>>();
            proposal.remark(None, format!("{}: choose one with --var-file", paths.join(", ")));
            Ok(Vec::new())
        }
    }
}

fn record(block: &Block, names: &Names<'_>) -> Record {
    let settings = block.body.values().map(|attribute| Setting {
        value: value(attribute.expression, names),
        name: attribute.name,
        place: attribute.place,
    });
    Record {
        kind: block.kind.clone(),
        labels: Vec::new(),
        place: block.place.clone(),
        settings: settings.collect(),
        blocks: Vec::new(),
        unread: Vec::new(),
    }
}

fn value(expression: Expression, names: &Names<'_>) -> Result<Value, String> {
    match expression {
        Expression::String(text) => names.expand(&text).map(Value::from),
        Expression::Array(list) => {
            list.into_iter().map(|entry| value(entry, names)).collect::<Result<Vec<_>, _>>().map(Value::Array)
        }
        other => Ok(Value::from(other)),
    }
}
