//! The three commands of docs/coming-from-packer-and-terraform.md, from the files of examples/from-2015 to a cluster.

use std::{fs, path::Path};

use crate::{
    first_cluster::{Examples, blocks, run},
    rehearsal::Rehearsal,
};

const PAGE: &str = include_str!("../../../../docs/coming-from-packer-and-terraform.md");

/// Commands that give the cluster a certificate of the user's, which `status` has to report because it expires soon.
const OWN_CERTIFICATE: &str = r#"
openssl req -x509 -newkey rsa:2048 -nodes -days 3 -subj /CN=mesos -keyout own.key -out own.pem
sed -i 's/^\[security\].*/&\ncertificate = "own.pem"\nprivate_key = "own.key"/' mesostack.toml
mesostack apply --yes
mesostack status | tee status.txt
grep -q 'certificate of the gateway of master-1 expires within 3 days' status.txt
"#;

/// Runs the commands with stand-ins as packages, in a zone without a cluster.
pub(crate) fn run_all_commands(rehearsal: &mut Rehearsal, examples: &Examples) {
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
    for name in ["mesostack.json", "mesostack.tf"] {
        fs::copy(files.join(name), rehearsal.folder().join(name)).unwrap();
    }
    fs::remove_file(rehearsal.folder().join("mesostack.toml")).unwrap();
    fs::remove_dir_all(rehearsal.folder().join(".cmk")).unwrap();
    let keys = rehearsal.ask(&["zone", "credentials", "--name", &examples.zone]);
    let variables = [
        ("CLOUDSTACK_API_URL", "api_url"),
        ("CLOUDSTACK_API_KEY", "api_key"),
        ("CLOUDSTACK_SECRET_KEY", "secret_key"),
    ]
    .map(|(variable, key)| (variable, keys[key].as_str().unwrap()));
    let commands = [blocks(PAGE, "sh"), blocks(PAGE, "sh machines")].concat().concat();
    assert_eq!(commands.lines().count(), 3, "{commands}");
    let commands = examples
        .fill_in(&commands)
        .replace("mesostack init", "mesostack init --set image.packages=standin")
        .replace("mesostack apply", "mesostack apply --yes");
    let checks = [
        "mesostack status",
        "mesostack list | grep '^Ubuntu1404_mesos .* ready'",
        r#"test "$(mesostack ssh master-1 hostname)" = vm-master-1"#,
        OWN_CERTIFICATE,
    ];
    for script in commands.lines().chain(checks) {
        run(rehearsal, script, &variables);
    }
}
