//! The operator's key pair: registration, change and deletion.

use super::*;

/// Creates a cluster whose file names that key pair, with an optional node to replace.
fn with_pair(name: &str, agents: u16, replace: Option<&str>) -> crate::desired::Desired {
    let mut spec = desired(3, agents).spec;
    spec.access.key_pair = name.to_owned();
    let replace = replace.iter().map(|node| node.parse().expect("a node's name")).collect();
    crate::desired::Desired::of(&spec, Some(operator_key()))
        .with_changes(RequestedChanges { replace, ..RequestedChanges::default() })
}

/// Returns the cluster as it looks when the file names a key pair that does not exist.
fn seen_for_another(observed: &Observed) -> Observed {
    Observed { key_pair: None, ..observed.clone() }
}

fn pairs(observed: &Observed) -> Vec<&str> {
    observed.record().key_pairs.iter().map(|pair| pair.name.as_str()).collect()
}

#[test]
fn machines_with_another_key_pair_are_reported_with_the_remedy() {
    let observed = seen_for_another(&complete_cluster(&with_pair("ops", 0, None)));
    let shown = plan(&with_pair("new", 0, None), &observed);
    assert!(shown.is_empty(), "{shown}");
    assert_eq!(
        shown.drift().iter().map(ToString::to_string).collect::<Vec<_>>(),
        ["~ master-1, master-2, master-3 created with key pair ops instead of new: `mesostack replace \
             NODE` corrects one of them; a change that somebody made in CloudStack can be undone there instead"]
    );
    let mut one = complete_cluster(&with_pair("ops", 1, None));
    one.machines[3].key_pairs = vec!["theirs".to_owned(), "older".to_owned()];
    let shown = plan(&with_pair("ops", 1, None), &one);
    assert_eq!(
        shown.drift()[0].to_string(),
        "~ agent-1 created with key pair theirs, older instead of ops: `mesostack replace agent-1` corrects \
         it; a change that somebody made in CloudStack can be undone there instead"
    );
    // The cloud may not report key pairs.
    one.machines[3].key_pairs.clear();
    assert!(plan(&with_pair("ops", 1, None), &one).drift().is_empty());
    // CloudStack reports a name with white space in several pieces.
    one.machines.iter_mut().for_each(|machine| machine.key_pairs = vec!["my".to_owned(), "key".to_owned()]);
    assert!(plan(&with_pair("my key", 1, None), &one).drift().is_empty());
}

#[test]
fn earlier_key_pair_is_deleted_when_no_machine_uses_it() {
    let mut observed = seen_for_another(&complete_cluster(&with_pair("ops", 1, None)));
    let nodes = ["agent-1", "master-1", "master-2", "master-3"];
    for (at, node) in nodes.iter().enumerate() {
        let asked = with_pair("new", 1, Some(node));
        let next = plan(&asked, &observed);
        assert!(next.obstacles().is_empty(), "{next}");
        let deleted = lines(&next).iter().any(|line| line.starts_with("- key pair ops"));
        assert_eq!(deleted, at + 1 == nodes.len(), "{next}");
        simulate_plan(&asked, &mut observed, &next);
        // As long as the first key pair exists, a tag names it.
        let expected = if deleted { vec!["new"] } else { vec!["ops", "new"] };
        assert_eq!(pairs(&observed), expected);
    }
    let after = plan(&with_pair("new", 1, None), &observed);
    assert!(after.is_empty() && after.drift().is_empty(), "{after}");
    // The file names the first key pair again.
    observed = seen_for_another(&observed);
    let next = plan(&with_pair("ops", 2, None), &observed);
    simulate_plan(&with_pair("ops", 2, None), &mut observed, &next);
    assert_eq!(pairs(&observed), ["ops", "new"]);
}

#[test]
fn destruction_deletes_all_registered_key_pairs() {
    let mut observed = seen_for_another(&complete_cluster(&with_pair("ops", 1, None)));
    let grown = with_pair("new", 2, None);
    let next = plan(&grown, &observed);
    simulate_plan(&grown, &mut observed, &next);
    let down = crate::planner::plan_destruction(&grown, &observed);
    let deleted = lines(&down).into_iter().filter(|line| line.starts_with("- key pair")).collect::<Vec<_>>();
    assert_eq!(deleted, ["- key pair new (the private key stays)", "- key pair ops (the private key stays)"]);
    // Also if the file names a key pair that was never registered.
    let down = crate::planner::plan_destruction(&with_pair("other", 2, None), &seen_for_another(&observed));
    let deleted = lines(&down).into_iter().filter(|line| line.starts_with("- key pair")).count();
    assert_eq!(deleted, 2, "{down}");
}
