//! Keys from the files of other CloudStack tools: cloudmonkey's profiles, and Python's `cloudstack.ini`.

use std::path::{Path, PathBuf};

use super::connection::{Connection, SettingNames, checked_keys, parse_bool, parse_endpoint};
use super::error::Error;
use super::ini_file::{Dialect, IniFile, read_text};

/// Names of the settings in a profile of cloudmonkey.
const CMK: SettingNames =
    SettingNames { endpoint: "url", api_key: "apikey", secret_key: "secretkey", verify_tls: "verifycert" };

/// Names of the settings in a `cloudstack.ini`.
const CS: SettingNames =
    SettingNames { endpoint: "endpoint", api_key: "key", secret_key: "secret", verify_tls: "verify" };

/// Returns the path of cloudmonkey's profiles: `.cmk/config` in the home directory, or `.cloudmonkey/config` if only that one
/// of version 5 exists.
#[must_use]
pub fn cmk_default_path() -> Option<PathBuf> {
    let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty())?;
    let [current, old] = [".cmk", ".cloudmonkey"].map(|folder| home.join(folder).join("config"));
    Some(if !current.exists() && old.exists() { old } else { current })
}

/// Reads a cloudmonkey profile: its `url`, `apikey` and `secretkey`, and `verifycert` (`verifysslcert` in version 5) from the
/// profile or from the general settings. Without a name, it reads the profile that `profile` in the general settings names.
/// They are in `[core]`, or above the first heading as cloudmonkey 6 writes them.
///
/// # Errors
/// - [`Error::Unreadable`] when the file cannot be read
/// - [`Error::Syntax`] when a line is neither a section, a setting nor a comment
/// - [`Error::NoSection`] when the profile does not exist
/// - [`Error::Missing`] and [`Error::PasswordOnly`] when the profile has no keys
/// - [`Error::Key`] when a key contains a character that no key has
/// - [`Error::Endpoint`] when the URL is invalid
pub fn cmk_profile(path: &Path, name: Option<&str>) -> Result<Connection, Error> {
    cmk_profile_in(&read_text(path)?, &path.display().to_string(), name)
}

/// Reads a cloudmonkey profile from the text of the file; `place` names the file in errors.
///
/// # Errors
/// The same as [`cmk_profile`], without [`Error::Unreadable`].
pub fn cmk_profile_in(text: &str, place: &str, name: Option<&str>) -> Result<Connection, Error> {
    const GENERAL: [&str; 3] = ["core", "", "DEFAULT"];
    let file = IniFile::parse(text, place, Dialect::Cloudmonkey)?;
    let general = |name: &str| GENERAL.into_iter().find_map(|section| file.get(section, name));
    // Headings of cloudmonkey 5 that are no profiles.
    let profiles = || file.names().filter(|name| !matches!(*name, "core" | "ui"));
    let name = match name {
        Some(name) => name.to_owned(),
        None => general("profile").map(|name| name.to_string()).ok_or_else(|| Error::NoDefaultProfile {
            place: place.to_owned(),
            known: profiles().map(str::to_owned).collect(),
        })?,
    };
    if GENERAL.contains(&name.as_str()) || !file.contains(&name) {
        let known = profiles().map(str::to_owned).collect();
        return Err(Error::NoSection { place: place.to_owned(), what: "profile", name, known });
    }
    let place = format!("profile \"{name}\" in {place}");
    let setting = |setting: &str| file.get(&name, setting);
    let (Some(api_key), Some(secret_key)) = (setting(CMK.api_key), setting(CMK.secret_key)) else {
        if setting("password").is_some() {
            return Err(Error::PasswordOnly { place, what: "`apikey` and `secretkey`" });
        }
        let missing = if setting(CMK.api_key).is_none() { CMK.api_key } else { CMK.secret_key };
        return Err(Error::Missing { place, what: format!("`{missing}`") });
    };
    let verify = ["verifycert", "verifysslcert"];
    let own = verify.into_iter().find_map(setting);
    let verify = own.or_else(|| verify.into_iter().find_map(general));
    Ok(Connection {
        endpoint: parse_endpoint(setting(CMK.endpoint).as_deref().map(String::as_str), &place, CMK.endpoint)?,
        credentials: checked_keys(&api_key, &secret_key, &place, CMK)?,
        verify_tls: verify.and_then(|verify| parse_bool(&verify)),
        ca_file: None,
        source: place,
        names: CMK,
    })
}

