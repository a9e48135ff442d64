//! Writes API keys as a profile to cloudmonkey's configuration, which other tools read too.

use std::{io::ErrorKind, path::Path};

use mesostack_config::write_whole;
use secrecy::{ExposeSecret, SecretString};

use crate::cli::terminal::report::{ErrorContext, UserError};

/// Settings that cloudmonkey writes into a new configuration.
const CLOUDMONKEY_SETTINGS: &str = "asyncblock   = true\ntimeout      = 1800\noutput       = json\nverifycert   = true\n\
                                    autocomplete = true\n";

/// An API address with its keys.
#[derive(Debug)]
pub(in crate::cli) struct Profile<'a> {
    pub(in crate::cli) name: &'a str,
    pub(in crate::cli) url: &'a str,
    pub(in crate::cli) api_key: &'a SecretString,
    pub(in crate::cli) secret_key: &'a SecretString,
}

impl Profile<'_> {
    /// Writes the profile to a configuration file, completely or not at all. Other parts of the file stay the same. Only its
    /// owner can read the file.
    pub(in crate::cli) fn save(&self, config: &Path) -> miette::Result<()> {
        if self.name.is_empty() || self.name.contains(['[', ']', '\n', '\r']) {
            let message = format!("`{}` is not a valid profile name", self.name);
            return Err(UserError::new(message, "choose a name without brackets and line breaks").into());
        }
        let failure = || format!("could not write {}", config.display());
        let before = match mesostack_config::read_text(config) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            read => read.context(format!("could not read {}", config.display()))?,
        };
        let folder = config.parent().unwrap_or(Path::new("."));
        std::fs::create_dir_all(folder).context(failure())?;
        write_whole(config, self.merged(&before).expose_secret(), 0o600).context(failure())
    }

    /// Returns the configuration with the profile's section at the end. An older section of the profile is removed.
    fn merged(&self, before: &str) -> SecretString {
        let heading = format!("[{}]", self.name);
        let mut kept = String::new();
        let mut ours = false;
        for line in before.lines() {
            if line.trim_start().starts_with('[') {
                ours = line.trim() == heading;
            }
            if !ours {
                kept.push_str(line);
                kept.push('\n');
            }
        }
        // Without settings of its own, cloudmonkey does not wait for jobs, and gives up at once.
        if kept.trim().is_empty() || kept.trim_start().starts_with('[') && !kept.contains("[core]") {
            kept.insert_str(0, &format!("{CLOUDMONKEY_SETTINGS}profile      = {}\n\n", self.name));
        }
        let kept = kept.trim_end();
        let gap = if kept.is_empty() { "" } else { "\n\n" };
        format!(
            "{kept}{gap}{heading}\nurl       = {}\napikey    = {}\nsecretkey = {}\n",
            self.url,
            self.api_key.expose_secret(),
            self.secret_key.expose_secret(),
        )
        .into()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn save(config: &Path, name: &str, key: &str) -> miette::Result<()> {
        let api_key = SecretString::from(key);
        let secret_key = SecretString::from("secret");
        Profile { name, url: "http://127.0.0.1:8880/client/api", api_key: &api_key, secret_key: &secret_key }
            .save(config)
    }

    #[test]
    fn saving_a_profile_keeps_the_other_ones() {
        let folder = tempfile::tempdir().unwrap();
        let config = folder.path().join(".cmk/config");
        save(&config, "one", "first").unwrap();
        let own = "prompt = >\n[mine]\nurl = https://cloud/client/api\napikey = x\n";
        std::fs::write(&config, format!("{own}\n[one]\nurl = old\napikey = old\n\n[last]\nurl = u\n"))
            .unwrap();
        save(&config, "one", "second").unwrap();
        let text = std::fs::read_to_string(&config).unwrap();
        assert_eq!(
            text,
            format!(
                "{own}\n[last]\nurl = u\n\n[one]\nurl       = http://127.0.0.1:8880/client/api\napikey    = second\nsecretkey = secret\n"
            )
        );
        assert_eq!(std::fs::metadata(&config).unwrap().permissions().mode() & 0o777, 0o600);
        save(&config, "one", "second").unwrap();
        assert_eq!(std::fs::read_to_string(&config).unwrap(), text, "writing it again changes nothing");
    }

    #[test]
    fn cloudmonkey_waits_for_jobs_with_a_new_configuration() {
        let folder = tempfile::tempdir().unwrap();
        let config = folder.path().join("config");
        for _ in 0..2 {
            save(&config, "lab", "key").unwrap();
            let text = std::fs::read_to_string(&config).unwrap();
            assert!(text.starts_with("asyncblock   = true\ntimeout      = 1800\n"), "{text}");
            assert_eq!(text.matches("asyncblock").count(), 1, "{text}");
            assert!(text.contains("\nprofile      = lab\n\n[lab]\n"), "{text}");
        }
    }

    #[test]
    fn invalid_profile_names_are_rejected() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["", "a]b", "a\nb"] {
            assert!(save(&folder.path().join("config"), name, "k").is_err(), "{name:?}");
        }
    }
}
