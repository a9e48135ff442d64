//! Reads the public SSH keys of a person, and refuses those that the nodes' sshd would not admit.

use base64::{Engine, prelude::BASE64_STANDARD};
use remote::PublicKey;
use rustls::crypto::{SupportedKxGroup, ring::kx_group};

/// Number of characters of the shortest key, which is an Ed25519 key.
const MIN_LENGTH: usize = 68;
/// Largest number of lines of a wrapped key.
const MAX_PARTS: usize = 50;
const DAMAGED: &str = "is no public key such as `ssh-ed25519 AAAA…`: a part is missing or changed; copy the whole line of the .pub file again";

/// Parses the contents of a `.pub` file with one or more keys. An error continues a sentence about the text.
///
/// # Errors
/// The text has anything else than keys that nodes admit, and comments.
pub fn parse(text: &str) -> Result<Vec<PublicKey>, String> {
    let lines = text.lines().map(|line| line.split_whitespace().take_while(|word| !word.starts_with('#')));
    let lines =
        (1..).zip(lines.map(Vec::from_iter)).filter(|(_, words)| !words.is_empty()).collect::<Vec<_>>();
    if let Some(reason) = public_key_format_problem(text) {
        return Err(reason.to_owned());
    }
    let mut keys = Vec::new();
    for (number, words) in &lines {
        let place = if lines.len() > 1 { format!("in line {number} ") } else { String::new() };
        keys.extend(parse_line(words).map_err(|reason| place + reason)?);
    }
    Ok(keys)
}

/// Says why a text as a whole is no list of public keys. The reason continues a sentence about the text.
pub fn public_key_format_problem(text: &str) -> Option<&'static str> {
    let words =
        text.lines().flat_map(|line| line.split_whitespace().take_while(|word| !word.starts_with('#')));
    format_problem(text, &words.collect::<Vec<_>>())
}

fn format_problem(text: &str, words: &[&str]) -> Option<&'static str> {
    Some(if text.contains("PRIVATE KEY") || text.contains("PuTTY-User-Key-File") {
        "is a private key; name the file that ends with .pub, and share no private key"
    } else if text.contains("BEGIN SSH2 PUBLIC KEY") {
        "is not in OpenSSH's format; `ssh-keygen -i -f FILE` converts the key"
    } else if text.contains("PUBLIC KEY-----") {
        "is in PEM format; `ssh-keygen -i -m PKCS8 -f FILE` converts the key"
    } else if (0..words.len()).any(|at| begins_with_wrapped_key(text, &words[at..])) {
        "has a line break or a space within a key, as mail programs add them; join the parts to one line"
    } else {
        return words.is_empty().then_some("is empty");
    })
}

fn begins_with_wrapped_key(text: &str, words: &[&str]) -> bool {
    let [kind, first, ..] = words else { return false };
    let is_key = |parts: usize| parse_key(kind, &words[1..=parts].concat()).is_ok();
    first.starts_with("AAAA")
        && if is_key(1) {
            text.lines().any(|line| line.trim() == *kind)
        } else {
            (2..words.len().min(MAX_PARTS)).any(is_key)
        }
}

/// Parses a line. A line has several keys if a shell or a form has joined the lines of a file.
fn parse_line(words: &[&str]) -> Result<Vec<PublicKey>, &'static str> {
    let is_data = |at: &usize| words[*at].starts_with("AAAA") && (*at == 1 || words[*at].len() >= MIN_LENGTH);
    let is_option = |word: &str| {
        word.contains("=\"") || word.starts_with("no-") || ["restrict", "verify-required"].contains(&word)
    };
    let mut keys = Vec::new();
    for at in (1..words.len()).filter(is_data) {
        let mut before = words[..at - 1].iter().flat_map(|word| word.split(','));
        if before.clone().any(|word| word.trim_start_matches('@').eq_ignore_ascii_case("cert-authority")) {
            return Err(
                "is the key of a certificate authority (`cert-authority`), and nodes admit no certificates; list each person's own key",
            );
        }
        if before.any(|word| keys.is_empty() || is_option(&word.to_lowercase())) {
            return Err(
                "has options or other words before a key, which nodes would not get; write the key without options",
            );
        }
        keys.push(parse_key(words[at - 1], words[at])?);
    }
    let no_key = "is no public key such as `ssh-ed25519 AAAA…`; write each key with its type and its comment in one line";
    if keys.is_empty() { Err(no_key) } else { Ok(keys) }
}

fn parse_key(kind: &str, data: &str) -> Result<PublicKey, &'static str> {
    // OpenSSH accepts the names of RSA's signatures for the key too.
    let kind = if ["rsa-sha2-256", "rsa-sha2-512"].contains(&kind) { "ssh-rsa" } else { kind };
    let bytes = BASE64_STANDARD.decode(data).map_err(|_| DAMAGED)?;
    // The modulus of an RSA key, or the point of an ECDSA key.
    let number = || field(&bytes, 2).ok_or(DAMAGED);
    let is_valid = match kind {
        _ if kind.contains("-cert-v0") => {
            return Err(
                "is an SSH certificate, and nodes admit no certificates; use the .pub file without `-cert` in its name",
            );
        }
        "ssh-dss" => {
            return Err("is a DSA key, which nodes refuse; `ssh-keygen -t ed25519` makes another key");
        }
        "ssh-rsa" if !(1024..=16384).contains(&bits(number()?)) => {
            return Err(
                "is an RSA key outside of 1024 to 16384 bits, which nodes refuse; `ssh-keygen -t ed25519` makes another key",
            );
        }
        "ssh-rsa" | "ssh-ed25519" | "sk-ssh-ed25519@openssh.com" => true,
        "ecdsa-sha2-nistp256" | "sk-ecdsa-sha2-nistp256@openssh.com" => {
            is_on_curve(kx_group::SECP256R1, number()?)
        }
        "ecdsa-sha2-nistp384" => is_on_curve(kx_group::SECP384R1, number()?),
        // rustls lacks this curve, so only the mark of an uncompressed point is checked.
        "ecdsa-sha2-nistp521" => number()?.starts_with(&[4]),
        _ => {
            return Err(
                "has a type of key that nodes do not know; a line begins with a type such as `ssh-ed25519`",
            );
        }
    };
    // The parser overlooks some wrong lengths of fields, and would return another key.
    let line = format!("{kind} {data}");
    line.parse::<PublicKey>().ok().filter(|key| is_valid && key.to_string() == line).ok_or(DAMAGED)
}

/// Returns a field of a key in SSH's binary format, in which each field follows its length.
fn field(bytes: &[u8], index: usize) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (first, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    if index == 0 { Some(first) } else { field(rest, index - 1) }
}

fn bits(number: &[u8]) -> usize {
    number.first().map_or(0, |first| number.len() * 8 - first.leading_zeros() as usize)
}

/// Checks a point with a key exchange, which refuses all points that are not on the curve.
fn is_on_curve(curve: &dyn SupportedKxGroup, point: &[u8]) -> bool {
    curve.start_and_complete(point).is_ok()
}
