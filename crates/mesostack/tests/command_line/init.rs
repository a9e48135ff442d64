//! `mesostack init`, up to a cluster in a simulated zone.

use std::{net::TcpListener, os::unix::fs::PermissionsExt, path::Path};

use tempfile::TempDir;

use super::{mesostack, run, zone::Zone};

/// Copies the files of 2015 to a folder of a user.
fn copy_example(folder: &TempDir) {
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
    for name in ["mesostack.json", "mesostack.tf"] {
        std::fs::copy(example.join(name), folder.path().join(name)).unwrap();
    }
}

#[test]
fn the_files_of_2015_become_a_cluster() {
    let folder = tempfile::tempdir().unwrap();
    copy_example(&folder);
    let zone = Zone::up(&folder, "init");
    let keys = zone.keys();
    let run = |arguments: &[&str]| {
        let mut command = mesostack(folder.path());
        for (name, key) in [
            ("CLOUDSTACK_API_URL", "api_url"),
            ("CLOUDSTACK_API_KEY", "api_key"),
            ("CLOUDSTACK_SECRET_KEY", "secret_key"),
        ] {
            command.env(name, keys[key].as_str().unwrap());
        }
        run(command.args(arguments))
    };
    // A simulated zone builds no image: the cluster uses the base template.
    let from =
        ["init", "--from-packer", "mesostack.json", "--from-terraform", ".", "--set", "image.name=Debian 12"];
    let (code, output, errors) = run(&from);
    assert_eq!(code, 0, "{errors}");
    assert!(output.contains("mesostack.json:25: provisioner \"shell\""), "{output}");
    let url = keys["api_url"].as_str().unwrap();
    assert!(output.contains(&format!("the cloud at {url} (from variable CLOUDSTACK_API_URL)")), "{output}");
    let text = std::fs::read_to_string(folder.path().join("mesostack.toml")).unwrap();
    for line in ["name = \"vm\"", "first_master_port = 1222", "base = \"Debian 12\"", "# user = \"debian\""] {
        assert!(text.contains(line), "{line}: {text}");
    }
    let (code, _, errors) = run(&from);
    assert!(code == 1 && errors.contains("mesostack.toml exists already"), "{errors}");

    let (code, _, errors) = run(&["validate"]);
    assert_eq!(code, 0, "{errors}");
    let (code, output, errors) = run(&["plan"]);
    assert_eq!(code, 2, "{errors}");
    assert!(output.contains("vm-master-3") || errors.contains("vm-master-3"), "{output}{errors}");
    let (code, _, errors) = run(&["apply", "--only", "infrastructure", "--yes"]);
    assert_eq!(code, 0, "{errors}");
    let (code, output, errors) = run(&["output"]);
    assert_eq!(code, 0, "{errors}");
    assert!(output.contains("172.16.0.20") && output.contains("-p 2224"), "{output}");
}

#[test]
fn the_profile_of_the_keys_is_named() {
    let zone = super::test_zone::TestZone::with(devcloud::Limits::CLOUDSTACK);
    let [(_, key), (_, secret)] = zone.variables();
    let profile = format!("profile = lab\n[lab]\nurl = {}\napikey = {key}\nsecretkey = {secret}\n", zone.url);
    std::fs::create_dir(zone.path(".cmk")).unwrap();
    std::fs::write(zone.path(".cmk/config"), profile).unwrap();
    let address = format!("cloud.api_url={}", zone.url);
    for more in [&[][..], &["--from-cmk", "lab"], &["--set", &address]] {
        let init = ["init", "--force", "--set", "access.allow=192.0.2.1"];
        let (code, output, errors) = run(mesostack(zone.folder.path()).args(init).args(more));
        assert!(code == 0 && output.contains("profile \"lab\" in "), "{more:?}: {output}{errors}");
    }
}

#[test]
fn a_zone_with_containers_gets_no_limits_and_no_docker() {
    let zone = super::test_zone::TestZone::with_containers();
    let address = format!("cloud.api_url={}", zone.url);
    let (code, output, errors) =
        zone.run(&["init", "--force", "--set", "access.allow=192.0.2.1", "--set", &address]);
    assert_eq!(code, 0, "{errors}");
    let text = std::fs::read_to_string(zone.path("mesostack.toml")).unwrap();
    for key in ["limits", "docker"] {
        assert!(output.contains(&format!("tasks.{key} = false: agents would be containers")), "{output}");
        assert!(text.contains(&format!("\n{key} = false")), "{text}");
    }
}

