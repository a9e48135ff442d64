//! The marks of files and values that a tool for secrets in repositories has encrypted.

use std::fmt;

/// A tool whose output a file or a value still is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EncryptionTool {
    Sops,
    AnsibleVault,
    GitCrypt,
    Age,
    Gpg,
    OpenSsl,
    Eyaml,
    Ejson,
    Dotenvx,
}

/// The beginnings of encrypted texts. Marks such as `ENC(` and `{cipher}` are missing, since applications decrypt those themselves.
const BEGINNINGS: [(&str, EncryptionTool); 13] = [
    (SOPS_VALUE, EncryptionTool::Sops),
    ("$ANSIBLE_VAULT;", EncryptionTool::AnsibleVault),
    ("!vault |", EncryptionTool::AnsibleVault),
    ("\0GITCRYPT\0", EncryptionTool::GitCrypt),
    ("age-encryption.org/v1", EncryptionTool::Age),
    ("-----BEGIN AGE ENCRYPTED FILE-----", EncryptionTool::Age),
    ("-----BEGIN PGP MESSAGE-----", EncryptionTool::Gpg),
    ("Salted__", EncryptionTool::OpenSsl),
    // The same mark in Base64, as transcrypt writes it.
    ("U2FsdGVkX1", EncryptionTool::OpenSsl),
    ("ENC[PKCS7,", EncryptionTool::Eyaml),
    ("ENC[GPG,", EncryptionTool::Eyaml),
    ("EJ[1:", EncryptionTool::Ejson),
    // The `B` begins a public key in Base64.
    ("encrypted:B", EncryptionTool::Dotenvx),
];
const SOPS_VALUE: &str = "ENC[AES256_GCM,";

impl EncryptionTool {
    /// Returns the tool that has encrypted a single value. Applications decrypt values in OpenSSL's format themselves.
    pub fn of_value(text: &str) -> Option<Self> {
        let of_beginning = Self::of_beginning(text.as_bytes()).filter(|tool| *tool != Self::OpenSsl);
        of_beginning.or(text.contains(SOPS_VALUE).then_some(Self::Sops))
    }

    fn of_beginning(bytes: &[u8]) -> Option<Self> {
        let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes).trim_ascii_start();
        BEGINNINGS.into_iter().find(|(mark, _)| text.starts_with(mark.as_bytes())).map(|(_, tool)| tool)
    }

    /// Returns the tool that has encrypted a whole file.
    pub fn of_file(bytes: &[u8]) -> Option<Self> {
        // sops keeps the keys readable, and adds the time of the encryption in each of its formats.
        let is_sops = str::from_utf8(bytes)
            .is_ok_and(|text| text.contains(SOPS_VALUE) && text.contains("lastmodified"));
        // A binary file of GnuPG begins with a packet of version 3 for a recipient, or of version 4 for a passphrase.
        let is_gpg = matches!(bytes, [0x84, _, 3, ..] | [0x85, _, _, 3, ..] | [0x8c, _, 4, ..]);
        Self::of_beginning(bytes).or(is_sops.then_some(Self::Sops)).or(is_gpg.then_some(Self::Gpg))
    }

    /// Returns the advice for an encrypted value that is meant for a task.
    pub fn advice_for_value(self) -> String {
        let command = self.command();
        format!(
            "decrypt it first, as with `{command}`. If the task decrypts the value itself, encode it in Base64"
        )
    }

    /// Returns the command that decrypts a file.
    pub fn command(self) -> &'static str {
        match self {
            Self::Sops => "sops decrypt FILE",
            Self::AnsibleVault => "ansible-vault view FILE",
            Self::GitCrypt => "git-crypt unlock",
            Self::Age => "age --decrypt FILE",
            Self::Gpg => "gpg --decrypt FILE",
            Self::OpenSsl => "openssl enc -d",
            Self::Eyaml => "eyaml decrypt",
            Self::Ejson => "ejson decrypt FILE",
            Self::Dotenvx => "dotenvx decrypt",
        }
    }
}

impl fmt::Display for EncryptionTool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Sops => "sops",
            Self::AnsibleVault => "Ansible Vault",
            Self::GitCrypt => "git-crypt",
            Self::Age => "age",
            Self::Gpg => "GnuPG",
            Self::OpenSsl => "OpenSSL or transcrypt",
            Self::Eyaml => "hiera-eyaml",
            Self::Ejson => "ejson",
            Self::Dotenvx => "dotenvx",
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::decode_unencrypted;

    #[test]
    fn an_encrypted_file_is_refused_with_its_tool() {
        for (bytes, tool) in [
            (&b"a: ENC[AES256_GCM,data:x,type:str]\nsops:\n  lastmodified: '2026'\n"[..], "sops"),
            (b"A=ENC[AES256_GCM,data:x,type:str]\nsops_lastmodified=2026\n", "sops"),
            (b"$ANSIBLE_VAULT;1.1;AES256\r\n6131\r\n", "Ansible Vault"),
            (b"\xef\xbb\xbf$ANSIBLE_VAULT;1.1;AES256\n", "Ansible Vault"),
            (b"!vault |\n  $ANSIBLE_VAULT;1.1;AES256\n", "Ansible Vault"),
            (b"\0GITCRYPT\0\xff\x01", "git-crypt"),
            (b"age-encryption.org/v1\n-> X25519 \xff", "age"),
            (b"\n-----BEGIN PGP MESSAGE-----\n", "GnuPG"),
            (b"\x85\x01\x8c\x03\xff", "GnuPG"),
            (b"U2FsdGVkX1+abc\n", "OpenSSL"),
        ] {
            let error = decode_unencrypted(bytes).expect_err(tool).to_string();
            assert!(error.starts_with(&format!("it is still encrypted with {tool}")), "{error}");
        }
        assert!(decode_unencrypted(b"lastmodified: ENC(for the application)\n").is_ok());
    }
}
