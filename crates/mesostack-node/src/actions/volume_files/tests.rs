//! Runs `restore-volumes.sh` on the folders and disks that `test-agent.sh` makes.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::PathBuf,
    process::{Command, Stdio},
    thread,
};

use tempfile::TempDir;

use super::{Folders, RestoreFolder, SavedFolder, VolumeChange, WorkDirectory, parse_owners};
use crate::data::shell::Script;

const PREFIX: &str = "shop_db#";
const VOLUME: &str = "shop_db#it's $(a) *[é] -x#1";
const SECOND_VOLUME: &str = "shop_db#logs#2";

fn live(volume: &str) -> String {
    format!("work/volumes/roles/shop/{volume}")
}

fn copied(run: &str, volume: &str) -> String {
    format!("work/mesostack-restore/copies/{run}/shop/{volume}")
}

fn replaced(run: &str, volume: &str) -> String {
    format!("work/mesostack-restore/replaced/{run}/{volume}")
}

fn folder_of(run: &str) -> RestoreFolder {
    RestoreFolder { run: run.to_owned(), volume: VOLUME.to_owned() }
}

/// Returns the output of a command, or its errors if the command fails.
fn result_of(mut command: Command) -> Result<String, String> {
    let output = command.output().unwrap();
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

/// An agent in a temporary folder. Its mounts and loop devices end with it.
struct Agent(TempDir);

impl Drop for Agent {
    fn drop(&mut self) {
        let _ = self.set_up_command(&["remove_disks"]).output();
    }
}

impl Agent {
    fn new() -> Self {
        let agent = Self(TempDir::new().unwrap());
        agent.set_up(&["make_agent"]);
        agent
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn bash(&self, script: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["--noprofile", "--norc", "-c", script]).current_dir(self.0.path()).stdin(Stdio::null());
        command
    }

    fn set_up_command(&self, words: &[&str]) -> Command {
        self.bash(&Script::default().text(include_str!("test-agent.sh")).command(words).into_text())
    }

    /// Runs a function of `test-agent.sh`, or a program.
    fn set_up(&self, words: &[&str]) -> String {
        result_of(self.set_up_command(words)).unwrap()
    }

    /// Runs a function of `restore-volumes.sh`.
    fn run(&self, words: &[&str]) -> Result<String, String> {
        let [devices, state, runtime, programs] =
            ["dev", "state", "run", "bin"].map(|name| self.path(name).display().to_string());
        let folders = Folders { devices: &devices, state: &state, runtime: &runtime };
        let mut command = self.bash(&folders.script(words));
        command.env("PATH", format!("{programs}:{}:/usr/sbin:/sbin", env::var("PATH").unwrap()));
        result_of(command)
    }

    fn change(&self, change: VolumeChange<'_>) -> Result<String, String> {
        self.run(&change.words())
    }

    fn state(&self) -> WorkDirectory {
        WorkDirectory::parse(&self.run(&["print_state", PREFIX]).unwrap())
    }

    fn write_rows(&self, folder: &str, rows: &str) {
        fs::create_dir_all(self.path(folder)).unwrap();
        fs::write(self.path(folder).join("rows"), rows).unwrap();
    }

    fn rows(&self, folder: &str) -> String {
        fs::read_to_string(self.path(folder).join("rows")).unwrap()
    }
}

#[test]
fn the_state_has_only_the_folders_of_one_application() {
    let agent = Agent::new();
    for volume in [VOLUME, "shop_db-copy#data#3"] {
        agent.write_rows(&replaced("A", volume), "");
        agent.write_rows(&copied("B", volume), "");
    }
    let state = agent.state();
    assert_eq!(state.replaced, [folder_of("A")]);
    assert_eq!(state.copies, [folder_of("B")]);
    assert!((1..=state.total_bytes).contains(&state.free_bytes));
}

#[test]
fn a_data_disk_that_is_not_mounted_is_an_error() {
    let agent = Agent::new();
    fs::write(agent.path("state/data-disk.used"), "").unwrap();
    assert!(agent.run(&["print_state", PREFIX]).unwrap_err().contains("not mounted"));
    // After a reboot during a restore, the file with the disk's UUID is still set aside.
    fs::write(agent.path("state/data-disk.uuid.saved"), "").unwrap();
    assert!(agent.run(&["print_state", PREFIX]).unwrap_err().contains("with --cancel first"));
}

/// Kills the swap of two volumes before each of its changes, and repeats the swap.
fn check_killed_swaps(prepare: fn(&Agent, &str)) {
    for call in 1..100 {
        let agent = Agent::new();
        for volume in [VOLUME, SECOND_VOLUME] {
            agent.write_rows(&live(volume), "present");
            prepare(&agent, volume);
        }
        agent.set_up(&["kill_at", &call.to_string()]);
        let has_finished = agent.change(VolumeChange::Swap { run: "B" }).is_ok();
        fs::remove_dir_all(agent.path("bin")).unwrap();
        agent.change(VolumeChange::Swap { run: "B" }).unwrap();
        assert!(agent.state().copies.is_empty());
        agent.change(VolumeChange::DiscardCopies).unwrap();
        for volume in [VOLUME, SECOND_VOLUME] {
            assert_eq!(agent.rows(&live(volume)), "saved", "call {call}");
            assert_eq!(agent.rows(&replaced("B", volume)), "present", "call {call}");
        }
        if has_finished {
            assert!(call > 4, "the swap was not killed before each move");
            return;
        }
    }
    panic!("the swap fails without a kill");
}

#[test]
fn a_killed_swap_can_be_repeated() {
    check_killed_swaps(|agent, volume| agent.write_rows(&copied("B", volume), "saved"));
}

#[test]
fn a_killed_undo_can_be_repeated() {
    check_killed_swaps(|agent, volume| {
        agent.write_rows(&replaced("A", volume), "saved");
        agent.change(VolumeChange::ChooseReplaced { run: "B", volume, earlier_run: "A" }).unwrap();
    });
}

#[test]
fn a_volume_that_was_created_between_the_two_moves_is_kept_too() {
    let agent = Agent::new();
    agent.write_rows(&replaced("A", VOLUME), "present");
    agent.write_rows(&copied("A", VOLUME), "saved");
    agent.write_rows(&live(VOLUME), "new");
    agent.change(VolumeChange::Swap { run: "A" }).unwrap();
    assert_eq!(agent.rows(&live(VOLUME)), "saved");
    assert_eq!(agent.rows(&replaced("A", VOLUME)), "present");
    assert_eq!(agent.state().replaced.len(), 2);
}

#[test]
fn a_swap_does_not_create_a_destroyed_volume_again() {
    let agent = Agent::new();
    agent.write_rows(&copied("A", VOLUME), "saved");
    agent.change(VolumeChange::Swap { run: "A" }).unwrap();
    assert!(!agent.path(&live(VOLUME)).exists());
}

#[test]
fn replaced_data_stays_until_it_is_deleted() {
    let agent = Agent::new();
    for folder in [live(VOLUME), replaced("A", VOLUME), replaced("B", VOLUME)] {
        agent.write_rows(&folder, "rows");
    }
    symlink(agent.path(&live(VOLUME)), agent.path(&replaced("A", VOLUME)).join("link")).unwrap();
    let undo = VolumeChange::ChooseReplaced { run: "C", volume: VOLUME, earlier_run: "A" };
    agent.change(undo).unwrap();
    agent.change(VolumeChange::DiscardCopies).unwrap();
    assert_eq!(agent.rows(&replaced("A", VOLUME)), "rows");

    agent.change(VolumeChange::DeleteReplaced { run: "A", volume: VOLUME }).unwrap();
    assert_eq!(agent.state().replaced, [folder_of("B")]);
    assert_eq!(agent.rows(&live(VOLUME)), "rows");
    assert!(agent.change(undo).unwrap_err().contains("is gone"));
}

#[test]
fn a_process_with_the_number_of_a_finished_copy_is_not_killed() {
    let agent = Agent::new();
    let mut other = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    fs::create_dir(agent.path("run")).unwrap();
    fs::write(agent.path("run/pid"), other.id().to_string()).unwrap();
    agent.set_up(&["pause_next", "rm", "1"]);
    thread::scope(|scope| {
        scope.spawn(|| agent.change(VolumeChange::DiscardCopies).unwrap());
        agent.set_up(&["await_pause"]);
        agent.change(VolumeChange::EndReading).unwrap();
    });
    // The wait closes the input of `cat`.
    assert!(other.wait().unwrap().success());
}

#[test]
fn the_uuid_of_the_data_disk_returns_after_repeated_requests() {
    let agent = Agent::new();
    let file = agent.path("state/data-disk.uuid");
    fs::write(&file, "uuid").unwrap();
    for change in [VolumeChange::ExpectDisk, VolumeChange::ForgetDisk] {
        agent.change(change).unwrap();
        agent.change(change).unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap() == "uuid", change == VolumeChange::ForgetDisk);
    }
}

