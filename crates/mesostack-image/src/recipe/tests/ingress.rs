//! The step for `[ingress]`.

use super::*;

#[test]
fn name_servers_are_one_more_step_with_another_digest() {
    let plain = Recipe::new(&material(Vec::new()), &[]);
    let with = plain.clone().with_name_servers();
    let others = with.steps.iter().filter(|step| step.kind != "install_name_servers");
    assert!(others.eq(&plain.steps) && with.steps.len() == plain.steps.len() + 1);
    assert_ne!(with.digest(), plain.digest());
}
