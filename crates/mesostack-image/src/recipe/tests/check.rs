//! The image's last check, run with programs that behave like the real ones.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

/// Imitates Marathon 1.11.24 for the check. Each `MARATHON_…` variable is a flag, and `--version` is none.
/// Java 16 and later need an option. Without ZooKeeper it exits with status 100.
const MARATHON: &str = r#"#!/bin/bash
for flag in $(compgen -e | sed -n 's/^MARATHON_//p') "$@"; do
    case $flag in
        MASTER | ZK | ZK_CONNECTION_TIMEOUT | HOSTNAME | HTTP_ADDRESS) ;;
        *) echo "[scallop] Error: Unknown option '$flag'" >&2; exit 1 ;;
    esac
done
if [ "$JAVA" -ge 16 ] && [[ $JDK_JAVA_OPTIONS != *--add-opens=java.base/java.lang=ALL-UNNAMED* ]] ||
    { [ "$JAVA" = 8 ] && [[ $JAVA_OPTS = *--add-opens* ]]; }; then
    echo 'Caused by: java.lang.reflect.InaccessibleObjectException: Unable to make it accessible'
    echo 'INFO  shutting down with exit code 107'
    exit 107
fi
[ -n "$LIBMESOS" ] || { echo 'Failed to load native Mesos library from /usr/lib/libmesos.so'; exit 107; }
echo 'ERROR Failed to connect to ZK. Marathon will exit now.'
exit 100
"#;

/// Runs `marathon_starts` with this Java version, as a package or in a container.
fn marathon_starts(java: u8, libmesos: &str, in_container: bool) -> (bool, String) {
    let directory = tempfile::tempdir().unwrap();
    let place = directory.path().display();
    let program =
        MARATHON.replace("#!/bin/bash\n", &format!("#!/bin/bash\nJAVA={java} LIBMESOS={libmesos}\n"));
    // The container engine passes on only the variables of `--env`, and returns the program's exit status.
    let podman = format!(
        "#!/bin/bash\nsettings=()\nfor word in \"$@\"; do case $word in --env=*) settings+=(\"${{word#--env=}}\") ;; esac; done\n\
         exec env -i PATH=/usr/bin:/bin \"${{settings[@]}}\" {place}/marathon\n"
    );
    for (name, text) in [("marathon", program), ("podman", podman)] {
        let path = directory.path().join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let image = if in_container { "registry.example.org/marathon:1" } else { "" };
    let script =
        super::script(&[("MARATHON_IMAGE", image)], &[include_str!("../scripts/marathon_starts.sh")])
            .replace("/usr/bin/marathon", &format!("{place}/marathon"));
    // The variable is exported on purpose, to check that it does not reach Marathon.
    let text = format!("{script}\nexport MARATHON_IMAGE\nPATH={place}:$PATH\nmarathon_starts\n");
    let output = Command::new("bash").args(["--noprofile", "--norc", "-c", &text]).output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(said).unwrap())
}

#[test]
fn marathon_passes_the_check_on_every_java_as_a_package_and_as_a_container() {
    for java in [8, 11, 17, 21] {
        for in_container in [false, true] {
            let (passed, said) = marathon_starts(java, "yes", in_container);
            assert!(passed, "Java {java}, container {in_container}: {said}");
        }
    }
}

#[test]
fn a_marathon_that_cannot_start_fails_the_check_with_its_own_reason() {
    let (passed, said) = marathon_starts(17, "", false);
    assert!(!passed);
    assert!(
        said.contains("exit status 107") && said.contains("Failed to load native Mesos library"),
        "{said}"
    );
}
