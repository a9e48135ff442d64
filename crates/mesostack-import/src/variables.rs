//! Variables of Terraform and Packer: their defaults, files with values, and the environment.

use std::path::{Path, PathBuf};

use hcl::{Map, Value};

use super::{
    error::Error,
    expression::{Context, evaluate},
    files::{Reader, SourceFile, names},
    functions::text,
    proposal::Proposal,
    syntax::{Attribute, Body, JsonText, parse_hcl, parse_json},
    types::{convert, parse},
};

/// Reads an environment variable.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// The values of files.
pub(super) struct FileValues {
    /// Values of the only file for `-var-file`, which nobody has chosen. Others count more.
    unchosen: Vec<Attribute>,
    /// The others, in the order in which the tool uses them: later ones count.
    given: Vec<Attribute>,
}

/// The files with values of a tool.
#[derive(Clone, Copy, Debug)]
pub(super) struct ValueFiles {
    /// Returns whether the tool reads the file by itself.
    pub(super) is_automatic: fn(&str) -> bool,
    /// Returns whether the tool reads the file with `-var-file`.
    pub(super) is_optional: fn(&str) -> bool,
}

impl ValueFiles {
    /// Reads the values.
    ///
    /// Of the files for `-var-file`, the `chosen` ones are read. Without any, the only one in the folder is.
    pub(super) fn read(
        self,
        reader: &mut Reader,
        folder: &Path,
        chosen: &[PathBuf],
        proposal: &mut Proposal,
    ) -> Result<FileValues, Error> {
        let mut unchosen = Vec::new();
        let mut files = reader.folder(folder, self.is_automatic)?;
        let is_ours = |path: &&PathBuf| {
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            (self.is_optional)(name) || (self.is_automatic)(name)
        };
        let chosen = chosen.iter().filter(is_ours).collect::<Vec<_>>();
        let others = names(folder, self.is_optional)?;
        match (chosen.as_slice(), others.as_slice()) {
            ([], []) => {}
            ([], [only]) => {
                let path = folder.join(only);
                proposal.remark(
                    None,
                    format!("{}: its values are used where nothing else gives them", path.display()),
                );
                unchosen = parse_values(&reader.file(&path)?)?;
            }
            ([], several) => proposal.remark(
                None,
                format!("{}: choose one with --var-file: {}", folder.display(), several.join(", ")),
            ),
            (chosen, _) => {
                for path in chosen {
                    files.push(reader.file(path)?);
                }
            }
        }
        let values = files.iter().map(parse_values).collect::<Result<Vec<_>, _>>()?;
        Ok(FileValues { unchosen, given: values.into_iter().flatten().collect() })
    }
}

/// Parses a file that has only values.
pub(super) fn parse_values(file: &SourceFile) -> Result<Vec<Attribute>, Error> {
    let is_json = file.name.to_lowercase().ends_with(".json");
    let body = if is_json { parse_json(file, JsonText::Plain) } else { parse_hcl(file) }?;
    Ok(body.values().collect())
}

/// Returns the values of the variables that a body declares: given ones, or else defaults.
pub(super) fn variables(
    body: &Body,
    given: &Map<String, Value>,
    context: &Context,
    proposal: &mut Proposal,
) -> Map<String, Value> {
    let mut values = Map::new();
    for variable in body.blocks("variable") {
        let name = variable.label(0);
        let default = variable.body.value("default");
        let default = default.and_then(|default| evaluate(&default.expression, context).ok());
        // `nullable = false` says that nothing stands for the default.
        let is_nullable =
            variable.body.value("nullable").is_none_or(|value| value.expression != false.into());
        let given = given.get(name).filter(|value| is_nullable || !value.is_null());
        let Some(value) = given.cloned().or(default) else { continue };
        let kind = variable.body.value("type");
        let value = kind.map_or(value.clone(), |kind| convert(value, &kind.expression, context));
        values.insert(name.to_owned(), value);
    }
    // Packer has a short form too.
    for short in body.blocks("variables").flat_map(|block| block.body.values()) {
        let default = evaluate(&short.expression, context).ok();
        if let Some(value) = given.get(&short.name).cloned().or(default) {
            values.insert(short.name, value);
        }
    }
    hide_secrets(&values, proposal);
    values
}

/// Returns the values of files, and of environment variables that start with `prefix`. Chosen files count more.
pub(super) fn given_values(
    body: &Body,
    files: &FileValues,
    prefix: &str,
    environment: Environment<'_>,
) -> Map<String, Value> {
    let context = Context::new();
    let evaluated =
        |value: &Attribute| Some((value.name.clone(), evaluate(&value.expression, &context).ok()?));
    let mut given = files.unchosen.iter().filter_map(evaluated).collect::<Map<_, _>>();
    for variable in body.blocks("variable") {
        let name = variable.label(0);
        if let Some(value) = environment(&format!("{prefix}{name}")) {
            let kind = variable.body.value("type").map(|kind| kind.expression);
            given.insert(name.to_owned(), parse(value, kind.as_ref()));
        }
    }
    given.extend(files.given.iter().filter_map(evaluated));
    given
}

/// Remembers the values of variables whose names say that they are secret.
pub(super) fn hide_secrets(values: &Map<String, Value>, proposal: &mut Proposal) {
    for (name, value) in values {
        if let (true, Some(secret)) = (is_secret(name), text(value)) {
            proposal.hide(&secret);
        }
    }
}

/// Returns whether a variable with this name has a secret, and not the name of a file with one.
pub(super) fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase().replace('-', "_");
    let is_name = ["file", "path", "name"].iter().any(|end| name.ends_with(end));
    let words = ["secret", "passw", "token", "api_key", "apikey", "access_key"];
    !is_name && words.iter().any(|word| name.contains(word))
}
