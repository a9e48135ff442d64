//! Recovery of a cluster that has lost most of its masters.

use super::{limited::lose, *};
use crate::planner::{has_lost_masters, plan_masters_removal, plan_recovery_end};

#[test]
fn an_interrupted_recovery_is_continued_before_anything_else() {
    const REFUSAL: &str = "the data in /srv/data.tar.gz is not back yet";
    let before = desired(3, 1);
    let mut observed = complete_cluster(&before);
    lose(&before, &mut observed, "mesos-master-1");
    lose(&before, &mut observed, "mesos-master-2");
    assert!(has_lost_masters(&before, &observed) && observed.record().interrupted_recovery.is_none());
    let recovering =
        before.clone().with_changes(RequestedChanges { recovers: true, ..RequestedChanges::default() });

    let removal = plan_masters_removal(&recovering, &observed, Some("/srv/data.tar.gz"));
    // The run can be interrupted after the tags were written, and after the masters were removed.
    let mut interrupted = observed.clone();
    carry_out_some(&recovering, &mut interrupted, &removal, |step| step == 0);
    assert!(has_lost_masters(&before, &interrupted));
    blocked(&plan(&before, &interrupted), REFUSAL);
    simulate_plan(&recovering, &mut observed, &removal);
    assert!(!has_lost_masters(&before, &observed));
    blocked(&plan(&before, &observed), REFUSAL);

    let creation = plan(&recovering, &observed);
    assert!(creation.obstacles().is_empty(), "{creation}");
    simulate_plan(&recovering, &mut observed, &creation);
    blocked(&plan(&before, &observed), REFUSAL);
    let end = plan_recovery_end(&before, &observed);
    simulate_plan(&before, &mut observed, &end);
    let rest = plan(&before, &observed);
    assert!(rest.is_empty(), "{rest}");
    assert!(plan_recovery_end(&before, &observed).is_empty());
}
