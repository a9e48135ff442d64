//! The protection that a cluster cannot have because of the way in which it began.

use super::root_access::RootAccess;
use crate::protection::Protection;

const ADOPTED_NODES: &str = "mesostack does not configure adopted nodes, so it cannot keep their tasks from commanding Mesos; \
    `mesostack upgrade` replaces these nodes";

/// Names what `apply --secure` cannot give to a cluster with adopted nodes, and to one that began without authentication.
pub fn warnings_of_origin(protection: Protection, has_adopted_nodes: bool) -> Vec<String> {
    let mut warnings = Vec::new();
    if has_adopted_nodes {
        warnings.push(ADOPTED_NODES.to_owned());
    }
    if !protection.frameworks && (has_adopted_nodes || protection.required.authentication) {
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
        let later = Protection { frameworks: false, ..new };
        let open_masters = RootAccess::OpenMasters.to_string();
        assert_eq!(warnings_of_origin(new, false), [""; 0]);
        assert_eq!(warnings_of_origin(Protection::none(), false), [""; 0]);
        assert_eq!(warnings_of_origin(later, false), [open_masters.as_str()]);
        assert_eq!(warnings_of_origin(Protection::none(), true), [ADOPTED_NODES, &open_masters]);
    }
}
