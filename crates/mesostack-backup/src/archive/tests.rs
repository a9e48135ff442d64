//! Backups that were written, changed or made by others.

use std::{fs, os::unix::fs::PermissionsExt, sync::LazyLock};

use jiff::Timestamp;
use proptest::prelude::*;
use serde_json::json;
use tempfile::TempDir;

use super::*;
use crate::{MarathonPart, ZooKeeperPart, zookeeper::tests::sample};

fn manifest() -> Manifest {
    let zookeeper = ZooKeeperPart {
        version: Some("3.8.0".to_owned()),
        last_transaction: "a".to_owned(),
        nodes: 6,
        ephemeral_nodes: 1,
    };
    let marathon = MarathonPart {
        version: "1.11.24".to_owned(),
        framework_id: None,
        applications: 1,
        pods: 0,
        groups: 0,
    };
    Manifest::new("mesos", Timestamp::UNIX_EPOCH, zookeeper, Some(marathon))
}

fn definitions() -> Definitions {
    Definitions { apps: vec![json!({ "id": "/web", "cmd": "sleep 1" })], ..Definitions::default() }
}

/// Writes a backup of the sample.
fn written(folder: &TempDir) -> PathBuf {
    let mut files = NewFile::of_definitions(&definitions()).into_iter().collect::<Vec<_>>();
    for (name, data) in sample() {
        let path = folder.path().join(name);
        fs::write(&path, data).unwrap();
        files.push(NewFile::Stored { name: name.to_owned(), path });
    }
    let target = folder.path().join("backup.tar.gz");
    write(&target, manifest(), &files, &[]).unwrap();
    target
}

/// Makes an archive of any files.
fn archive(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, data) in files {
        let mut header = Header::new_ustar();
        header.set_size(data.len() as u64);
        header.as_ustar_mut().unwrap().name[..path.len()].copy_from_slice(path.as_bytes());
        header.set_cksum();
        archive.append(&header, *data).unwrap();
    }
    archive.into_inner().unwrap().finish().unwrap()
}

fn reading(archive: &[u8]) -> Result<Backup, Error> {
    read_from(archive, &Keys::default(), Path::new("x.tar.gz"), None)
}

#[test]
fn a_written_backup_is_read_back_and_only_its_owner_can_do_so() {
    let folder = tempfile::tempdir().unwrap();
    let path = written(&folder);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let unpacked = tempfile::tempdir().unwrap();
    let backup = read(&BackupFile::open(&path).unwrap(), &Keys::default(), Some(unpacked.path())).unwrap();
    assert_eq!((backup.definitions, backup.contents.nodes), (definitions(), 6));
    assert_eq!(backup.manifest.files.len(), 5);
    for (name, data) in sample() {
        assert_eq!(fs::read(unpacked.path().join(name)).unwrap(), data, "{name}");
    }
    assert_eq!(fs::read_dir(unpacked.path()).unwrap().count(), 2);
}

#[test]
fn a_backup_is_unpacked_although_its_file_has_changed_since_it_was_read() {
    let folder = tempfile::tempdir().unwrap();
    let path = written(&folder);
    let backup = Backup::of(&BackupFile::open(&path).unwrap(), &Keys::default()).unwrap();
    fs::write(&path, "something else").unwrap();
    let unpacked = tempfile::tempdir().unwrap();
    read(&backup.file(&path).unwrap(), &Keys::default(), Some(unpacked.path())).unwrap();
    assert_eq!(fs::read_dir(unpacked.path()).unwrap().count(), 2);
}

#[test]
fn small_values_that_would_fill_the_memory_are_refused() {
    let error_of = |paths: &[&str], list: &str| {
        let mut manifest = manifest();
        let sha256 = hex::encode(Sha256::digest(list));
        for path in paths {
            manifest.files.push(FileEntry {
                path: (*path).to_owned(),
                bytes: list.len() as u64,
                sha256: sha256.clone(),
            });
        }
        let manifest = serde_json::to_vec(&manifest).unwrap();
        let mut files = vec![(MANIFEST, &manifest[..])];
        files.extend(paths.iter().map(|path| (*path, list.as_bytes())));
        reading(&archive(&files)).unwrap_err().to_string()
    };
    let objects = |count| format!("[{}0]", "{},".repeat(count));
    for error in [
        error_of(&[APPS], &objects(700_000)),
        error_of(&[PODS], &format!("[{{\"id\":[{}0]}}]", "[[[0]]],".repeat(800_000))),
        error_of(&[GROUPS, APPS, PODS], &objects(250_000)),
        reading(&archive(&[(MANIFEST, objects(700_000).as_bytes())])).unwrap_err().to_string(),
    ] {
        assert!(error.contains("too large") && error.contains("limit of 512 MiB"), "{error}");
    }
    let in_a_string = format!("[\"\\\"{}\"]", objects(700_000));
    assert!(error_of(&[APPS], &in_a_string).contains("no snapshot"));
}

#[test]
fn a_backup_that_fails_leaves_the_earlier_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = written(&folder);
    let before = fs::read(&path).unwrap();
    let gone = NewFile::Stored { name: "snapshot.0".to_owned(), path: folder.path().join("gone") };
    let unreadable = NewFile::Text { path: APPS, text: b"[".into() };
    for file in [gone, unreadable] {
        assert!(write(&path, manifest(), &[file], &[]).is_err());
        assert_eq!(fs::read(&path).unwrap(), before);
    }
    let left = fs::read_dir(folder.path()).unwrap().filter(|entry| {
        entry.as_ref().unwrap().file_name().to_string_lossy().starts_with(".mesostack-backup")
    });
    assert_eq!(left.count(), 0);
}

