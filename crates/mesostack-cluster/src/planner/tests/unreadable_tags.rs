//! Tags that a later version has written.

use super::*;
use crate::planner::{
    plan_destruction, plan_marathon, plan_masters_removal, plan_recovery_end, plan_upgrade_tags,
};

#[test]
fn an_unknown_measure_of_protection_is_an_obstacle_to_every_plan() {
    let wanted = desired(3, 2);
    let mut observed = complete_cluster(&wanted);
    let known = observed.record().keys(TagKind::Protection).collect::<Vec<_>>();
    let later = (TagKind::Protection.key_for("2.tpafxm.tpafx.tpafx.1"), "told".to_owned());
    network(&mut observed).change_record(&[later], &known);

    let next = plan(&wanted, &observed);
    blocked(&next, "cannot read: mesostack.security.2.tpafxm.tpafx.tpafx.1");
    assert!(next.obstacles()[0].help.as_ref().is_some_and(|help| help.starts_with("update mesostack")));
    let agent = NodeName { role: Role::Agent, number: 1 };
    for other in [
        plan_agent_replacements(&wanted, &observed, &[agent], 1),
        plan_destruction(&wanted, &observed),
        plan_marathon(&wanted, &observed, (&[], &[]), true),
        plan_masters_removal(&wanted, &observed, None),
        plan_recovery_end(&wanted, &observed),
        plan_upgrade_tags(&wanted, &observed, None),
    ] {
        assert_eq!(other.obstacles(), next.obstacles());
    }
}

#[test]
fn tags_of_others_are_no_obstacle() {
    let wanted = desired(1, 1);
    let mut observed = complete_cluster(&wanted);
    let tags = ["owner", "mesostack", "mesostack-notes"].map(|key| (key.into(), "7".into()));
    network(&mut observed).change_record(&tags, &[]);
    let next = plan(&wanted, &observed);
    assert!(next.is_empty() && next.obstacles().is_empty(), "{next}");
}
