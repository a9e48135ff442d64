//! Converts TOML values of flags to the text that the program reads.

use mesos::flags::{Program, ValueType};
use toml::{Spanned, de::DeValue};

use super::{
    FlagValue, amounts,
    flag_name::NamedFlag,
    local_file::{LocalFile, is_plain},
    mesos_value::{self, MesosValue},
};
use crate::{base_path::BasePath, mistake::Mistake, section::wrong_type};

/// A problem with the value of a flag.
enum InvalidValue {
    /// A wrong type, with the expected one.
    Type(&'static str),
    /// Another problem, with advice.
    Text { message: String, help: Option<String> },
}

impl InvalidValue {
    fn text(message: impl Into<String>) -> Self {
        Self::Text { message: message.into(), help: None }
    }
}

type FlagText = Result<String, InvalidValue>;

/// Reads the value of a flag. Returns `None` for a switch of Marathon that is off, which the program does not get.
pub(super) fn read_value(
    program: Program,
    named: &NamedFlag,
    written: &Spanned<DeValue<'_>>,
    path: &str,
    base_path: &BasePath,
) -> Result<Option<FlagValue>, Mistake> {
    let span = written.span();
    let got = written.get_ref();
    let flag = named.flag;
    let names_values = matches!(flag.kind, ValueType::Attributes | ValueType::Resources | ValueType::Weights);
    if let Some(file) = file_path(got)
        && !names_values
    {
        let problem = match (program, flag.kind) {
            (Program::Agent, _) if flag.name == "domain" => {
                "write the domain in this file; a changed domain needs a new agent id"
            }
            (_, ValueType::Boolean | ValueType::Switch | ValueType::Integer | ValueType::Number) => {
                "a file cannot be its value"
            }
            (Program::Marathon, ValueType::Path) => {
                "Marathon can run in a container that has no files of its node; a secret can be set with \
                 `mesos_authentication_secret = { file = \"…\" }`"
            }
            _ => {
                return Ok(Some(FlagValue::File(LocalFile {
                    path: base_path.resolve(file),
                    contents: None,
                })));
            }
        };
        return Err(Mistake::new(span, format!("`{path}`: {problem}")));
    }
    if flag.is_secret() {
        let problem =
            Mistake::new(span, format!("`{path}` is a secret, and secrets are not allowed in this file"));
        let help = format!("write it into another file: {} = {{ file = \"…\" }}", flag.name);
        return Err(problem.label("a secret").help(help));
    }
    let text = match flag.kind {
        ValueType::Boolean | ValueType::Switch => {
            let Some(on) = boolean(got, program) else {
                return Err(wrong_type(path, span, "true or false", got));
            };
            let on = on != named.negated;
            return Ok(match program {
                Program::Marathon if flag.kind == ValueType::Switch => on.then_some(FlagValue::Switch(true)),
                Program::Marathon => Some(FlagValue::Switch(on)),
                Program::Master | Program::Agent => Some(FlagValue::Text(on.to_string())),
            });
        }
        kind => text_of(kind, got),
    };
    let text = text.and_then(|text| single_line(program, text));
    text.map(|text| Some(FlagValue::Text(text))).map_err(|wrong| match wrong {
        InvalidValue::Type(expected) => wrong_type(path, span, expected, got),
        InvalidValue::Text { message, help } => {
            let problem = Mistake::new(span, format!("`{path}`: {message}"));
            Mistake { help, ..problem }
        }
    })
}

/// Returns the path of `{ file = "…" }`.
fn file_path<'a>(value: &'a DeValue<'_>) -> Option<&'a str> {
    let table = value.as_table().filter(|table| table.len() == 1)?;
    table.get("file")?.get_ref().as_str()
}

fn boolean(value: &DeValue<'_>, program: Program) -> Option<bool> {
    value.as_bool().or_else(|| match value.as_str()?.trim() {
        "true" | "1" => Some(true),
        "false" | "0" => Some(false),
        // The form of such a flag in an environment file.
        "" if program == Program::Marathon => Some(true),
        _ => None,
    })
}

/// Checks that a value fits in a line of an environment file.
fn single_line(program: Program, text: String) -> FlagText {
    if text.trim().is_empty() {
        return Err(InvalidValue::Text {
            message: "the value is empty".to_owned(),
            help: Some("remove the flag to use its default".to_owned()),
        });
    }
    if text.contains(char::is_control) {
        return Err(InvalidValue::text("the value must be one line without control characters"));
    }
    if program == Program::Marathon && !is_plain(&text) {
        return Err(InvalidValue::text(
            "Marathon cannot read a value with a backslash, or with outer quotes or spaces",
        ));
    }
    Ok(text)
}

fn text_of(kind: ValueType, value: &DeValue<'_>) -> FlagText {
    match kind {
        ValueType::Integer => {
            let number = scalar(value).and_then(|text| text.trim().parse::<i64>().ok());
            number.map(|number| number.to_string()).ok_or(InvalidValue::Type("a whole number"))
        }
        ValueType::Number => {
            let number = scalar(value).and_then(|text| text.trim().parse::<f64>().ok());
            let number = number.filter(|number| number.is_finite());
            number.map(|number| number.to_string()).ok_or(InvalidValue::Type("a number"))
        }
        ValueType::Duration => read_with_unit(
            value,
            "a time such as \"15secs\", \"10mins\" or \"2hrs\"",
            amounts::mesos_duration,
        ),
        ValueType::Size => read_with_unit(value, "a size such as \"512MB\" or \"2GB\"", amounts::mesos_size),
        ValueType::Milliseconds => {
            read_number_with_unit(value, "a whole number of milliseconds, or a time such as \"30s\"", 1e6)
        }
        ValueType::Seconds => {
            read_number_with_unit(value, "a whole number of seconds, or a time such as \"2h\"", 1e9)
        }
        ValueType::Text | ValueType::Path => scalar(value).ok_or(InvalidValue::Type("a text in quotes")),
        ValueType::List => list(value),
        ValueType::Weights => weights(value),
        ValueType::Json => json_text(value),
        ValueType::Attributes => attributes(value),
        ValueType::Resources => resources(value),
        ValueType::Boolean | ValueType::Switch => Err(InvalidValue::Type("true or false")),
    }
}

/// Returns a text or a number as text.
fn scalar(value: &DeValue<'_>) -> Option<String> {
    match value {
        DeValue::String(text) => Some(text.to_string()),
        DeValue::Integer(number) => {
            i128::from_str_radix(number.as_str(), number.radix()).ok().map(|number| number.to_string())
        }
        DeValue::Float(number) => number.as_str().parse::<f64>().ok().map(|number| number.to_string()),
        _ => None,
    }
}

fn read_with_unit(value: &DeValue<'_>, expected: &'static str, read: fn(&str) -> Option<String>) -> FlagText {
    let text = value.as_str().ok_or(InvalidValue::Type(expected))?;
    read(text).ok_or_else(|| InvalidValue::text(format!("`{text}` is not {expected}")))
}

/// Reads a duration as a number. A number without a unit has the unit of the program.
fn read_number_with_unit(value: &DeValue<'_>, expected: &'static str, unit: f64) -> FlagText {
    let text = scalar(value).ok_or(InvalidValue::Type(expected))?;
    let number = text.trim().parse::<u64>().ok().map(|number| number.to_string());
    number
        .or_else(|| amounts::whole_units(&text, unit))
        .ok_or_else(|| InvalidValue::text(format!("`{text}` is not {expected}")))
}

fn list(value: &DeValue<'_>) -> FlagText {
    const EXPECTED: InvalidValue = InvalidValue::Type("a text or a list of texts");
    let Some(entries) = value.as_array() else { return scalar(value).ok_or(EXPECTED) };
    let words = entries.iter().map(|entry| scalar(entry.get_ref()));
    let words = words.collect::<Option<Vec<_>>>().ok_or(EXPECTED)?;
    match words.iter().find(|word| word.contains(',') || word.trim().is_empty()) {
        Some(word) => Err(InvalidValue::text(format!("`{word}` is not a single entry of a list"))),
        None => Ok(words.join(",")),
    }
}

fn weights(value: &DeValue<'_>) -> FlagText {
    const EXPECTED: InvalidValue = InvalidValue::Type("a table such as { web = 2, batch = 0.5 }");
    let Some(table) = value.as_table() else { return value.as_str().map(str::to_owned).ok_or(EXPECTED) };
    let pairs = table.iter().map(|(role, weight)| {
        let weight = scalar(weight.get_ref()).filter(|weight| weight.parse::<f64>().is_ok_and(|it| it > 0.0));
        weight.map(|weight| format!("{}={weight}", role.get_ref())).ok_or(EXPECTED)
    });
    Ok(pairs.collect::<Result<Vec<_>, _>>()?.join(","))
}

/// Reads JSON from a table, from a text with any number of lines, or from the path of a file on the nodes.
fn json_text(value: &DeValue<'_>) -> FlagText {
    match value {
        DeValue::Table(_) | DeValue::Array(_) => Ok(json(value).to_string()),
        DeValue::String(text) if text.starts_with('/') || text.starts_with("file://") => Ok(text.to_string()),
        DeValue::String(text) => match serde_json::from_str::<serde_json::Value>(text) {
            Ok(json) if json.is_object() || json.is_array() => Ok(json.to_string()),
            Ok(_) => Err(InvalidValue::text("the JSON value must be an object or a list")),
            Err(error) => Err(InvalidValue::text(format!(
                "the text is not valid JSON (line {}, column {} of the text)",
                error.line(),
                error.column()
            ))),
        },
        _ => Err(InvalidValue::Type("a table, or JSON in quotes")),
    }
}

fn json(value: &DeValue<'_>) -> serde_json::Value {
    match value {
        DeValue::Table(table) => table
            .iter()
            .map(|(key, value)| (key.get_ref().to_string(), json(value.get_ref())))
            .collect::<serde_json::Map<_, _>>()
            .into(),
        DeValue::Array(entries) => {
            entries.iter().map(|entry| json(entry.get_ref())).collect::<Vec<_>>().into()
        }
        DeValue::Boolean(so) => (*so).into(),
        DeValue::Integer(_) | DeValue::Float(_) => {
            let number = scalar(value).and_then(|text| serde_json::from_str(&text).ok());
            number.unwrap_or(serde_json::Value::Null)
        }
        DeValue::String(text) => text.to_string().into(),
        DeValue::Datetime(time) => time.to_string().into(),
    }
}

/// A name, its TOML value if it has one, and the text of the value.
type NamedValue<'a, 'b> = (String, Option<&'a DeValue<'b>>, String);

/// Reads names with values from a table, or from a text such as `rack:r1;zone:a`.
fn named_values<'a, 'b>(
    value: &'a DeValue<'b>,
    expected: &'static str,
) -> Result<Vec<NamedValue<'a, 'b>>, InvalidValue> {
    if let Some(table) = value.as_table() {
        let entries = table.iter().map(|(name, value)| (name.get_ref().to_string(), value.get_ref()));
        let entries = entries.map(|(name, value)| (name, Some(value), scalar(value).unwrap_or_default()));
        return Ok(entries.collect());
    }
    let texts = match value.as_array() {
        Some(entries) => entries.iter().map(|entry| entry.get_ref().as_str()).collect::<Option<Vec<_>>>(),
        None => value.as_str().map(|text| vec![text]),
    };
    let texts = texts.ok_or(InvalidValue::Type(expected))?;
    let entries = texts.into_iter().flat_map(mesos_value::entries);
    Ok(entries.map(|(name, value)| (name.to_owned(), None, value.to_owned())).collect())
}

/// Checks that a name can be written before a colon.
fn check_name(name: &str, example: &str) -> Result<(), InvalidValue> {
    if name.is_empty() || name.contains(|c: char| c.is_whitespace() || ":;=".contains(c)) {
        let help = format!("write a name, a colon and a value: \"{example}\"");
        return Err(InvalidValue::Text { message: format!("`{name}` is not a name"), help: Some(help) });
    }
    Ok(())
}

fn attributes(value: &DeValue<'_>) -> FlagText {
    if value.as_str().is_some_and(|text| text.starts_with("file:")) {
        return Err(InvalidValue::text("write the attributes in this file: mesostack adds another one"));
    }
    let mut parts = Vec::new();
    for (name, written, text) in named_values(value, "a table such as { rack = \"r1\" }")? {
        check_name(&name, "rack:r1")?;
        let text = match written {
            Some(DeValue::Boolean(so)) => so.to_string(),
            Some(DeValue::Array(_) | DeValue::Table(_) | DeValue::Datetime(_)) => {
                return Err(InvalidValue::text(format!(
                    "`{name}` must be a text or a number: Mesos has no lists as attributes"
                )));
            }
            _ => text,
        };
        if name == "image" {
            let help = "the attribute `image` is the template of the agent; choose another name";
            return Err(InvalidValue::Text {
                message: "mesostack sets `image` itself".to_owned(),
                help: Some(help.to_owned()),
            });
        }
        if text.is_empty() || text.contains(|c: char| c.is_whitespace() || c == ';') {
            return Err(InvalidValue::text(format!(
                "the value of `{name}` must not be empty or contain spaces or semicolons"
            )));
        }
        match MesosValue::parse(&text) {
            Ok(MesosValue::Set(_)) => {
                return Err(InvalidValue::text(format!("`{name}`: Mesos has no sets as attributes")));
            }
            Ok(_) => parts.push((name, text)),
            Err(why) => return Err(InvalidValue::text(format!("`{name}`: {why}"))),
        }
    }
    join_entries(parts)
}

fn resources(value: &DeValue<'_>) -> FlagText {
    let is_json = |text: &str| text.trim_start().starts_with(['[', '/']) || text.starts_with("file://");
    let tables =
        value.as_array().is_some_and(|entries| entries.iter().all(|entry| entry.get_ref().is_table()));
    if tables || value.as_str().is_some_and(is_json) {
        return json_text(value);
    }
    let mut parts = Vec::new();
    for (name, written, text) in named_values(value, "a table such as { cpus = 4, mem = \"8GB\" }")? {
        check_name(&name, "cpus:4")?;
        let parsed = match written {
            Some(DeValue::Array(entries)) => list_value(entries.iter().map(|entry| scalar(entry.get_ref()))),
            _ => resource_value(&name, &text),
        };
        let Some(parsed) = parsed else {
            let message =
                format!("`{name}` must be a number, a size such as \"8GB\" (mem, disk), ranges or a set");
            let help = "write it like { cpus = 4, mem = \"8GB\", ports = [\"31000-32000\"] }".to_owned();
            return Err(InvalidValue::Text { message, help: Some(help) });
        };
        parts.push((name, parsed.to_string()));
    }
    join_entries(parts)
}

/// Parses the value of a resource. Memory and disk space are numbers of megabytes.
fn resource_value(name: &str, text: &str) -> Option<MesosValue> {
    match MesosValue::parse(text).ok()? {
        MesosValue::Text(text) if matches!(name.split('(').next(), Some("mem" | "disk")) => {
            amounts::megabytes(&text).map(MesosValue::Scalar)
        }
        MesosValue::Text(text) => mesos_value::range(&text).map(|range| MesosValue::Ranges(vec![range])),
        MesosValue::Scalar(number) if number < 0.0 => None,
        parsed => Some(parsed),
    }
}

/// Makes ranges of a list if each entry is a range, or else a set.
fn list_value(entries: impl Iterator<Item = Option<String>>) -> Option<MesosValue> {
    let words = entries.collect::<Option<Vec<_>>>().filter(|words| !words.is_empty())?;
    let ranges = words.iter().map(|word| mesos_value::range(word)).collect::<Option<Vec<_>>>();
    Some(ranges.map_or_else(|| MesosValue::Set(words.into_iter().collect()), MesosValue::Ranges))
}

fn join_entries(parts: Vec<(String, String)>) -> FlagText {
    let names = parts.iter().map(|(name, _)| name).collect::<std::collections::BTreeSet<_>>();
    if names.len() < parts.len() {
        return Err(InvalidValue::text("the same name is used twice"));
    }
    Ok(parts.into_iter().map(|(name, value)| format!("{name}:{value}")).collect::<Vec<_>>().join(";"))
}
