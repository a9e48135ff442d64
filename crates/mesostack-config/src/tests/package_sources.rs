//! The sources of an image's packages.

use super::*;

#[test]
fn the_dead_mesosphere_repository_is_rejected_everywhere() {
    for packages in [
        "\"mesosphere\"",
        "{ debs = [{ apt = \"deb http://repos.mesosphere.com/debian bookworm main\", key = \"k\", fingerprint = \"0123456789ABCDEF0123456789ABCDEF01234567\", install = [\"mesos\"] }] }",
        "{ debs = [{ url = \"https://repos.mesosphere.io/m.deb\", sha256 = \"0\" }] }",
    ] {
        let text = with(&[&format!("image: packages = {packages}")]);
        refused(&text, "no longer exists", "packages");
        let error = parse(&text).expect_err("refused");
        assert!(
            error
                .problems()
                .iter()
                .any(|problem| problem.help.as_ref().is_some_and(|help| help.contains("clusterd")))
        );
    }
}

#[test]
fn downloads_must_be_pinned() {
    let debs = |entry: &str| with(&[&format!("image: packages = {{ debs = [{entry}] }}")]);
    refused(&debs("\"https://example.org/m.deb\""), "needs its SHA-256", "packages");
    refused(&debs("{ url = \"https://example.org/m.deb\" }"), "needs `sha256`", "packages");
    refused(
        &debs("{ url = \"https://example.org/m.deb\", sha256 = \"abc\" }"),
        "64 hexadecimal digits",
        "packages",
    );
    refused(
        &debs("{ apt = \"deb https://e.org/d bookworm main\", key = \"k\", install = [\"mesos\"] }"),
        "needs `fingerprint`",
        "packages",
    );
    refused(
        &debs("{ apt = \"e.org\", key = \"k\", fingerprint = \"xyz\", install = [\"mesos\"] }"),
        "fingerprint has 40",
        "packages",
    );
    refused(
        &debs("{ apt = \"e.org\", key = \"k\", fingerprint = \"xyz\", install = [\"mesos\"] }"),
        "`deb ADDRESS SUITE",
        "packages",
    );
    refused(&debs("{ sha256 = \"abc\" }"), "neither `url` nor `apt`", "packages");
    refused(&debs("\"mesos.rpm\""), "a .deb file", "packages");
    let marathon =
        |image: &str| with(&[&format!("image: packages = {{ clusterd = {{ marathon = \"{image}\" }} }}")]);
    refused(&marathon("marathon"), "needs its registry", "marathon");
    refused(&marathon("docker.io/mesosphere/marathon@sha256:12"), "64 hexadecimal digits", "marathon");
    refused(&debs(""), "is empty", "packages");
    refused(&with(&["image: packages = \"apt\""]), "\"clusterd\", \"standin\"", "packages");
}
