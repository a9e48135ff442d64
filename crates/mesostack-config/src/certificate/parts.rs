//! The fields of certificates and private keys that decide whether HAProxy loads them.

use base64::{Engine, prelude::BASE64_STANDARD};
use jiff::Timestamp;
use pem::Pem;
use pkcs1::RsaPrivateKeyRef;
use pkcs8::{
    PrivateKeyInfoRef,
    der::{AnyRef, Decode},
};
use remote::Identity;
use sec1::EcPrivateKey;
use x509_parser::{
    asn1_rs::{Any, FromBer, FromDer, Tag},
    certificate::X509Certificate,
    public_key::RSAPublicKey,
};

const RSA: &str = "1.2.840.113549.1.1.1";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const ELLIPTIC_CURVE: &str = "1.2.840.10045.2.1";
const ED25519: &str = "1.3.101.112";
const DSA: &str = "1.2.840.10040.4.1";
/// Signatures that OpenSSL refuses at security level 2, the default of Debian and Ubuntu.
const WEAK_SIGNATURES: [(&str, &str); 3] =
    [("1.2.840.113549.1.1.4", "MD5"), ("1.2.840.113549.1.1.5", "SHA-1"), ("1.2.840.10045.4.1", "SHA-1")];
/// The smallest keys at that level, in bits. OpenSSL rounds the strength of RSA, so a few bits less than 2048 pass.
const MIN_RSA_BITS: usize = 1968;
const MIN_CURVE_BITS: usize = 224;

/// A public key.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PublicKey {
    /// Object identifier of the algorithm.
    algorithm: String,
    /// The modulus for RSA, the coordinate x for a curve, or else the whole key. `None` if it is not known.
    number: Option<Vec<u8>>,
}

impl PublicKey {
    /// Makes a key of its encoding in a certificate.
    fn new(algorithm: &str, encoded: &[u8]) -> Option<Self> {
        let number = match (algorithm, encoded) {
            (RSA | RSA_PSS, _) => without_zeros(RSAPublicKey::from_der(encoded).ok()?.1.modulus),
            // The other form of a point has x alone.
            (ELLIPTIC_CURVE, [4 | 6 | 7, point @ ..]) => &point[..point.len() / 2],
            (ELLIPTIC_CURVE, [_, x @ ..]) => x,
            _ => encoded,
        };
        Some(Self { algorithm: algorithm.to_owned(), number: Some(number.to_vec()) })
    }

    /// Returns the public part of a private key in the format of PKCS#1, SEC 1 or PKCS#8.
    pub(super) fn of_private_key(block: &Pem) -> Option<Self> {
        let (algorithm, key) = match block.tag() {
            "RSA PRIVATE KEY" => (RSA.to_owned(), block.contents()),
            "EC PRIVATE KEY" => (ELLIPTIC_CURVE.to_owned(), block.contents()),
            "DSA PRIVATE KEY" => (DSA.to_owned(), block.contents()),
            _ => {
                let (info, _) = PrivateKeyInfoRef::from_der_partial(block.contents()).ok()?;
                (info.algorithm.oid.to_string(), info.private_key.as_bytes())
            }
        };
        let number = match algorithm.as_str() {
            RSA | RSA_PSS => {
                Some(RsaPrivateKeyRef::from_der_partial(key).ok()?.0.modulus.as_bytes().to_vec())
            }
            ELLIPTIC_CURVE => {
                // `sec1` reads no key whose curve lacks a name, so only a key that is no DER counts as damaged.
                AnyRef::from_der_partial(key).ok()?;
                let stored = EcPrivateKey::from_der_partial(key).ok().and_then(|(key, _)| key.public_key);
                let point = stored.map(<[u8]>::to_vec).or_else(|| computed_public_key(block));
                point.and_then(|point| Self::new(ELLIPTIC_CURVE, &point)?.number)
            }
            ED25519 => computed_public_key(block),
            _ => None,
        };
        Some(Self { algorithm, number })
    }

    /// Returns true if this key is of the other's kind, and nothing else is known of it.
    pub(super) fn may_be(&self, other: &Self) -> bool {
        self.number.is_none() && self.algorithm == other.algorithm
    }
}

/// A certificate of X.509.
#[derive(Debug)]
pub(super) struct Certificate<'a> {
    pub(super) block: &'a Pem,
    pub(super) key: PublicKey,
    fields: X509Certificate<'a>,
}

