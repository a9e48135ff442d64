//! Packages, files and scripts that users add to an image.

use std::{fs, os::unix::fs::PermissionsExt as _};

use mesostack_config::{AddedFile, AddedPackage};

use super::*;
use crate::Error;

/// Writes these files, and returns the additions that name them.
fn additions(folder: &Path, scripts: &[(&str, &str)]) -> config::Additions {
    fs::write(folder.join("ca.crt"), "certificate").unwrap();
    scripts.iter().for_each(|(name, text)| fs::write(folder.join(name), text).unwrap());
    config::Additions {
        install: vec![AddedPackage::Name("prometheus-node-exporter".into())],
        files: vec![AddedFile {
            source: folder.join("ca.crt"),
            path: "/usr/local/share/ca-certificates/my ca.crt".into(),
            mode: 0o644,
        }],
        scripts: scripts.iter().map(|(name, _)| folder.join(name)).collect(),
        environment: [("GREETING".to_owned(), "it's me".to_owned())].into(),
    }
}

fn recipe(additions: &config::Additions) -> Recipe {
    let material = material(vec![local("mesos.deb", b"one")]);
    Recipe::with_additions(&material, &units(), &Additions::load(additions).unwrap())
}

#[test]
fn files_packages_and_scripts_come_in_this_order_before_the_check() {
    let folder = tempfile::tempdir().unwrap();
    let recipe = recipe(&additions(folder.path(), &[("harden.sh", "#!/bin/sh\n")]));
    let names = recipe.step_names_and_kinds().map(|(name, _)| name).collect::<Vec<_>>();
    let end = ["install units", "copy your files", "install your packages", "run your scripts", "check"];
    assert_eq!(names[names.len() - 8..names.len() - 3], end);
    recipe.steps(&circumstances()).iter().for_each(|step| is_bash(&step.script));
    let text = whole(&recipe);
    let (before_mesos, _) = text.rsplit_once("mesos.deb").unwrap();
    let (before_downloads, _) = before_mesos.split_once("refresh_lists").unwrap();
    let (_, after_copy) = before_downloads.split_once("/ca-certificates/my ca.crt'\n").unwrap();
    assert!(after_copy.contains("|| update-ca-certificates"), "{text}");
    let (before, after) = text.split_once("apt-get -q install -- prometheus-node-exporter").unwrap();
    assert!(before.contains("policy-rc.d"), "no service starts during the build");
    assert!(
        !after.contains("systemctl disable") && !after.contains("system-preset"),
        "its service stays enabled"
    );
}

#[test]
fn every_part_of_the_additions_is_in_the_digest_and_files_are_in_the_manifest() {
    let folder = tempfile::tempdir().unwrap();
    let scripts = [("harden.sh", "#!/bin/sh\n")];
    let all = additions(folder.path(), &scripts);
    let digest = |change: &dyn Fn(&mut config::Additions)| {
        let mut changed = all.clone();
        change(&mut changed);
        recipe(&changed).digest().to_owned()
    };
    let digests = [
        digest(&|_| ()),
        digest(&|all| all.install.clear()),
        digest(&|all| all.files[0].mode = 0o600),
        digest(&|all| all.files[0].path.push('x')),
        digest(&|all| all.scripts.clear()),
        digest(&|all| all.environment.clear()),
        digest(&|all| *all = config::Additions::default()),
    ];
    assert_eq!(digests.iter().collect::<BTreeSet<_>>().len(), digests.len());
    let without = Recipe::new(&material(vec![local("mesos.deb", b"one")]), &units());
    assert_eq!(
        digests[6],
        without.digest(),
        "a recipe without additions is the same as before there were any"
    );

    let recipe = recipe(&all);
    let expected = hex::encode(Sha256::digest(b"certificate"));
    assert_eq!(recipe.added()["/usr/local/share/ca-certificates/my ca.crt"], expected);
    assert!(recipe.added().contains_key("harden.sh"));
    fs::write(folder.path().join("harden.sh"), "#!/bin/sh\ntrue\n").unwrap();
    assert_ne!(digest(&|_| ()), digests[0], "the contents of a script count");
}

#[test]
fn a_script_from_windows_is_the_same_script() {
    let folder = tempfile::tempdir().unwrap();
    let loaded = |text| Additions::load(&additions(folder.path(), &[("harden.sh", text)])).unwrap();
    assert_eq!(loaded("\u{feff}#!/bin/sh\r\necho x\r\n"), loaded("#!/bin/sh\necho x\n"));
}

