//! API keys in users' files. They go to a profile of cloudmonkey if the user wants that, and nowhere else.

use secrecy::SecretString;

use super::{
    evaluation::Record,
    proposal::{ApiKeys, Proposal},
    syntax::Place,
    variables::Environment,
};

const KEYS: [&str; 2] = ["api_key", "secret_key"];

/// Takes the API keys of a builder or a provider. Keys that the environment has too need no other place.
pub(super) fn take_keys(record: &Record, environment: Environment<'_>, proposal: &mut Proposal) {
    hide_keys(record, proposal);
    let keys = KEYS.map(|name| record.setting(&[name]));
    let texts = keys.map(|setting| setting.and_then(|setting| setting.text()));
    if let ([Some(setting), _], [Some(api_key), Some(secret_key)]) = (keys, texts) {
        keep_keys(&api_key, &secret_key, &setting.place, environment, proposal);
    }
}

/// Remembers the API keys of a builder or a provider as texts that must not appear anywhere.
pub(super) fn hide_keys(record: &Record, proposal: &mut Proposal) {
    for secret in KEYS.iter().filter_map(|name| record.text(&[name])) {
        proposal.hide(&secret);
    }
}

/// Keeps API keys, and says where they belong.
pub(super) fn keep_keys(
    api_key: &str,
    secret_key: &str,
    place: &Place,
    environment: Environment<'_>,
    proposal: &mut Proposal,
) {
    proposal.hide(api_key);
    proposal.hide(secret_key);
    if environment("CLOUDSTACK_API_KEY").as_deref() == Some(api_key) || proposal.api_keys.is_some() {
        return;
    }
    let text = "API keys are not copied: --write-profile NAME writes them to ~/.cmk/config; or set CLOUDSTACK_API_KEY and \
                CLOUDSTACK_SECRET_KEY";
    proposal.remark_missing("cloud.profile", place, text);
    proposal.api_keys =
        Some(ApiKeys { api_key: SecretString::from(api_key), secret_key: SecretString::from(secret_key) });
}