#[test]
fn a_small_network_gets_addresses_that_fit() {
    let folder = tempfile::tempdir().unwrap();
    let text = "resource \"cloudstack_network\" \"a\" {\n  zone = \"z\"\n  cidr = \"10.9.0.0/26\"\n}\n";
    std::fs::write(folder.path().join("main.tf"), text).unwrap();
    let arguments = ["init", "--from-terraform", ".", "--set", "access.allow=203.0.113.0/24"];
    let (code, output, errors) = run(mesostack(folder.path()).args(arguments));
    assert_eq!(code, 0, "{errors}");
    assert!(output.contains("cluster.first_agent = 30: the default does not fit"), "{output}");
    assert!(output.contains("  mesostack image build\n") && output.contains("  mesostack adopt"), "{output}");
    assert!(output.contains("add the section [ingress] before `image build`"), "{output}");
}

#[test]
fn without_a_cloud_the_values_of_files_have_to_be_enough() {
    let folder = tempfile::tempdir().unwrap();
    copy_example(&folder);
    let init = |arguments: &[&str]| {
        run(mesostack(folder.path()).args(["init", "--from-terraform", "."]).args(arguments))
    };
    let (code, _, errors) = init(&[]);
    assert!(
        code == 1 && errors.contains("CLOUDSTACK_API_KEY") && errors.contains("--set cloud.zone"),
        "{errors}"
    );
    let zone = ["--set", "cloud.zone=zone001"];
    let (code, _, errors) = init(&zone);
    assert!(code == 1 && errors.contains("--set access.allow="), "{errors}");
    assert!(!folder.path().join("mesostack.toml").exists());
    let (code, output, errors) =
        init(&[&zone[..], &["--set", "access.allow=203.0.113.0/24", "--out", "new/lab.toml"]].concat());
    assert_eq!(code, 0, "{errors}");
    assert!(
        output.contains("nothing was taken from the cloud")
            && output.contains("--file new/lab.toml validate"),
        "{output}"
    );
    let (code, _, errors) =
        run(mesostack(folder.path()).args(["validate", "--offline", "--file", "new/lab.toml"]));
    assert_eq!(code, 0, "{errors}");
}

#[test]
fn api_keys_go_to_a_profile_and_nowhere_else() {
    let folder = tempfile::tempdir().unwrap();
    copy_example(&folder);
    // A cloud that hangs up.
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/client/api", server.local_addr().unwrap());
    std::thread::spawn(move || server.incoming().for_each(drop));
    let values = format!(
        "cs_api_url = \"{url}\"\ncs_api_key = \"THE-KEY-OF-ADA\"\ncs_secret_key = \"THE-SECRET-OF-ADA\"\ncs_zone = \"zone001\"\n"
    );
    std::fs::write(folder.path().join("terraform.tfvars"), values).unwrap();
    let init = |arguments: &[&str]| {
        let always = [
            "init",
            "--from-terraform",
            ".",
            "--deadline",
            "2s",
            "--set",
            "access.allow=203.0.113.0/24",
            "--force",
        ];
        let (code, output, errors) = run(mesostack(folder.path()).args(always).args(arguments));
        assert_eq!(code, 0, "{errors}");
        let text = std::fs::read_to_string(folder.path().join("mesostack.toml")).unwrap();
        assert!(!format!("{output}{errors}{text}").contains("OF-ADA"), "{output}{errors}{text}");
        (output, text)
    };
    let (output, text) = init(&[]);
    assert!(
        output.contains("API keys are not copied") && text.contains(&format!("api_url = \"{url}\"")),
        "{output}{text}"
    );
    let config = folder.path().join(".cmk/config");
    assert!(!config.exists());
    let (_, text) = init(&["--write-profile", "old"]);
    assert!(text.contains("profile = \"old\""), "{text}");
    let saved = std::fs::read_to_string(&config).unwrap();
    assert!(saved.contains("secretkey = THE-SECRET-OF-ADA"), "{saved}");
    assert_eq!(std::fs::metadata(&config).unwrap().permissions().mode() & 0o777, 0o600);
    let (_, text) = init(&["--from-cmk", "old"]);
    assert!(text.contains("profile = \"old\"") && !text.contains("\napi_url"), "{text}");
}

/// Runs `init` without a cloud, with these values.
fn init_with(folder: &TempDir, values: &[&str]) -> (i32, String, String) {
    let least = ["cloud.zone=z", "access.allow=192.0.2.1"];
    let values = least.iter().chain(values).flat_map(|value| ["--set", value]);
    run(mesostack(folder.path()).args(["init", "--yes"]).args(values))
}

