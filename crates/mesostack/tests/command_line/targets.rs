//! The environments and the command lines of jobs in CI and cron: no command guesses its target, or drops a named one.

use std::{
    fs,
    io::Write,
    net::Shutdown,
    os::{fd::OwnedFd, unix::net::UnixStream},
    process::Command,
};

use devcloud::{Limits, SharedNetwork};
use secrecy::ExposeSecret;

use super::{
    login_values::{gateway, login_file},
    mesostack, run,
    test_zone::TestZone,
};

/// An address at which no gateway listens.
const ELSEWHERE: &str = "127.88.1.1";
const LOGIN: [(&str, &str); 3] =
    [("MESOSTACK_ADDRESS", ELSEWHERE), ("MESOSTACK_USER", "ci"), ("MESOSTACK_PASSWORD", "sesame")];

/// Runs the program. Returns its exit code, and its errors in one line.
fn outcome(place: &TestZone, variables: &[(&str, &str)], line: &str) -> (i32, String) {
    let mut command = mesostack(place.folder.path());
    let words = line.split(' ').map(|word| if word == "''" { "" } else { word });
    let (code, _, errors) = run(command.envs(place.variables()).envs(variables.iter().copied()).args(words));
    (code, Vec::from_iter(errors.split_whitespace().filter(|word| *word != "│")).join(" "))
}

#[track_caller]
fn assert_outcome((code, errors): (i32, String), expected: i32, words: &str) {
    assert!(code == expected && errors.contains(words), "{code}: {errors}");
}

#[test]
fn a_login_and_a_file_have_to_name_the_same_cluster() {
    let place = TestZone::at(Limits::NONE, 88);
    place.finish();
    fs::write(place.path("ci.login"), login_file(ELSEWHERE, "sesame", None)).unwrap();
    let of_file = [("MESOSTACK_LOGIN_FILE", "ci.login")];
    let both = [&LOGIN[..], &[("MESOSTACK_FILE", "mesostack.toml")]].concat();
    for (variables, line) in [
        (&LOGIN[..], "-f mesostack.toml apps remove web --yes"),
        (&LOGIN, "apps --file mesostack.toml"),
        (&of_file, "apps scale web 0 -f mesostack.toml"),
        (&both, "apps restart web"),
        (&[], "apps --login-file ci.login -f mesostack.toml rollback web"),
        (&[], "apps --login-file ci.login exec web true"),
    ] {
        assert_outcome(outcome(&place, variables, line), 1, "names the other cluster mesos");
    }
    assert_outcome(outcome(&place, &LOGIN, "-f missing.toml apps restart web"), 1, "may name another one");
    let two_logins = [of_file[0], ("MESOSTACK_ADDRESS", "127.88.1.2")];
    assert_outcome(outcome(&place, &two_logins, "apps restart web"), 1, "MESOSTACK_ADDRESS another one");
    let other_user = [of_file[0], ("MESOSTACK_USER", "other")];
    assert_outcome(outcome(&place, &other_user, "apps restart web"), 1, "MESOSTACK_USER names another one");
    let line = "apps --login-file ci.login restart web";
    assert_outcome(outcome(&place, &two_logins[1..], line), 1, "--login-file overrides it");
    let without_file = [&LOGIN[..], &[("MESOSTACK_FILE", "missing.toml")]].concat();
    assert_outcome(outcome(&place, &without_file, "apps"), 1, "the login is used");
    assert_outcome(outcome(&place, &LOGIN, "destroy --dry-run"), 2, "counts only for `mesostack apps`");

    // Nobody has named the file, an option overrides a variable, or both name the same cluster.
    let own = [("MESOSTACK_ADDRESS", "127.88.0.10"), LOGIN[1], LOGIN[2]];
    for (variables, line, address) in [
        (&LOGIN[..], "apps restart web", ELSEWHERE),
        (&LOGIN, "apps restart web --dry-run", ELSEWHERE),
        (&both, "apps --login-file ci.login restart web", ELSEWHERE),
        (&own, "-f mesostack.toml apps restart web", own[0].1),
    ] {
        let (_, errors) = outcome(&place, variables, line);
        assert!(
            errors.contains(&format!("target: the cluster at {address} × could not use Marathon")),
            "{errors}"
        );
    }
}

