//! Envelopes of replies. A reply has one top-level member, with an irregular name derived from the command's name.
//! The member contains the result or an error. Other replies are no JSON at all.

use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Map, Value};

use crate::command::Effect;
use crate::error::{ApiError, Error, Failure, TransportError, TransportFailure};
use crate::escapes;
use crate::id::Id;
use crate::signature::without_signed_query;
use crate::transport::{RawReply, redirect};

/// Content of a refusal, and of a failed job's result.
#[derive(Default, serde::Deserialize)]
#[serde(default)]
pub(crate) struct ErrorBody {
    /// CloudStack's error code.
    #[serde(rename = "errorcode", deserialize_with = "crate::lenient::field")]
    pub(crate) code: Option<u16>,
    /// Number of the exception's class.
    #[serde(rename = "cserrorcode", deserialize_with = "crate::lenient::field")]
    pub(crate) cs_code: Option<u32>,
    /// Error text of the server.
    #[serde(rename = "errortext", deserialize_with = "crate::lenient::field")]
    pub(crate) text: String,
    /// Resources that the error names.
    #[serde(rename = "uuidList", deserialize_with = "crate::lenient::field")]
    pub(crate) ids: Vec<NamedId>,
}

/// A resource that an error names.
#[derive(Default, serde::Deserialize)]
#[serde(default)]
pub(crate) struct NamedId {
    /// Id of the resource.
    #[serde(rename = "uuid", deserialize_with = "crate::lenient::field")]
    pub(crate) id: Id,
}

/// Opens a reply and returns the members of the only top-level member, or the error in it.
///
/// The name of the top-level member is ignored. Most commands use their name in lower case with the suffix `response`; others
/// use other names.
pub(crate) fn open(command: &str, effect: Effect, reply: &RawReply) -> Result<Map<String, Value>, Error> {
    match parse(&reply.body).and_then(only_object) {
        Some(inner) if reply.status == 200 && !inner.contains_key("errorcode") => Ok(inner),
        Some(inner) if inner.contains_key("errorcode") => {
            Err(Error::Api(api_error(command, reply.status, inner)))
        }
        _ => Err(unexpected_reply(command, effect, reply)),
    }
}

/// Parses a body as a JSON object. Only an invalid body is repaired first.
fn parse(body: &[u8]) -> Option<Map<String, Value>> {
    // `FromStr` is compiled with serde_json, and so is optimised in every build. The generic `from_slice` is not.
    let valid = str::from_utf8(body).ok().and_then(|text| text.parse().ok());
    // The server can also send half of a surrogate pair, which is no UTF-8.
    valid.or_else(|| escapes::repair(&String::from_utf8_lossy(body)).parse().ok())
}

fn only_object(whole: Map<String, Value>) -> Option<Map<String, Value>> {
    let mut members = whole.into_iter();
    match (members.next(), members.next()) {
        (Some((_, Value::Object(inner))), None) => Some(inner),
        _ => None,
    }
}

fn api_error(command: &str, http_status: u16, inner: Map<String, Value>) -> ApiError {
    let body = error_body(Value::Object(inner));
    ApiError {
        command: command.to_owned(),
        code: body.code.unwrap_or(http_status),
        cs_code: body.cs_code,
        text: body.text,
        http_status,
        ids: body.ids.into_iter().map(|named| named.id).filter(|id| !id.is_empty()).collect(),
    }
}

/// Reads as much of an error as possible.
pub(crate) fn error_body(value: Value) -> ErrorBody {
    let text = value.get("errortext").and_then(Value::as_str).unwrap_or_default().to_owned();
    let body = serde_json::from_value(value).unwrap_or(ErrorBody { text, ..ErrorBody::default() });
    ErrorBody { text: printable(&body.text), ..body }
}

/// Writes out each control character that a terminal would obey. An error can repeat a name that another user has chosen.
pub(crate) fn printable(text: &str) -> String {
    let mut printable = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() && character != '\n' {
            printable.extend(character.escape_default());
        } else {
            printable.push(character);
        }
    }
    printable
}

