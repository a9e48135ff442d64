//! The count of the tasks that Marathon launches while a restore waits for an application.

use std::collections::BTreeMap;

use mesos::RunSpec;

/// The first and the last number of launches that each instance was seen with.
#[derive(Debug, Default)]
pub(super) struct Launches(BTreeMap<String, (u32, u32)>);

impl Launches {
    /// Takes note of a reading. Returns the number of launches since the first reading of each instance.
    pub(super) fn observe(&mut self, spec: &RunSpec) -> usize {
        for instance in &spec.instances {
            let Some(number) = instance.launches else { continue };
            self.0.entry(instance.lasting_id().to_owned()).or_insert((number, number)).1 = number;
        }
        self.0.values().map(|(first, last)| last.saturating_sub(*first) as usize).sum()
    }
}

#[cfg(test)]
mod tests {
    use mesos::{DefinitionKind, Instance};
    use serde_json::json;

    use super::*;

    fn counts(readings: &[(&str, Option<u32>)]) -> Vec<usize> {
        let mut spec = RunSpec::of_definition(DefinitionKind::App, &json!({ "id": "/db" })).unwrap();
        let mut seen = Launches::default();
        let counts = readings.iter().map(|&(id, launches)| {
            spec.instances = vec![Instance { id: id.to_owned(), launches, ..Instance::default() }];
            seen.observe(&spec)
        });
        counts.collect()
    }

    #[test]
    fn the_launches_before_a_stop_do_not_count() {
        let of_pod = [("db.a", None), ("db.a", Some(20)), ("db.a", None), ("db.a", Some(22))];
        assert_eq!(counts(&of_pod), [0, 0, 0, 2]);
        let of_app = [("db.a._app.19", Some(19)), ("db.a._app.20", Some(20)), ("db.a._app.23", Some(23))];
        assert_eq!(counts(&of_app), [0, 1, 4]);
    }
}
