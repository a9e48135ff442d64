//! SSH key pairs. The private half of a generated key is returned once and never stored.

use base64::Engine;
use md5::{Digest, Md5};
use pem::{EncodeConfig, LineEnding, Pem};
use pkcs8::PrivateKeyInfoRef;
use russh::keys::ssh_key;
use russh::keys::{PrivateKey, PublicKey};
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Value, json};

use super::call::{View, merge_objects};
use super::response_fields::ResponseFields;
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::error::ApiError;
use crate::model::KeyPair;

pub(super) const COMMANDS: &[Command] = &[
    Command::change_with_key(
        "createSSHKeyPair",
        "Creates a key pair and returns its private key once",
        &[
            Parameter::text("name").required(),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        create,
    )
    .with_response(&NEW_KEY_PAIR),
    Command::change(
        "registerSSHKeyPair",
        "Registers the public key of an existing key pair",
        &[
            Parameter::text("name").required(),
            Parameter::text("publickey").required().length(5120),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        register,
    )
    .with_response(&KEY_PAIR),
    Command::list(
        "listSSHKeyPairs",
        "Lists key pairs",
        &[Parameter::id("id", Entity::KeyPair), Parameter::text("name"), Parameter::text("fingerprint")],
        list,
    )
    .with_response(&KEY_PAIR)
    .with_common_parameters(CommonParameters::AccountOrProject),
    Command::change(
        "deleteSSHKeyPair",
        "Deletes a key pair; machines keep its public key",
        &[
            Parameter::text("name").required(),
            Parameter::text("account"),
            Parameter::id("domainid", Entity::Domain),
            Parameter::project(),
        ],
        delete,
    ),
];

/// Response fields of a listed key pair. Unlike other resources it has no `domainpath`.
const KEY_PAIR: ResponseFields = ResponseFields::of(&[KEY_PAIR_FIELDS]);

const NEW_KEY_PAIR: ResponseFields = ResponseFields::of(&[KEY_PAIR_FIELDS, &["privatekey"]]);

const KEY_PAIR_FIELDS: &[&str] =
    &["account", "domainid", "domain", "project", "projectid", "id", "name", "fingerprint", "hasannotations"];

/// Newly generated key pair.
pub(crate) struct GeneratedKey {
    public_key: String,
    fingerprint: String,
    private_pem: SecretString,
}

impl std::fmt::Debug for GeneratedKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Generated").field("fingerprint", &self.fingerprint).finish_non_exhaustive()
    }
}

impl GeneratedKey {
    /// Generates an RSA key of 2048 bits, as CloudStack does. It can take seconds, so it must not run on a thread of
    /// the async runtime.
    pub(crate) fn rsa() -> Result<Self, ApiError> {
        let failed = |what: &dyn std::fmt::Display| {
            ApiError::internal(format!("Could not create SSH key pair: {what}"))
        };
        let pair = ssh_key::private::RsaKeypair::random(&mut rand::rng(), 2048);
        let key = PrivateKey::from(pair.map_err(|error| failed(&error))?);
        let pkcs8 = russh::keys::pkcs8::encode_pkcs8(&key).map_err(|error| failed(&error))?;
        let private_pem =
            SecretString::from(pkcs1_pem(&pkcs8).ok_or_else(|| failed(&"its encoding is not PKCS#8"))?);
        let (public_key, fingerprint) = describe(key.public_key()).map_err(|error| failed(&error))?;
        Ok(Self { public_key, fingerprint, private_pem })
    }
}

/// Extracts the PKCS#1 key from a PKCS#8 key, because CloudStack returns PKCS#1.
fn pkcs1_pem(pkcs8: &[u8]) -> Option<String> {
    let info = PrivateKeyInfoRef::try_from(pkcs8).ok()?;
    let pkcs1 = Pem::new("RSA PRIVATE KEY", info.private_key.as_bytes());
    Some(pem::encode_config(&pkcs1, EncodeConfig::new().set_line_ending(LineEnding::LF)))
}

/// Returns the key in OpenSSH format without its comment, and its MD5 fingerprint.
fn describe(key: &PublicKey) -> Result<(String, String), ssh_key::Error> {
    let mut bare = key.clone();
    bare.set_comment("");
    let digest = Md5::digest(key.to_bytes()?);
    let fingerprint: Vec<String> = digest.iter().map(|byte| hex::encode([*byte])).collect();
    Ok((bare.to_openssh()?.trim().to_owned(), fingerprint.join(":")))
}