fn unexpected_reply(command: &str, effect: Effect, reply: &RawReply) -> Error {
    let command = command.to_owned();
    let status = reply.status;
    if status == 200 && ends_early(&reply.body) {
        let source =
            TransportError::new(TransportFailure::Broken, "the reply ends in the middle of its JSON");
        return match effect {
            Effect::Read => Error::Transport { command, source },
            _ => Error::UnknownOutcome { command, cause: Failure::Transport(source) },
        };
    }
    if status == 200 {
        let problem = format!("expected an object with one member, got {}", describe_body(&reply.body));
        return Error::Decode { command, effect, path: ".".to_owned(), problem };
    }
    let excerpt = redirect::describe(reply).unwrap_or_else(|| excerpt(&reply.body));
    match effect {
        Effect::Write if status >= 500 => {
            Error::UnknownOutcome { command, cause: Failure::NotTheApi { status, excerpt } }
        }
        _ => Error::NotTheApi { command, status, excerpt },
    }
}

fn ends_early(body: &[u8]) -> bool {
    let parsed = serde_json::from_slice::<IgnoredAny>(body);
    body.trim_ascii_start().starts_with(b"{") && parsed.is_err_and(|error| error.is_eof())
}

/// Describes a body for an error. HTML pages are quoted. Other bodies are not, because they may contain a new private
/// key.
fn describe_body(body: &[u8]) -> String {
    match body.iter().find(|byte| !byte.is_ascii_whitespace()) {
        Some(b'<') => excerpt(body),
        Some(b'{' | b'[') => format!("{} bytes of another shape", body.len()),
        Some(_) => format!("{} bytes that are no JSON", body.len()),
        None => "nothing".to_owned(),
    }
}

/// Returns the start of a page's text, without its markup and without a request that it repeats.
fn excerpt(body: &[u8]) -> String {
    const LONGEST: usize = 160;
    let text = String::from_utf8_lossy(&body[..body.len().min(4096)]);
    let mut plain = String::new();
    let mut in_tag = false;
    for c in text.chars() {
        match c {
            '<' => in_tag = true,
            '>' if in_tag => {
                in_tag = false;
                plain.push(' ');
            }
            c if !in_tag => plain.push(if c.is_control() { ' ' } else { c }),
            _ => {}
        }
    }
    let words: Vec<&str> = plain.split_whitespace().map(without_signed_query).collect();
    let plain = words.join(" ");
    match plain.char_indices().nth(LONGEST) {
        _ if plain.is_empty() => "an empty page".to_owned(),
        None => plain,
        Some((end, _)) => format!("{}…", &plain[..end]),
    }
}

/// Returns the content of a reply, with its name: the network of `{"network": {…}}`, the list of `{"count": 1,
/// "template": […]}`, or the whole reply.
pub(crate) fn content(mut inner: Map<String, Value>) -> (String, Value) {
    let wrapper = {
        let mut members =
            inner.iter().filter(|(name, _)| !matches!(name.as_str(), "count" | "jobid" | "jobstatus"));
        match (members.next(), members.next()) {
            (Some((name, Value::Object(_) | Value::Array(_))), None) => Some(name.clone()),
            _ => None,
        }
    };
    match wrapper.and_then(|name| inner.remove(&name).map(|value| (name, value))) {
        Some((name, value)) => (name, value),
        None => (String::new(), Value::Object(inner)),
    }
}

/// Decodes a value that was found under `prefix`. The error names the field.
pub(crate) fn decode<T: DeserializeOwned>(
    command: &str,
    effect: Effect,
    prefix: &str,
    value: Value,
) -> Result<T, Error> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = error.path().to_string();
        let path = match (prefix, path.as_str()) {
            ("", path) => path.to_owned(),
            (prefix, ".") => prefix.to_owned(),
            (prefix, path) if path.starts_with('[') => format!("{prefix}{path}"),
            (prefix, path) => format!("{prefix}.{path}"),
        };
        Error::Decode { command: command.to_owned(), effect, path, problem: error.into_inner().to_string() }
    })
}

/// A page of a list.
pub(crate) struct Page {
    /// Name of the list's member, for errors.
    pub(crate) name: String,
    /// Number of all matching rows, when the server reports it.
    pub(crate) count: Option<u64>,
    /// Rows of this page.
    pub(crate) rows: Vec<Value>,
}

