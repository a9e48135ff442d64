//! Killed runs in a shared network, where the cloud chooses the addresses and security groups have the record.

use super::{
    at_every_poll::kill_at,
    at_random::{kill_at_random, seeds},
    scenario::Scenario,
};
use crate::{
    sample::is_long,
    shared_network::{Filtering, shared_file},
};

/// Kills the run at each poll, or in a short test at each third one. Returns the number of kill points.
async fn kill_in(filtering: Filtering, scenario: Scenario) -> usize {
    let scenario = scenario.with_shared_network(filtering);
    kill_at(&scenario, &scenario, (1..).step_by(if is_long() { 1 } else { 3 })).await
}

#[tokio::test(start_paused = true)]
async fn first_apply_killed_at_every_poll() {
    let scenario = Scenario::first_apply("first apply in a shared network", shared_file(3, 1));
    assert!(kill_in(Filtering::SecurityGroups, scenario).await > 30);
}

#[tokio::test(start_paused = true)]
async fn growth_and_repair_killed_at_every_poll() {
    let scenario =
        Scenario::change("growth and repair in a shared network", shared_file(3, 2), shared_file(3, 3));
    assert!(kill_in(Filtering::None, scenario.after_damage()).await > 20);
}

#[tokio::test(start_paused = true)]
async fn a_change_of_access_killed_at_every_poll() {
    let narrower = shared_file(1, 1).replace("10.0.0.0/8", "10.1.0.0/16");
    let scenario = Scenario::change("another access.allow in a shared network", shared_file(1, 1), narrower);
    assert!(kill_in(Filtering::SecurityGroups, scenario).await > 10);
}

#[tokio::test(start_paused = true)]
async fn destruction_killed_at_every_poll() {
    let scenario = Scenario::destruction("destruction in a shared network", shared_file(3, 1));
    assert!(kill_in(Filtering::SecurityGroups, scenario.clone()).await > 10);
    assert!(kill_in(Filtering::None, scenario.with_expunge()).await > 5);
}

#[tokio::test(start_paused = true)]
async fn first_apply_killed_at_random_with_faults() {
    for (thread, filtering) in (0..).zip(Filtering::BOTH) {
        let scenario = Scenario::first_apply("first apply of 3 + 6 in a shared network", shared_file(3, 6));
        kill_at_random(scenario.with_shared_network(filtering), 200, seeds(24, thread)).await;
    }
}
