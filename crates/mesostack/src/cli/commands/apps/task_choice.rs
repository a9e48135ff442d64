//! The choice of the task for `apps exec --task`, whose text can be a part of several names.

use mesos::DefinitionKind;
use mesostack_messages::first_few;

use crate::cli::terminal::report::UserError;

/// Returns the position of the meant task among the names that contain `given`.
///
/// The name of a pod's container means that container in the first instance. Any other text has to match only one task.
pub(super) fn choose(kind: DefinitionKind, given: &str, names: &[&str]) -> Result<usize, UserError> {
    let is_exact =
        |name: &&str| *name == given || kind == DefinitionKind::Pod && name.split('.').nth(1) == Some(given);
    match names.iter().position(is_exact) {
        None if names.len() > 1 => Err(UserError::new(
            format!("several running tasks have `{given}` in their names: {}", first_few(names, 10)),
            "name one of them with --task",
        )),
        exact => Ok(exact.unwrap_or(0)),
    }
}

#[cfg(test)]
mod tests {
    use super::{DefinitionKind::*, *};

    #[test]
    fn a_containers_name_never_chooses_another_container() {
        let names = ["3db401fe.web.1", "3db401fe.db-backup.1", "3db401fe.db.1", "77aa01fe.db.1"];
        assert_eq!(choose(Pod, "db", &names).unwrap(), 2);
        assert!(choose(Pod, "3db401fe", &names[..3]).is_err());
    }

    #[test]
    fn a_part_of_several_names_is_refused_with_those_names() {
        let names = ["3db401fe.1", "77aa01fe.1"];
        assert_eq!(choose(App, "77", &names[1..]).unwrap(), 0);
        let error = choose(App, "1", &names).unwrap_err().to_string();
        assert!(names.iter().all(|name| error.contains(name)), "{error}");
    }
}
