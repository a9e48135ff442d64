//! The step for limits and Docker, run with the versions of several bases.

use super::{sandbox, *};

/// Runs the step. The package database has these versions, and the agent's program has this text.
fn set_up(agent: &str, systemd: &str, docker: &str) -> Result<String, String> {
    let base = format!(
        r#"echo '{agent}' >/usr/bin/mesos-agent
mkdir -p /usr/lib/cni /usr/libexec/mesos
for program in /usr/local/bin/{{apt-get,docker,update-grub}} /usr/lib/cni/{{bridge,host-local}} /usr/libexec/mesos/mesos-cni-port-mapper; do
    install -m 755 /bin/true "$program"
done
cat >/usr/local/bin/dpkg-query <<'END'
#!/bin/bash
case ${{*: -1}} in
    systemd) echo {systemd} ;;
    docker.io) echo {docker} ;;
    *) ls /usr/lib/cni/"${{2#*/}}" /usr/libexec/mesos/"${{2#*/}}" 2>/dev/null | sed 's/^/package: /' ;;
esac
END
chmod 755 /usr/local/bin/dpkg-query"#
    );
    let features = TaskFeatures { limits: true, docker: true };
    let recipe = Recipe::with_features(&material(Vec::new()), &[], &Additions::default(), features);
    let mut steps = recipe.steps(&circumstances());
    steps.retain(|step| step.kind == "set_up_tasks");
    let script =
        "cat /usr/lib/mesostack/cgroups.env /etc/default/grub.d/90-mesostack.cfg; ls /usr/lib/mesostack/cni";
    steps.push(Step { name: "look", kind: "look", script: script.to_owned() });
    sandbox::run(&base, &steps)
}

#[test]
#[ignore = "needs root on Debian or Ubuntu"]
fn mesos_gets_the_cgroups_that_it_knows_and_other_bases_are_refused() {
    let apache = "cgroups-isolator";
    let said = set_up(apache, "252.39-1~deb12u1", "20.10.24+dfsg1-1").unwrap();
    assert!(said.contains("CGROUP_VERSION=1") && said.contains("unified_cgroup_hierarchy=0"), "{said}");
    assert!(said.ends_with("bridge\nhost-local\nmesos-cni-port-mapper\n"), "{said}");
    let clusterd = "cgroups2-isolator";
    let said = set_up(clusterd, "255.4-1ubuntu8", "29.1.3-0ubuntu3").unwrap();
    assert!(said.contains("CGROUP_VERSION=2") && !said.contains("unified_cgroup_hierarchy"), "{said}");
    for (systemd, docker, reason) in [
        ("257.7-1", "26.1.5+dfsg1-9", "systemd 257 has only v2"),
        ("255.4-1ubuntu8", "29.1.3-0ubuntu3", "Docker 29"),
    ] {
        let said = set_up(apache, systemd, docker).unwrap_err();
        assert!(said.contains(reason) && said.contains("Build from Debian 12"), "{said}");
    }
}
