//! A task that cannot move starts on agent-4 after the decision to remove that agent.

use tokio::time::{sleep, timeout};

use super::*;
use crate::{
    crashes::RESTART,
    running_jobs::{JOB, job, schedule},
    scheduler::Scheduler,
};

/// Creates a cluster that does not need agent-3 and agent-4, which both have a task.
async fn with_unneeded_agents(file: &str) -> TestCluster {
    let cluster = TestCluster::grown(file).await;
    cluster.spread_web(4).await;
    cluster
}

async fn after_deactivation(cluster: &TestCluster, change: fn(&mut Scheduler)) {
    let deactivation = async {
        while !cluster.scheduler(|scheduler| scheduler.deactivated_agents().contains(&"agent-4")) {
            sleep(Duration::from_millis(100)).await;
        }
    };
    timeout(15 * MINUTE, deactivation).await.expect("the tasks of agent-4 move");
    cluster.scheduler(change);
}

fn start_task_of_other_framework(scheduler: &mut Scheduler) {
    scheduler.other_tasks.insert("agent-4".to_owned());
}

fn start_job(scheduler: &mut Scheduler) {
    scheduler.applications.insert(JOB.to_owned(), job().running_on("agent-4"));
}

fn start_job_and_lose_connection(scheduler: &mut Scheduler) {
    start_job(scheduler);
    scheduler.unreachable.insert("agent-4".to_owned());
}

#[tokio::test(start_paused = true)]
async fn a_task_of_another_framework_keeps_its_agent() {
    let file = &range(2, 5);
    let cluster = with_unneeded_agents(file).await;
    let (watched, ()) = tokio::join!(
        cluster.watch_for(file, 18),
        after_deactivation(&cluster, start_task_of_other_framework)
    );
    assert_eq!(*cluster.nodes.drained.lock().expect("no panic"), ["agent-3"], "{}", watched.shown.borrow());
    cluster.assert_instances("/web", 4, 4);
    cluster.assert_settled(file, 3).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_keeps_its_agent_and_does_not_hold_the_watcher_up() {
    let of_job = format!("the agent runs the job {JOB}");
    // The instance of /web on an unreachable agent is not healthy, which ends the removal before the job counts.
    let of_web = "/web has 3 of 4 healthy instances".to_owned();
    for (start, cause) in [(start_job as fn(&mut Scheduler), of_job), (start_job_and_lose_connection, of_web)]
    {
        let file = &range(2, 5);
        let cluster = with_unneeded_agents(file).await;
        let (watched, ()) = tokio::join!(cluster.watch_for(file, 18), after_deactivation(&cluster, start));
        assert!(watched.shown.borrow().contains("failed"), "{}", watched.shown.borrow());
        let errors = watched.errors_of_steps();
        let reason = format!("agent-4 stays in service, since {cause}");
        assert!(errors.contains(&reason), "{errors}");
        assert!(!cluster.nodes.drained.lock().expect("no panic").iter().any(|agent| agent == "agent-4"));
        cluster.watch_for(file, 45).await;
        cluster.finish_job(JOB);
        cluster.scheduler(|scheduler| scheduler.unreachable.clear());
        cluster.watch_for(file, 15).await;
        cluster.assert_settled(file, 2).await;
    }
}

/// Kills a watcher while it removes agent-4, and lets the next watcher find that agent unreachable.
async fn with_unreachable_job(file: &str) -> TestCluster {
    let cluster = with_unneeded_agents(file).await;
    tokio::select! {
        _ = cluster.watch_for(file, 20) => panic!("no task has moved"),
        () = after_deactivation(&cluster, start_job_and_lose_connection) => {}
    }
    sleep(RESTART).await;
    cluster.watch_for(file, 9).await.expect(&["kept agent-3"], "the removal of agent-4 waits");
    cluster
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_was_unreachable_after_a_killed_watcher_stays_until_its_job_has_ended() {
    let file = &range(2, 5);
    let cluster = with_unreachable_job(file).await;
    cluster.scheduler(|scheduler| scheduler.unreachable.clear());
    cluster.watch_for(file, 5).await.expect(&[], "the removal of agent-4 waits");
    cluster.finish_job(JOB);
    cluster.watch_for(file, 5).await.expect(&["removed agent-4"], "");
    cluster.assert_settled(file, 3).await;
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_agent_is_removed_when_marathon_has_given_its_job_up() {
    let file = &range(2, 5);
    let cluster = with_unreachable_job(file).await;
    cluster.finish_job(JOB);

    cluster.watch_for(file, 5).await.expect(&["removed agent-4"], "");
    cluster.assert_settled(file, 3).await;
}

#[tokio::test(start_paused = true)]
async fn a_stopped_machine_is_removed_although_marathon_still_lists_its_job() {
    let file = &range(2, 5);
    let cluster = with_unreachable_job(file).await;
    cluster.stop_machine("mesos-agent-4").await;
    cluster.watch_for(file, 5).await.expect(&["removed agent-4"], "");
    cluster.assert_settled(file, 3).await;
}

#[tokio::test(start_paused = true)]
async fn a_job_each_minute_does_not_keep_idle_agents() {
    let file = &(range(2, 5) + "shrink_after = '2m'\n");
    let cluster = TestCluster::grown(file).await;
    cluster.spread_web(0).await;
    cluster.scheduler(|scheduler| scheduler.applications.insert("/each".to_owned(), schedule()));
    let runs = async {
        // Every agent gets a run, which Mesos counts a little longer than Marathon lists it.
        let ids = ["/run-1", "/run-2", "/run-3", "/run-4"].map(str::to_owned);
        for _ in 0..5 {
            sleep(Duration::from_secs(33)).await;
            cluster.scheduler(|scheduler| {
                scheduler.unlisted.clear();
                scheduler.applications.extend(ids.clone().map(|id| (id, job())));
                scheduler.place();
            });
            sleep(Duration::from_secs(26)).await;
            cluster.scheduler(|scheduler| scheduler.unlisted.extend(ids.clone()));
            sleep(Duration::from_secs(3)).await;
            ids.iter().for_each(|id| cluster.finish_job(id));
        }
    };
    let (watched, ()) = tokio::join!(cluster.watch_for(file, 5), runs);
    watched.expect(&["removed agent-3 agent-4"], "");
}
