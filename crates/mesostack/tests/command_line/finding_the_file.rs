//! Commands in a folder without `mesostack.toml`.

use std::fs;

use devcloud::Limits;

use super::{mesostack, run, test_zone::TestZone};

const FILE: &str = "[cloud]\nzone = \"z\"\n[access]\nallow = [\"192.0.2.1\"]\n[cluster]\nagents = 7\n";

#[test]
fn the_nearest_parent_folder_has_the_file_unless_one_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let below = folder.path().join("a/b");
    fs::create_dir_all(&below).unwrap();
    fs::write(folder.path().join("mesostack.toml"), "[").unwrap();
    fs::write(folder.path().join("a/mesostack.toml"), FILE).unwrap();
    let validate = ["validate", "--offline"];
    let (code, output, errors) = run(mesostack(&below).args(validate));
    assert!(
        code == 0 && output.contains("/a/mesostack.toml is valid") && output.contains("7 agents"),
        "{output}{errors}"
    );
    assert_eq!(run(mesostack(&below).args(validate).args(["--file", "mesostack.toml"])).0, 1);
    assert_eq!(run(mesostack(&below).args(validate).env("MESOSTACK_FILE", "mesostack.toml")).0, 1);

    let init = ["init", "--force", "--set", "cloud.zone=z", "--set", "access.allow=192.0.2.1"];
    let (code, _, errors) = run(mesostack(&below).args(init));
    assert!(code == 0 && below.join("mesostack.toml").exists(), "{errors}");
    assert_eq!(fs::read_to_string(folder.path().join("a/mesostack.toml")).unwrap(), FILE);
}

#[test]
fn list_needs_only_keys_and_an_address() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    assert_eq!(zone.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let empty = tempfile::tempdir().unwrap();
    let (code, _, errors) = run(mesostack(empty.path()).arg("list"));
    assert!(
        code == 1 && errors.contains("cannot read mesostack.toml") && errors.contains("CLOUDSTACK_API_URL"),
        "{errors}"
    );

    let mut with_variables = mesostack(empty.path());
    with_variables.envs(zone.variables()).env("CLOUDSTACK_API_URL", &zone.url).arg("list");
    let (code, output, errors) = run(&mut with_variables);
    assert!(code == 0 && output.contains("\nmesos  devcloud"), "{output}{errors}");
    assert_eq!(run(with_variables.args(["--file", "none.toml"])).0, 1);

    let [(_, key), (_, secret)] = zone.variables();
    let profile = format!("profile = lab\n[lab]\nurl = {}\napikey = {key}\nsecretkey = {secret}\n", zone.url);
    fs::create_dir(empty.path().join(".cmk")).unwrap();
    fs::write(empty.path().join(".cmk/config"), profile).unwrap();
    assert_eq!(run(mesostack(empty.path()).arg("list")).1, output);
}