fn create(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let account = call.owner()?;
    let name = call.arguments.required_text("name")?.to_owned();
    if call.model.key_pairs.iter().any(|pair| pair.account == account && pair.name == name) {
        return Err(ApiError::invalid(format!("A key pair with name '{name}' already exists.")));
    }
    let key = call.generated_key.take().ok_or_else(|| ApiError::internal("Could not create SSH key pair"))?;
    let pair = KeyPair {
        number: call.model.next_number(),
        id: call.model.next_id(),
        account,
        name,
        public_key: key.public_key,
        fingerprint: key.fingerprint,
    };
    let view =
        merge_objects([view(call.view(), &pair), json!({ "privatekey": key.private_pem.expose_secret() })]);
    call.model.key_pairs.insert(pair);
    Ok(json!({ "keypair": view }))
}

fn register(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let account = call.owner()?;
    let name = call.arguments.required_text("name")?.to_owned();
    let (public_key, fingerprint) = parse(call.arguments.required_text("publickey")?)
        .ok_or_else(|| ApiError::invalid("Public key is invalid"))?;
    let mine = || call.model.key_pairs.iter().filter(|pair| pair.account == account);
    if mine().any(|pair| pair.name == name) {
        return Err(ApiError::invalid(format!(
            "A key pair with name '{name}' already exists for this account."
        )));
    }
    if mine().any(|pair| pair.public_key == public_key) {
        return Err(ApiError::invalid(format!(
            "A key pair with key '{public_key}' already exists for this account."
        )));
    }
    let pair = KeyPair {
        number: call.model.next_number(),
        id: call.model.next_id(),
        account,
        name,
        public_key,
        fingerprint,
    };
    let view = view(call.view(), &pair);
    call.model.key_pairs.insert(pair);
    Ok(json!({ "keypair": view }))
}

/// Parses a public key in OpenSSH format, either plain or in base64.
fn parse(text: &str) -> Option<(String, String)> {
    let line = if text.trim_start().starts_with("ssh-") || text.trim_start().starts_with("ecdsa-") {
        text.trim().to_owned()
    } else {
        let decoded = base64::engine::general_purpose::STANDARD.decode(text.trim()).ok()?;
        String::from_utf8(decoded).ok()?.trim().to_owned()
    };
    let key = PublicKey::from_openssh(&line).ok()?;
    let name = line.split(' ').next()?;
    let taken = [
        "ssh-rsa",
        "ssh-dss",
        "ssh-ed25519",
        "ecdsa-sha2-nistp256",
        "ecdsa-sha2-nistp384",
        "ecdsa-sha2-nistp521",
    ];
    if !taken.contains(&name) {
        return None;
    }
    describe(&key).ok()
}

// Newest first, like the server.
fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let found = call.model.key_pairs.iter().rev().filter(|pair| {
        scope.includes(pair.account)
            && call.id_matches(pair.id)
            && call.name_matches(&pair.name)
            && call.keyword_matches(&[&pair.name])
            && call.arguments.text("fingerprint").is_none_or(|wanted| wanted == pair.fingerprint)
    });
    Listing::of("sshkeypair", call.arguments, found, |pair| view(call.view(), pair))
}

fn delete(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let account = call.owner()?;
    let name = call.arguments.required_text("name")?;
    let named = |pair: &&KeyPair| pair.account == account && pair.name == name;
    let found = call.model.key_pairs.iter().find(named).map(|pair| pair.id);
    let Some(id) = found else {
        let owner = call.model.accounts.get(account).map(|account| account.name.as_str()).unwrap_or_default();
        let text = format!(
            "A key pair with name '{name}' does not exist for account {owner} in specified domain id"
        );
        return Err(ApiError::invalid(text).with_resource(call.catalogue().domain_id, "domainId"));
    };
    call.model.key_pairs.remove(id);
    Ok(json!({ "success": true }))
}

fn view(view: View<'_>, pair: &KeyPair) -> Value {
    let mut seen = merge_objects([
        json!({ "id": pair.id, "name": pair.name, "fingerprint": pair.fingerprint, "hasannotations": false }),
        view.ownership(pair.account),
    ]);
    if let Some(seen) = seen.as_object_mut() {
        seen.remove("domainpath");
    }
    seen
}
