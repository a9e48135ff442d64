//! Packages, files and scripts that users add to an image.

use super::*;

#[test]
fn additions_are_read_with_paths_of_the_file_s_folder() {
    let text = with(&[
        "image: install = [\"prometheus-node-exporter\", \"curl=7.88.1-10\", \"pkg/agent.deb\"]",
        "image: files = [{ source = \"ca.crt\", path = \"/usr/local/share/ca-certificates/ca.crt\" }, { source = \"/srv/x\", path = \"/etc/x\", mode = \"0600\" }]",
        "image: scripts = [\"harden.sh\"]",
        "image: environment = { HTTP_PROXY = \"http://proxy:3128\", EMPTY = \"\" }",
    ]);
    let additions = accepted(&text).spec.image.additions;
    let expected = Additions {
        install: vec![
            AddedPackage::Name("prometheus-node-exporter".into()),
            AddedPackage::Name("curl=7.88.1-10".into()),
            AddedPackage::File("/srv/mesos/pkg/agent.deb".into()),
        ],
        files: vec![
            AddedFile {
                source: "/srv/mesos/ca.crt".into(),
                path: "/usr/local/share/ca-certificates/ca.crt".into(),
                mode: 0o644,
            },
            AddedFile { source: "/srv/x".into(), path: "/etc/x".into(), mode: 0o600 },
        ],
        scripts: vec!["/srv/mesos/harden.sh".into()],
        environment: [("EMPTY", ""), ("HTTP_PROXY", "http://proxy:3128")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
    };
    assert_eq!(additions, expected);
    assert_eq!(accepted(MINIMAL).spec.image.additions, Additions::default());
}

#[test]
fn wrong_additions_are_refused_at_their_lines() {
    let image = |line: &str| with(&[&format!("image: {line}")]);
    let file = |keys: &str| image(&format!("files = [{{ {keys} }}]"));
    refused(&image("install = [\"two words\"]"), "not a package name", "install");
    refused(&image("files = \"ca.crt\""), "must be a list", "files");
    refused(&file("source = \"a\""), "needs `path`", "files");
    refused(&file("source = \"a\", path = \"etc/a\""), "must be absolute", "files");
    refused(&file("source = \"a\", path = \"/etc/../a\""), "without empty parts", "files");
    refused(&file("source = \"a\", path = \"/etc/app/\""), "must name a file", "files");
    refused(&file("source = \"a\", path = \"/etc/mesostack/a\""), "mesostack writes itself", "files");
    refused(&file("source = \"a\", path = \"/a\", mode = \"rw\""), "not a file mode", "files");
    refused(&file("source = \"a\", path = \"/a\", owner = \"x\""), "not a key", "files");
    let twice = "files = [{ source = \"a\", path = \"/a\" }, { source = \"b\", path = \"/a\" }]";
    refused(&image(twice), "two files have the path", "files");
    refused(&image("environment = { \"a-b\" = \"x\" }"), "environment variable", "environment");
    refused(&image("environment = { A = 1 }"), "must be a text", "environment");
}
