//! Terraform's state file, versions 1 to 4: which machines and which network it made.
//!
//! A state file also contains secrets, such as private keys. Only ids and names are kept from it.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

use mesostack_config::decode_unencrypted;
use miette::Diagnostic;
use serde::Deserialize;
use user_files::read_bytes;

/// The largest state file in bytes.
const MAX_FILE_SIZE: u64 = 256 << 20;

/// Contents of a state file that matter to a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TerraformState {
    /// Ids of the networks.
    pub networks: Vec<String>,
    /// Virtual machines.
    pub instances: Vec<Instance>,
}

/// A virtual machine in a state file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    /// The machine's id in the cloud.
    pub id: String,
    /// Name of the resource in Terraform's configuration, such as `master`.
    pub resource: String,
}

/// The reason why a state file cannot be used.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum StateError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    #[diagnostic(help(
        "`terraform state pull > terraform.tfstate` writes the state to a file, wherever it is kept"
    ))]
    Unreadable { path: PathBuf, source: io::Error },
    /// The file is no state file. The parser's message is left out: it could quote a secret.
    #[error("{} is not a state file of Terraform: line {line} is not the JSON of one", path.display())]
    #[diagnostic(help("`terraform state pull > terraform.tfstate` writes one"))]
    Invalid { path: PathBuf, line: usize },
    /// The format is unknown.
    #[error("{} has version {version} of Terraform's format; versions 1 to 4 are known", path.display())]
    #[diagnostic(help("without --state, the cluster is found by its network"))]
    UnknownVersion { path: PathBuf, version: u64 },
    /// The state is encrypted.
    #[error("{} is encrypted", path.display())]
    #[diagnostic(help(
        "`tofu state pull > plain.tfstate` writes it as plain text; delete that file afterwards"
    ))]
    Encrypted { path: PathBuf },
    /// The file only names the place of the state.
    #[error("{} only says where the state is kept", path.display())]
    #[diagnostic(help("`terraform state pull > terraform.tfstate` writes the state itself"))]
    Remote { path: PathBuf },
    /// The file describes no machine.
    #[error("{} has no virtual machine of CloudStack", path.display())]
    #[diagnostic(help("name the state file of the configuration that made the cluster"))]
    NoMachines { path: PathBuf },
}

/// The parts of all versions that matter. Everything else, secrets included, is skipped.
#[derive(Deserialize)]
struct File {
    version: Option<u64>,
    /// Versions 1 to 3.
    #[serde(default)]
    modules: Vec<Module>,
    /// Version 4.
    #[serde(default)]
    resources: Vec<Resource>,
    backend: Option<serde::de::IgnoredAny>,
    encrypted_data: Option<serde::de::IgnoredAny>,
}

#[derive(Deserialize)]
struct Module {
    /// Resources by address, such as `cloudstack_instance.master.0`.
    #[serde(default)]
    resources: BTreeMap<String, OldResource>,
}

#[derive(Deserialize)]
struct OldResource {
    #[serde(rename = "type")]
    kind: String,
    primary: Option<OldInstance>,
    /// Version 1 has an instance here instead of in `primary` if its set-up failed.
    #[serde(default)]
    tainted: Option<Vec<OldInstance>>,
}

#[derive(Deserialize)]
struct OldInstance {
    #[serde(default)]
    id: String,
}

#[derive(Deserialize)]
struct Resource {
    #[serde(default)]
    mode: Option<String>,
    #[serde(rename = "type")]
    kind: String,
    name: String,
    #[serde(default)]
    instances: Vec<NewInstance>,
}

#[derive(Deserialize)]
struct NewInstance {
    attributes: Option<Attributes>,
    /// Set for an object that is to be destroyed, beside the one that took its place.
    deposed: Option<serde::de::IgnoredAny>,
}

#[derive(Deserialize)]
struct Attributes {
    id: Option<String>,
}

impl TerraformState {
    /// Reads a state file.
    ///
    /// # Errors
    /// The file cannot be read, or does not describe a cluster.
    pub fn read(path: &Path) -> Result<Self, StateError> {
        let text = read_bytes(path, MAX_FILE_SIZE).and_then(|bytes| decode_unencrypted(&bytes));
        let text = text.map_err(|source| StateError::Unreadable { path: path.to_owned(), source })?;
        Self::parse(&text, path)
    }

    fn parse(text: &str, path: &Path) -> Result<Self, StateError> {
        let path = path.to_owned();
        let file = match serde_json::from_str::<File>(text) {
            Ok(file) => file,
            Err(error) => return Err(StateError::Invalid { path, line: error.line().max(1) }),
        };
        let mut state = Self::default();
        match file.version {
            _ if file.encrypted_data.is_some() => return Err(StateError::Encrypted { path }),
            Some(1..=3) => {
                for module in file.modules {
                    state.add_module(module);
                }
            }
            Some(4) => {
                for resource in file.resources {
                    state.add_resource(resource);
                }
            }
            Some(version) => return Err(StateError::UnknownVersion { path, version }),
            None => return Err(StateError::Invalid { path, line: 1 }),
        }
        match (state.instances.is_empty(), file.backend) {
            (false, _) => Ok(state),
            (true, Some(_)) => Err(StateError::Remote { path }),
            (true, None) => Err(StateError::NoMachines { path }),
        }
    }

