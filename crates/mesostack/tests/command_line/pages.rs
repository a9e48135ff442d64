//! The blocks of the manual that need no nodes, run in a simulated zone. docs/contributing/manual.md describes their marks.

mod terraform;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use devcloud::Limits;
use tempfile::TempDir;

use super::{mesostack, run, terminal::create_vpc_and_network, test_zone::TestZone, zone::free_port};

/// A file with the default numbers of nodes, and with a template that a simulated zone accepts as an image.
const FILE_WITH_IMAGE: &str = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"192.0.2.1\"]\n\
                               [cluster]\nmasters = 3\nagents = 3\n[image]\nname = \"Debian 12\"\n";

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Lists the pages in a folder and its subfolders.
fn pages(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files = entries.flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

#[test]
fn each_command_prints_what_its_page_shows() {
    let mut tested = 0;
    for page in pages(&repository().join("docs")) {
        let text = fs::read_to_string(&page).unwrap();
        if ["```sh\n", "```console\n", "```sh simulator", "```console simulator"]
            .iter()
            .any(|fence| text.contains(fence))
        {
            let name = page.file_name().unwrap().to_str().unwrap();
            let zone = match name {
                "stock-accounts.md" => TestZone::without_expunge(),
                _ => TestZone::at(Limits::CLOUDSTACK, 19),
            };
            Reader::of(name, &zone).run(&page, &zone);
            tested += 1;
        }
    }
    assert!(tested >= 3, "{tested}");
}

/// A reader of a page, with a home and the files that the page begins with.
struct Reader {
    home: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Reader {
    fn of(page: &str, zone: &TestZone) -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut variables = vec![("CLOUDSTACK_API_URL", zone.url.clone())];
        variables.extend(zone.variables());
        let reader = Self { home, variables };
        let file = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"192.0.2.1\"]\n[cluster]\nmasters = 1\nagents = 1\n";
        let with_image = format!("{file}[image]\nname = \"Debian 12\"\n");
        match page {
            "adopting.md" => {
                reader
                    .write("mesostack.toml", &file.replace("[cluster]", "key_pair = \"ubuntu\"\n[cluster]"));
                terraform::create_cluster(&reader, zone);
            }
            "coming-from-packer-and-terraform.md" => {
                let example = repository().join("examples/from-2015");
                for name in ["mesostack.json", "mesostack.tf"] {
                    reader.write(name, &fs::read_to_string(example.join(name)).unwrap());
                }
            }
            "changes-of-others.md" => {
                reader.create_cluster(FILE_WITH_IMAGE);
                terraform::delete_tags(zone);
            }
            "networks.md" => {
                reader.write("mesostack.toml", FILE_WITH_IMAGE);
                create_vpc_and_network(zone);
            }
            "shared-network.md" => {
                reader.write("mesostack.toml", FILE_WITH_IMAGE);
                zone.add_shared_network(devcloud::SharedNetwork::new(
                    devcloud::SharedNetwork::DEFAULT_RANGE,
                    true,
                ));
            }
            "sizes.md" | "disks-and-snapshots.md" => reader.write("mesostack.toml", FILE_WITH_IMAGE),
            "stock-accounts.md" => reader.create_cluster(FILE_WITH_IMAGE),
            "plans.md" | "node-changes.md" | "stopped-cluster.md" => reader.create_cluster(&with_image),
            "certificates.md" | "events.md" | "operators.md" | "refusals.md" | "scaling.md" => {
                reader.write("mesostack.toml", &with_image);
            }
            _ => reader.write("mesostack.toml", file),
        }
        reader
    }

    fn create_cluster(&self, file: &str) {
        self.write("mesostack.toml", file);
        let mut command = mesostack(self.home.path());
        command.envs(self.variables.iter().cloned());
        let (code, _, errors) = run(command.args(["apply", "--only", "infrastructure", "--yes"]));
        assert_eq!(code, 0, "{errors}");
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.home.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn run(&self, page: &Path, zone: &TestZone) {
        let programs = Path::new(env!("CARGO_BIN_EXE_mesostack")).parent().unwrap();
        let home = self.home.path();
        let path = std::env::var("PATH").unwrap_or_default();
        // devcloud's pages start a zone themselves, which must not meet another zone of this host.
        let own_zone = format!("test-page-{}", std::process::id());
        let own_port = free_port().to_string();
        let output = Command::new("python3")
            .arg("-B")
            .arg(repository().join("tests/manual/run_page.py"))
            .arg(page)
            .arg("simulator")
            .args(["--replace", "zone-1", "devcloud"])
            .args(["--replace", "https://cloud.example.org", zone.url.trim_end_matches("/client/api")])
            .args(["--replace", "8881", own_port.as_str()])
            .args(["--replace", "my-zone", own_zone.as_str()])
            .current_dir(home)
            .env_clear()
            .env("HOME", home)
            .env("TERM", "dumb")
            .env("PATH", format!("{}:{path}", programs.display()))
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .output()
            .unwrap();
        run(mesostack(home).args(["zone", "down", "--name", own_zone.as_str()]));
        let texts = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
        assert!(output.status.success(), "{}\n{}", texts[0], texts[1]);
    }
}
