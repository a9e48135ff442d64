//! Warnings about logins that a proxy will probably refuse. Any text can be a password, so none of these is an error.
//!
//! A warning continues a sentence about the login, and quotes no part of it.

use std::sync::LazyLock;

use percent_encoding::percent_decode_str;
use regex_lite::Regex;

/// A variable of a shell, of Windows or of a template, or a manual's placeholder.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\$\{.+\}|\$\(.+\)|\{\{.+\}\}|^(?:\$[A-Z_][A-Z0-9_]*|\$[a-z_]+|\$env:\w+|%\w{3,}%|<[\w -]+>|PASSWORD|\*+)$")
        .expect("a valid pattern")
});

/// Checks the login in the proxy's address.
pub(super) fn of_address(url: &str) -> Option<&'static str> {
    let (_, rest) = url.split_once("://")?;
    let (login, _) = rest.rsplit_once('@')?;
    let (user, password) = login.split_once(':')?;
    let decoded = percent_decode_str(password).decode_utf8_lossy();
    // A program that encodes a password encodes these characters too.
    let seems_unencoded = password.contains(['@', '/', '#', '?', ' ']) && !password.contains("%25");
    let is_changed = decoded != password && (seems_unencoded || decoded.contains(char::is_control));
    of_parts(user, password).or(is_changed.then_some(
        "has a `%` that is read as the code of another character; if the password has a `%`, write `%25`",
    ))
}

/// Checks the login of a file. `host` is the proxy's.
pub(super) fn of_file(user: &str, password: &str, host: &str) -> Option<&'static str> {
    if password.starts_with("//") || password.to_ascii_lowercase().contains(&format!("@{host}:")) {
        Some("has the form of an address; write only USER:PASSWORD into the file")
    } else if user.contains('=') {
        Some("begins with a name and `=`; write only USER:PASSWORD into the file")
    } else if user.contains('"') || user.starts_with('\'') || is_quoted(password) {
        Some("has quotation marks, which are sent to the proxy; write only USER:PASSWORD into the file")
    } else if user.ends_with(' ') || password.starts_with(' ') {
        Some("has a space beside the colon, which is sent to the proxy; remove that space")
    } else if ["%40", "%5C", "%5c"].iter().any(|code| user.contains(code)) {
        Some("has a code with `%`, which is not decoded in a file; write the character itself")
    } else {
        of_parts(user, password)
    }
}

fn is_quoted(text: &str) -> bool {
    ['"', '\''].into_iter().any(|mark| text.starts_with(mark) && text.ends_with(mark))
}

fn of_parts(user: &str, password: &str) -> Option<&'static str> {
    if PLACEHOLDER.is_match(user) || PLACEHOLDER.is_match(password) {
        Some(
            "seems to have a variable or a placeholder, which is not expanded; write the login itself into the file of `network.proxy_login`",
        )
    } else if user.is_empty() || password.is_empty() {
        Some("has an empty user or password; write both, or remove the login")
    } else {
        None
    }
}