/// Reads a section of a `cloudstack.ini` as Python's `cs` does: `endpoint`, `key`, `secret`, `verify` (true, false or a file of
/// certificate authorities) and `dangerous_no_tls_verify`. Without a name, it reads the section `cloudstack`.
///
/// The file can have all that Python's configparser reads: `:` for `=`, values in several lines, a section `DEFAULT`, and
/// `%(name)s` for the value of another setting.
///
/// # Errors
/// - [`Error::Unreadable`] when the file cannot be read
/// - [`Error::Syntax`] when a line is neither a section, a setting nor a comment
/// - [`Error::NoSection`] when the section does not exist
/// - [`Error::Missing`] when the section has no keys
/// - [`Error::Key`] when a key contains a character that no key has
/// - [`Error::Endpoint`] when the URL is invalid
pub fn ini(path: &Path, section: Option<&str>) -> Result<Connection, Error> {
    ini_in(&read_text(path)?, &path.display().to_string(), section)
}

/// Reads a section from the text of a `cloudstack.ini`; `place` names the file in errors.
///
/// # Errors
/// The same as [`ini`], without [`Error::Unreadable`].
pub fn ini_in(text: &str, place: &str, section: Option<&str>) -> Result<Connection, Error> {
    let name = section.unwrap_or("cloudstack");
    let file = IniFile::parse(text, place, Dialect::Python)?;
    if !file.contains(name) {
        return Err(Error::NoSection {
            place: place.to_owned(),
            what: "section",
            name: name.to_owned(),
            known: file.names().map(str::to_owned).collect(),
        });
    }
    let place = format!("section \"{name}\" in {place}");
    let setting = |setting: &str| file.get(name, setting);
    let key = |what: &str| {
        setting(what).ok_or_else(|| Error::Missing { place: place.clone(), what: format!("`{what}`") })
    };
    let verify = setting(CS.verify_tls);
    let is_file = |verify: &&str| parse_bool(verify).is_none();
    let verify = verify.as_deref().map(String::as_str);
    let unchecked = setting("dangerous_no_tls_verify").and_then(|unchecked| parse_bool(&unchecked));
    Ok(Connection {
        credentials: checked_keys(&key(CS.api_key)?, &key(CS.secret_key)?, &place, CS)?,
        endpoint: parse_endpoint(setting(CS.endpoint).as_deref().map(String::as_str), &place, CS.endpoint)?,
        verify_tls: if unchecked == Some(true) { Some(false) } else { verify.and_then(parse_bool) },
        ca_file: verify.filter(is_file).map(PathBuf::from),
        source: place,
        names: CS,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use secrecy::ExposeSecret;

    use super::*;

    const CMK: &str = "\
[core]
prompt     = 🐱
verifycert = false
profile    = devcloud

[devcloud]
url       = http://127.0.0.1:8880/client/api
username  =
apikey    = key-of-devcloud==
secretkey = \"secret=of;devcloud\"

[strict]
url        = https://cloud.example/client/api
apikey     = k
secretkey  = s
verifycert = true

[old]
url      = https://old.example/client/api
username = admin
password = hunter2
";

    #[test]
    fn the_profile_core_names_is_the_default() {
        let found = cmk_profile_in(CMK, "config", None).unwrap();
        assert_eq!(found.endpoint.unwrap().as_str(), "http://127.0.0.1:8880/client/api");
        assert_eq!(found.credentials.api_key.expose_secret(), "key-of-devcloud==");
        assert_eq!(found.credentials.secret_key.expose_secret(), "secret=of;devcloud");
        assert_eq!(found.verify_tls, Some(false));
    }

    #[test]
    fn general_settings_may_stand_above_the_first_heading() {
        let text = "prompt       = 🐱\nverifycert   = false\nprofile      = lab\n\n[localcloud]\napikey    = \n\n\
                    [lab]\nurl       = https://cloud.example.org:8443/client/api\napikey    = k\nsecretkey = s\n";
        let found = cmk_profile_in(text, "config", None).unwrap();
        assert_eq!(found.endpoint.unwrap().as_str(), "https://cloud.example.org:8443/client/api");
        assert_eq!(found.verify_tls, Some(false));
        assert!(matches!(cmk_profile_in(text, "config", Some("")), Err(Error::NoSection { .. })));
    }

    #[test]
    fn a_profile_s_own_verifycert_wins() {
        assert_eq!(cmk_profile_in(CMK, "config", Some("strict")).unwrap().verify_tls, Some(true));
    }

    #[test]
    fn an_unknown_profile_error_lists_the_known_ones() {
        let error = cmk_profile_in(CMK, "config", Some("devclod")).unwrap_err();
        assert_eq!(error.to_string(), "config has no profile \"devclod\"; it has devcloud, strict, old");
    }

    #[test]
    fn core_is_no_profile() {
        assert!(matches!(cmk_profile_in(CMK, "config", Some("core")), Err(Error::NoSection { .. })));
    }

    #[test]
    fn a_profile_without_keys_is_refused_without_showing_its_password() {
        let error = cmk_profile_in(CMK, "config", Some("old")).unwrap_err();
        assert!(error.to_string().contains("registerUserKeys"), "{error}");
        assert!(!format!("{error}{error:?}").contains("hunter2"));
    }

    #[test]
    fn a_syntax_error_shows_the_line_number_only() {
        let error = cmk_profile_in("[core]\nprofile = a\nsesame\n", "config", None).unwrap_err();
        assert_eq!(error.to_string(), "config, line 3: expected `[section]` or `name = value`");
    }

    #[test]
    fn cs_sections_give_a_file_of_authorities_or_a_truth_value() {
        let text = "[cloudstack]\nendpoint = https://a.example/client/api\nkey = k\nsecret = s\nverify = /etc/ca.pem\n\
                    [lab]\nkey: k2\nsecret: s2\ndangerous_no_tls_verify = true\n";
        let first = ini_in(text, "cloudstack.ini", None).unwrap();
        assert_eq!((first.verify_tls, first.ca_file), (None, Some(PathBuf::from("/etc/ca.pem"))));
        let lab = ini_in(text, "cloudstack.ini", Some("lab")).unwrap();
        assert_eq!((lab.verify_tls, lab.ca_file, lab.endpoint), (Some(false), None, None));
        assert_eq!(lab.credentials.api_key.expose_secret(), "k2");
    }

    #[test]
    fn a_missing_key_is_named() {
        let error = ini_in("[cloudstack]\nkey = k\n", "cloudstack.ini", None).unwrap_err();
        assert_eq!(error.to_string(), "`secret` is missing in section \"cloudstack\" in cloudstack.ini");
    }

    #[test]
    fn a_file_without_a_default_profile_lists_its_profiles() {
        let error = cmk_profile_in("[a]\napikey = k\n[b]\n", "config", None).unwrap_err();
        assert_eq!(error.to_string(), "config names no default `profile`; it has a, b");
    }

    #[test]
    fn a_profile_of_cloudmonkey_5_is_read() {
        let text = "[core]\nprofile = local\nasyncblock = true\n\n[ui]\nprompt = >\n\n[local]\nurl = https://a.example/client/api\n\
                    apikey = k\nsecretkey = s\nverifysslcert = false\n";
        let found = cmk_profile_in(text, "config", None).unwrap();
        assert_eq!(found.verify_tls, Some(false));
        assert_eq!(found.source, "profile \"local\" in config");
        let error = cmk_profile_in(text, "config", Some("lab")).unwrap_err();
        assert_eq!(error.to_string(), "config has no profile \"lab\"; it has local");
    }

    #[test]
    fn a_file_is_read_in_utf_8_and_in_utf_16_with_its_mark() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config");
        let read = |bytes: &[u8]| {
            std::fs::write(&path, bytes).unwrap();
            cmk_profile(&path, Some("lab"))
        };
        let utf_16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        let text = "[lab]\napikey = k\nsecretkey = s\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [text.as_bytes(), marked.as_bytes(), &utf_16(&marked)] {
            assert_eq!(read(bytes).unwrap().credentials.api_key.expose_secret(), "k");
        }
        for bytes in [utf_16(text), [b"# B\xfcro\n", text.as_bytes()].concat()] {
            let Err(Error::Unreadable { source, .. }) = read(&bytes) else { panic!("it is refused") };
            assert_eq!(source.to_string(), "line 1 is not UTF-8 text; save the file as UTF-8");
        }
    }

    #[test]
    fn a_key_with_a_space_or_a_letter_of_another_alphabet_is_refused_without_showing_it() {
        for key in ["apple tart", "\u{430}pple", "apple\u{200b}"] {
            let text = format!("[a]\napikey = {key}\nsecretkey = s\n");
            let error = cmk_profile_in(&text, "config", Some("a")).unwrap_err();
            assert!(error.to_string().starts_with("`apikey` in profile \"a\" in config contains"), "{error}");
            assert!(!format!("{error}{error:?}").contains("pple"));
        }
    }

    #[test]
    fn a_file_that_is_not_there_is_named() {
        let error = cmk_profile(Path::new("/nonexistent/config"), None).unwrap_err();
        assert_eq!(error.to_string(), "/nonexistent/config cannot be read");
    }

    proptest! {
        #[test]
        fn no_text_makes_the_reader_panic(text in "(?s).{0,200}") {
            let _ = cmk_profile_in(&text, "config", None);
            let _ = ini_in(&text, "cloudstack.ini", None);
        }

        #[test]
        fn keys_of_any_usual_characters_come_through(key in "[A-Za-z0-9_+/=-]{1,90}", secret in "[A-Za-z0-9_+/=-]{1,90}") {
            let text = format!("[p]\napikey = {key}\nsecretkey={secret}\n");
            let found = cmk_profile_in(&text, "config", Some("p")).unwrap();
            prop_assert_eq!(found.credentials.api_key.expose_secret(), &key);
            prop_assert_eq!(found.credentials.secret_key.expose_secret(), &secret);
        }
    }
}
