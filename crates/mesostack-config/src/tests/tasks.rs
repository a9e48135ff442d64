//! The sections `[tasks]`, `[heap]` and `[environment]`, and flags that replace those of mesostack.

use secrecy::ExposeSecret;

use super::*;

fn file(text: &str) -> String {
    format!("{MINIMAL}{text}")
}

#[test]
fn the_heading_alone_turns_everything_on() {
    assert_eq!(accepted(MINIMAL).spec.tasks, None);
    let spec = accepted(&file("[tasks]\n")).spec;
    assert_eq!(spec.task_features().names(), ["limits", "docker"]);
    let tasks = spec.tasks.expect("the section");
    assert_eq!((tasks.user.as_str(), tasks.role.as_str()), ("nobody", "marathon"));
    assert!(accepted(&file("[image]\npackages = 'standin'\n[tasks]\n")).spec.task_features().is_empty());
}

#[test]
fn flags_of_marathon_take_the_place_of_user_and_role() {
    let tasks = accepted(&file("[tasks]\n[marathon]\nmesos_role = 'web'\n")).spec.tasks.expect("the section");
    assert_eq!(tasks.role, "web");
    refused(&file("[tasks]\nrole = 'a'\n[marathon]\nmesos_role = 'web'\n"), "differ", "role = 'a'");
    refused(&file("[tasks]\nrole = '*'\n"), "cannot be `*`", "role");
    refused(&file("[tasks]\nuser = 'a b'\n"), "cannot be `a b`", "user");
}

#[test]
fn flags_with_which_agents_cannot_run_tasks_are_refused() {
    let agent = |flag: &str| file(&format!("[tasks]\n[mesos.agent]\n{flag}\n"));
    refused(&agent("launcher = 'posix'"), "must be \"linux\"", "launcher");
    refused(
        &agent("isolation = 'cgroups/cpu,filesystem/linux,docker/runtime'"),
        "lacks cgroups/mem",
        "isolation",
    );
    refused(&agent("isolation = 'cgroups/all'"), "lacks filesystem/linux and docker/runtime", "isolation");
    refused(&agent("containerizers = 'mesos'"), "lacks docker", "containerizers");
    refused(&agent("agent_subsystems = 'cpu'"), "ClusterD", "agent_subsystems");
    let blkio = "isolation = 'cgroups/all,cgroups/blkio,filesystem/linux,docker/runtime'";
    refused(&agent(blkio), "cgroup v2", "isolation");
    accepted(&format!("{}[image]\npackages = {{ debs = ['mesos.deb'] }}\n", agent(blkio)));
    let group = "[tasks]\n[[cluster.group]]\nname = 'a'\nagents = 1\nmesos = { launcher = 'posix' }\n";
    refused(&file(group), "`cluster.group.a.mesos.launcher`", "launcher");
    accepted(&file("[mesos.agent]\nlauncher = 'posix'\n"));
}

#[test]
fn registry_logins_lose_the_settings_of_the_users_machine() {
    let folder = tempfile::tempdir().expect("a folder");
    let read = |logins: &str| {
        std::fs::write(folder.path().join("docker.json"), logins).expect("a file");
        let path = folder.path().join("mesostack.toml");
        std::fs::write(&path, file("[tasks]\nregistry_logins = 'docker.json'\n")).expect("a file");
        Document::read(&path, LocalFiles::All).map_err(|error| error.problems()[0].message.clone())
    };
    let document =
        read("\u{feff}{\"auths\": {\"r\": {\"auth\": \"c2VjcmV0\"}},\r\n\"credsStore\": \"pass\"}");
    let spec = document.expect("a valid file").spec;
    assert!(!format!("{spec:?}").contains("c2VjcmV0"));
    let logins = spec.tasks.and_then(|tasks| tasks.registry_logins).expect("logins");
    assert_eq!(logins.contents().expose_secret(), "{\"auths\":{\"r\":{\"auth\":\"c2VjcmV0\"}}}\n");
    let error = read("{\"auths\": {\"r\": {}}, \"credsStore\": \"pass\"}").expect_err("no password");
    assert!(error.contains("no password for \"r\""), "{error}");
    let helpers =
        r#"{"auths": {"r": {"auth": "c2VjcmV0"}}, "credHelpers": {"gcr.io": "gcloud", "r": "pass"}}"#;
    let mut warnings = read(helpers).expect("a valid file").warnings;
    warnings.retain(|warning| warning.message.contains("credential helper"));
    assert!(matches!(&*warnings, [only] if only.message.contains("no login for \"gcr.io\"")), "{warnings:?}");
}

#[test]
fn heaps_and_variables_are_checked() {
    let daemons = accepted(&file("[heap]\nmarathon = '1.5 GiB'\n")).spec.daemons;
    assert_eq!((daemons.marathon_heap, daemons.zookeeper_heap), (Some(1536), None));
    refused(&file("[heap]\nzookeeper = '2'\n"), "must be a size", "zookeeper");
    refused(&file("[environment.agent]\nMESOS_IP = 'x'\n"), "would be read as a flag", "MESOS_IP");
    refused(&file("[environment.master]\nLIBPROCESS_PORT = '1'\n"), "sets itself", "LIBPROCESS_PORT");
    refused(&file("[environment.zookeeper]\nA = \"a\\nB=b\"\n"), "line end", "A =");
    refused(&file("[environment.marathon]\nA = 'a\\b'\n"), "backslash", "A =");
    let document = accepted(&file("[environment.agent]\nTOKEN = 'secret'\n"));
    let of_image = accepted(&file("[image.environment]\nTOKEN = 'secret'\n")).source.settings();
    assert!(!format!("{of_image:?}").contains("secret\""));
    assert!(!format!("{:?} {:?}", document.spec, document.source.settings()).contains("secret\""));
}

