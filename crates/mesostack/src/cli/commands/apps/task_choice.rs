//! The choice of the task for `apps exec --task`, whose text can be a part of several names.

use mesos::DefinitionKind;

/// Returns the position of the meant task among the names that contain `given`.
///
/// The name of a pod's container means that container in the first instance. Without an exact name, the first task is meant.
pub(super) fn choose(kind: DefinitionKind, given: &str, names: &[&str]) -> usize {
    let is_exact =
        |name: &&str| *name == given || kind == DefinitionKind::Pod && name.split('.').nth(1) == Some(given);
    names.iter().position(is_exact).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::{DefinitionKind::*, *};

    #[test]
    fn a_containers_name_never_chooses_another_container() {
        let names = ["3db401fe.web.1", "3db401fe.db-backup.1", "3db401fe.db.1", "77aa01fe.db.1"];
        assert_eq!(choose(Pod, "db", &names), 2);
    }

    #[test]
    fn a_part_of_several_names_chooses_the_exact_name_or_else_the_first() {
        let names = ["3db401fe.12", "3db401fe.1"];
        assert_eq!(choose(App, "3db401fe.1", &names), 1);
        assert_eq!(choose(App, "1", &names), 0);
    }
}
