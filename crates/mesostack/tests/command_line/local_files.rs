//! The local files that each command needs: packages, certificates, and the operator's own key.

use std::fs;

use devcloud::Limits;
use remote::Identity;

use super::{mesostack, run, test_zone::TestZone};

/// Returns a zone whose file has further keys in `[access]`, and further sections.
fn zone_with(access: &str, sections: &str) -> TestZone {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let text = fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    fs::write(
        zone.path("mesostack.toml"),
        text.replace("[access]\n", &format!("[access]\n{access}\n")) + sections,
    )
    .unwrap();
    zone
}

#[test]
fn only_a_command_that_uses_a_file_misses_it() {
    let zone = zone_with("", "");
    assert_eq!(zone.run(&["apply", "--only", "infrastructure", "--yes"]).0, 0);
    let text = fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    let more = "[image.packages]\ndebs = ['mesos.deb']\n[ingress]\nallow = ['0.0.0.0/0']\ncertificates = [{ certificate = 'site.pem' }]\n";
    fs::write(zone.path("mesostack.toml"), text + more).unwrap();
    for (command, wanted) in [
        (&["output"][..], [false, false]),
        (&["status"], [false, false]),
        (&["apps"], [false, false]),
        (&["ssh", "master-1"], [false, false]),
        (&["backup"], [false, false]),
        (&["image", "build"], [true, false]),
        // No simulated master has a copy of the certificate.
        (&["plan"], [false, true]),
        (&["validate", "--offline"], [true, true]),
    ] {
        let (_, output, errors) = zone.run(command);
        let said = output + &errors;
        let misses = |file| said.contains(&format!("/{file}"));
        assert_eq!(["mesos.deb", "site.pem"].map(misses), wanted, "{command:?}: {said}");
    }
}

#[test]
fn an_operator_uses_the_listed_key_of_the_own_home_folder() {
    let (own, other) = (Identity::generate(), Identity::generate());
    let zone = zone_with(&format!("operators = {{ ada = '{}' }}", own.public_openssh()), "");
    other.save_new(&zone.path("key")).unwrap();
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert!(code == 1 && errors.contains("your key is not among them"), "{errors}");
    fs::create_dir(zone.path(".ssh")).unwrap();
    own.save_new(&zone.path(".ssh/id_ed25519")).unwrap();
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    assert!(zone.run(&["export", "ssh-config"]).1.contains(".ssh/id_ed25519"));
}

#[test]
fn a_login_needs_no_file_and_names_the_part_that_it_lacks() {
    let folder = tempfile::tempdir().unwrap();
    let apps = |arguments: &[&str], variables: &[(&str, &str)]| {
        let (code, _, errors) =
            run(mesostack(folder.path()).arg("apps").args(arguments).envs(variables.iter().copied()));
        assert_eq!(code, 1, "{errors}");
        errors
    };
    let login = [
        ("MESOSTACK_ADDRESS", "http://127.90.99.1"),
        ("MESOSTACK_USER", "ci"),
        ("MESOSTACK_PASSWORD", "s3cret"),
    ];
    assert!(apps(&[], &login[..2]).contains("MESOSTACK_PASSWORD is not set"));
    assert!(apps(&["exec", "web"], &login).contains("could not use Marathon at 127.90.99.1 as ci"));
    assert!(apps(&["show", "web", "--login-file", "none"], &login).contains("the login file none"));
    fs::write(folder.path().join("mesostack.toml"), "cloud.zone = 'z'\naccess.allow = ['192.0.2.1']")
        .unwrap();
    let (_, settings, _) = run(mesostack(folder.path()).args(["config", "--json"]).envs(login));
    assert!(settings.contains("MESOSTACK_PASSWORD") && !settings.contains("s3cret"), "{settings}");
    let errors = apps(&[], &login);
    assert!(
        errors.contains("could not use Marathon at 127.90.99.1 as ci") && !errors.contains("s3cret"),
        "{errors}"
    );
}
