//! The keys of `[ingress]` for an ACME authority.

use url::Url;

use super::{logs::is_host, mistake::Mistake, section::Section};

/// An ACME authority, from which the masters order certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Acme {
    /// URL of the authority's directory.
    pub directory: String,
    /// Address to which the authority may send mail.
    pub mail: String,
}

impl Acme {
    pub(super) fn read(keys: &mut Section<'_, '_>) -> Option<Self> {
        let mut text = |key, other, is_valid: fn(&str) -> bool, example: &str| {
            let (given, has_other) = (keys.optional_text(key), keys.contains(other));
            let problem = match &given {
                None if has_other => keys.missing_key(&format!("`ingress.{other}` needs `ingress.{key}`")),
                Some(text) if !is_valid(&text.value) => {
                    Mistake::new(text.span.clone(), format!("`ingress.{key}` has another form"))
                }
                _ => return given.map(|text| text.value),
            };
            keys.found.add_problem(problem.help(format!("write a line such as {key} = \"{example}\"")));
            None
        };
        let directory = text(
            "acme_directory",
            "acme_mail",
            is_directory,
            "https://acme-v02.api.letsencrypt.org/directory",
        );
        let mail = text("acme_mail", "acme_directory", is_mail, "team@example.org");
        Some(Self { directory: directory?, mail: mail? })
    }
}

fn is_directory(text: &str) -> bool {
    let is_plain =
        text.starts_with("https://") && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'@');
    is_plain && Url::parse(text).is_ok()
}

/// Returns true for a plain address. lego names a folder and a file after it.
fn is_mail(text: &str) -> bool {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c))
    };
    text.len() <= 200 && text.split_once('@').is_some_and(|(name, host)| is_name(name) && is_host(host))
}