#[test]
fn clusterd_can_be_a_package_with_a_checksum() {
    let sum = "ab".repeat(32);
    let image = |more: &str| {
        file(&format!(
            "[image.packages.clusterd]\npackage = {{ url = 'https://a/b.deb', sha256 = '{sum}' }}\n{more}"
        ))
    };
    let Packages::ClusterD { archive, .. } = accepted(&image("")).spec.image.packages else {
        panic!("ClusterD")
    };
    assert_eq!(
        archive.package.as_deref(),
        Some(&PackageSource::Url { url: "https://a/b.deb".into(), sha256: sum.clone() })
    );
    refused(&image("mirror = 'https://a'"), "`mirror` has no effect", "package");
}

#[test]
fn the_id_of_a_user_follows_from_its_name_alone() {
    let users = |list: &str| {
        accepted(&file(&format!("[tasks]\nusers = {list}\n"))).spec.tasks.expect("the section").users
    };
    // Files on data disks have this id, so no release may compute another.
    assert_eq!(users("['shop']")["shop"], 35107);
    assert_eq!(Vec::from_iter(users("['shop', 'db:2001']").into_values()), [2001, 35107]);
}

#[test]
fn a_user_needs_a_name_and_an_id_of_its_own() {
    for (list, wrong) in [
        ("['Shop']", "Shop"),
        ("['a b']", "a b"),
        ("['root']", "root"),
        ("['a', 'a:2001']", "a:2001"),
        ("['a:1000']", "a:1000"),
        ("['a:65521']", "a:65521"),
        ("['a:65534']", "a:65534"),
        ("['a:65535']", "a:65535"),
        ("['a:2147483648']", "a:2147483648"),
        ("['a:x']", "a:x"),
        ("['shop', 'a:35107']", "a:35107"),
    ] {
        refused(&file(&format!("[tasks]\nusers = {list}\n")), &format!("cannot have `{wrong}`"), "users");
    }
}

#[test]
fn no_key_can_name_the_user_of_the_executors_of_pods() {
    for text in [
        file("[tasks]\nuser = 'mesostack-pods'\n"),
        file("[tasks]\nusers = ['mesostack-pods']\n"),
        file("[tasks]\n[marathon]\nmesos_user = 'mesostack-pods'\n"),
        MINIMAL.replace("[access]\n", "[access]\nuser = 'mesostack-pods'\n"),
    ] {
        refused(&text, "cannot have `mesostack-pods`", "mesostack-pods");
    }
}

fn warnings_about_users(line: &str) -> Vec<String> {
    let warnings = accepted(&file(&format!("[tasks]\n{line}\n"))).warnings.into_iter();
    warnings.map(|warning| warning.message).filter(|message| message.contains("tasks.user")).collect()
}

#[test]
fn the_ids_of_common_images_are_accepted() {
    for id in [1001, 1337, 10001, 65532, 65533, 1_000_680_000] {
        assert!(warnings_about_users(&format!("users = ['shop:{id}']")).is_empty(), "{id}");
    }
}

#[test]
fn a_name_that_the_agents_have_already_gets_a_warning_with_its_effect() {
    for (line, effect) in [
        ("users = ['www-data:2033']", "a container with the id 2033 cannot read"),
        ("users = ['backup:2001']", "keeps its id"),
        ("users = ['shop', 'prometheus']", "keeps its id"),
        ("users = ['zookeeper']", "keeps its id"),
    ] {
        let warnings = warnings_about_users(line);
        assert!(matches!(&*warnings, [only] if only.contains(effect)), "{line}: {warnings:?}");
    }
    assert!(warnings_about_users("user = 'www-data'").is_empty());
}

#[test]
fn the_names_of_logins_and_of_system_groups_give_rights() {
    for (line, names) in [
        ("users = ['debian', 'shop', 'ubuntu:2001']", "debian ubuntu"),
        ("users = ['docker', 'disk']", "disk docker"),
        ("user = 'docker'", "docker"),
        ("user = 'debian'", "debian"),
        ("user = 'www-data'", ""),
        ("[marathon]\nmesos_user = 'debian'", "debian"),
    ] {
        let spec = accepted(&file(&format!("[tasks]\n{line}\n"))).spec;
        assert_eq!(spec.task_users_with_system_rights().join(" "), names);
    }
}

#[test]
fn a_user_of_the_system_gets_a_warning_as_the_login_too() {
    for (user, warns) in [("backup", true), ("nobody", true), ("operator", false)] {
        let text = format!("cloud.zone = 'z'\n[access]\nallow = ['192.0.2.1']\nuser = '{user}'");
        assert_eq!(
            accepted(&text).warnings.iter().any(|one| one.message.contains("without a shell")),
            warns,
            "{user}"
        );
    }
}
