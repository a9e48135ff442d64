use std::os::unix::fs::PermissionsExt as _;

use super::*;
use crate::testing::{CallFault, SimulatedCloud};

#[test]
fn one_public_key_is_taken_as_it_stands() {
    let line = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 me@here";
    assert_eq!(single_public_key(&format!("# mine\n\n{line}\n")), Ok(line));
}

#[test]
fn what_is_no_single_public_key_is_refused_with_its_reason() {
    let refused = |text: &str, because: &str| {
        let reason = single_public_key(text).unwrap_err();
        assert!(reason.contains(because), "{reason}");
    };
    refused("-----BEGIN OPENSSH PRIVATE KEY-----\nx\n", "private");
    refused("", "empty");
    refused("ssh-rsa A\nssh-rsa B\n", "more than one");
    refused("sk-ssh-ed25519@openssh.com AAAA", "does not start");
}

fn mode(path: &Path) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[tokio::test]
async fn a_key_from_either_origin_is_usable_and_private() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    for (name, maker) in [("here", KeyOrigin::Local), ("there", KeyOrigin::Cloud)] {
        let path = directory.path().join(name);
        let pair = create(&cloud.client, name, &path, maker).await.unwrap();
        assert_eq!(pair.name, name);
        assert_eq!(mode(&path), 0o600);
        Identity::load(&path).unwrap();
    }
    let names: Vec<String> = list(&cloud.client).await.unwrap().into_iter().map(|pair| pair.name).collect();
    assert_eq!(names, ["here", "there"]);
}

#[tokio::test]
async fn a_file_that_exists_is_never_written_over_and_nothing_is_made() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key");
    std::fs::write(&path, "precious").unwrap();
    for maker in [KeyOrigin::Local, KeyOrigin::Cloud] {
        let error = create(&cloud.client, "new", &path, maker).await.unwrap_err();
        assert!(matches!(error, Error::Exists { .. }), "{error}");
    }
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "precious");
    assert_eq!(list(&cloud.client).await.unwrap(), []);
}

#[tokio::test]
async fn a_name_that_is_taken_leaves_no_file() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    create(&cloud.client, "mine", &directory.path().join("first"), KeyOrigin::Local).await.unwrap();
    for maker in [KeyOrigin::Local, KeyOrigin::Cloud] {
        let path = directory.path().join("second");
        let error = create(&cloud.client, "mine", &path, maker).await.unwrap_err();
        assert!(matches!(error, Error::Cloud { .. }), "{error}");
        assert!(!path.exists());
    }
}

#[tokio::test(start_paused = true)]
async fn a_private_key_is_kept_when_its_public_half_may_have_been_registered() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key");
    cloud.transport.set_fault(CallFault::Lost(1));
    let error = create(&cloud.client, "mine", &path, KeyOrigin::Local).await.unwrap_err();
    assert!(error.to_string().contains("`mesostack keypair list`"), "{error}");
    Identity::load(&path).unwrap();
}

fn is_empty(directory: &Path) -> bool {
    std::fs::read_dir(directory).unwrap().next().is_none()
}

#[tokio::test(start_paused = true)]
async fn the_error_for_an_unknown_creation_says_how_to_delete_the_key_pair() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key");
    cloud.transport.set_fault(CallFault::Lost(1));
    let error = create(&cloud.client, "mine", &path, KeyOrigin::Cloud).await.unwrap_err();
    assert!(error.to_string().contains("`mesostack keypair delete mine`"), "{error}");
    assert!(is_empty(directory.path()));
    cloud.transport.set_fault(CallFault::None);
    delete(&cloud.client, "mine").await.unwrap();
    create(&cloud.client, "mine", &path, KeyOrigin::Cloud).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_creation_leaves_no_file() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key");
    let sent = std::sync::Arc::new(tokio::sync::Notify::new());
    cloud.transport.set_fault(CallFault::Notify(1, sent.clone()));
    tokio::select! {
        biased;
        () = sent.notified() => {}
        made = create(&cloud.client, "mine", &path, KeyOrigin::Cloud) => panic!("{made:?}"),
    }
    assert!(is_empty(directory.path()));
}

#[tokio::test]
async fn where_the_key_cannot_be_written_none_is_made() {
    let cloud = SimulatedCloud::start().await;
    let path = Path::new("/nonexistent/key");
    let error = create(&cloud.client, "mine", path, KeyOrigin::Cloud).await.unwrap_err();
    assert!(matches!(error, Error::Unwritable { .. }), "{error}");
    assert_eq!(list(&cloud.client).await.unwrap(), []);
}

#[tokio::test]
async fn a_public_key_is_registered_from_its_file_and_deleted_by_its_name() {
    let cloud = SimulatedCloud::start().await;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key.pub");
    // As an editor of Windows saves it.
    std::fs::write(&path, format!("\u{feff}{} me@here\r\n", Identity::generate().public_openssh())).unwrap();
    register(&cloud.client, "laptop", &path).await.unwrap();
    let error = delete(&cloud.client, "labtop").await.unwrap_err();
    assert!(error.to_string().contains("did you mean \"laptop\"?"), "{error}");
    delete(&cloud.client, "laptop").await.unwrap();
    assert_eq!(list(&cloud.client).await.unwrap(), []);
}
