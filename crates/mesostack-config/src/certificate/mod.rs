//! A certificate of the user's with its private key, checked as HAProxy checks it when it starts.
//!
//! HAProxy takes the first certificate and the first key of its file. A file that it loads stays as it is, so that the
//! nodes' copies do not change. Others are put in order, if their parts fit.

mod copies;
mod parts;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    path::{Path, PathBuf},
};

use jiff::Timestamp;
use pem::{EncodeConfig, LineEnding, Pem};
use secrecy::{ExposeSecret, SecretString};

pub use self::copies::CertificateCopies;
use self::parts::{Certificate, PublicKey};
use super::text_file;

/// The largest file with certificates or a key, in bytes.
const MAX_FILE_SIZE: u64 = 64 * 1024;
const CERTIFICATE: &str = "security.certificate";
const PRIVATE_KEY: &str = "security.private_key";

/// The key of mesostack.toml that names an unusable file, and the reason.
type Unusable = (&'static str, String);

/// A certificate of the user's, with its private key.
#[derive(Clone)]
pub struct GivenCertificate {
    certificate: PathBuf,
    private_key: Option<PathBuf>,
    /// Certificates and key in one text. Empty until [`load`](Self::load).
    contents: SecretString,
    /// The file that does not exist on this computer, until a master's copy takes its place.
    missing: Option<PathBuf>,
}

impl PartialEq for GivenCertificate {
    fn eq(&self, other: &Self) -> bool {
        self.certificate == other.certificate
            && self.private_key == other.private_key
            && self.contents.expose_secret() == other.contents.expose_secret()
    }
}

impl Eq for GivenCertificate {}

impl fmt::Debug for GivenCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.certificate.display())
    }
}

impl GivenCertificate {
    pub(super) fn new(certificate: PathBuf, private_key: Option<PathBuf>) -> Self {
        Self { certificate, private_key, contents: String::new().into(), missing: None }
    }

    /// Returns the certificates and the key as HAProxy reads them.
    pub fn contents(&self) -> &SecretString {
        &self.contents
    }

    /// Returns true if the files were read, even if HAProxy cannot load them.
    pub(super) fn is_read(&self) -> bool {
        !self.contents.expose_secret().is_empty()
    }

    /// Reads and checks the files. Returns warnings.
    pub(super) fn load(&mut self) -> Result<Vec<String>, Unusable> {
        let PemFile { mut text, mut blocks } =
            read_pem(&self.certificate).map_err(|reason| (CERTIFICATE, reason))?;
        if let Some(path) = &self.private_key {
            let key_file = read_pem(path).map_err(|reason| (PRIVATE_KEY, reason))?;
            text.push_str(&key_file.text);
            blocks.extend(key_file.blocks);
        }
        let is_cut = without_comments(&text).matches("-----BEGIN ").count() > blocks.len();
        let is_tidy =
            text.lines().all(is_tidy_line) && !has_gap_in_block(&text) && !has_block_in_block(&text);
        self.contents = text.into();
        let certificates = self.certificates(&blocks)?;
        let keys = blocks.iter().filter(|block| block.tag().ends_with("PRIVATE KEY")).collect::<Vec<_>>();
        let Pair { certificate: own, key, mut warnings } = self.find_pair(&certificates, &keys)?;
        let chain = chain_of(own, &certificates);
        let name = self.certificate.display();
        if is_cut {
            warnings
                .push(format!("a block of {name} or of its key has no end, so the chain can be incomplete"));
        }
        for (position, certificate) in chain.iter().enumerate() {
            let which = match position {
                0 => format!("the certificate in {name}"),
                _ => format!("an authority's certificate in {name}"),
            };
            if let Some(weakness) = certificate.weakness() {
                return Err((
                    CERTIFICATE,
                    format!("{which} {weakness}, which HAProxy refuses; get a new one"),
                ));
            }
            warnings.extend(certificate.invalid_at(Timestamp::now()).map(|dates| format!("{which} {dates}")));
        }
        if !is_tidy || own != 0 || key != 0 {
            let ordered = chain.iter().map(|certificate| certificate.block).chain([keys[key]]);
            let unix = EncodeConfig::new().set_line_ending(LineEnding::LF);
            self.contents = ordered.map(|block| pem::encode_config(block, unix)).collect::<String>().into();
        }
        Ok(warnings)
    }

