//! The protection that a cluster cannot have because of the way in which it began.

use mesostack_messages::first_few;

use super::root_access::RootAccess;
use crate::protection::Protection;

/// Largest number of nodes that a warning names.
const MAX_NAMES: usize = 10;

/// Names what `apply --secure` cannot give to adopted nodes, and to a cluster that began without authentication.
pub fn warnings_of_origin(protection: Protection, adopted_nodes: &[String]) -> Vec<String> {
    let mut warnings = Vec::new();
    if !adopted_nodes.is_empty() {
        warnings.push(format!(
            "mesostack does not configure adopted nodes ({}), so it cannot keep tasks from commanding Mesos there, and cannot \
             confine teams; `mesostack upgrade` replaces these nodes",
            first_few(adopted_nodes, MAX_NAMES)
        ));
    }
    if protection.required.authentication && !protection.frameworks {
        warnings.push(RootAccess::OpenMasters.to_string());
    }
    warnings
}

#[cfg(test)]
mod tests {
    use mesostack_config::Measures;

    use super::*;

    #[test]
    fn only_an_adopted_cluster_and_one_that_was_protected_later_get_a_warning() {
        let new = Protection::of_new_cluster(Measures::ALL);
        assert_eq!(warnings_of_origin(new, &[]), [""; 0]);
        let later = warnings_of_origin(Protection { frameworks: false, ..new }, &[]);
        assert!(
            matches!(&later[..], [one] if one.starts_with("every task can register a framework")),
            "{later:?}"
        );
        let adopted = warnings_of_origin(Protection::none(), &["agent-2".to_owned()]);
        assert!(matches!(&adopted[..], [one] if one.contains("adopted nodes (agent-2)")), "{adopted:?}");
    }
}
