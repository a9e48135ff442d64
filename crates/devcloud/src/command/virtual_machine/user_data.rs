//! User-data: base64 encoding and maximum length.

use std::collections::BTreeMap;

use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde_json::{Value, json};
use uuid::Uuid;

use super::appended_user_data;
use crate::command::registered_user_data::with_values_inserted;
use crate::command::response_fields::ResponseFields;
use crate::command::{Call, View};
use crate::error::ApiError;

/// Response fields of a machine's user-data.
pub(super) const USER_DATA: ResponseFields = ResponseFields::of(&[&["virtualmachineid", "userdata"]]);

/// Base64 decoder that accepts missing padding.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Maximum length of user-data in a GET request.
pub(crate) const GET_LIMIT: usize = 4096;

/// Normalizes user-data to base64 with padding. Accepts data that a client URL-encoded twice.
pub(in crate::command) fn parse(text: &str, limit: usize) -> Result<Option<String>, ApiError> {
    if text.is_empty() {
        return Ok(None);
    }
    let text = if text.contains('%') {
        percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
    } else {
        text.to_owned()
    };
    if text.len() > limit {
        return Err(ApiError::invalid(format!("User data has exceeded configurable max length: {limit}")));
    }
    let decoded = BASE64.decode(&text).map_err(|_| ApiError::invalid("User data is not base64 encoded."))?;
    Ok(Some(base64::engine::general_purpose::STANDARD.encode(decoded)))
}

/// User-data that a call requests, and its origin.
#[derive(Debug, Default)]
pub(super) struct RequestedUserData {
    /// User-data in base64.
    pub(super) data: Option<String>,
    pub(super) registered: Option<Uuid>,
    /// Values of the variables.
    pub(super) values: BTreeMap<String, String>,
}

/// Returns the user-data from `userdata`, from `userdataid` with `userdatadetails`, or from the template.
pub(super) fn requested_user_data(
    call: &Call<'_>,
    linked: Option<&(Uuid, String)>,
) -> Result<RequestedUserData, ApiError> {
    let arguments = call.arguments;
    let values: BTreeMap<String, String> = arguments
        .map("userdatadetails")
        .iter()
        .flatten()
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    let text = arguments.text("userdata").filter(|text| !text.is_empty());
    let own = arguments.id("userdataid");
    if let Some((_, policy)) = linked
        && policy == "DENYOVERRIDE"
        && (text.is_some() || own.is_some())
    {
        return Err(ApiError::invalid(
            "The template's user-data can't be overridden: leave userdata and userdataid out",
        ));
    }
    let appends_to = linked
        .filter(|(_, policy)| policy == "APPEND" && (text.is_some() || own.is_some()))
        .and_then(|(id, _)| call.model.user_data.get(*id));
    let with_linked = |data: Option<String>| match (appends_to, data) {
        (Some(linked), Some(data)) => appended_user_data::join(&linked.data, &data).map(Some),
        (_, data) => Ok(data),
    };
    match (text, own) {
        (Some(_), Some(_)) => Err(ApiError::invalid(
            "Both userdata and userdataid inputs are not allowed, please provide only one",
        )),
        (Some(text), None) => {
            let data = parse(text, call.settings.config.user_data_limit)?;
            Ok(RequestedUserData { data: with_linked(data)?, registered: None, values })
        }
        (None, registered) => {
            let registered = registered.or_else(|| linked.map(|(linked, _)| *linked));
            let data = match registered {
                Some(id) => with_values_inserted(call, id, &values)?,
                None => None,
            };
            Ok(RequestedUserData { data: with_linked(data)?, registered, values })
        }
    }
}

pub(super) fn get(call: &Call<'_>) -> Result<Value, ApiError> {
    let View { model, .. } = call.view();
    let id = call.arguments.required_id("virtualmachineid")?;
    let not_found = || ApiError::invalid("unable to find a virtual machine with that id");
    let machine = model.virtual_machines.get(id).ok_or_else(not_found)?;
    call.check_may_use(machine.account)?;
    let mut answer = json!({ "virtualmachineid": id });
    if let Some(user_data) = &machine.user_data {
        answer["userdata"] = json!(user_data);
    }
    Ok(json!({ "virtualmachineuserdata": answer }))
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn user_data_is_base64_of_limited_length() {
        assert_eq!(parse("aGVsbG8=", 100).expect("fine").as_deref(), Some("aGVsbG8="));
        assert_eq!(parse("aGVsbG8", 100).expect("fine").as_deref(), Some("aGVsbG8="));
        assert_eq!(parse("aGVsbG8%3D", 100).expect("fine").as_deref(), Some("aGVsbG8="));
        assert_eq!(parse("", 100).expect("fine"), None);
        assert_eq!(parse("no base64!", 100).expect_err("refused").text, "User data is not base64 encoded.");
        let long = "aaaa".repeat(26);
        assert_eq!(
            parse(&long, 100).expect_err("refused").text,
            "User data has exceeded configurable max length: 100"
        );
        assert!(parse(&long, 104).is_ok());
    }
}
