//! Files with definitions, in YAML or JSON.
//!
//! `json` and `yaml` parse a `source` into a `tree`, whose values have their places and their texts as they were typed. `values` fills
//! in the `variables`, and gives each value the type of its field. So no variable passes through a parser, and `1.10` stays a text.

mod error;
mod foreign;
mod json;
mod schema;
mod source;
#[cfg(test)]
mod tests;
mod tree;
mod values;
mod variables;
mod yaml;
mod yaml_text;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use mesos::DefinitionKind;
use miette::Report;
use serde_json::Value;

pub use self::{error::FileError, schema::json_schema, variables::Variables, yaml_text::yaml_text};
use self::{
    error::Mistake,
    source::Source,
    tree::{Content, Node},
    values::Values,
};
use crate::{
    Definition, Refusal, absolute,
    definition::{Defect, MEMBER_LISTS, id_in_group},
};

/// The definitions of a command, with their places in the files.
#[derive(Debug, Default)]
pub struct DefinitionFiles {
    /// A group's pods follow the group as definitions of their own, since Marathon ignores them in a group.
    pub definitions: Vec<Definition>,
    pub warnings: Vec<String>,
    places: BTreeMap<String, (Arc<Source>, Node)>,
    used_variables: BTreeSet<String>,
}

impl DefinitionFiles {
    /// Reads files that each have one or more definitions. `-` is standard input.
    ///
    /// # Errors
    /// A file cannot be read, has no definition, or has one that would stop Marathon. An id is there twice. A variable is missing or unused.
    pub fn read(paths: &[PathBuf], variables: &Variables) -> Result<Self, FileError> {
        let help = "name a file with a definition in YAML or JSON";
        Self::of_sources(
            paths.iter().map(|path| Source::read(path, help)).collect::<Result<_, _>>()?,
            variables,
        )
    }

    /// Reads the text of one file.
    ///
    /// # Errors
    /// As for [`DefinitionFiles::read`].
    pub fn of_text(name: &str, text: &str, variables: &Variables) -> Result<Self, FileError> {
        Self::of_sources(vec![Source::parse(name.to_owned(), text.to_owned())?], variables)
    }

    fn of_sources(sources: Vec<Source>, variables: &Variables) -> Result<Self, FileError> {
        let mut files = Self::default();
        for source in sources.into_iter().map(Arc::new) {
            files.add(&source, variables).map_err(|mistake| FileError::in_file(&source, mistake))?;
        }
        files.warnings.extend(variables.check_unused(&files.used_variables)?);
        files.check_ids().map(|()| files)
    }

    fn add(&mut self, source: &Arc<Source>, variables: &Variables) -> Result<(), Mistake> {
        let nodes = Vec::from_iter(source.documents.iter().flat_map(definitions_in));
        if nodes.is_empty() {
            return Err(Mistake::new(
                0..0,
                "the file has no definition",
                "add an application, a pod or a group",
            ));
        }
        // Plain JSON without variables means the same as for Marathon's API, where `${var.…}` is a text.
        let is_literal = source.is_plain_json && variables.is_empty();
        let mut values = Values::new((!is_literal).then_some(variables));
        for node in nodes {
            foreign::check_format(node)?;
            // This can be a file of variables with passwords, so it is refused before an error can show one of its lines.
            if node.field("id").is_none() {
                let Defect { problem, help, .. } = Defect::missing_id();
                let help = format!("{help}. Each file of variables needs its own --var-file");
                let mistake = Mistake::new(node.span.clone(), problem, help);
                return Err(Mistake { may_show_line: false, ..mistake });
            }
            let kind = kind_of(node);
            let json = values.of_definition(node, kind)?;
            self.add_places(source, node, &json, "");
            let mut pods = Vec::new();
            let definition = Definition::read(kind, json, "", &mut pods)
                .map_err(|defect| Mistake::new(node.span_of(&defect.field), defect.problem, defect.help))?;
            self.definitions.push(definition);
            self.definitions.extend(pods);
        }
        self.used_variables.extend(values.used);
        self.warnings.extend(
            values
                .warnings
                .iter()
                .map(|one| format!("{}: {}; {}", source.place(one.span.start), one.problem, one.help)),
        );
        Ok(())
    }

