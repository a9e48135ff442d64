//! The JSON of a parsed definition: its variables are filled in, and its values get the types of their fields.

use std::{collections::BTreeSet, ops::Range, sync::LazyLock};

use mesos::{DefinitionKind, FieldShape, ScalarType};
use mesostack_node::one_line;
use regex_lite::Regex;
use secret_texts::{places, without_secrets};
use serde_json::{Map, Number, Value};

use super::{
    Mistake, Variables, foreign,
    tree::{Content, Field, MAX_TEXT_BYTES, Node, Style},
};

/// A placeholder, or its beginning. A second `$` before it makes it a text.
pub(super) static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?<escape>\$)?\$\{ *var\.(?:(?<name>[\w-]+) *\})?").expect("a valid pattern")
});
/// The beginning of arguments with which a shell runs a command. An image can name the shell itself.
static SHELL_COMMAND: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(^|\b(a|ba|da|k|z)?sh (-\S+ )*)-[eilux]*c[eilux]* ").expect("a valid pattern")
});
/// Fields that can have a shell's command, in which `${NAME}` is no placeholder of another tool.
const COMMANDS: [&str; 5] = ["args", "argv", "cmd", "shell", "value"];
/// Fields whose entries are a program's arguments.
const ARGUMENTS: [&str; 2] = ["args", "argv"];
/// Fields that Mesos and the ingress take as they are, and in which a `$` before capitals is hardly meant as a text.
const PLAIN_NAMES: [&str; 5] = ["containerPath", "hostPath", "uri", "uris", "user"];
/// Objects whose keys are the user's own, and whose values are texts.
const TEXT_MAPS: [&str; 3] = ["env", "environment", "labels"];
/// The other objects whose keys are the user's own.
const NAMED_BY_USER: [&str; 2] = ["options", "secrets"];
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
                if let Some(entry) = entries.iter().find(|entry| entry.is_omitted()) {
                    return Err(missing_value(&format!("an entry of `{}`", one_line(name)), &entry.span));
                }
                if ARGUMENTS.contains(&name) {
                    self.warn_of_unfilled_arguments(name, entries);
                }
                entries.iter().map(|entry| self.value(entry, name, shape.entry())).collect()
            }
            Content::Object(fields) => self.object(fields, name, shape),
            Content::Scalar(text, Style::JsonLiteral) => serde_json::from_str(text).map_err(|_| {
                Mistake::new(span.clone(), "this number cannot be read", "write a smaller number")
            }),
            Content::Scalar(..) if node.is_null() => Ok(Value::Null),
            Content::Scalar(text, style) => {
                foreign::check_decrypted("this value", text, span)?;
                if let Some(help) = unfilled_placeholder(name, text) {
                    self.warn(Mistake::new(
                        span.clone(),
                        format!("`{}` is sent as it is", one_line(name)),
                        help,
                    ));
                }
                match self.filled(text, span)? {
                    Some(id) if name == "id" && self.has_empty_part(text, &id) => Err(Mistake::new(
                        span.clone(),
                        "with its variables, a part of this id is missing",
                        "check that no variable is empty",
                    )),
                    Some(filled) => typed(&filled, name, shape, span),
                    None if *style == Style::Plain => typed(text, name, shape, span),
                    None => Ok(text.as_str().into()),
                }
            }
        }
    }

    /// Warns of each shell's variable among arguments, unless they let a shell run a command.
    fn warn_of_unfilled_arguments(&mut self, name: &str, entries: &[Node]) {
        let texts = Vec::from_iter(entries.iter().filter_map(|entry| match &*entry.content {
            Content::Scalar(text, _) => Some((text, &entry.span)),
            _ => None,
        }));
        if SHELL_COMMAND.is_match(&Vec::from_iter(texts.iter().map(|(text, _)| text.as_str())).join(" ")) {
            return;
        }
        let is_variable = |part: &str| foreign::is_shell_variable(&part.replace(['{', '}'], ""));
        for (_, span) in texts.into_iter().filter(|(text, _)| text.split(['=', ':']).any(is_variable)) {
            let field = if name == "args" { "cmd" } else { "shell" };
            let help = format!(
                "no shell fills in a variable here: write the command into `{field}`, or use \"${{var.NAME}}\" and --var NAME=VALUE"
            );
            self.warn(Mistake::new(span.clone(), format!("an entry of `{name}` is sent as it is"), help));
        }
    }

    /// Returns true if empty variables have removed the last or the first part of an id, which then names another definition.
    fn has_empty_part(&self, written: &str, id: &str) -> bool {
        let first = PLACEHOLDER
            .captures(written)
            .filter(|found| found.get(0).is_some_and(|whole| whole.start() == 0));
        let value = first.and_then(|found| self.variables?.get(found.name("name")?.as_str()));
        id.ends_with('/') || value == Some("") && id.starts_with('/')
    }

    fn object(&mut self, fields: &[Field], parent: &str, shape: FieldShape) -> Result<Value, Mistake> {
        let mut object = Map::new();
        let mut repeated = Vec::new();
        for Field { name, name_span, value } in fields {
            if TEXT_MAPS.contains(&parent) && value.is_null() {
                return Err(missing_value(&format!("`{}`", one_line(name)), name_span));
            }
            if value.is_omitted() {
                let problem = format!("`{}` has no value, so it gets its default", one_line(name));
                self.warn(Mistake::new(name_span.clone(), problem, "write the value, or remove the line"));
            }
            if self.variables.is_some() && has_placeholder(name) {
                return Err(Mistake::new(
                    name_span.clone(),
                    "a variable cannot give a key",
                    "use variables only in values",
                ));
            }
            let json = self.value(value, name, shape.field(name))?;
            // Such a field only holds YAML's anchors, as in Docker Compose.
            if name.starts_with("x-") && !TEXT_MAPS.contains(&parent) && !NAMED_BY_USER.contains(&parent) {
                continue;
            }
            if object.insert(name.clone(), json).is_some_and(|earlier| earlier != object[name]) {
                repeated.push(Mistake::new(
                    name_span.clone(),
                    format!("the key `{}` is there twice", one_line(name)),
                    "remove one of them",
                ));
            }
        }
        for mistake in repeated {
            // Plain JSON means the same as for Marathon's API, which takes the later value.
            if self.variables.is_some() {
                return Err(mistake);
            }
            self.warn(Mistake { help: "the later value counts; remove one of them".to_owned(), ..mistake });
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
        if self.used.insert(name.to_owned())
            && let Some(warning) = variables.check_value(name, span)?
        {
            self.warn(warning);
        }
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

/// Returns the advice for a placeholder in a field that neither mesostack nor a shell fills in.
fn unfilled_placeholder(name: &str, text: &str) -> Option<String> {
    if let Some(at) = text.find("{{") {
        return foreign::placeholder_advice(text, &(at..at));
    }
    if COMMANDS.contains(&name) || !text.contains('$') {
        return None;
    }
    foreign::placeholder_advice(text, &(0..text.len())).or_else(|| unfilled_shell_variable(name, text))
}

/// Returns the advice for a variable of a shell in a field that no shell reads.
fn unfilled_shell_variable(name: &str, text: &str) -> Option<String> {
    let is_plain = name.ends_with("_VHOST") || PLAIN_NAMES.contains(&name);
    if is_plain && let Some(advice) = foreign::shell_variable_advice(&without_secrets(text)) {
        return Some(advice);
    }
    // A password can have a `$` too, so other values count only if the variable is all that they or their secret have.
    let mut whole_parts = places(text).into_iter().flat_map(|place| text[place].split(':')).chain([text]);
    // The name is not shown, since it can be a password after all.
    foreign::shell_variable_advice("$NAME").filter(|_| whole_parts.any(foreign::is_shell_variable))
}

fn missing_value(what: &str, span: &Range<usize>) -> Mistake {
    let help = "write the value, or \"\" for an empty text. A `#` begins a comment, and `null` is a text only in quotes";
    Mistake::new(span.clone(), format!("{what} has no value"), help)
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
