//! `/files/…`: gives access to the sandboxes only.

use std::collections::HashMap;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use super::Agent;
use super::endpoints::Shared;
use crate::reply;

type Parameters = Query<HashMap<String, String>>;

/// The largest part of a file in one reply of `/files/read`.
const MAX_PART: u64 = 64 << 10;

/// A refusal: its status and reason.
type Refused = (StatusCode, String);

/// Lists a directory.
pub(super) async fn browse(State(agent): Shared, Query(parameters): Parameters) -> Response {
    let listed = requested_path(&agent, &parameters).and_then(|path| {
        let entries = std::fs::read_dir(&path).map_err(|_| missing())?;
        let mut names: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        names.sort();
        Ok(names.iter().filter_map(|name| describe(name)).collect::<Vec<_>>())
    });
    shown(&parameters, listed.map(Value::from))
}

/// Reads a part of a file. With the offset -1, or none, the reply has the file's length.
pub(super) async fn read(State(agent): Shared, Query(parameters): Parameters) -> Response {
    let number = |name: &str| match parameters.get(name) {
        None => Ok(-1),
        Some(text) => text.parse::<i64>().map_err(|_| {
            let reason = format!("Failed to parse {name}: Failed to convert '{text}' to number");
            (StatusCode::BAD_REQUEST, reason)
        }),
    };
    let part = requested_path(&agent, &parameters)
        .and_then(|path| Ok((path, number("offset")?, number("length")?)))
        .and_then(|(path, offset, length)| part(&path, offset, length).map_err(|_| missing()));
    let (head, body) = match part {
        Ok(part) => reply::json(&parameters, &part).into_parts(),
        Err((status, reason)) => return reply::refused(status, reason),
    };
    // The real agent copies the file's bytes into the text, also those that are not UTF-8.
    let text = axum::body::to_bytes(body, usize::MAX).await.unwrap_or_default();
    let bytes: Vec<u8> =
        String::from_utf8_lossy(&text).chars().filter_map(|c| u8::try_from(c).ok()).collect();
    Response::from_parts(head, bytes.into())
}

/// Sends a whole file.
pub(super) async fn download(State(agent): Shared, Query(parameters): Parameters) -> Response {
    let path = match requested_path(&agent, &parameters) {
        Ok(path) => path,
        Err((status, reason)) => return reply::refused(status, reason),
    };
    let name = path.file_name().unwrap_or_default().to_string_lossy().replace('"', "");
    match tokio::fs::read(&path).await {
        Ok(content) => {
            let disposition = format!("attachment; filename=\"{name}\"");
            let headers =
                [(CONTENT_TYPE, "application/octet-stream".to_owned()), (CONTENT_DISPOSITION, disposition)];
            (headers, content).into_response()
        }
        Err(_) => reply::not_found(),
    }
}

fn shown(parameters: &HashMap<String, String>, found: Result<Value, Refused>) -> Response {
    match found {
        Ok(found) => reply::json(parameters, &found),
        Err((status, reason)) => reply::refused(status, reason),
    }
}

fn missing() -> Refused {
    (StatusCode::NOT_FOUND, reply::NOT_FOUND.to_owned())
}

/// Resolves the parameter `path`. It must lead into a sandbox after links and `..` are resolved.
fn requested_path(agent: &Agent, parameters: &HashMap<String, String>) -> Result<PathBuf, Refused> {
    let path = parameters
        .get("path")
        .filter(|path| !path.is_empty())
        .ok_or_else(|| (StatusCode::BAD_REQUEST, "Expecting 'path=value' in query.\n".to_owned()))?;
    // The real agent also serves each sandbox under `/frameworks/ID/executors/ID/runs/latest`.
    let path = match (path.strip_prefix("/frameworks/"), agent.identity().id()) {
        (Some(rest), Some(id)) => agent.launcher.directory(id).join("frameworks").join(rest),
        _ => PathBuf::from(path),
    };
    let path = std::fs::canonicalize(path).map_err(|_| missing())?;
    if agent.tasks().contains(&path) { Ok(path) } else { Err(missing()) }
}

fn describe(path: &Path) -> Option<Value> {
    let metadata = std::fs::symlink_metadata(path).ok()?;
    let kind = if metadata.is_dir() { 'd' } else { '-' };
    let bits =
        (0..9).map(|bit| if metadata.mode() & (0o400 >> bit) == 0 { '-' } else { ['r', 'w', 'x'][bit % 3] });
    let owner = |id: u32| if id == 0 { "root".to_owned() } else { id.to_string() };
    Some(json!({
        "path": path, "size": metadata.size(), "nlink": metadata.nlink(), "mtime": metadata.mtime(),
        "mode": std::iter::once(kind).chain(bits).collect::<String>(),
        "uid": owner(metadata.uid()), "gid": owner(metadata.gid()),
    }))
}

/// Returns the reply for a part of a file, with one character for each byte.
fn part(path: &Path, offset: i64, length: i64) -> std::io::Result<Value> {
    let mut file = std::fs::File::open(path)?;
    let size = file.metadata()?.len();
    let Ok(offset) = u64::try_from(offset) else {
        return Ok(json!({ "data": "", "offset": size }));
    };
    file.seek(SeekFrom::Start(offset))?;
    let length = u64::try_from(length).unwrap_or(MAX_PART).min(MAX_PART);
    let mut data = Vec::new();
    file.take(length).read_to_end(&mut data)?;
    Ok(json!({ "data": data.into_iter().map(char::from).collect::<String>(), "offset": offset }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_in_parts_and_its_length_asked_for() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("stdout");
        std::fs::write(&path, "one\ntwo\n").unwrap();
        for (offset, length, data, at) in
            [(-1, -1, "", 8), (0, 3, "one", 0), (4, -1, "two\n", 4), (8, 10, "", 8), (99, 10, "", 99)]
        {
            assert_eq!(part(&path, offset, length).unwrap(), json!({ "data": data, "offset": at }));
        }
        let described = describe(&path).unwrap();
        assert_eq!((described["size"].as_u64(), described["mode"].as_str().unwrap().len()), (Some(8), 10));
    }
}