#[test]
fn the_new_file_names_a_schema_beside_it() {
    let folder = tempfile::tempdir().unwrap();
    copy_example(&folder);
    let init = |options: &[&str]| {
        let arguments =
            ["init", "--from-terraform", ".", "--set", "access.allow=192.0.2.1", "--set", "cloud.zone=z"];
        let (code, output, errors) = run(mesostack(folder.path()).args(arguments).args(options));
        assert_eq!(code, 0, "{errors}");
        output
    };
    assert!(init(&["--out", "stage/a.toml"]).contains("wrote stage/mesostack-toml.schema.json"));
    let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    assert!(read("stage/a.toml").starts_with("#:schema ./mesostack-toml.schema.json\n"));
    assert_eq!(run(mesostack(folder.path()).args(["schemas", "other"])).0, 0);
    assert_eq!(read("stage/mesostack-toml.schema.json"), read("other/mesostack-toml.schema.json"));

    std::fs::write(folder.path().join("stage/mesostack-toml.schema.json"), "{}").unwrap();
    assert!(!init(&["--out", "stage/b.toml"]).contains("schema"));
    assert_eq!(read("stage/mesostack-toml.schema.json"), "{}");

    // A folder has the schema's name.
    std::fs::create_dir(folder.path().join("mesostack-toml.schema.json")).unwrap();
    let output = init(&["--force"]);
    assert!(
        output.contains("wrote mesostack.toml") && output.contains("Only editors need that file"),
        "{output}"
    );
}

#[test]
fn every_key_that_is_set_is_in_the_new_file() {
    let folder = tempfile::tempdir().unwrap();
    let (code, _, errors) = init_with(
        &folder,
        &[
            "security.tls=false",
            "security.password=false",
            "security.certificate=gateway.pem",
            "mesos.agent.attributes.rack=r1",
            "mesos.agent.attributes.ssd=true",
            "mesos.master.weights.web=2",
            "image.environment.PORT=3128",
            "cloud.ini.file=a.ini",
            "cloud.project=5",
            "cluster.group.gpu.agents=2",
            "cluster.group.gpu.mesos.attributes.kind=a100",
            "cluster.master_addresses=172.16.0.5,172.16.0.7,172.16.0.9",
        ],
    );
    assert_eq!(code, 0, "{errors}");
    let text = std::fs::read_to_string(folder.path().join("mesostack.toml")).unwrap();
    let written = text.parse::<toml::Table>().unwrap();
    let wanted = r#"
        [cloud]
        zone = "z"
        project = "5"
        ini = { file = "a.ini" }
        [access]
        allow = ["192.0.2.1"]
        [image]
        environment = { PORT = "3128" }
        [cluster]
        agent_data_disk = "20GB"
        group = [{ name = "gpu", agents = 2, mesos = { attributes = { kind = "a100" } } }]
        master_addresses = ["172.16.0.5", "172.16.0.7", "172.16.0.9"]
        [mesos.master]
        weights = { web = 2 }
        [mesos.agent]
        attributes = { rack = "r1", ssd = true }
        [security]
        tls = false
        password = false
        certificate = "gateway.pem"
    "#;
    for (section, keys) in wanted.parse::<toml::Table>().unwrap() {
        assert_eq!(written[&section], keys, "{text}");
    }
}

#[test]
fn keys_that_no_file_has_are_refused_with_the_right_name() {
    let folder = tempfile::tempdir().unwrap();
    for (value, says) in [
        ("nosuch.key=1", "`nosuch` is not a key of this file"),
        ("security.pasword=false", "did you mean `security.password`?"),
        ("security.nonsense=1", "the keys here are"),
        ("clutser.agents=5", "did you mean `cluster`?"),
        ("mesos.agent.atributes.rack=r1", "did you mean `attributes`?"),
        ("cluster.group.gpu.agent=2", "did you mean `cluster.group.gpu.agents`?"),
        ("security.tls=maybe", "`security.tls` must be true or false"),
        ("cloud.secret_key=sesame", "`secret_key` is not allowed in this file"),
    ] {
        let (code, output, errors) = init_with(&folder, &[value]);
        let errors = errors.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
        assert!(code == 1 && errors.contains(says), "{value}: {code}: {output}{errors}");
        assert!(!errors.contains("sesame"), "{errors}");
        assert!(!folder.path().join("mesostack.toml").exists(), "{value}");
    }
}
