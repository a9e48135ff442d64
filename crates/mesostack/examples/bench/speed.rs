//! First applies, compared with the time that the zone itself needs for its rules, router and machines.

use std::time::Duration;

use crate::{
    Outcome,
    rehearsal::{Rehearsal, file},
    table::{head, row},
    times::Times,
};

/// The zone. Its nodes take no time, since the zone's own time does not include them.
const TIMES: Times = Times {
    round_trip: Duration::from_millis(50),
    record: Duration::from_millis(100),
    router: Duration::from_secs(20),
    router_change: Duration::from_secs(1),
    machine: Duration::from_secs(8),
    node: Duration::ZERO,
    health_check: Duration::ZERO,
    workers: 25,
};

/// Prints the table.
pub(crate) async fn run() -> Outcome {
    head("Router 20 s, start 8 s, rule 1 s, job 100 ms, call 50 ms, 25 workers", "the zone's own time");
    for (agents, access, how) in
        [(3, "", ""), (50, "", ""), (500, "", ""), (500, "agents = 'bastion'", " behind the masters")]
    {
        let rehearsal =
            Rehearsal::open(&TIMES.zone(), &file(3, agents, access, "range = '10.0.0.0/22'")).await?;
        let (taken, ()) = rehearsal.measure(rehearsal.apply()).await?;
        let took = taken.time.as_secs_f64();
        let own = TIMES.own_time(agents, access.is_empty()).as_secs_f64();
        let measured = format!("{took:.1} s, {:.3} times as long; {} calls", took / own, taken.total());
        row(format!("apply 3 + {agents}{how}"), measured, format!("{own:.1} s"));
    }
    Ok(())
}
