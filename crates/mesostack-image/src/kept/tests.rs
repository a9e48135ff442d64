use std::{fs, path::Path, process::Command};

use proptest::prelude::*;

use super::{folder::parse_checksums, *};
use crate::Error;

fn write_folder(path: &Path) {
    let script =
        "echo mesos >mesos.deb && echo image >marathon.tar && echo a >sources.txt && sha256sum * >SHA256SUMS";
    assert!(Command::new("sh").args(["-c", script]).current_dir(path).status().unwrap().success());
}

#[test]
fn the_key_of_a_source_stays_the_same_and_has_no_password() {
    let key = SourceKey::new(SourceKind::ClusterD, "http://ada:sesame@example.org 1.");
    assert_eq!(
        (key.to_string().as_str(), key.request.as_str()),
        ("clusterd-36535a75fc0e9dd0", "http://example.org 1.")
    );
}

#[tokio::test]
async fn each_changed_byte_and_each_missing_or_further_file_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    write_folder(folder.path());
    for name in [CHECKSUMS, "mesos.deb", "marathon.tar", "sources.txt"] {
        let path = folder.path().join(name);
        let bytes = fs::read(&path).unwrap();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 0x10;
            fs::write(&path, changed).unwrap();
            assert!(Folder::open(folder.path()).await.is_err(), "{name}, byte {at}");
        }
        fs::remove_file(&path).unwrap();
        assert!(Folder::open(folder.path()).await.unwrap_err().to_string().contains(name));
        fs::write(&path, bytes).unwrap();
    }
    Folder::open(folder.path()).await.unwrap();
    fs::write(folder.path().join("other.deb"), "").unwrap();
    assert!(Folder::open(folder.path()).await.unwrap_err().to_string().contains("other.deb"));
}

#[tokio::test]
async fn a_folder_that_has_passed_windows_and_macos_is_the_same_folder() {
    let folder = tempfile::tempdir().unwrap();
    write_folder(folder.path());
    let clean = Folder::open(folder.path()).await.unwrap();
    let lines = clean.files.iter().map(|(name, sum)| format!("{} *./{name}\r\n", sum.to_uppercase()));
    let text = format!("\u{feff}{}\r\n", lines.collect::<String>());
    fs::write(folder.path().join(CHECKSUMS), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)))
        .unwrap();
    for name in ["._mesos.deb", "Thumbs.db"] {
        fs::write(folder.path().join(name), "").unwrap();
    }
    assert_eq!(Folder::open(folder.path()).await.unwrap(), clean);
}

#[tokio::test]
async fn a_new_folder_appears_whole_and_replaces_only_the_files_of_a_killed_run() {
    let parent = tempfile::tempdir().unwrap();
    let target = &parent.path().join("packages");
    let entries = || fs::read_dir(parent.path()).unwrap().count();
    assert!(NewFolder::begin(target).unwrap().finish().await.is_err());
    assert_eq!(entries(), 0);
    fs::create_dir_all(parent.path().join(".packages.mesostack-partial/files/left.deb")).unwrap();
    let new = NewFolder::begin(target).unwrap();
    write_folder(&new.files());
    assert!(new.listed_names(Some("another sum")).is_err() && !target.exists());
    assert_eq!((new.finish().await.unwrap().files.len(), entries()), (3, 1));
    assert!(matches!(NewFolder::begin(target), Err(Error::Folder { problem: FolderProblem::NotEmpty, .. })));
}

#[test]
fn another_image_supplies_a_new_marathon_only_together_with_the_same_mesos() {
    let keys = |marathon| {
        vec![SourceKey::new(SourceKind::ClusterD, "0.9."), SourceKey::new(SourceKind::Marathon, marathon)]
    };
    let image = |name: &str, mesos, marathon| KeepingImage {
        id: name.into(),
        name: name.to_owned(),
        created: None,
        base_id: String::new(),
        release: None,
        checksums: None,
        folder: None,
        copies: keys(marathon)
            .iter()
            .map(ToString::to_string)
            .zip([mesos, marathon].map(|one| copies::KeptCopy::new(one, "")))
            .collect(),
    };
    for (mesos_of_staging, chosen) in [("0.9.0", "staging"), ("0.9.1", "shop")] {
        let images = [image("shop", "0.9.0", "old"), image("staging", mesos_of_staging, "new")];
        let supply = Wanted::Sources(keys("new"))
            .supply(&images, NewImage { name: "shop", base_id: "", base_name: "" });
        assert_eq!(supply.unwrap().image.unwrap().name, chosen);
    }
}

proptest! {
    #[test]
    fn no_listed_name_leads_out_of_the_folder(name in r"[a./\\ *ü-]{0,8}") {
        for name in parse_checksums(&format!("{} {name}.deb", "0".repeat(64))).unwrap_or_default().keys() {
            prop_assert!(!name.contains(['/', '\\', ' ']) && !name.starts_with(['.', '-']));
        }
    }
}
