//! Private keys that mesostack reads and OpenSSH does not.

use std::os::unix::fs::PermissionsExt;

use devcloud::Limits;

use super::test_zone::TestZone;

const PUTTY: &str = include_str!("../../../remote/src/identity/test.ppk");
const ED25519_PEM: &str = include_str!("../../../remote/src/identity/ed25519.pem");

#[test]
fn commands_and_files_for_openssh_say_that_it_cannot_read_the_key() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let key = zone.path("key");
    let write = |text: &str| {
        std::fs::write(&key, text).unwrap();
        std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600)).unwrap();
    };
    write(PUTTY);
    let (code, _, errors) = zone.run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    let (shown, new) = (key.display(), zone.path("key.openssh"));
    let converts = format!("`puttygen {shown} -O private-openssh -o {}`", new.display());
    let problem = format!("OpenSSH cannot read {shown}");
    let show = |arguments: &[&str]| {
        let (code, output, errors) = zone.run(arguments);
        assert_eq!(code, 0, "{errors}");
        assert_eq!(errors.contains(&problem), output.starts_with('#'), "{output}{errors}");
        output
    };
    let output = show(&["output"]);
    assert!(output.contains(&problem) && output.contains(&converts), "{output}");
    for format in ["ssh-config", "ansible"] {
        let text = show(&["export", format]);
        let comment = text.lines().next().unwrap();
        assert!(comment.starts_with(&format!("# {problem}")) && comment.contains(&converts), "{text}");
    }
    assert!(!show(&["export", "known-hosts"]).contains('#'));
    assert!(!show(&["output", "--json"]).contains("puttygen"));

    write(ED25519_PEM);
    let output = show(&["output"]);
    assert!(output.contains(&problem) && output.contains("`mesostack ssh`"), "{output}");
    assert!(!output.contains("puttygen"), "{output}");
}
