//! The fields of OpenPGP keys and signatures of version 4 (RFC 4880). No signature is verified: apt does that in
//! the build machine.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use jiff::Timestamp;
use sha1::{Digest as _, Sha1};

/// The last eight bytes of a fingerprint. A signature names its key by them.
pub(super) type KeyId = [u8; 8];

/// A primary key or a subkey.
#[derive(Clone, Debug)]
pub(super) struct Key {
    pub(super) is_primary: bool,
    /// Upper-case hexadecimal digits.
    pub(super) fingerprint: String,
    pub(super) id: KeyId,
    pub(super) expires: Option<Timestamp>,
    pub(super) is_revoked: bool,
}

#[derive(Default)]
struct Signature {
    kind: u8,
    created: u32,
    issuer: KeyId,
    /// Seconds from the creation of the signed key to its expiry. Zero means never.
    key_lifetime: u32,
}

const SIGNATURE: u8 = 2;
const PRIMARY_KEY: u8 = 6;
const SUBKEY: u8 = 14;

/// Reads the keys of a file, each primary key before its subkeys. Returns `None` if the file has no keys of version 4.
pub(super) fn keys(file: &[u8]) -> Option<Vec<Key>> {
    let mut keys = Vec::new();
    let mut primary = KeyId::default();
    let mut created = 0;
    let mut newest = 0;
    for (tag, body) in packets(&without_armor(file)?)? {
        if tag == PRIMARY_KEY || tag == SUBKEY {
            created = number(body.strip_prefix(&[4])?.get(..4)?);
            newest = 0;
            let length = u16::try_from(body.len()).ok()?.to_be_bytes();
            let digest = Sha1::digest([&[0x99][..], &length[..], body].concat());
            let is_primary = tag == PRIMARY_KEY;
            let id = *digest.last_chunk()?;
            primary = if is_primary { id } else { primary };
            let fingerprint = hex::encode_upper(digest);
            keys.push(Key { is_primary, fingerprint, id, expires: None, is_revoked: false });
        } else if tag == SIGNATURE
            && let Some(own) = signature(body).filter(|signature| signature.issuer == primary)
        {
            let key = keys.last_mut()?;
            match own.kind {
                0x20 | 0x28 => key.is_revoked = true,
                // An owner extends a key by signing it again, so the newest signature counts.
                0x10..=0x13 | 0x18 | 0x1f if own.created >= newest => {
                    let end = Timestamp::from_second(i64::from(created) + i64::from(own.key_lifetime)).ok();
                    key.expires = if own.key_lifetime > 0 { end } else { None };
                    newest = own.created;
                }
                _ => {}
            }
        }
    }
    keys.first()?.is_primary.then_some(keys)
}

/// Lists the keys that made the signatures of a signed text or of a signature's file.
pub(super) fn issuers(file: &[u8]) -> Option<Vec<KeyId>> {
    let bytes = without_armor(file)?;
    let signatures = packets(&bytes)?.into_iter().filter(|(tag, _)| *tag == SIGNATURE);
    signatures.map(|(_, body)| Some(signature(body)?.issuer)).collect()
}

fn signature(body: &[u8]) -> Option<Signature> {
    let [4, kind, _, _, rest @ ..] = body else { return None };
    let mut found = Signature { kind: *kind, ..Signature::default() };
    let mut rest = rest;
    // A signature has two lists of subpackets.
    for _ in 0..2 {
        let size = number(rest.split_off(..2)?) as usize;
        let mut list = rest.split_off(..size)?;
        while !list.is_empty() {
            let size = length(&mut list)?;
            let (kind, value) = list.split_off(..size)?.split_first()?;
            match kind & 0x7f {
                2 => found.created = number(value),
                9 => found.key_lifetime = number(value),
                16 | 33 => found.issuer = *value.last_chunk()?,
                _ => {}
            }
        }
    }
    Some(found)
}

/// Splits bytes into packets with their tags.
fn packets(mut rest: &[u8]) -> Option<Vec<(u8, &[u8])>> {
    let mut found = Vec::new();
    while let Some(&first) = rest.split_off_first() {
        let (tag, size) = match first >> 6 {
            3 => (first & 0x3f, length(&mut rest)?),
            2 => ((first >> 2) & 0xf, number(rest.split_off(..1 << (first & 3))?) as usize),
            _ => return None,
        };
        found.push((tag, rest.split_off(..size)?));
    }
    (!found.is_empty()).then_some(found)
}

/// Reads a length of one, two or five bytes.
fn length(rest: &mut &[u8]) -> Option<usize> {
    Some(match usize::from(*rest.split_off_first()?) {
        first @ ..192 => first,
        255 => number(rest.split_off(..4)?) as usize,
        first => ((first - 192) << 8) + usize::from(*rest.split_off_first()?) + 192,
    })
}

fn number(bytes: &[u8]) -> u32 {
    bytes.iter().fold(0, |sum, byte| (sum << 8) | u32::from(*byte))
}

/// Decodes the blocks of keys or signatures in a text. Returns a binary file as it is.
fn without_armor(file: &[u8]) -> Option<Vec<u8>> {
    if *file.first()? >= 0x80 {
        return Some(file.to_vec());
    }
    let mut bytes = Vec::new();
    let mut block = None::<String>;
    for line in String::from_utf8_lossy(file).lines().map(str::trim) {
        match (line, &mut block) {
            ("-----BEGIN PGP PUBLIC KEY BLOCK-----" | "-----BEGIN PGP SIGNATURE-----", _) => {
                block = Some(String::new());
            }
            (_, Some(_)) if line.starts_with("-----END") => {
                bytes.extend(STANDARD.decode(block.take()?).ok()?)
            }
            // The other lines are headers and a checksum.
            (_, Some(text)) if !line.contains(':') && !line.starts_with('=') => text.push_str(line),
            _ => {}
        }
    }
    Some(bytes)
}
