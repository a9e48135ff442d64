//! The secrets of applications on an agent. The program `secret_files` of the Python package gives each user the user's files.

use serde_json::json;

use crate::{
    data::shell::Script,
    files::{file::File, programs::Program, secret_part::SecretPart},
    protection::Protection,
};

/// Folder on each agent that has the file `USER/NAME` for each secret.
pub const TASK_SECRETS_FOLDER: &str = "/etc/task-secrets";
/// File with all secrets of applications, on each agent. Only root can read it. New masters take the secrets from this file.
pub(crate) const AGENTS_COPY: &str = "/etc/mesostack/task-secrets.json";
/// File with the number of the last change whose files the users have.
pub(crate) const CHANGE_FILE: &str = "/etc/mesostack/task-secrets.change";
/// Folder with the secrets that teams have set. They count in place of the others.
pub(super) const TEAM_FOLDER: &str = "/var/lib/mesostack-team-secrets";
const PROGRAM: Program = Program {
    name: "secret_files",
    folder: "/etc/mesostack/secret-files",
    shared: &["locks", "typed_json", "user_files"],
};

/// Creates the files of an agent, if the cluster has ever had a secret.
pub(crate) fn files(Protection { task_secrets: changes, .. }: Protection) -> Vec<File> {
    if changes == 0 {
        return Vec::new();
    }
    let settings = json!({
        "secrets_file": AGENTS_COPY, "folder": TASK_SECRETS_FOLDER, "change_file": CHANGE_FILE,
        "team_folder": TEAM_FOLDER,
    });
    let mut files = PROGRAM.files(&settings);
    files.push(File::secret(AGENTS_COPY, "root:root", SecretPart::TaskSecrets { changes }, &[]));
    files
}

/// Part of the set-up script that runs the program. The users have to exist.
pub(super) fn script() -> Script {
    Script::default().text(&format!("(cd {} && {})\n", PROGRAM.folder, PROGRAM.command("settings.json")))
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::MetadataExt, process::Command};

    use super::*;
    use crate::protection::{TaskSecret, TaskSecrets};

    #[test]
    fn a_user_gets_each_byte_and_loses_only_a_removed_secret() {
        let root = tempfile::tempdir().unwrap();
        let below_root = |text: &str| {
            let root = format!("{}/", root.path().display());
            text.replace("/etc/", &root).replace("/var/lib/", &root)
        };
        let user = String::from_utf8(Command::new("id").arg("-un").output().unwrap().stdout).unwrap();
        let user = user.trim();
        let value = b"\0\xff'$(reboot)\r\n\n";
        let path = |name| root.path().join("task-secrets").join(user).join(name);
        for file in files(Protection { task_secrets: 1, ..Protection::none() }) {
            let path = std::path::PathBuf::from(below_root(&file.path));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, below_root(&file.contents)).unwrap();
        }
        let run = |secrets: &TaskSecrets| {
            fs::write(below_root(AGENTS_COPY), json!(secrets).to_string()).unwrap();
            assert!(
                Command::new("bash")
                    .args(["-c", &below_root(&script().into_text())])
                    .status()
                    .unwrap()
                    .success()
            );
        };
        let mut secrets = TaskSecrets::default();
        for name in ["a", "b"] {
            let users = ["no-such-user", user].map(str::to_owned).into();
            secrets.put(&name.parse().unwrap(), &TaskSecret::new(users, value), 0);
        }
        run(&secrets);
        assert_eq!(fs::read(path("a")).unwrap(), value);
        assert_eq!(fs::metadata(path("a")).unwrap().mode() & 0o777, 0o400);
        // Masters that have lost the secrets know no name.
        run(&TaskSecrets::default());
        assert!(path("a").exists());
        secrets.remove(&"a".parse().unwrap(), &[user.to_owned()].into(), 0);
        secrets.put(&"b".parse().unwrap(), &TaskSecret::new(["no-such-user".to_owned()].into(), b"other"), 0);
        run(&secrets);
        assert!(!path("a").exists());
        assert_eq!(fs::read(path("b")).unwrap(), value);
        assert_eq!(fs::read_to_string(below_root(CHANGE_FILE)).unwrap(), "4");
        // A team has set `a`, and has removed `b`.
        let of_team = std::path::Path::new(&below_root(TEAM_FOLDER)).join(user);
        fs::create_dir_all(&of_team).unwrap();
        for name in ["a", "b"] {
            fs::write(of_team.join(name), "").unwrap();
        }
        fs::rename(path("b"), path("a")).unwrap();
        run(&secrets);
        assert!(path("a").exists() && !path("b").exists());
    }
}