mod as_root {
    use super::*;

    const DISK: &str = "12345678-9abc-4ef0-9234-56789abcdef0";
    const COPY: VolumeChange<'static> =
        VolumeChange::Copy { run: "A", volume: VOLUME, disk: DISK, saved_volume: VOLUME };

    fn agent_with_disk(features: &str) -> Agent {
        let agent = Agent::new();
        agent.set_up(&["make_data_disk", features]);
        agent.write_rows(&live(VOLUME), "saved");
        agent
    }

    /// Takes a snapshot, changes the volume, and attaches the snapshot as this device.
    fn attach_snapshot(agent: &Agent, device: &str) {
        agent.set_up(&["take_snapshot"]);
        agent.write_rows(&live(VOLUME), "present");
        agent.change(VolumeChange::ExpectDisk).unwrap();
        agent.set_up(&["attach", "snapshot.img", device]);
    }

    #[test]
    fn only_the_files_of_the_earlier_owner_get_the_present_owner() {
        let agent = Agent::new();
        let copy = &copied("A", VOLUME);
        for (folder, owner) in [
            (&*live(VOLUME), "7001:7002"),
            (copy, "6001:6002"),
            ("outside", "6001:6002"),
            (&format!("{copy}/other"), "5001:5002"),
        ] {
            agent.write_rows(folder, "");
            agent.set_up(&["chown", "-R", owner, folder]);
        }
        symlink(agent.path("outside"), agent.path(copy).join("link")).unwrap();
        assert_eq!(parse_owners(&agent.run(&["print_state", PREFIX]).unwrap())[VOLUME], "7001");
        agent.run(&folder_of("A").change_owner_words()).unwrap();
        let owners = agent.set_up(&[
            "stat",
            "-c",
            "%u:%g",
            &format!("{copy}/rows"),
            &format!("{copy}/other/rows"),
            "outside",
        ]);
        assert_eq!(owners, "7001:7002\n5001:5002\n6001:6002\n");
    }