    /// Parses the blocks that are certificates. There is at least one.
    fn certificates<'a>(&self, blocks: &'a [Pem]) -> Result<Vec<Certificate<'a>>, Unusable> {
        let name = self.certificate.display();
        let certificates = blocks.iter().filter(|block| block.tag().ends_with("CERTIFICATE"));
        let certificates = certificates.map(Certificate::parse).collect::<Option<Vec<_>>>();
        let has = |tag: &str| blocks.iter().any(|block| block.tag().contains(tag));
        let reason = match certificates {
            Some(certificates) if !certificates.is_empty() => return Ok(certificates),
            None => "has a damaged certificate; copy the file again".to_owned(),
            Some(_) if has("REQUEST") => {
                "is a request for a certificate; name the authority's answer".to_owned()
            }
            Some(_) if has("PKCS7") => {
                format!("is PKCS#7; convert it: openssl pkcs7 -print_certs -in {name} -out new.pem")
            }
            Some(_) => "contains no certificate in PEM format".to_owned(),
        };
        Err((CERTIFICATE, format!("{name} {reason}")))
    }

    /// Finds the first certificate that has its key.
    fn find_pair(&self, certificates: &[Certificate<'_>], keys: &[&Pem]) -> Result<Pair, Unusable> {
        let public_keys = keys.iter().map(|key| PublicKey::of_private_key(key)).collect::<Vec<_>>();
        let certificate_file = self.certificate.display();
        let find = |fits: fn(&PublicKey, &PublicKey) -> bool| {
            certificates.iter().enumerate().find_map(|(own, certificate)| {
                let fits = |key: &Option<_>| key.as_ref().is_some_and(|key| fits(key, &certificate.key));
                Some((own, public_keys.iter().position(fits)?))
            })
        };
        if let Some((own, key)) = find(PublicKey::eq) {
            return Ok(Pair { certificate: own, key, warnings: Vec::new() });
        }
        if let Some((own, key)) = find(PublicKey::may_be) {
            let warning = format!(
                "mesostack cannot compare this kind of key with {certificate_file}; HAProxy does not start if they differ"
            );
            return Ok(Pair { certificate: own, key, warnings: vec![warning] });
        }
        let setting = if self.private_key.is_some() { PRIVATE_KEY } else { CERTIFICATE };
        let path = self.private_key.as_ref().unwrap_or(&self.certificate).display();
        let reason = match (keys.first(), public_keys.first()) {
            (None, _) if self.private_key.is_none() => {
                "contains no private key; name its file as `private_key`".to_owned()
            }
            (None, _) => "contains no private key in PEM format".to_owned(),
            (Some(key), _) if key.tag().starts_with("OPENSSH") => format!(
                "has a key in OpenSSH's format, which HAProxy cannot read; name the certificate's key, or convert \
                 this one: ssh-keygen -p -m PKCS8 -f {path}"
            ),
            (_, Some(None)) => "has a damaged private key; copy the file again".to_owned(),
            _ => format!(
                "has a private key that belongs to no certificate in {certificate_file}; name the key with which \
                 the certificate was requested"
            ),
        };
        Err((setting, format!("{path} {reason}")))
    }
}

/// The positions of a certificate and of its key.
struct Pair {
    certificate: usize,
    key: usize,
    warnings: Vec<String>,
}

struct PemFile {
    text: String,
    blocks: Vec<Pem>,
}

/// Reads a file in PEM format.
fn read_pem(path: &Path) -> Result<PemFile, String> {
    let name = path.display();
    let bytes = user_files::read_bytes(path, MAX_FILE_SIZE)
        .map_err(|error| format!("cannot read {name}: {error}"))?;
    let text = text_file::decode_unencrypted(&bytes).map_err(|error| match parts::binary_format(&bytes) {
        Some((format, command)) => {
            format!("{name} is {format}, not PEM; convert it: {}", command.replace("FILE", &name.to_string()))
        }
        None => format!("cannot read {name}: {error}"),
    })?;
    let text = text_file::for_nodes(&text);
    let lines = without_comments(&text);
    if lines.contains("BEGIN ENCRYPTED") || lines.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(format!(
            "the private key in {name} has a passphrase, which HAProxy could not ask for; remove it: openssl pkey -in \
             {name} -out new.key"
        ));
    }
    let blocks = pem::parse_many(&lines).ok();
    match blocks.filter(|blocks| !blocks.is_empty() || !lines.contains("-----BEGIN ")) {
        Some(blocks) => Ok(PemFile { text, blocks }),
        None => Err(format!("{name} has a block that is damaged or has no end; copy the file again")),
    }
}

/// Removes comments, empty lines and indentation.
fn without_comments(text: &str) -> String {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns true if a block starts before the end of another.
fn has_block_in_block(text: &str) -> bool {
    without_comments(text).split("-----END ").any(|part| part.matches("-----BEGIN ").count() > 1)
}

/// Returns false for a line with the start or the end of a block that OpenSSL does not recognize.
fn is_tidy_line(line: &str) -> bool {
    let marks = line.matches("-----BEGIN ").count() + line.matches("-----END ").count();
    let is_alone = line.starts_with("-----") && line.trim_end().ends_with("-----");
    marks == 0 || marks == 1 && is_alone || line.starts_with('#')
}

/// Returns true if a block has an empty line, which OpenSSL takes for the end of headers.
fn has_gap_in_block(text: &str) -> bool {
    let mut blocks = text.split("-----BEGIN ").skip(1).filter_map(|rest| rest.split_once("-----END "));
    blocks.any(|(block, _)| block.lines().any(|line| line.trim().is_empty()))
}

/// Sorts certificates: the one at `own` first, then each one's issuer, then all others.
fn chain_of<'a, 'b>(own: usize, certificates: &'a [Certificate<'b>]) -> Vec<&'a Certificate<'b>> {
    let mut others = certificates.iter().collect::<Vec<_>>();
    let mut chain = vec![others.remove(own)];
    while let Some(issuer) = others.iter().position(|other| chain[chain.len() - 1].is_issued_by(other)) {
        chain.push(others.remove(issuer));
    }
    chain.extend(others);
    chain
}
