//! Runs that are killed at random moments, with network faults and faults of the zone, several times in a row.
//! `MESOSTACK_CRASHES` sets the number of repetitions, `MESOSTACK_SEED` the first seed.

#![expect(clippy::print_stdout, reason = "the test prints the number of kills")]

use std::time::Duration;

use devcloud::{
    Throttle, ZoneConfig,
    faults::{Faults, JobFault, MachineFault, When},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tokio::time::sleep;

use super::{
    at_every_poll::kill_at,
    kill::{RESTART, kill_after_polls},
    scenario::Scenario,
};
use crate::{
    counts::note,
    sample::{environment_number, is_long, seed},
    test_cluster::{file, file_with_bastion},
    transport::NetworkFaults,
};

/// The number of scenarios with random kills.
fn run_count(long: u64) -> u64 {
    environment_number("MESOSTACK_CRASHES").unwrap_or(if is_long() { long } else { long / 6 })
}

/// Faults of the zone itself: jobs, virtual machines, a rate limit and late lists.
#[derive(Debug)]
pub(crate) struct ZoneFaults {
    pub(crate) faults: Faults,
    pub(crate) throttle: Option<Throttle>,
    pub(crate) lag: Duration,
}

impl ZoneFaults {
    /// Draws the faults. About half of the seeds have none.
    pub(crate) fn draw(random: &mut StdRng) -> Self {
        let mut faults = Faults::seeded(random.random());
        let mut throttle = None;
        let mut lag = Duration::ZERO;
        if random.random() {
            let (code, text) = JOB_ERRORS[random.random_range(0..JOB_ERRORS.len())];
            let fail = JobFault::Fail { code, text: text.to_owned(), done: random.random_bool(0.3) };
            faults = faults.job("*", When::chance(random.random_range(0.0..0.06)), fail);
            if random.random_bool(0.3) {
                let hang = JobFault::Hang { done: random.random() };
                faults = faults.job("*", When::nth(random.random_range(1..120)), hang);
            }
            let error = random.random_range(0.0..0.1);
            let crash = When::chance(random.random_range(0.0..0.1));
            let after = Duration::from_secs(random.random_range(1..20));
            // A master that is created again has an empty registry, so a majority must keep its virtual machines.
            for names in ["mesos-agent*", "mesos-master-2"] {
                faults = faults.machine(names, When::chance(error), MachineFault::Error);
            }
            faults = faults.machine("*", crash, MachineFault::Dies(after.into()));
            throttle = [None, Some(12), Some(25)][random.random_range(0..3)]
                .map(|calls| Throttle { calls, window: Duration::from_secs(1) });
            lag = Duration::from_millis([0, 1_000, 3_000][random.random_range(0..3)]);
        }
        Self { faults, throttle, lag }
    }
}

/// Errors of failed jobs, as CloudStack reports them.
const JOB_ERRORS: [(u16, &str); 4] = [
    (530, "Internal error executing command, please contact your system administrator"),
    (533, "Unable to create a deployment for VM instance due to Insufficient capacity"),
    (534, "Unable to contact resource."),
    (536, "The resource is in use"),
];

/// The time after which the zone has noticed all crashed virtual machines.
pub(crate) const CRASHES_NOTICED: Duration = Duration::from_secs(60);

/// The seeds for one of two parallel tests. A long run has `long` seeds in both tests together.
pub(crate) fn seeds(long: u64, thread: u64) -> impl Iterator<Item = u64> {
    let first = seed();
    (first..first + run_count(long)).filter(move |seed| seed % 2 == thread)
}

/// Kills the scenario's run at random moments, up to three times in a row. Meanwhile calls are lost, jobs fail or hang,
/// virtual machines end in `Error` or crash, lists are late and calls are limited. The last run has no faults.
pub(super) async fn kill_at_random(scenario: Scenario, max_polls: usize, seeds: impl Iterator<Item = u64>) {
    let expected = scenario.expected_contents().await;
    let prepared = scenario.prepare().await;
    let mut kills = 0;
    let mut failures = 0;
    let mut runs = 0;
    let mut with_faults = 0;
    for seed in seeds {
        runs += 1;
        let mut random = StdRng::seed_from_u64(seed);
        let ZoneFaults { faults, throttle, lag } = ZoneFaults::draw(&mut random);
        let faulty = !faults.jobs.is_empty();
        with_faults += usize::from(faulty);
        let cluster = prepared.fork_with(ZoneConfig { throttle, ..prepared.zone.config() }).await;
        cluster.zone.set_faults(&faults);
        for _ in 0..random.random_range(1..=3) {
            let faults = NetworkFaults {
                seed: random.random(),
                rate: random.random_range(0.0..0.25),
                calls_outlast_client: random.random(),
                list_lag: lag,
                ..NetworkFaults::default()
            };
            // Faults of the zone show only in a run that is not killed early.
            let polls = if faulty && random.random_bool(0.4) {
                usize::MAX
            } else {
                random.random_range(1..max_polls)
            };
            match kill_after_polls(polls, scenario.run(&cluster, faults)).await {
                None => kills += 1,
                Some(Err(_)) => failures += 1,
                Some(Ok(())) => {}
            }
            // The next run would not see the released lease while lists are late.
            sleep(lag + RESTART + Duration::from_millis(random.random_range(0..4_000))).await;
        }
        cluster.zone.set_faults(&Faults::default());
        sleep(CRASHES_NOTICED).await;
        // Hanging jobs end only when the server restarts. It gets another seed, because ids are drawn from it.
        let config = ZoneConfig { seed: Some(seed + 1_000_000), ..cluster.zone.config() };
        let cluster = cluster.fork_with(config).await;
        scenario.assert_recovers(&cluster, &expected, &format!("{}, seed {seed}", scenario.name)).await;
    }
    println!(
        "{}: {runs} times ({with_faults} with faults in the zone), {kills} kills and {failures} failed runs, each recovered",
        scenario.name
    );
    note("scenarios killed at random", runs);
    note("kills at random", kills);
    note("failed runs", failures);
}

/// The majority changes from two to three. The run is killed at every eleventh poll, and at random.
#[tokio::test(start_paused = true)]
async fn growth_from_three_masters_to_five_killed_repeatedly() {
    let scenario = Scenario::change("growth from 3 + 1 to 5 + 1", file(3, 1), file(5, 1));
    assert!(kill_at(&scenario, &scenario, (5..).step_by(11)).await > 20);
    kill_at_random(scenario, 200, seeds(12, 0)).await;
}

/// The majority changes from three to two.
#[tokio::test(start_paused = true)]
async fn five_masters_shrinking_to_three_killed_repeatedly() {
    let scenario = Scenario::change("shrinking from 5 + 1 to 3 + 1", file(5, 1), file(3, 1));
    let scenario = scenario.where_the_highest_leads();
    assert!(kill_at(&scenario, &scenario, (1..).step_by(5)).await > 20);
    kill_at_random(scenario, 200, seeds(12, 1)).await;
}

fn first_apply() -> Scenario {
    Scenario::first_apply("first apply of 3 + 20", file(3, 20))
}

#[tokio::test(start_paused = true)]
async fn first_apply_killed_at_random_with_faults_even_seeds() {
    kill_at_random(first_apply(), 260, seeds(24, 0)).await;
}

#[tokio::test(start_paused = true)]
async fn first_apply_killed_at_random_with_faults_odd_seeds() {
    kill_at_random(first_apply(), 260, seeds(24, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn growth_and_destruction_killed_at_random_with_faults() {
    let growth = Scenario::change("growth from 3 + 3 to 3 + 9", file(3, 3), file(3, 9)).after_damage();
    kill_at_random(growth, 120, seeds(24, 0)).await;
    let bastion = Scenario::first_apply("first apply of 3 + 20 with a bastion", file_with_bastion(3, 20));
    kill_at_random(bastion, 160, seeds(24, 0)).await;
    let destruction = Scenario::destruction("destruction of 3 + 9", file(3, 9));
    kill_at_random(destruction, 60, seeds(24, 1)).await;
}