    fn saved_volumes(agent: &Agent) -> Vec<String> {
        let output = agent.run(&["with_disk", DISK, "list_saved", PREFIX]).unwrap();
        output.lines().map(|line| SavedFolder::parse(line).unwrap().volume).collect()
    }

    /// Returns the device that a reboot would mount as the data disk, or an empty text.
    fn device_at_boot(agent: &Agent) -> String {
        let script = Script::default()
            .variables(&[("DEVICES", "dev"), ("STATE", "state"), ("VOLUME", "live")])
            .text(include_str!("../../services/data_disk/mount-data-disk.sh"))
            .text("find_device || true\n");
        agent.set_up(&["bash", "-c", &script.into_text()]).trim().to_owned()
    }

    #[test]
    #[ignore = "needs root and loop devices"]
    fn owners_modes_links_attributes_and_holes_survive() {
        let agent = agent_with_disk("metadata_csum");
        agent.set_up(&["add_special_files", &live(VOLUME)]);
        let before = agent.set_up(&["describe", &live(VOLUME)]);
        attach_snapshot(&agent, "vdb");
        agent.set_up(&["name_device", "vdb", DISK]);
        agent.change(COPY).unwrap();
        assert_eq!(agent.rows(&live(VOLUME)), "present");
        let bytes: u64 = agent.run(&["copied_bytes", "A", VOLUME]).unwrap().trim().parse().unwrap();
        assert!((1..1_000_000).contains(&bytes));
        agent.change(VolumeChange::Swap { run: "A" }).unwrap();
        assert_eq!(agent.set_up(&["describe", &live(VOLUME)]), before);
        agent.change(VolumeChange::DeleteReplaced { run: "A", volume: VOLUME }).unwrap();
        assert_eq!(agent.rows("outside"), "unchanged\n");
    }

