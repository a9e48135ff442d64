//! The steps of a build and their order, for drawings and estimates.

use std::time::Duration;

use mesostack_config::BuildAccess;
use mesostack_messages::events::{Event, GraphStep, Work};

use super::{
    export::COPY,
    kept_packages::{GET_KEPT, GET_KEPT_KIND},
    run::PHASE,
};
use crate::recipe::{Recipe, TAKE_KEPT_KIND};

/// Name and kind of a step.
type Step = (&'static str, &'static str);

const TEST_TEMPLATE: Step = ("try the template", "try_the_template");

/// Typical durations of the longer steps in seconds, for a cloud without journals.
const TYPICAL_SECONDS: &[(&str, u64)] = &[
    ("start_build_machine", 60),
    ("reach_build_machine", 20),
    ("install_updates", 60),
    ("install_zookeeper,_haproxy_and_java", 60),
    ("install_mesos_and_marathon", 60),
    ("let_the_machine_build_itself", 240),
    ("stop_build_machine", 10),
    ("make_template", 60),
    ("start_a_machine_from_the_template", 30),
    ("reach_the_machine_from_the_template", 20),
    ("try_the_template", 10),
];

/// Returns the typical duration of a kind of step, if it is one of the longer ones.
pub fn typical_duration(kind: &str) -> Option<Duration> {
    let known = TYPICAL_SECONDS.iter().find(|(known, _)| *known == kind);
    known.map(|(_, seconds)| Duration::from_secs(*seconds))
}

/// Graph of a build with this recipe.
pub(super) fn graph(access: BuildAccess, recipe: &Recipe) -> Event {
    let mut graph = Graph::default();
    graph.then(("look up", "look_up"));
    graph.then(("prepare network", "prepare_network"));
    let test: &[Step] = match access {
        BuildAccess::None => {
            if recipe.wanted().can_be_supplied() {
                graph.then((GET_KEPT, GET_KEPT_KIND));
            }
            graph.then(("let the machine build itself", "let_the_machine_build_itself"));
            &[TEST_TEMPLATE]
        }
        BuildAccess::PortForwarding | BuildAccess::GuestAddress => {
            graph.then(("start build machine", "start_build_machine"));
            graph.then(("reach build machine", "reach_build_machine"));
            graph.then(("deliver files", "deliver_files"));
            let delivered = graph.last();
            for (name, kind) in recipe.step_names_and_kinds() {
                let mut after = graph.last();
                if kind == TAKE_KEPT_KIND && recipe.wanted().can_be_supplied() {
                    graph.add((GET_KEPT, GET_KEPT_KIND), delivered.clone());
                    after.extend(graph.last());
                }
                graph.add((name, kind), after);
            }
            graph.then(("stop build machine", "stop_build_machine"));
            &[
                ("start a machine from the template", "start_a_machine_from_the_template"),
                ("reach the machine from the template", "reach_the_machine_from_the_template"),
                TEST_TEMPLATE,
            ]
        }
    };
    graph.then(("make template", "make_template"));
    let template = graph.last();
    for step in test {
        graph.then(*step);
    }
    let tested = graph.last();
    graph.add(("destroy build machine", "destroy_build_machine"), template);
    let both = [tested, graph.last()].concat();
    graph.add(("publish", "publish"), both);
    graph.then(("clean up", "clean_up"));
    Event::Graph { concurrency_groups: [].into(), steps: graph.0 }
}

/// Graph of the copy of an image's packages to a folder.
pub(super) fn of_export() -> Event {
    let mut graph = Graph::default();
    graph.then(("prepare network", "prepare_network"));
    graph.then(("start build machine", "start_build_machine"));
    graph.then(("reach build machine", "reach_build_machine"));
    graph.then((COPY, "copy_packages"));
    graph.then(("clean up", "clean_up"));
    Event::Graph { concurrency_groups: [].into(), steps: graph.0 }
}

#[derive(Default)]
struct Graph(Vec<GraphStep>);

impl Graph {
    fn last(&self) -> Vec<usize> {
        self.0.len().checked_sub(1).into_iter().collect()
    }

    fn then(&mut self, step: Step) {
        self.add(step, self.last());
    }

    fn add(&mut self, (name, kind): Step, after: Vec<usize>) {
        self.0.push(GraphStep {
            work: Work::new(name),
            kind: kind.to_owned(),
            phase: PHASE.to_owned(),
            concurrency_group: None,
            node: None,
            after,
            parts: None,
        });
    }
}

#[cfg(test)]
mod tests {
    use mesostack_config::Packages;

    use super::*;
    use crate::recipe::ResolvedPackages;

    async fn kinds(access: BuildAccess) -> Vec<String> {
        let packages = ResolvedPackages::load(&Packages::clusterd(), None).await.unwrap();
        let Event::Graph { steps, .. } = graph(access, &Recipe::new(&packages, &[])) else {
            panic!("a graph")
        };
        steps.into_iter().map(|step| step.kind).collect()
    }

    /// Journals and estimates of earlier builds contain these kinds.
    #[tokio::test]
    async fn the_kinds_of_steps_never_change() {
        assert_eq!(
            kinds(BuildAccess::PortForwarding).await,
            [
                "look_up",
                "prepare_network",
                "start_build_machine",
                "reach_build_machine",
                "deliver_files",
                "prepare",
                "refresh_package_lists",
                "install_updates",
                "install_zookeeper,_haproxy_and_java",
                "get_kept_packages",
                "take_kept_packages",
                "fetch_package_sources",
                "refresh_package_lists_again",
                "install_mesos_and_marathon",
                "pull_marathon's_container_image",
                "keep_packages",
                "find_the_daemons",
                "install_units",
                "check",
                "write_manifest",
                "seal",
                "stop_build_machine",
                "make_template",
                "start_a_machine_from_the_template",
                "reach_the_machine_from_the_template",
                "try_the_template",
                "destroy_build_machine",
                "publish",
                "clean_up",
            ]
        );
        assert_eq!(
            kinds(BuildAccess::None).await,
            [
                "look_up",
                "prepare_network",
                "get_kept_packages",
                "let_the_machine_build_itself",
                "make_template",
                "try_the_template",
                "destroy_build_machine",
                "publish",
                "clean_up",
            ]
        );
    }
}
