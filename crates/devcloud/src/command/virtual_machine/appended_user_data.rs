//! The joining of a template's user-data and a machine's, for the policy `APPEND`, as in CloudStack's `CloudInitUserDataProvider`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::error::ApiError;

const BOUNDARY: &str = "devcloud-appended-user-data";
const MIME: &str = "multipart/mixed";
/// The beginning of the header line of each kind of user-data, with its content type.
const KINDS: [(&str, &str); 5] = [
    ("#cloud-config", "text/cloud-config"),
    ("#!", "text/x-shellscript"),
    ("#cloud-boothook", "text/cloud-boothook"),
    ("#include", "text/x-include-url"),
    ("Content-Type:", MIME),
];

/// Joins user-data of the same kind into one text, and other user-data into a MIME message. All three are in base64.
pub(super) fn join(linked: &str, own: &str) -> Result<String, ApiError> {
    let linked = decode(linked)?;
    let own = decode(own)?;
    let linked_type = content_type(&linked)?.ok_or_else(|| {
        failure("Failed to detect the user data format type as it does not contain a header")
    })?;
    let joined = match content_type(&own)? {
        None => format!("{linked}\n\n{own}"),
        Some(own_type) if own_type == linked_type && own_type != MIME => {
            format!("{linked}\n\n{}", own.split_once('\n').map_or(own.as_str(), |(_, rest)| rest))
        }
        Some(own_type) => format!(
            "MIME-Version: 1.0\r\nContent-Type: {MIME}; boundary=\"{BOUNDARY}\"\r\n\r\n{}{}--{BOUNDARY}--\r\n",
            part(&linked, linked_type),
            part(&own, own_type)
        ),
    };
    Ok(STANDARD.encode(joined))
}

fn decode(data: &str) -> Result<String, ApiError> {
    let bytes = STANDARD.decode(data).map_err(|_| failure("User data is not base64 encoded."))?;
    if bytes.starts_with(&[0x1f, 0x8b]) {
        return Err(failure("Gzipped user data can not be used together with other user data formats"));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the content type that the text's header line names, or `None` for a text without such a line.
fn content_type(text: &str) -> Result<Option<&'static str>, ApiError> {
    let is_header =
        |line: &&str| line.starts_with('#') && !line.starts_with("##") || line.starts_with("Content-Type:");
    let Some(header) = text.lines().find(is_header) else { return Ok(None) };
    match KINDS.into_iter().find(|(start, _)| header.starts_with(start)) {
        Some((_, content_type)) => Ok(Some(content_type)),
        None => Err(failure("Cannot recognise the user data format type from the header line")),
    }
}

fn part(text: &str, content_type: &str) -> String {
    if content_type == MIME {
        return format!("--{BOUNDARY}\r\n{text}\r\n");
    }
    let encoded = STANDARD.encode(text);
    format!(
        "--{BOUNDARY}\r\nContent-Type: {content_type}\r\nContent-Transfer-Encoding: base64\r\n\r\n{encoded}\r\n"
    )
}

fn failure(reason: &str) -> ApiError {
    ApiError::internal(format!(
        "Error attempting to merge user data as a multipart user data. Reason: {reason}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = "#cloud-config\na: 1";

    fn joined(linked: &str, own: &[u8]) -> Result<String, ApiError> {
        decode(&join(&STANDARD.encode(linked), &STANDARD.encode(own))?)
    }

    #[test]
    fn two_cloud_configs_become_one_text() {
        for own in ["#cloud-config\nb: 2", "b: 2"] {
            assert_eq!(joined(CONFIG, own.as_bytes()).expect("a text"), "#cloud-config\na: 1\n\nb: 2");
        }
    }

    #[test]
    fn a_script_and_a_cloud_config_stay_separate_parts() {
        let message = joined("#!/bin/sh\ntrue", CONFIG.as_bytes()).expect("a message");
        let parts = Vec::from_iter(message.split(&format!("--{BOUNDARY}")));
        assert_eq!(parts.len(), 4, "{message}");
        assert!(parts[1].contains("text/x-shellscript"), "{message}");
        assert!(parts[2].contains("text/cloud-config") && parts[2].contains(&STANDARD.encode(CONFIG)));
    }

    #[test]
    fn compressed_and_unknown_user_data_is_refused() {
        assert!(joined(CONFIG, &[0x1f, 0x8b, 8]).expect_err("gzip").text.contains("Gzipped"));
        assert!(joined(CONFIG, b"# a comment").expect_err("unknown").text.contains("Cannot recognise"));
        assert!(joined("a: 1", b"b: 2").expect_err("no header").text.contains("not contain a header"));
    }
}