/// Reads a page: `{"count": 2, "zone": […]}`, `{}` for an empty list, `{"count": 2}` after the last page.
pub(crate) fn page(command: &str, inner: Map<String, Value>) -> Result<Page, Error> {
    let mut page = Page { name: String::new(), count: None, rows: Vec::new() };
    for (name, value) in inner {
        match value {
            Value::Array(rows) if page.name.is_empty() => {
                page.name = name;
                page.rows = rows;
            }
            value if name == "count" => page.count = value.as_u64(),
            _ => {
                return Err(Error::Decode {
                    command: command.to_owned(),
                    effect: Effect::Read,
                    path: name,
                    problem: "expected one list and its count".to_owned(),
                });
            }
        }
    }
    Ok(page)
}

/// First reply of a command that starts a job.
#[derive(Default, serde::Deserialize)]
#[serde(default)]
pub(crate) struct StartedBody {
    /// Id of the resource that the job creates, if it creates one.
    #[serde(rename = "id", deserialize_with = "crate::lenient::field")]
    pub(crate) id: Option<Id>,
    /// Id of the job.
    #[serde(rename = "jobid", deserialize_with = "crate::lenient::field")]
    pub(crate) job: Option<crate::id::JobId>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Opens a reply that has these bytes in a string, and returns the string.
    fn opened(sent: &[u8]) -> Result<String, Error> {
        let mut body = br#"{"r":{"text":""#.to_vec();
        body.extend_from_slice(sent);
        body.extend_from_slice(b"\",\n\"next\":\"a \\\"b\\\" \\\\\"}}\n");
        let inner = open("listTemplates", Effect::Read, &RawReply { status: 200, content_type: None, body })?;
        assert_eq!(inner["next"], r#"a "b" \"#);
        Ok(inner["text"].as_str().unwrap().to_owned())
    }

    #[test]
    fn texts_whose_escapes_the_server_has_replaced_are_read() {
        for (sent, text) in [
            (r"caf\é", r"caf\u00e9"),
            (r"\A\<", r"\u0041\u003c"),
            (r"\\\A", r"\\u0041"),
            ("\\\n", r"\u000a"),
            ("\u{1b}[1m\0", "\u{1b}[1m\0"),
            (r"\u", r"\u0075"),
            (r"\user", r"\u0075ser"),
            (r"\ud800", r"\u0075d800"),
            (r"\?\?", r"\u003f\u003f"),
            (r#"\A \"\n\\ \u00e9"#, "\\u0041 \"\n\\ é"),
            (r"\\A", r"\A"),
        ] {
            assert_eq!(opened(sent.as_bytes()).unwrap(), text, "{sent}");
        }
    }

    #[test]
    fn a_reply_that_ends_early_counts_as_a_broken_connection() {
        let whole = br#"{"r":{"count":1,"zone":[{"id":"a b","flag":true}]}}"#;
        for length in 1..whole.len() {
            let reply = RawReply { status: 200, content_type: None, body: whole[..length].to_vec() };
            assert!(open("listZones", Effect::Read, &reply).unwrap_err().is_transient(), "{length}");
            assert!(open("createZone", Effect::Write, &reply).unwrap_err().is_outcome_unknown(), "{length}");
        }
    }

    #[test]
    fn the_text_of_an_error_has_no_escape_sequence() {
        let body = br#"{"r":{"errorcode":431,"errortext":"a\u001b[2J\u009bb\r"}}"#.to_vec();
        let error = open("listZones", Effect::Read, &RawReply { status: 431, content_type: None, body });
        assert_eq!(error.unwrap_err().text(), Some(r"a\u{1b}[2J\u{9b}b\r"));
    }

    #[test]
    fn half_of_a_surrogate_pair_is_read_and_a_bare_quote_is_not() {
        let text = opened(b"a\\\xed\xa0\xbd\\\xed\xb8\x80z").unwrap();
        assert!(text.starts_with('a') && text.ends_with('z'), "{text}");
        assert!(matches!(opened(br#"a " b"#), Err(Error::Decode { .. })));
    }
}
