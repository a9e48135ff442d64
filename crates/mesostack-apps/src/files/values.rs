//! The JSON of a parsed definition: its variables are filled in, and its values get the types of their fields.

use std::{collections::BTreeSet, ops::Range, sync::LazyLock};

use mesos::{DefinitionKind, FieldShape, ScalarType};
use mesostack_node::one_line;
use regex_lite::Regex;
use serde_json::{Map, Number, Value};

use super::{
    Mistake, Variables, foreign,
    tree::{Content, Field, MAX_TEXT_BYTES, Node, Style},
};

/// A placeholder, or its beginning. A second `$` before it makes it a text.
pub(super) static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?<escape>\$)?\$\{ *var\.(?:(?<name>[\w-]+) *\})?").expect("a valid pattern")
});
/// Fields that can have a shell's command, in which `${NAME}` is no placeholder of another tool.
const COMMANDS: [&str; 5] = ["args", "argv", "cmd", "shell", "value"];
const MAX_WARNINGS: usize = 10;

/// The conversion of one file.
pub(super) struct Values<'a> {
    /// `None` if placeholders stay as they are.
    variables: Option<&'a Variables>,
    filled_bytes: usize,
    pub(super) used: BTreeSet<String>,
    pub(super) warnings: Vec<Mistake>,
}

impl<'a> Values<'a> {
    pub(super) fn new(variables: Option<&'a Variables>) -> Self {
        Self { variables, filled_bytes: 0, used: BTreeSet::new(), warnings: Vec::new() }
    }

    pub(super) fn of_definition(&mut self, node: &Node, kind: DefinitionKind) -> Result<Value, Mistake> {
        self.value(node, "", FieldShape::of(kind))
    }

    fn value(&mut self, node: &Node, name: &str, shape: FieldShape) -> Result<Value, Mistake> {
        let span = &node.span;
        match &*node.content {
            Content::List(entries) => {
                entries.iter().map(|entry| self.value(entry, name, shape.entry())).collect()
            }
            Content::Object(fields) => self.object(fields, shape),
            Content::Scalar(text, Style::JsonLiteral) => serde_json::from_str(text).map_err(|_| {
                Mistake::new(span.clone(), "this number cannot be read", "write a smaller number")
            }),
            Content::Scalar(..) if node.is_null() => Ok(Value::Null),
            Content::Scalar(text, style) => {
                let is_suspect = text.contains("{{") || text.contains("${") && !COMMANDS.contains(&name);
                let at = text.find("{{").map_or(0..text.len(), |at| at..at);
                if is_suspect && let Some(help) = foreign::placeholder_advice(text, &at) {
                    self.warn(Mistake::new(
                        span.clone(),
                        format!("`{}` is sent as it is", one_line(name)),
                        help,
                    ));
                }
                match self.filled(text, span)? {
                    // The definition of the outer group would remove that group's other applications.
                    Some(id) if name == "id" && id.ends_with('/') => Err(Mistake::new(
                        span.clone(),
                        "with its variables, this id ends with `/`",
                        "check that no variable is empty",
                    )),
                    Some(filled) => typed(&filled, name, shape, span),
                    None if *style == Style::Plain => typed(text, name, shape, span),
                    None => Ok(text.as_str().into()),
                }
            }
        }
    }

    fn object(&mut self, fields: &[Field], shape: FieldShape) -> Result<Value, Mistake> {
        let mut object = Map::new();
        for Field { name, name_span, value } in fields {
            if self.variables.is_some() && has_placeholder(name) {
                return Err(Mistake::new(
                    name_span.clone(),
                    "a variable cannot give a key",
                    "use variables only in values",
                ));
            }
            object.insert(name.clone(), self.value(value, name, shape.field(name))?);
        }
        Ok(object.into())
    }