    #[test]
    #[ignore = "needs root and loop devices"]
    fn a_reboot_never_mounts_the_temporary_disk() {
        for features in [
            "metadata_csum,metadata_csum_seed",
            "metadata_csum,^metadata_csum_seed",
            "^metadata_csum,^metadata_csum_seed",
        ] {
            let agent = agent_with_disk(features);
            attach_snapshot(&agent, "xvdb");
            assert_eq!(device_at_boot(&agent), "", "{features}");
            assert_eq!(saved_volumes(&agent), [VOLUME]);
            assert_eq!(device_at_boot(&agent), "dev/xvdc", "{features}");
        }
    }

    #[test]
    #[ignore = "needs root and loop devices"]
    fn the_next_run_ends_a_running_copy_and_begins_again() {
        let agent = agent_with_disk("metadata_csum");
        attach_snapshot(&agent, "xvdb");
        agent.set_up(&["pause_next", "cp", "60"]);
        let leftover = format!("{}/leftover", copied("A", VOLUME));
        thread::scope(|scope| {
            let first = scope.spawn(|| agent.change(COPY));
            agent.set_up(&["await_pause"]);
            assert!(!agent.path("run/disk/volumes").exists(), "other processes see the mount");
            agent.write_rows(&leftover, "");
            agent.change(COPY).unwrap();
            assert!(first.join().unwrap().is_err());
        });
        assert_eq!(agent.rows(&copied("A", VOLUME)), "saved");
        assert!(!agent.path(&leftover).exists());
    }

    #[test]
    #[ignore = "needs root and loop devices"]
    fn a_volume_that_is_a_symbolic_link_is_refused() {
        let agent = agent_with_disk("metadata_csum");
        symlink(agent.path("state"), agent.path(&live(SECOND_VOLUME))).unwrap();
        attach_snapshot(&agent, "xvdb");
        for (volume, saved_volume) in [(VOLUME, SECOND_VOLUME), (SECOND_VOLUME, VOLUME)] {
            let copy = VolumeChange::Copy { run: "A", volume, disk: DISK, saved_volume };
            assert!(agent.change(copy).unwrap_err().contains("is not a folder"));
        }
    }

    #[test]
    #[ignore = "needs root and loop devices"]
    fn a_disk_without_a_file_system_has_no_volumes() {
        let agent = agent_with_disk("metadata_csum");
        agent.change(VolumeChange::ExpectDisk).unwrap();
        agent.set_up(&["truncate", "-s", "8M", "empty.img"]);
        agent.set_up(&["attach", "empty.img", "xvdb"]);
        assert!(saved_volumes(&agent).is_empty());
    }
}

/// A shared script would reorder the mount script, and so change the configuration of each agent with a data disk.
#[test]
fn the_restore_finds_file_systems_as_the_mount_does() {
    for start in ["property() {", "file_system_of() {"] {
        let function =
            |script: &'static str| script.lines().find(|line| line.starts_with(start)).expect(start);
        let in_mount = function(include_str!("../../services/data_disk/mount-data-disk.sh"));
        assert_eq!(function(include_str!("restore-volumes.sh")), in_mount);
    }
}
