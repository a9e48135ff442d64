//! The count of the tasks that Marathon launches while a restore waits for an application.

use std::collections::BTreeMap;

use mesos::{DefinitionKind, RunSpec};

/// The first and the last number of launches that each instance was seen with.
#[derive(Debug, Default)]
pub(super) struct Launches(BTreeMap<String, (u32, u32)>);

impl Launches {
    /// Takes note of a reading. Returns the number of launches since the first reading of each instance.
    pub(super) fn observe(&mut self, spec: &RunSpec) -> usize {
        // Marathon does not tell the number of a pod's task that has ended.
        for instance in spec.instances.iter().filter(|one| one.is_active || spec.kind != DefinitionKind::Pod)
        {
            let number = instance.launches;
            let id = instance.id.strip_suffix(&format!(".{number}")).unwrap_or(&instance.id);
            self.0.entry(id.to_owned()).or_insert((number, number)).1 = number;
        }
        self.0.values().map(|(first, last)| last.saturating_sub(*first) as usize).sum()
    }
}

#[cfg(test)]
mod tests {
    use mesos::Instance;
    use serde_json::json;

    use super::*;

    fn counts(kind: DefinitionKind, readings: &[(&str, u32, bool)]) -> Vec<usize> {
        let mut spec = RunSpec::of_definition(kind, &json!({ "id": "/db" })).unwrap();
        let mut seen = Launches::default();
        let counts = readings.iter().map(|&(id, launches, is_active)| {
            spec.instances = vec![Instance { id: id.to_owned(), launches, is_active, ..Instance::default() }];
            seen.observe(&spec)
        });
        counts.collect()
    }

    #[test]
    fn the_launches_before_a_stop_do_not_count() {
        let of_pod = [("db.a", 1, false), ("db.a", 20, true), ("db.a", 1, false), ("db.a", 22, true)];
        assert_eq!(counts(DefinitionKind::Pod, &of_pod), [0, 0, 0, 2]);
        let of_app = [("db.a._app.19", 19, false), ("db.a._app.20", 20, true), ("db.a._app.23", 23, false)];
        assert_eq!(counts(DefinitionKind::App, &of_app), [0, 1, 4]);
    }
}
