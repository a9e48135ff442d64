//! Terraform's import blocks (Terraform 1.5), for those resources that CloudStack's provider can import.

/// A resource of the cloud that Terraform can import.
#[derive(Clone, Debug)]
pub struct Resource {
    kind: ResourceKind,
    name: String,
    id: String,
}

impl Resource {
    pub fn new(kind: ResourceKind, name: &str, id: impl ToString) -> Self {
        Self { kind, name: name.to_owned(), id: id.to_string() }
    }
}

/// A kind of resource that Terraform can import.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResourceKind {
    AclList,
    Network,
    /// The kind that the provider imports only from version 0.7.0 on. With earlier versions, its block fails the whole plan.
    PublicAddress,
    AffinityGroup,
    Machine,
}

impl ResourceKind {
    fn terraform_type(self) -> &'static str {
        match self {
            Self::AclList => "cloudstack_network_acl",
            Self::Network => "cloudstack_network",
            Self::PublicAddress => "cloudstack_ipaddress",
            Self::AffinityGroup => "cloudstack_affinity_group",
            Self::Machine => "cloudstack_instance",
        }
    }
}

/// Writes a block for each resource. The provider finds a resource of a project as `PROJECT/ID`.
pub(super) fn import_blocks(resources: &[Resource], project: Option<&str>) -> String {
    let project = project.map(|project| format!("{project}/")).unwrap_or_default();
    let block = |Resource { kind, name, id }: &Resource| {
        let block = format!(
            "import {{\n  to = {}.{}\n  id = {}\n}}\n",
            kind.terraform_type(),
            identifier(name),
            serde_json::json!(format!("{project}{id}").replace("${", "$${").replace("%{", "%%{"))
        );
        if *kind != ResourceKind::PublicAddress {
            return block;
        }
        let commented = block.lines().map(|line| format!("# {line}\n")).collect::<String>();
        format!("# The provider imports public addresses from version 0.7.0-rc1 on.\n{commented}")
    };
    resources.iter().map(block).collect::<Vec<_>>().join("\n")
}

/// The name with the letters, digits, underscores and hyphens that Terraform allows, and no digit first.
fn identifier(name: &str) -> String {
    let allowed = |c: char| if c.is_ascii_alphanumeric() || "_-".contains(c) { c } else { '_' };
    let name = name.chars().map(allowed).collect::<String>();
    if name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') { name } else { format!("_{name}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Format, tests::example};

    #[test]
    fn a_block_names_the_resource_and_its_id() {
        let blocks = example("/key").render(Format::Terraform);
        assert_eq!(blocks, "import {\n  to = cloudstack_instance.mesos-master-1\n  id = \"id-1\"\n}\n");
        let in_project = import_blocks(&example("/key").resources, Some("Web ${Team}"));
        assert!(in_project.contains(r#"id = "Web $${Team}/id-1""#), "{in_project}");
        assert_eq!(identifier("1 größer"), "_1_gr__er");
    }

    #[test]
    fn the_block_of_the_public_address_is_a_comment_with_the_provider_s_version() {
        let blocks = import_blocks(&[Resource::new(ResourceKind::PublicAddress, "mesos", "id-2")], None);
        assert!(blocks.lines().all(|line| line.starts_with("# ")), "{blocks}");
        assert!(blocks.contains("0.7.0") && blocks.contains("to = cloudstack_ipaddress.mesos"), "{blocks}");
    }
}