    fn add_module(&mut self, module: Module) {
        for (address, resource) in module.resources {
            let name = address.split('.').nth(1).unwrap_or_default().to_owned();
            let tainted = resource.tainted.into_iter().flatten();
            for OldInstance { id } in resource.primary.into_iter().chain(tainted) {
                self.add(&resource.kind, &name, id);
            }
        }
    }

    fn add_resource(&mut self, resource: Resource) {
        // Data sources only look something up.
        if resource.mode.as_deref() == Some("data") {
            return;
        }
        let instances = resource.instances.into_iter().filter(|instance| instance.deposed.is_none());
        for id in instances.filter_map(|instance| instance.attributes?.id) {
            self.add(&resource.kind, &resource.name, id);
        }
    }

    fn add(&mut self, kind: &str, name: &str, id: String) {
        match kind {
            _ if id.is_empty() => {}
            "cloudstack_network" => self.networks.push(id),
            "cloudstack_instance" => self.instances.push(Instance { id, resource: name.to_owned() }),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parse(state: &Value) -> Result<TerraformState, StateError> {
        TerraformState::parse(&state.to_string(), Path::new("terraform.tfstate"))
    }

    fn expected() -> TerraformState {
        let instance =
            |id: &str, resource: &str| Instance { id: id.to_owned(), resource: resource.to_owned() };
        TerraformState {
            networks: vec!["n".to_owned()],
            instances: vec![instance("m0", "master"), instance("m1", "master"), instance("s0", "slave")],
        }
    }

    #[test]
    fn machines_and_network_are_found_in_every_version() {
        let primary =
            |kind: &str, id: &str| json!({ "type": kind, "primary": { "id": id, "attributes": {} } });
        for version in 1..=3 {
            let state = json!({ "version": version, "serial": 4, "modules": [
                { "path": ["root"], "outputs": {}, "resources": {} },
                { "path": ["root", "mesostack"], "resources": {
                    "cloudstack_instance.master.0": primary("cloudstack_instance", "m0"),
                    "cloudstack_instance.master.1": { "type": "cloudstack_instance", "tainted": [{ "id": "m1" }] },
                    "cloudstack_instance.slave": primary("cloudstack_instance", "s0"),
                    "cloudstack_network.network01": primary("cloudstack_network", "n"),
                    "cloudstack_ssh_keypair.key": primary("cloudstack_ssh_keypair", "k"),
                } },
            ] });
            assert_eq!(parse(&state).expect("a state"), expected(), "version {version}");
        }
        let instance = |id: &str| json!({ "schema_version": 0, "attributes": { "id": id, "name": "x" } });
        let resource = |mode: &str, kind: &str, name: &str, instances: Value| json!({ "module": "module.mesostack", "mode": mode, "type": kind, "name": name, "instances": instances });
        let old = json!({ "deposed": "1a2b", "attributes": { "id": "old" } });
        let state = json!({ "version": 4, "terraform_version": "1.11.0", "resources": [
            resource("managed", "cloudstack_network", "network01", json!([instance("n")])),
            resource("managed", "cloudstack_instance", "master", json!([instance("m0"), old, instance("m1")])),
            resource("managed", "cloudstack_instance", "slave", json!([instance("s0")])),
            resource("data", "cloudstack_instance", "other", json!([instance("o")])),
        ] });
        assert_eq!(parse(&state).expect("a state"), expected());
    }

    #[test]
    fn unusable_files_say_what_is_wrong_and_quote_no_secret() {
        let remote =
            json!({ "version": 3, "backend": { "type": "s3", "config": { "secret_key": "S3CRET" } } });
        for (state, reason) in [
            (json!({ "version": 5 }).to_string(), "version 5"),
            (json!({ "version": 4, "resources": [] }).to_string(), "no virtual machine"),
            (remote.to_string(), "only says where the state is kept"),
            (json!({ "serial": 1, "encrypted_data": "S3CRET" }).to_string(), "is encrypted"),
            ("{\n\"version\": \"S3CRET\"}".to_owned(), "line 2"),
            ("tfstate S3CRET".to_owned(), "line 1"),
            (json!({ "mesos": 1 }).to_string(), "is not a state file"),
        ] {
            let error = TerraformState::parse(&state, Path::new("f")).expect_err(reason);
            let text = format!("{error} {error:?}");
            assert!(text.contains(reason) && !text.contains("S3CRET"), "{text}");
        }
    }
}