#[test]
fn only_backups_are_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    let path = written(&folder);
    assert!(check_target(&path).is_ok() && check_target(&folder.path().join("new")).is_ok());
    fs::write(&path, "[cloud]\n").unwrap();
    assert!(matches!(check_target(&path), Err(Error::WouldOverwrite { .. })));
    fs::write(&path, "").unwrap();
    assert!(check_target(&path).is_ok(), "mktemp makes empty files");
}

#[test]
fn an_encrypted_backup_of_any_name_is_overwritten_and_another_encrypted_file_is_not() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nightly.backup");
    let key = remote::Identity::generate().public_openssh();
    let recipients = [Recipient::new("ada", &key).unwrap()];
    fs::write(&path, encrypt(&recipients, &b"data"[..], Vec::new()).unwrap()).unwrap();
    assert!(check_target(&path).is_ok());
    fs::write(&path, age::encrypt(&age::pq::Identity::generate().to_public(), b"data").unwrap()).unwrap();
    assert!(matches!(check_target(&path), Err(Error::WouldOverwrite { .. })));
}

#[test]
fn files_that_cannot_be_used_are_refused_with_the_reason() {
    let text = |change: &dyn Fn(&mut Value)| {
        let mut manifest = serde_json::to_value(manifest()).unwrap();
        change(&mut manifest);
        manifest.to_string().into_bytes()
    };
    let file = |path: &str, bytes: u64| json!([{ "path": path, "bytes": bytes, "sha256": "" }]);
    let newer = text(&|manifest| manifest["version"] = json!(2));
    let large = text(&|manifest| manifest["files"] = file("zookeeper/snapshot.0", MAX_BYTES + 1));
    let many = text(&|manifest| {
        let half = file("zookeeper/snapshot.0", u64::MAX / 2 + 1)[0].clone();
        manifest["files"] = json!([half, half]);
    });
    let outside = text(&|manifest| manifest["files"] = file("zookeeper/../../snapshot.0", 1));
    let cases: [(&str, Vec<u8>); 9] = [
        ("not a backup", b"#!/bin/sh\n".to_vec()),
        ("not a backup", archive(&[])),
        ("not a backup", archive(&[("web.json", b"{}")])),
        ("not a backup", archive(&[(MANIFEST, b"{}")])),
        ("has version 2 of the format", archive(&[(MANIFEST, &newer)])),
        ("too large", archive(&[(MANIFEST, &large)])),
        ("too large", archive(&[(MANIFEST, &many)])),
        (
            "not a file that can follow",
            archive(&[(MANIFEST, &outside), ("zookeeper/../../snapshot.0", b"x")]),
        ),
        ("no snapshot", archive(&[(MANIFEST, &text(&|_| {}))])),
    ];
    for (reason, archive) in cases {
        let error = reading(&archive).unwrap_err().to_string();
        assert!(error.contains(reason), "{error} instead of {reason}");
    }
}

/// A cluster of 3 masters with ZooKeeper 3.8.0 and stand-ins. Later releases have to read it too.
#[test]
fn a_backup_of_version_1_is_read() {
    let backup = reading(include_bytes!("version-1.tar.gz")).unwrap();
    assert_eq!((backup.contents.nodes, backup.contents.ephemeral_nodes), (11, 9));
    assert_eq!(backup.contents.last_transaction, 0x1_0000_0025);
    assert_eq!(backup.definitions.apps.len(), 3);
}

#[test]
fn a_part_of_a_backup_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let whole = fs::read(written(&folder)).unwrap();
    for length in (0..whole.len()).step_by(7).chain([whole.len() - 1]) {
        assert!(reading(&whole[..length]).is_err(), "{length} of {} bytes", whole.len());
    }
}

/// A backup with what is in it.
static WHOLE: LazyLock<(Vec<u8>, Backup)> = LazyLock::new(|| {
    let folder = tempfile::tempdir().unwrap();
    let whole = fs::read(written(&folder)).unwrap();
    let backup = reading(&whole).unwrap();
    (whole, backup)
});

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1500))]
    #[test]
    fn a_damaged_backup_is_refused(at: prop::sample::Index, byte: u8, is_compressed: bool) {
        let (whole, expected) = &*WHOLE;
        let damaged = if is_compressed {
            let mut damaged = whole.clone();
            let at = at.index(damaged.len());
            damaged[at] = byte;
            damaged
        } else {
            let mut damaged = Vec::new();
            GzDecoder::new(&whole[..]).read_to_end(&mut damaged).unwrap();
            let at = at.index(damaged.len());
            damaged[at] = byte;
            let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
            packer.write_all(&damaged).unwrap();
            packer.finish().unwrap()
        };
        // Some bytes have no meaning here, such as the owner's name of a file. The manifest says the rest itself.
        if let Ok(read) = reading(&damaged) {
            prop_assert_eq!((&read.definitions, &read.contents), (&expected.definitions, &expected.contents));
            prop_assert!(!is_compressed || read.manifest == expected.manifest);
        }
    }
}