#[test]
fn in_a_shared_network_the_certificate_tells_whether_a_login_is_for_the_files_cluster() {
    let place = TestZone::at(Limits::NONE, 89);
    place.add_shared_network(SharedNetwork::new("127.89.1.0/24".parse().unwrap(), true));
    let file = fs::read_to_string(place.path("mesostack.toml")).unwrap();
    fs::write(place.path("mesostack.toml"), file + "\n[risks]\nneighbours_can_pose_as_nodes = true\n[network]\nexisting = true\nname = 'shared'\n")
        .unwrap();
    assert_outcome(outcome(&place, &[], "apply --yes --only infrastructure"), 0, "");
    let output: serde_json::Value = serde_json::from_str(&place.run(&["output", "--json"]).1).unwrap();
    let master = output["public_addresses"][0].as_str().unwrap();
    let with_login = |addresses: &str, certificate: &str| {
        fs::write(place.path("ci.login"), login_file(addresses, "sesame", Some(certificate))).unwrap();
        outcome(&place, &[], "apps --login-file ci.login -f mesostack.toml restart web")
    };
    let (of_other_cluster, _) = gateway("127.89.2.1");
    assert_outcome(with_login(master, &of_other_cluster), 1, "certificate could not be checked");
    let (own, headers) = gateway(master);
    // The other cluster has lost a master, whose address this cluster has now.
    for addresses in [master.to_owned(), format!("127.89.2.1,{master}")] {
        assert_outcome(with_login(&addresses, &of_other_cluster), 1, "names the other cluster mesos");
    }
    assert_outcome(with_login(&format!("http://{master}"), &own), 1, "names the other cluster mesos");
    assert_eq!(headers.try_iter().count(), 0);
    // The cluster has had two further masters.
    let of_three = format!("{master},127.89.2.2,127.89.2.3");
    assert_outcome(with_login(&of_three, &own), 1, &format!("target: the cluster at {master}"));
}

#[test]
fn an_option_with_two_files_is_refused() {
    let place = TestZone::with(Limits::NONE);
    for line in
        ["-f a.toml destroy -yf b.toml", "apps --login-file a remove --login-file=b web", "-f a apps -f b"]
    {
        assert_outcome(outcome(&place, &[], line), 64, "names two different files");
    }
    assert_outcome(
        outcome(&place, &[], "init --out b --set cloud.zone=a --set cloud.zone=b"),
        1,
        "two different values",
    );
    let [one, other] = ["A", "B"].map(|letter| format!("--host-key master-1=SHA256:{}A", letter.repeat(42)));
    assert_outcome(
        outcome(&place, &[], &format!("adopt {one} {other}")),
        1,
        "`master-1` two different values",
    );
    assert_outcome(outcome(&place, &[], "-f mesostack.toml validate --offline -f mesostack.toml"), 0, "");
    assert_outcome(
        outcome(&place, &[], "-f mesostack.toml apps exec web tail -f log"),
        1,
        "there is no cluster",
    );
}

#[test]
fn the_default_profile_does_not_replace_the_cloud_of_the_variables() {
    let place = TestZone::with(Limits::NONE);
    place.finish();
    let file = fs::read_to_string(place.path("mesostack.toml")).unwrap();
    fs::write(place.path("mesostack.toml"), file.replace("api_url", "# api_url")).unwrap();
    fs::create_dir(place.path(".cmk")).unwrap();
    let secret = place.keys.secret_key.expose_secret();
    let profile = format!(
        "profile = a\n[a]\nurl = {}\napikey = {}\nsecretkey = {secret}\n",
        place.url, place.keys.api_key
    );
    fs::write(place.path(".cmk/config"), profile).unwrap();
    let keys = [("CLOUDSTACK_API_KEY", ""), ("CLOUDSTACK_SECRET_KEY", "")];
    for (address, words) in [
        (("CLOUDSTACK_API_URL", "http://127.0.0.1:1/client/api"), "two clouds are named"),
        (("CLOUDSTACK_ENDPOINT", "http://127.0.0.1:1/client/api"), "two clouds are named"),
        (("CLOUDSTACK_API_URL", &format!("{}/other/api", place.origin())), "two clouds are named"),
        (("CLOUDSTACK_API_URL", ""), "CLOUDSTACK_SECRET_KEY are empty"),
    ] {
        let variables = [address, keys[0], keys[1]];
        assert_outcome(outcome(&place, &variables, "destroy --yes"), 1, words);
        assert_outcome(outcome(&place, &variables, "ssh master-1 reboot"), 1, words);
        let (_, checks, _) = run(mesostack(place.folder.path()).envs(variables).arg("doctor"));
        assert!(checks.contains(words), "{checks}");
    }
    let other_cloud = [("CLOUDSTACK_API_URL", "http://127.0.0.1:1/client/api"), keys[0], keys[1]];
    assert_outcome(outcome(&place, &other_cloud, "list"), 0, "names the cloud at http://127.0.0.1:1/");
    let of_ansible = [
        ("CLOUDSTACK_ENDPOINT", &*place.url),
        ("CLOUDSTACK_KEY", &place.keys.api_key),
        ("CLOUDSTACK_SECRET", secret),
    ];
    assert_outcome(
        outcome(&place, &[&keys[..], &of_ansible].concat(), "destroy --yes"),
        1,
        "SECRET_KEY are empty",
    );
    let (code, _, errors) = run(mesostack(place.folder.path()).args(["destroy", "--yes"]));
    let target = format!("target: cluster mesos in zone devcloud of {}\n", place.origin());
    assert!(code == 0 && errors.contains(&target) && errors.contains("- virtual machine"), "{errors}");
}

