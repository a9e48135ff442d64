//! Terraform's import blocks (Terraform 1.5), for those resources that CloudStack's provider can import.

use cloudstack::Id;

/// Writes a block for each resource. The provider finds a resource of a project as `PROJECT/ID`.
pub(super) fn import_blocks(resources: &[(&'static str, String, Id)], project: Option<&str>) -> String {
    let project = project.map(|project| format!("{project}/")).unwrap_or_default();
    let block = |(kind, name, id): &(&str, String, Id)| {
        format!(
            "import {{\n  to = {kind}.{}\n  id = {}\n}}\n",
            identifier(name),
            serde_json::json!(format!("{project}{id}").replace("${", "$${").replace("%{", "%%{"))
        )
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
    use crate::export::{Format, tests::example};

    #[test]
    fn a_block_names_the_resource_and_its_id() {
        let blocks = example("/key").render(Format::Terraform);
        assert_eq!(blocks, "import {\n  to = cloudstack_instance.mesos-master-1\n  id = \"id-1\"\n}\n");
        let in_project = import_blocks(&example("/key").resources, Some("Web ${Team}"));
        assert!(in_project.contains(r#"id = "Web $${Team}/id-1""#), "{in_project}");
        assert_eq!(identifier("1 größer"), "_1_gr__er");
    }
}
