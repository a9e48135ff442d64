//! The three commands of docs/start/coming-from-packer-and-terraform.md, from the files of examples/from-2015 to a cluster.

use std::{fs, path::Path};

use crate::{
    first_cluster::{Examples, blocks, run},
    rehearsal::{IMAGE_FILES, Rehearsal},
};

const PAGE: &str = include_str!("../../../../docs/start/coming-from-packer-and-terraform.md");

/// The keys of `[security]` that switch a measure on.
pub(crate) const MEASURES: [&str; 4] = ["tls", "password", "authentication", "firewall"];

/// Commands that give the cluster a certificate of the user's, which `status` has to report because it expires soon.
///
/// `status` reads the certificate over SSH, and waits only briefly. On an overloaded host, the command is repeated.
pub(crate) const OWN_CERTIFICATE: &str = r#"
openssl req -x509 -newkey rsa:2048 -nodes -days 3 -subj /CN=mesos -keyout own.key -out own.pem
sed -i 's/^\[security\].*/&\ncertificate = "own.pem"\nprivate_key = "own.key"/' mesostack.toml
mesostack apply --yes
for attempt in 1 2 3 4 5; do
    mesostack status | tee status.txt
    grep -q 'no answer over SSH' status.txt || break
done
grep -q 'certificate of the gateway of master-1 expires within 3 days' status.txt
status=0
mesostack status --strict >strict.txt || status=$?
[ "$status" = 3 ]
grep -q '^  - the certificate of the gateway' strict.txt
"#;

/// Runs the commands with stand-ins as packages and without protection, in a zone without a cluster.
pub(crate) fn run_all_commands(rehearsal: &Rehearsal, examples: &Examples) {
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
    for name in ["mesostack.json", "mesostack.tf"] {
        fs::copy(files.join(name), rehearsal.folder().join(name)).unwrap();
    }
    let open = MEASURES.map(|measure| format!(" --set security.{measure}=false")).concat();
    let settings = format!(
        "--set image.packages=standin --set cluster.agents=2 --set cluster.agent_data_disk=2GB --set 'image.files={IMAGE_FILES}'"
    );
    let commands = [blocks(PAGE, "sh"), blocks(PAGE, "sh machines")].concat().concat();
    assert_eq!(commands.lines().count(), 3, "{commands}");
    let commands = examples
        .fill_in(&commands)
        .replace("mesostack init", &format!("mesostack init {settings}{open}"))
        .replace("mesostack apply", "mesostack apply --yes");
    let checks = [
        "mesostack status",
        "mesostack list | grep '^Ubuntu1404_mesos .* ready'",
        r#"test "$(mesostack ssh master-1 hostname)" = vm-master-1"#,
    ];
    for script in commands.lines().chain(checks) {
        run(rehearsal, script);
    }
}
