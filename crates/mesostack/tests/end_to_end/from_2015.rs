//! The three commands of docs/start/coming-from-packer-and-terraform.md, from the files of examples/from-2015 to a cluster.

use std::{fs, path::Path};

use crate::{
    first_cluster::{IMAGE, fill_in, run},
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

/// The image from which the cluster is created.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FirstImage {
    /// The image that the page's second command builds.
    Own,
    /// The public image of the other account, which saves a build.
    OfTheTutorial,
}

/// Runs the commands with stand-ins as packages and without protection, in an account without a cluster.
pub(crate) fn run_all_commands(rehearsal: &Rehearsal, image: FirstImage) {
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/from-2015");
    for name in ["mesostack.json", "mesostack.tf"] {
        fs::copy(files.join(name), rehearsal.folder().join(name)).unwrap();
    }
    let open = MEASURES.map(|measure| format!(" --set security.{measure}=false")).concat();
    let settings = format!(
        "--set image.packages=standin --set cluster.agents=2 --set cluster.agent_data_disk=2GB --set 'image.files={IMAGE_FILES}'"
    );
    let page = fill_in(PAGE);
    let commands = page.lines().filter_map(|line| line.strip_prefix("$ "));
    let lines: Vec<_> = commands.filter(|command| command.starts_with("mesostack ")).collect();
    let [init, build, apply] = lines[..] else { panic!("the page has three commands: {lines:?}") };
    let init = init.replace("mesostack init", &format!("mesostack init {settings}{open}"));
    match image {
        FirstImage::Own => {
            run(rehearsal, &init);
            run(rehearsal, build);
            run(rehearsal, "mesostack list | grep '^Ubuntu1404_mesos .* ready'");
        }
        FirstImage::OfTheTutorial => run(rehearsal, &format!("{init} --set image.name={IMAGE}")),
    }
    run(rehearsal, &apply.replace("mesostack apply", "mesostack apply --yes"));
    run(rehearsal, "mesostack status");
    run(rehearsal, r#"test "$(mesostack ssh master-1 hostname)" = vm-master-1"#);
}
