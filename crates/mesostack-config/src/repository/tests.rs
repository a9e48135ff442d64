use std::fs;

use proptest::prelude::*;

use super::*;
use crate::{Document, LocalFiles, Routine};

const HOST_KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl";
const S3: &str = "url = 's3:https://s3.example.org/bucket/'";
const ACCESS_KEYS: &str = "[default]\naws_access_key_id = the-id\naws_secret_access_key = the/secret=\n";

fn read(keys: &str, login: &str) -> Result<Spec, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("mesostack.toml");
    let text = format!(
        "[cloud]\nzone = 'z'\n[access]\nallow = ['192.0.2.1']\n[repository]\nlogin = 'login'\n{keys}"
    );
    fs::write(&file, text).unwrap();
    fs::write(folder.path().join("login"), login).unwrap();
    Document::read(&file, LocalFiles::OfNodes)
        .map(|document| document.spec)
        .map_err(|error| format!("{error:?}"))
}

#[test]
fn each_usual_file_of_access_keys_gives_the_same_store_and_no_key_is_printed() {
    let exported = "\u{feff}export AWS_ACCESS_KEY_ID='the-id'\r\n# a comment\r\nAWS_SECRET_ACCESS_KEY=\"the/secret=\"\r\n";
    for login in [ACCESS_KEYS, exported] {
        let spec = read(S3, login).unwrap();
        let store = &spec.repository.as_ref().unwrap().store;
        assert_eq!(store.url, "s3:https://s3.example.org/bucket");
        assert_eq!(Vec::from_iter(store.environment.values()), ["the-id", "the/secret="]);
        assert!(!format!("{spec:?}").contains("the/secret"));
        assert_eq!(spec.expected_routines[&Routine::Repository].seconds, 6 * 3600);
    }
}

#[test]
fn ssh_gets_the_user_the_port_and_only_the_given_host_key() {
    let key = remote::HostKeyPair::generate().private_openssh;
    let key = secrecy::ExposeSecret::expose_secret(&key);
    for (url, end) in [
        ("sftp:ada@example.org:/srv/copies", "-p 22 -l ada example.org -s sftp"),
        ("sftp://ada@example.org:2222//srv/copies", "-p 2222 -l ada example.org -s sftp"),
    ] {
        let spec = read(&format!("url = '{url}'\nhost_key = '[example.org]:2222 {HOST_KEY}'"), key).unwrap();
        let store = spec.repository.unwrap().store;
        assert!(store.options[0].ends_with(end), "{:?}", store.options);
        assert_eq!(store.files["MESOSTACK_STORE_HOSTS"], format!("store {HOST_KEY}\n"));
    }
}

#[test]
fn each_mistake_is_named_without_the_login() {
    let sftp = format!("url = 'sftp:ada@example.org:copies'\nhost_key = '{HOST_KEY}'");
    for (keys, login, cause) in [
        ("", ACCESS_KEYS, "needs `url`"),
        ("url = 's3://bucket/copies'", ACCESS_KEYS, "name the server"),
        ("url = 's3:https://example.org/'", ACCESS_KEYS, "lacks the bucket"),
        ("url = 'https://example.org/bucket'", ACCESS_KEYS, "begin with s3: or sftp:"),
        ("url = '/var/backups'", ACCESS_KEYS, "begin with s3: or sftp:"),
        ("url = 'sftp:ada:word@example.org:/copies'", "", "must not have a password"),
        ("url = 's3:https://id:word@example.org/bucket'", "", "must not have a password"),
        ("url = 'sftp:ada@example.org:2222/copies'", "", "can have a port only"),
        ("url = 'sftp:example.org:/copies'", "", "needs a user"),
        ("url = 'sftp:-oProxyCommand=x@example.org:/copies'", "", "needs a user"),
        ("url = 'sftp:ada@example.org:/my copies'", "", "visible letters"),
        ("url = 'sftp:ada@example.org:/copies'", "", "ssh-keyscan"),
        (&format!("{S3}\nhost_key = '{HOST_KEY}'"), ACCESS_KEYS, "only for SFTP"),
        (&format!("{S3}\nevery = '1m'"), ACCESS_KEYS, "at least 2m"),
        (
            &format!("{S3}\n[security]\nauthentication = false"),
            ACCESS_KEYS,
            "needs `security.authentication`",
        ),
        (S3, "aws_secret_access_key = the/secret=", "lacks the line aws_access_key_id"),
        (S3, &format!("{ACCESS_KEYS}[other]\naws_access_key_id = other"), "several profiles"),
        (S3, &format!("{ACCESS_KEYS}aws_session_token = t"), "temporary keys"),
        (&sftp, ACCESS_KEYS, "no private SSH key"),
        (&sftp, HOST_KEY, "no private SSH key"),
    ] {
        let error = read(keys, login).expect_err(cause);
        assert!(error.contains(cause) && !error.contains("the/secret"), "{cause}: {error}");
    }
}

proptest! {
    #[test]
    fn no_address_adds_a_word_to_the_command_of_ssh(text in "sftp:(//)?[-a-c@:/ '\"=.0-9$]{0,24}") {
        if let Ok(address) = Address::parse(&text) {
            let store = address.store(Some(HOST_KEY)).ok().unwrap();
            let (_, end) = store.options[0].rsplit_once(" -l ").unwrap();
            let words = Vec::from_iter(end.split(' '));
            prop_assert_eq!(words.len(), 4);
            prop_assert!(words[..2].iter().all(|word| !word.starts_with('-') && !word.contains(['\'', '"', '$'])));
        }
    }
}