impl<'a> Certificate<'a> {
    /// Parses a block. Returns `None` if it is damaged.
    pub(super) fn parse(block: &'a Pem) -> Option<Self> {
        let (_, fields) = X509Certificate::from_der(block.contents()).ok()?;
        let key = fields.public_key();
        let key = PublicKey::new(&key.algorithm.oid().to_id_string(), &key.subject_public_key.data)?;
        Some(Self { block, key, fields })
    }

    pub(super) fn is_issued_by(&self, other: &Self) -> bool {
        self.fields.issuer().as_raw() == other.fields.subject().as_raw()
    }

    /// Describes a key or a signature that OpenSSL refuses. It ignores a certificate's signature of itself.
    pub(super) fn weakness(&self) -> Option<String> {
        let size = self.key.number.as_ref().map_or(0, Vec::len) * 8;
        match self.key.algorithm.as_str() {
            RSA | RSA_PSS if size < MIN_RSA_BITS => {
                Some(format!("has an RSA key of {size} bits instead of 2048"))
            }
            ELLIPTIC_CURVE if size < MIN_CURVE_BITS => {
                Some(format!("has a curve of {size} bits instead of 256"))
            }
            _ if self.is_issued_by(self) => None,
            _ => {
                let signature = self.fields.signature_algorithm.oid().to_id_string();
                let weak = WEAK_SIGNATURES.iter().find(|(identifier, _)| *identifier == signature);
                weak.map(|(_, name)| format!("is signed with {name}"))
            }
        }
    }

    /// Says why clients refuse the certificate at this time.
    pub(super) fn invalid_at(&self, now: Timestamp) -> Option<String> {
        let shown = |time: Timestamp| time.strftime("%Y-%m-%d %H:%M UTC").to_string();
        let validity = self.fields.validity();
        let end = Timestamp::from_second(validity.not_after.timestamp()).ok();
        if let Some(end) = end.filter(|end| *end < now) {
            return Some(format!("expired on {}: clients refuse it until you renew it", shown(end)));
        }
        let start =
            Timestamp::from_second(validity.not_before.timestamp()).ok().filter(|start| *start > now)?;
        Some(format!("is valid from {}: clients refuse it until then", shown(start)))
    }
}

/// Names the format of a binary file with certificates or keys, and the command that converts it to PEM.
pub(super) fn binary_format(bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    if bytes.starts_with(&[0xfe, 0xed, 0xfe, 0xed]) {
        let command = "keytool -importkeystore -srckeystore FILE -destkeystore new.p12 && openssl pkcs12 -nodes \
                       -in new.p12 -out new.pem";
        return Some(("a key store of Java", command));
    }
    let (_, whole) = Any::from_ber(bytes).ok().filter(|(_, whole)| whole.tag() == Tag::Sequence)?;
    let (_, first) = Any::from_ber(whole.data).ok()?;
    Some(match (first.tag(), first.data) {
        (Tag::Integer, [3]) => ("PKCS#12 (.pfx, .p12)", "openssl pkcs12 -nodes -in FILE -out new.pem"),
        (Tag::Integer, _) => ("a key in DER format", "openssl pkey -inform DER -in FILE -out new.key"),
        (Tag::Oid, _) => ("PKCS#7 (.p7b)", "openssl pkcs7 -inform DER -print_certs -in FILE -out new.pem"),
        _ => ("in DER format", "openssl x509 -inform DER -in FILE -out new.pem"),
    })
}

/// Computes the public key of a private key that lacks it, as those of Java and Ed25519 do.
fn computed_public_key(block: &Pem) -> Option<Vec<u8>> {
    let line = Identity::from_openssh_or_pem(&pem::encode(block).into()).ok()?.public_openssh();
    let encoded = BASE64_STANDARD.decode(line.split(' ').nth(1)?).ok()?;
    // SSH writes each field after its length, and the key last.
    let mut rest = encoded.as_slice();
    let mut field = None;
    while let Some((length, after)) = rest.split_first_chunk() {
        let (value, after) = after.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        rest = after;
        field = Some(value.to_vec());
    }
    field
}

fn without_zeros(number: &[u8]) -> &[u8] {
    &number[number.iter().take_while(|byte| **byte == 0).count()..]
}