    fn add_places(&mut self, source: &Arc<Source>, node: &Node, json: &Value, group: &str) {
        let id = id_in_group(group, json["id"].as_str().unwrap_or_default());
        for (list, _) in MEMBER_LISTS {
            for (at, member) in node.field(list).map_or(&[][..], Node::entries).iter().enumerate() {
                self.add_places(source, member, &json[list][at], &id);
            }
        }
        self.places.insert(id, (Arc::clone(source), node.clone()));
    }

    fn check_ids(&self) -> Result<(), FileError> {
        let members = Vec::from_iter(self.definitions.iter().flat_map(Definition::members));
        for group in self.definitions.iter().filter(|one| one.kind == DefinitionKind::Group) {
            if let Some(lost) = members.iter().find(|one| group.removes(one.kind, &one.id)) {
                let problem = format!(
                    "{} would be removed again, since the group {} does not list it",
                    lost.id, group.id
                );
                return Err(self.error(
                    &lost.id,
                    "/id",
                    problem,
                    "move its definition into that of the group",
                ));
            }
        }
        let mut ids = BTreeSet::new();
        let Some(Definition { id, .. }) = members.iter().find(|one| !ids.insert(&one.id)) else {
            return Ok(());
        };
        Err(self.error(id, "/id", format!("{id} is defined twice"), "give each definition its own id"))
    }

    /// Adds the line of the refused field to a [`Refusal`]. Other errors stay as they are.
    pub fn with_line(&self, error: Report) -> Report {
        let Some(refusal) = error.downcast_ref::<Refusal>() else { return error };
        self.error(&refusal.id, &refusal.field, refusal.to_string(), &refusal.help).into()
    }

    /// Adds the line to the [`Refusal`] of a job. The job is made from the application with this id, or else from the first one.
    pub fn with_line_of_job(&self, error: Report, id: Option<&str>) -> Report {
        let Some(refusal) = error.downcast_ref::<Refusal>() else { return error };
        let first =
            self.definitions.iter().flat_map(Definition::members).find(|one| one.kind == DefinitionKind::App);
        let id = id.map(absolute).or(first.map(|one| one.id)).unwrap_or_default();
        self.error(&id, &refusal.field, refusal.to_string(), &refusal.help).into()
    }

    fn error(&self, id: &str, field: &str, problem: String, help: &str) -> FileError {
        match self.places.get(id.trim_end_matches('/')) {
            Some((source, node)) => {
                FileError::in_file(source, Mistake::new(node.span_of(field), problem, help))
            }
            None => FileError::new(problem, help),
        }
    }
}

fn definitions_in(document: &Node) -> &[Node] {
    // Marathon's replies have the definitions below these keys.
    let has = |key: &&str| {
        document.field(key).is_some_and(|node| !node.entries().is_empty() || !node.fields().is_empty())
    };
    // With a second key, the document is a group that lacks its id.
    let is_reply = document.field("id").is_none()
        && ["app", "apps", "groups", "pods"].into_iter().filter(has).count() <= 1;
    let in_reply = document.field("app").or(document.field("apps")).filter(|_| is_reply);
    let node = in_reply.unwrap_or(document);
    if let Content::List(entries) = &*node.content { entries } else { std::slice::from_ref(node) }
}

fn kind_of(node: &Node) -> DefinitionKind {
    if node.field("containers").is_some() {
        DefinitionKind::Pod
    } else if MEMBER_LISTS.iter().any(|(list, _)| node.field(list).is_some()) {
        DefinitionKind::Group
    } else {
        DefinitionKind::App
    }
}
