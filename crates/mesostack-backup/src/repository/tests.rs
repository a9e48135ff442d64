use serde_json::json;

use super::*;
use crate::Definitions;

fn snapshot(id: &str, second: i64, tags: &[&str]) -> Snapshot {
    let time = Timestamp::from_second(second).unwrap();
    Snapshot { id: id.to_owned(), time, tags: tags.iter().map(ToString::to_string).collect() }
}

/// A folder with a run at each of these times. The copy of /db in a run is five seconds older.
fn folder(name: &str, follows: Option<&str>, times: &[i64]) -> Folder {
    let snapshots = times.iter().flat_map(|&time| {
        let copy = format!("{time:08}");
        [
            snapshot(&format!("{name} {time}"), time, &["part=cluster", &format!("uses={copy}")]),
            snapshot(&copy, time - 5, &["part=volumes", "application=/db"]),
        ]
    });
    let open = Some(OpenFolder { folder: name.to_owned(), key: "".into() });
    Folder {
        name: name.to_owned(),
        follows: follows.map(str::to_owned),
        is_restored: false,
        open,
        snapshots: snapshots.collect(),
    }
}

fn chosen(folders: &[Folder], source: &str, before: Option<i64>, application: Option<&str>) -> String {
    let before = before.map(|second| Timestamp::from_second(second).unwrap());
    choice::run(folders, WantedRun { source, before, application })
        .map_or_else(|refusal| refusal.to_string(), |(_, run)| run.id.clone())
}

#[test]
fn a_cluster_has_the_runs_of_all_folders_that_it_has_continued() {
    let folders = [
        folder("mesos-a", None, &[10, 20]),
        folder("mesos-b", Some("mesos-a"), &[30]),
        folder("mesos-c", Some("mesos-b"), &[]),
    ];
    assert_eq!(chosen(&folders, "mesos", None, None), "mesos-b 30");
    assert_eq!(chosen(&folders, "mesos-c", None, None), "mesos-b 30");
    assert_eq!(chosen(&folders, "mesos", Some(29), None), "mesos-a 20");
    assert_eq!(chosen(&folders, "mesos", Some(29), Some("/db")), "mesos-b 30");
    assert_eq!(chosen(&folders, "mesos", Some(24), Some("/db")), "mesos-a 20");
    assert_eq!(
        chosen(&folders, "mesos", Some(9), None),
        "the repository has no copy of mesos from 1970-01-01 00:00:09 UTC or earlier"
    );
    assert_eq!(chosen(&folders, "mesos", None, Some("/web")), "the repository has no copy of /web");
}

#[test]
fn the_user_chooses_beside_a_rehearsal_an_empty_cluster_or_a_folder_of_others() {
    let locked = Folder { open: None, ..folder("mesos-b", None, &[]) };
    for other in [folder("mesos-b", Some("mesos-a"), &[15, 40]), folder("mesos-b", None, &[40]), locked] {
        let folders = [folder("mesos-a", None, &[10, 20]), other];
        assert!(
            chosen(&folders, "mesos", None, None)
                .starts_with("several clusters have saved themselves as mesos:\n")
        );
        assert_eq!(chosen(&folders, "mesos-a", None, None), "mesos-a 20");
    }
}

#[test]
fn a_copy_under_another_name_has_only_the_runs_of_its_original_from_before_its_own() {
    let mut folders = [folder("mesos-a", None, &[10, 20]), folder("mesos-copy-b", Some("mesos-a"), &[15])];
    assert_eq!(chosen(&folders, "mesos", None, None), "mesos-a 20");
    folders[1].snapshots.pop();
    assert_eq!(chosen(&folders, "mesos-copy", None, Some("/db")), "mesos-a 10");
}

#[test]
fn folders_that_follow_each_other_in_a_circle_end_the_search() {
    let folders = [folder("mesos-a", Some("mesos-b"), &[]), folder("mesos-b", Some("mesos-a"), &[])];
    assert_eq!(chosen(&folders, "mesos-a", None, None), "the repository has no copy of mesos-a");
    let keys = [
        snapshot("1", 0, &["folder=mesos-a", "follows=mesos-b"]),
        snapshot("2", 0, &["folder=mesos-b", "follows=mesos-a"]),
    ];
    assert_eq!(choice::folders_to_read(&keys, "mesos-a").unwrap(), ["mesos-a", "mesos-b"].into());
    assert!(matches!(choice::folders_to_read(&keys, "other"), Err(Refusal::UnknownSource { .. })));
}

#[test]
fn a_restored_cluster_replaces_its_original_only_after_a_week_without_a_run_of_that() {
    for (last, expected) in [(40, "several clusters"), (700_000, "mesos-b 700000")] {
        let restored = Folder { is_restored: true, ..folder("mesos-b", Some("mesos-a"), &[30, last]) };
        let said = chosen(&[folder("mesos-a", None, &[10, 20]), restored], "mesos", None, None);
        assert!(said.starts_with(expected), "{said}");
    }
}

#[test]
fn a_wrong_login_is_no_empty_store() {
    for (reason, is_absent) in [
        ("Stat: The specified key does not exist.", true),
        ("Lstat: file does not exist", true),
        ("Stat: The AWS Access Key Id you provided does not exist in our records.", false),
    ] {
        assert_eq!(restic::says_absent(&format!("Fatal: unable to open config file: {reason}")), is_absent);
    }
}

#[test]
fn an_application_that_was_scaled_down_gets_only_the_volumes_of_its_running_instances() {
    let apps = vec![
        json!({ "id": "/one", "instances": 1 }),
        json!({ "id": "/held", "instances": 0, "labels": { "MESOSTACK_HELD": "1" } }),
        json!({ "id": "/suspended", "instances": 0 }),
    ];
    let instances = apps.iter().flat_map(|app| {
        ["ran", "stopped"]
            .map(|agent| json!({ "application": app["id"], "agent": agent, "volumes": {}, "since": 0 }))
    });
    let instances = serde_json::from_value(instances.collect()).unwrap();
    let (_, spare) = saved_run::split_off_spare(instances, &Definitions { apps, ..Definitions::default() });
    let spare = Vec::from_iter(spare.iter().map(|one| format!("{} {}", one.application, one.agent)));
    assert_eq!(spare, ["/one stopped", "/held stopped"]);
}