#[test]
fn binary_data_is_copied_unchanged_as_a_file_and_refused_as_a_script() {
    let installer = "#!/bin/sh\nexit\n\0\r\n";
    let folder = tempfile::tempdir().unwrap();
    let mut additions = additions(folder.path(), &[("installer.run", installer)]);
    let Err(Error::Obstacles { obstacles }) = Additions::load(&additions) else { panic!("it is refused") };
    assert!(obstacles[0].message.contains("installer.run: line 3 is not UTF-8 text"), "{obstacles:?}");
    assert!(obstacles[0].help.as_ref().unwrap().contains("`image.files`"), "{obstacles:?}");
    additions.files[0].source = additions.scripts.remove(0);
    assert_eq!(*Additions::load(&additions).unwrap().uploads()[0].contents, *installer.as_bytes());
}

#[test]
fn all_unusable_files_are_reported_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let mut wrong = additions(folder.path(), &[("plain.sh", "echo x\n")]);
    wrong.scripts.push(folder.path().join("none.sh"));
    wrong.install.push(AddedPackage::File(folder.path().join("ca.crt")));
    let Err(Error::Obstacles { obstacles }) = Additions::load(&wrong) else { panic!("they are refused") };
    let found =
        obstacles.iter().map(|one| format!("{} {}", one.path, one.message)).collect::<Vec<_>>().join("\n");
    for expected in ["plain.sh does not start with #!", "none.sh: No such file", "Debian"] {
        assert!(found.contains(expected), "{expected}: {found}");
    }
    assert_eq!(obstacles.len(), 3, "{found}");
}

#[test]
fn a_script_gets_its_environment_and_its_last_lines_are_in_the_error() {
    let folder = tempfile::tempdir().unwrap();
    let scripts = [
        ("first.sh", "#!/bin/sh\necho \"$GREETING\"\n"),
        ("second.sh", "#!/bin/sh\necho 'no licence for this host'\necho 'giving up' >&2\nexit 3\n"),
        ("third.sh", "#!/bin/sh\necho never\n"),
    ];
    let recipe = recipe(&additions(folder.path(), &scripts));
    // The build's folder is another one here.
    let build = folder.path().join("build").display().to_string();
    for file in recipe.files() {
        let path = file.path.replace(BUILD_DIRECTORY, &build);
        fs::create_dir_all(Path::new(&path).parent().unwrap()).unwrap();
        fs::write(&path, &file.contents).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(file.mode)).unwrap();
    }
    let step = recipe.steps.iter().find(|step| step.kind == "run_own_scripts").unwrap();
    let script = step.script.replace(BUILD_DIRECTORY, &build);
    let output = Command::new("bash").args(["--noprofile", "--norc", "-c", &script]).output().unwrap();
    let said = String::from_utf8(output.stdout).unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(said.contains("it's me") && !said.contains("never"), "{said}");
    let expected = "second.sh ended with exit status 3. Its last lines: no licence for this host | giving up";
    assert_eq!((output.status.code(), errors.trim_end()), (Some(1), &*format!("mesostack: {expected}")));
}

/// The digest in the manifest of an existing image tells whether a new build would have the same input.
#[test]
fn existing_images_keep_the_digest_of_their_recipe() {
    let folder = tempfile::tempdir().unwrap();
    let mut added = additions(folder.path(), &[("harden.sh", "#!/bin/sh\n")]);
    let source = folder.path().join("ca.crt");
    added.files.push(AddedFile { source, path: "/etc/apt/sources.list.d/own.list".into(), mode: 0o644 });
    added.install.push(AddedPackage::Name("rsyslog".into()));
    let digest = |material, added: &config::Additions, features| {
        let ours = [node::units(&config::Packages::clusterd()), node::image_files(features)].concat();
        let ours: Vec<File> = ours.iter().map(File::from).collect();
        Recipe::with_features(&material, &ours, &Additions::load(added).unwrap(), features).digest
    };
    let own_packages = material(vec![
        local("mesos.deb", b"one"),
        Source::Url { url: "https://example.org/marathon.deb".into(), sha256: "0".repeat(64) },
        Source::Apt {
            source: "deb https://example.org/apt stable main".into(),
            key: Key::Url("https://example.org/key".into()),
            fingerprint: "A".repeat(40),
            install: vec!["mesos".into()],
        },
    ]);
    let clusterd = clusterd(ContainerImage::last_marathon_release());
    let digests = [
        digest(clusterd, &config::Additions::default(), TaskFeatures { limits: true, docker: true }),
        digest(own_packages, &added, TaskFeatures::default()),
    ];
    insta::assert_snapshot!(digests.join("\n"));
}
