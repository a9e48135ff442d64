//! A sandbox for the recipe's real scripts: the host's files below an overlay in memory, in namespaces that
//! end with the test. The scripts cannot change the host.

use std::{fs, process::Command};

use super::Step;

/// Mounts the overlay, runs the steps one after another, and prints the name of the one that fails.
const RUN: &str = r#"
set -e
mount -t tmpfs tmpfs "$1/memory"
mkdir "$1/memory/upper" "$1/memory/work" "$1/memory/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/memory/upper,workdir=$1/memory/work" "$1/memory/root"
mount -t proc proc "$1/memory/root/proc"
mount --bind /dev "$1/memory/root/dev"
mount --rbind /sys "$1/memory/root/sys"
mkdir -p "$1/memory/root/run/steps"
cp "$1"/steps/* "$1/memory/root/run/steps/"
for step in "$1"/steps/*; do
    chroot "$1/memory/root" bash --noprofile --norc "/run/steps/${step##*/}" || { echo "failed: ${step##*/}"; exit 1; }
done
"#;

/// Prepares a base image for package tests: removes all package sources, and replaces programs that do not
/// work in a container.
const BASE: &str = r#"
set -e
rm -rf /etc/apt/sources.list /etc/apt/sources.list.d /etc/apt/apt.conf.d/* /etc/apt/preferences.d/* /var/lib/apt/lists/*
install -d /etc/apt/sources.list.d /tmp /var/tmp
chmod 1777 /tmp /var/tmp
printf 'ID=debian\nVERSION_ID=12\nVERSION_CODENAME=bookworm\n' >/run/os-release
rm -f /etc/os-release
cp /run/os-release /etc/os-release
for program in cloud-init systemctl; do
    rm -f "/usr/bin/$program"
    printf '#!/bin/sh\n' >"/usr/bin/$program"
    chmod 0755 "/usr/bin/$program"
done
"#;

/// Runs `setting` and then the steps. The error starts with the name of the failed step.
pub(super) fn run(setting: &str, steps: &[Step]) -> Result<String, String> {
    let directory = tempfile::tempdir().unwrap();
    for name in ["memory", "steps"] {
        fs::create_dir(directory.path().join(name)).unwrap();
    }
    let setting = Step { name: "setting", kind: "setting", script: format!("{BASE}\n{setting}") };
    for (at, step) in [&setting].into_iter().chain(steps).enumerate() {
        let name = format!("steps/{at:02} {}", step.name);
        fs::write(directory.path().join(name), &step.script).unwrap();
    }
    let output = Command::new("unshare")
        .args([
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
            "bash",
            "--noprofile",
            "--norc",
            "-c",
            RUN,
            "sandbox",
        ])
        .arg(directory.path())
        .env_clear()
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .output()
        .unwrap();
    let out = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    if output.status.success() {
        return Ok(out);
    }
    Err(format!("{}\n{errors}", out.lines().last().unwrap_or_default()))
}
