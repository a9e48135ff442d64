//! The files of the demo: its folder, its key and its `mesostack.toml`, which works with every command.

use std::path::{Path, PathBuf};

use ipnet::Ipv4Net;
use toml::Value;

use super::web_server::PORT as WEB_PORT;
use crate::cli::arguments::DemoPackages;

/// The folder of the demo.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DemoFolder(PathBuf);

impl DemoFolder {
    pub(super) fn new(path: &Path) -> std::io::Result<Self> {
        std::path::absolute(path).map(Self)
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the path of `mesostack.toml`.
    pub(super) fn file(&self) -> PathBuf {
        self.0.join("mesostack.toml")
    }

    /// Returns the path of the private SSH key.
    pub(super) fn private_key(&self) -> PathBuf {
        self.0.join("key")
    }
}

/// The values in the demo's `mesostack.toml`.
#[derive(Clone, Debug)]
pub(super) struct DemoConfig {
    pub(super) zone: String,
    /// Public addresses of the zone. The first one belongs to this host.
    pub(super) public_range: Ipv4Net,
    pub(super) api_url: String,
    /// Path of this program, which prints the API keys.
    pub(super) program: PathBuf,
    /// Source of the packages. `None` in a simulated zone, where nothing is installed.
    pub(super) packages: Option<DemoPackages>,
}

/// Name of the base template in local zones.
const BASE: &str = "Debian 12";

impl DemoConfig {
    /// Returns the text of `mesostack.toml`.
    pub(super) fn to_toml(&self) -> String {
        let program = self.program.display().to_string();
        let credentials = [program.as_str(), "zone", "credentials", "--name", &self.zone, "--json"];
        let host = self.public_range.hosts().next().unwrap_or(self.public_range.addr());
        // In a simulated zone nothing can be installed, so the cluster uses the base template.
        let image = if self.packages.is_some() { "mesos" } else { BASE };
        let packages = match self.packages {
            Some(DemoPackages::Clusterd) => "clusterd",
            Some(DemoPackages::Standin) | None => "standin",
        };
        format!(
            "# Written by `mesostack demo`. To use the demo cluster: mesostack --file THIS_FILE COMMAND\n\n\
             [cloud]\n\
             api_url = {api_url}\n\
             command = {command}\n\
             zone = {zone}\n\n\
             [access]\n\
             allow = [{allow}]      # the address of this host in the zone\n\
             private_key = \"key\"\n\n\
             [image]\n\
             name = {image}\n\
             base = {base}\n\
             packages = {packages}\n\n\
             [cluster]\n\
             masters = 3\n\
             agents = 3\n\n\
             [tasks]\n\
             limits = false      # both need a kernel of their own: see `mesostack zone up --qemu`\n\
             docker = false\n\n\
             [ingress]\n\
             allow = [{allow}]\n\
             ports = [{WEB_PORT}]\n",
            api_url = text(&self.api_url),
            command = Value::from(credentials.map(Value::from).to_vec()),
            zone = text(&self.zone),
            allow = text(&format!("{host}/32")),
            image = text(image),
            base = text(BASE),
            packages = text(packages),
        )
    }
}

/// A TOML string.
fn text(text: &str) -> Value {
    Value::from(text)
}

#[cfg(test)]
mod tests {
    use mesostack_config::{Credentials, Packages, Spec};

    use super::*;

    fn rehearsal(packages: Option<DemoPackages>) -> Spec {
        let rehearsal = DemoConfig {
            zone: "demo".into(),
            public_range: "198.18.1.0/24".parse().unwrap(),
            api_url: "http://127.0.0.1:8881/client/api".into(),
            program: "/opt/a \"quoted\" folder/mesostack".into(),
            packages,
        };
        let (spec, warnings) =
            Spec::parse(&rehearsal.to_toml(), "mesostack.toml", Path::new("/demo")).unwrap();
        assert_eq!(warnings, []);
        spec
    }

    #[test]
    fn the_file_has_the_values_of_the_demo() {
        let spec = rehearsal(Some(DemoPackages::Standin));
        assert_eq!((spec.cluster.masters, spec.cluster.agents), (3, 3));
        assert!(spec.tasks.is_some());
        assert!(rehearsal(Some(DemoPackages::Clusterd)).task_features().is_empty(), "agents are containers");
        assert_eq!(spec.access.allow, ["198.18.1.1/32".parse().unwrap()]);
        assert_eq!(spec.access.private_key, Path::new("/demo/key"));
        assert_eq!(spec.image.packages, Packages::StandIn);
        assert_eq!(rehearsal(Some(DemoPackages::Clusterd)).image.packages, Packages::clusterd());
        let Credentials::Command(command) = spec.cloud.credentials else { panic!("{:?}", spec.cloud) };
        assert_eq!(command[0], "/opt/a \"quoted\" folder/mesostack");
        assert_eq!(command[1..], ["zone", "credentials", "--name", "demo", "--json"]);
    }

    #[test]
    fn a_simulated_cluster_uses_the_base_template() {
        let spec = rehearsal(None);
        assert_eq!(spec.image.name, spec.image.base);
    }
}
