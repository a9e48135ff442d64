//! Envelopes: the single top-level key around every answer and error, as JSON or XML.

use serde_json::{Value, json};

use super::{Reply, xml};
use crate::error::ApiError;

/// Maximum length of a description that is sent as a header, in characters. The body has all of it.
const DESCRIPTION_LIMIT: usize = 1000;

/// Format of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Json,
    /// XML, with the CloudStack release of the server.
    Xml(&'static str),
}

impl Form {
    /// Selects JSON if the `response` parameter says so in any case, else XML, like the real server.
    pub(super) fn of(response: Option<&str>, release: &'static str) -> Self {
        match response {
            Some(response) if response.eq_ignore_ascii_case("json") => Self::Json,
            _ => Self::Xml(release),
        }
    }
}

fn reply(form: Form, status: u16, key: &str, inner: &Value, description: Option<&str>) -> Reply {
    let (content_type, body) = match form {
        // `Display` is compiled with serde_json, and so is optimised in every build. The generic `to_vec` is not.
        Form::Json => ("application/json;charset=utf-8", format!("{{{}:{inner}}}", json!(key)).into_bytes()),
        Form::Xml(release) => {
            let version = (status == 200).then_some(release);
            ("text/xml;charset=utf-8", xml::document(key, inner, version).into_bytes())
        }
    };
    let mut headers = vec![
        ("X-Content-Type-Options", "nosniff".to_owned()),
        ("X-XSS-Protection", "1;mode=block".to_owned()),
        ("content-security-policy", "default-src=none".to_owned()),
    ];
    if let Some(description) = description {
        let printable = |character: char| if matches!(character, ' '..='~') { character } else { ' ' };
        // A text may repeat a value as long as a form may be. Clients reject headers of that length.
        let text = description.chars().take(DESCRIPTION_LIMIT).map(printable).collect();
        headers.push(("X-Description", text));
    }
    Reply { status, content_type, headers, body }
}

pub(super) fn answer(form: Form, key: &str, inner: Value) -> Reply {
    reply(form, 200, key, &inner, None)
}

pub(super) fn error(form: Form, key: &str, error: &ApiError, root_admin: bool) -> Reply {
    let text = error.text_for(root_admin);
    let ids: Vec<Value> =
        error.ids.iter().map(|(id, description)| json!({ "uuid": id, "description": description })).collect();
    let mut inner = json!({ "uuidList": ids, "errorcode": error.code, "errortext": text });
    if let Some(cs_code) = error.cs_code {
        inner["cserrorcode"] = json!(cs_code);
    }
    // Authentication errors have no description.
    reply(form, error.code, key, &inner, error.cs_code.map(|_| text))
}

/// Returns a plain text without an envelope, whatever its content type says.
pub(super) fn plain_text(form: Form, status: u16, text: &str) -> Reply {
    Reply { body: text.as_bytes().to_vec(), ..reply(form, status, "", &Value::Null, None) }
}

/// Returns an HTML page, as the server around the API sends it.
pub(super) fn html_page(status: u16, reason: &str) -> Reply {
    let body = format!("<html><body><h1>{status}</h1><pre>{reason}</pre></body></html>\n");
    Reply { status, content_type: "text/html;charset=utf-8", headers: Vec::new(), body: body.into_bytes() }
}