#[test]
fn an_argument_that_an_empty_variable_has_shortened_is_refused() {
    let place = TestZone::with(Limits::NONE);
    for line in [
        "apps remove /review/ --yes",
        "apps remove web / --yes",
        "apps remove //web --yes",
        "apps remove '' --yes",
        "apps scale /shop/web/ 0",
        "apps restart /shop//web",
        "apps rollback web --to ''",
        "apps pause /shop/",
        "apps start /shop/",
        "apps exec web --task '' true",
        "restore --app /shop/ --yes",
        "restore --app /db --into /review/ --yes",
        "credentials add ci --kind deploy --group / --yes",
        "image delete '' --yes",
        "keypair delete '' --yes",
        "replace '' --yes",
        "-f .//mesostack.toml destroy --yes",
        "apps --login-file .//ci.login restart web",
        "apps deploy web.yaml --var-file stages//values.yaml",
        "backup /",
    ] {
        assert_outcome(outcome(&place, &[], line), 64, "check that no variable is empty");
    }
    for name in ["MESOSTACK_FILE", "MESOSTACK_LOGIN_FILE"] {
        assert_outcome(outcome(&place, &[(name, ".//a")], "apps restart web"), 64, "a folder is missing");
    }
    let unused = [("MESOSTACK_FILE", ".//a"), ("MESOSTACK_LOGIN_FILE", ".//a")];
    assert_outcome(outcome(&place, &unused, "-f mesostack.toml apply --dry-run"), 2, "");
    // The folder for temporary files of macOS has a slash at its end.
    let temporary = format!("{}/", place.folder.path().display());
    let line = format!("-f {temporary}/mesostack.toml apply --dry-run");
    assert_outcome(outcome(&place, &[("TMPDIR", &temporary)], &line), 2, "");
    for line in ["apps remove /review --yes", "apps show /shop/web/", "apps exec web echo ''"] {
        assert_outcome(outcome(&place, &[], line), 1, "there is no cluster mesos");
    }
}

#[test]
fn empty_variables_name_no_file_and_no_login() {
    let place = TestZone::with(Limits::NONE);
    for line in ["validate --offline", "validate --offline --file mesostack.toml"] {
        assert_outcome(outcome(&place, &[("MESOSTACK_FILE", "")], line), 0, "");
    }
    let empty = LOGIN.map(|(name, _)| (name, ""));
    assert_outcome(outcome(&place, &empty, "apps restart web"), 1, "MESOSTACK_PASSWORD are empty");
    assert_outcome(outcome(&place, &[("MESOSTACK_LOGIN_FILE", "")], "apps restart web"), 1, "FILE is empty");
    assert_outcome(outcome(&place, &[LOGIN[0], LOGIN[1], empty[2]], "apps"), 1, "PASSWORD is empty");
    assert_outcome(outcome(&place, &empty, "apps -f mesostack.toml restart web"), 1, "there is no cluster");
    fs::remove_file(place.path("mesostack.toml")).unwrap();
    assert_outcome(outcome(&place, &empty, "apps"), 1, "MESOSTACK_PASSWORD are empty");
}

#[test]
fn a_user_without_a_home_gets_no_folder_with_the_name_of_a_tilde() {
    let place = TestZone::with(Limits::NONE);
    let file = fs::read_to_string(place.path("mesostack.toml")).unwrap();
    fs::write(place.path("mesostack.toml"), file.replace("private_key", "# private_key")).unwrap();
    for (line, words) in [
        ("apply --yes --only infrastructure", "private key has no place"),
        ("backup ~/backups/", "has no home"),
    ] {
        // The user of this namespace has no entry in /etc/passwd.
        let mut command = Command::new("/usr/bin/unshare");
        command
            .args(["--map-user=54321", "--map-group=54321", env!("CARGO_BIN_EXE_mesostack")])
            .args(line.split(' '));
        let output =
            command.current_dir(place.folder.path()).env_clear().envs(place.variables()).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && errors.contains(words), "{errors}");
        assert!(!place.path("~").exists());
    }
    assert_eq!(place.run(&["list"]).1, "no cluster yet; `mesostack apply` creates one\n");
}

#[test]
fn standard_input_can_be_a_socket() {
    let place = TestZone::with(Limits::NONE);
    fs::write(place.path("web.yaml"), "id: web\nmem: ${var.a}\n").unwrap();
    for (line, input, words) in [
        ("apps deploy -", "id: web\nmem: much\n", "`mem` has to be a number"),
        ("apps deploy /dev/stdin", "id: web\nmem: much\n", "`mem` has to be a number"),
        ("apps deploy web.yaml --var-file -", "a: much\n", "`mem` has to be a number"),
        ("apps deploy web.yaml --var-file -", "", "--var-file - is empty"),
        ("secrets set db --user root --yes", "\n", "standard input is empty"),
        (
            "secrets set db --user root --from /dev/stdin --yes",
            "$ANSIBLE_VAULT;1.1;AES256\n61\n",
            "still encrypted",
        ),
    ] {
        let (mut ours, theirs) = UnixStream::pair().unwrap();
        ours.write_all(input.as_bytes()).unwrap();
        ours.shutdown(Shutdown::Write).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_mesostack"));
        command.current_dir(place.folder.path()).env_clear().envs(place.variables()).args(line.split(' '));
        let output = command.stdin(OwnedFd::from(theirs)).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(errors.contains(words), "{line}: {errors}");
    }
}