    /// Replaces the placeholders of a text. Returns `None` if the text stays as it is.
    fn filled(&mut self, text: &str, span: &Range<usize>) -> Result<Option<String>, Mistake> {
        if !has_placeholder(text) {
            return Ok(None);
        }
        let Some(variables) = self.variables else {
            let first = PLACEHOLDER.find(text).map_or("", |found| found.as_str());
            let problem = format!(
                "{first} is sent as it is, since the file is plain JSON and the command has no variables"
            );
            self.warn(Mistake::new(span.clone(), problem, "--var NAME=VALUE fills it in"));
            return Ok(None);
        };
        let mut between = PLACEHOLDER.split(text);
        let mut filled = between.next().unwrap_or_default().to_owned();
        for (found, following) in PLACEHOLDER.captures_iter(text).zip(between) {
            filled += match (found.name("escape"), found.name("name")) {
                (Some(_), _) => &found[0][1..],
                (None, Some(name)) => self.use_variable(variables, name.as_str(), span)?,
                (None, None) => {
                    let help = "write ${var.NAME} without a default or an expression, or $${var. for the text itself";
                    return Err(Mistake::new(
                        span.clone(),
                        "a placeholder in this value is incomplete",
                        help,
                    ));
                }
            };
            filled += following;
        }
        Ok(Some(filled))
    }

    fn use_variable(
        &mut self,
        variables: &'a Variables,
        name: &str,
        span: &Range<usize>,
    ) -> Result<&'a str, Mistake> {
        let value = variables.get(name).ok_or_else(|| {
            let similar = variables.most_similar(name).map(|given| format!(". The command has `{given}`"));
            let help =
                format!("add --var {name}=VALUE, or a --var-file that has it{}", similar.unwrap_or_default());
            Mistake::new(span.clone(), format!("the variable `{name}` has no value"), help)
        })?;
        self.used.insert(name.to_owned());
        self.filled_bytes += value.len();
        if self.filled_bytes > MAX_TEXT_BYTES {
            let problem = format!("the variables add more than {MAX_TEXT_BYTES} bytes to the file");
            return Err(Mistake::new(span.clone(), problem, "let the task fetch large texts"));
        }
        Ok(value)
    }

    fn warn(&mut self, warning: Mistake) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(warning);
        }
    }
}

fn has_placeholder(text: &str) -> bool {
    text.contains("${") && PLACEHOLDER.is_match(text)
}

/// Gives a text the type of its field.
fn typed(text: &str, name: &str, shape: FieldShape, span: &Range<usize>) -> Result<Value, Mistake> {
    let wrong = |what: &str, help| Mistake::new(span.clone(), format!("`{name}` has to be {what}"), help);
    match shape.scalar_type() {
        Some(ScalarType::Text) => Ok(text.into()),
        // The numbers of `resourceLimits` can be this word.
        Some(ScalarType::Number) if text == "unlimited" => Ok(text.into()),
        Some(ScalarType::Number) => number(text).ok_or_else(|| {
            wrong(
                "a number",
                "write a number such as 2 or 0.5, without a unit or a leading zero. Sizes are in MiB",
            )
        }),
        Some(ScalarType::Boolean) => boolean(text).ok_or_else(|| wrong("true or false", "correct the value")),
        None if name == "unreachableStrategy" && text.eq_ignore_ascii_case("disabled") => Ok(text.into()),
        // Marathon would read some of these texts as an object without fields.
        None if shape.is_collection() => Err(wrong(
            "a list or an object, and no single value",
            "YAML needs a space after each `:` and `-`",
        )),
        None => Ok(number(text).or_else(|| boolean(text)).unwrap_or_else(|| text.into())),
    }
}

fn number(text: &str) -> Option<Value> {
    let zero = if text.starts_with('.') { "0" } else { "" };
    format!("{zero}{text}").parse::<Number>().ok().map(Value::Number)
}

fn boolean(text: &str) -> Option<Value> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" => Some(true.into()),
        "false" | "no" | "off" => Some(false.into()),
        _ => None,
    }
}
