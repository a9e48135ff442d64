//! A running cluster that takes `[tasks]` on.

use mesostack_config::{TaskFeatures, Tasks};

use super::*;
use crate::desired::Desired;

fn with_tasks(mut wanted: Desired) -> Desired {
    let user = "nobody".to_owned();
    let role = "marathon".to_owned();
    wanted.spec.tasks =
        Some(Tasks { users: [].into(), limits: true, docker: true, user, role, registry_logins: None });
    wanted
}

#[test]
fn the_plan_says_which_services_of_masters_restart() {
    let observed = complete_cluster(&desired(3, 1));
    let text = plan(&with_tasks(desired(3, 1)), &observed).to_string();
    assert!(text.contains("its configuration changed; marathon and mesos-gateway restart"), "{text}");
    let mut wanted = desired(3, 1);
    wanted.spec.daemons.zookeeper_heap = Some(512);
    let text = plan(&wanted, &observed).to_string();
    assert!(text.contains("its configuration changed; zookeeper and marathon restart"), "{text}");
}

#[test]
fn agents_whose_image_lacks_limits_and_docker_are_named_with_the_next_command() {
    let wanted = with_tasks(desired(1, 2));
    let mut observed = complete_cluster(&wanted);
    let image = observed.catalogue.template.clone().expect("an image");
    let both = TaskFeatures { limits: true, docker: true };
    let remarks = |observed: &Observed| plan(&wanted, observed).remarks().join("\n");
    observed.catalogue.task_features.insert(image.id.clone(), both);
    assert_eq!(remarks(&observed), "");

    observed.catalogue.task_features.insert(image.id.clone(), TaskFeatures::default());
    let lacks = "the image of agent-1, agent-2 has neither limits nor Docker";
    assert!(remarks(&observed).contains(&format!("{lacks}. `mesostack image build` and then")));

    observed.catalogue.template = Some(ResourceRef { id: "new".into(), ..image });
    observed.catalogue.task_features.insert("new".into(), both);
    assert!(remarks(&observed).contains(&format!("{lacks}. `mesostack upgrade --only agents` replaces")));
}
