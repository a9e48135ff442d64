//! Digests of nodes' files. Existing nodes have recorded them, and compare them at the next `apply`.

use mesostack_config::Measures;

use super::*;
use crate::protection::Protection;

/// A changed digest of a service restarts it in every existing cluster.
#[test]
fn daemons_of_existing_nodes_restart_only_on_purpose() {
    let all = "logs.syslog = 'tcp://192.0.2.5:514'\n[tasks]";
    let protected = Protection::of_new_cluster(Measures::ALL);
    let clusters = [
        ("open", "", Protection::none()),
        ("protected", all, protected),
        ("teams", "[tasks]\n[teams.shop]", protected),
    ];
    let mut page = String::new();
    for (name, sections, protection) in clusters {
        let text = format!("cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n{sections}");
        let (mut spec, _) = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap();
        // The clusters of 0.1.8 have none.
        spec.safe_defaults.clear();
        for node in [&spec.masters()[0], &spec.agents()[0]] {
            let configuration = render_for_file(&spec, node, &Facts { protection, ..facts() });
            page += &format!("{name} {}\n", node.name());
            for unit in &configuration.enable {
                page += &format!("  {} {}\n", unit.name(), configuration.restart_digest(*unit));
            }
        }
    }
    insta::assert_snapshot!(page);
}
