//! The number of calls, in a zone whose jobs take about as long as with real machines on a small host.

use std::time::Duration;

use devcloud::{ZoneConfig, simulator::ApiLatencies};

use crate::{
    Outcome,
    rehearsal::{Cost, Model, Rehearsal, file},
    table::{head, row},
};

/// The configuration for an image with the default recipe.
const IMAGE: &str = "[cloud]\nzone = 'devcloud'\n[access]\nallow = ['198.18.0.1']\n";
const BASTION: &str = "agents = 'bastion'";
const WIDE: &str = "range = '10.0.0.0/16'";
/// The time of a call and its reply, for the rows that count round trips.
const ROUND_TRIP: Duration = Duration::from_millis(100);

/// Prints the table.
pub(crate) async fn run() -> Outcome {
    head("Calls", "Packer or Terraform");
    image().await?;
    for (agents, peers) in [(3, ["180", "128"]), (50, ["1,261", "938"])] {
        cluster(3, agents, peers).await?;
    }
    bastion(3, 200).await?;
    for (agents, peers) in [(3, "39, by the formula"), (50, "271"), (600, "3,024, by the formula")] {
        plan_without_changes(3, agents, peers).await?;
    }
    Ok(())
}

async fn image() -> Outcome {
    let rehearsal = Rehearsal::open(&Model::default(), IMAGE).await?;
    let taken = rehearsal.measure_with_idle_time(rehearsal.build_image()).await?;
    row("image build", describe_calls(&taken), "47");
    let idle = taken.idle.total.as_secs_f64();
    let longest = taken.idle.longest.as_secs_f64();
    let all = taken.time.as_secs_f64();
    let measured = format!("{idle:.1} s of {all:.1} s, at most {longest:.2} s at a time");
    row("image build, idle time", measured, "53 s, of them a sleep of 30 s");
    Ok(())
}

/// Applies and destroys a cluster. `peers` are Terraform's calls for both.
async fn cluster(masters: u16, agents: u16, peers: [&str; 2]) -> Outcome {
    let rehearsal =
        Rehearsal::open(&Model::default(), &file(masters, agents, "", "range = '10.0.0.0/22'")).await?;
    let (taken, ()) = rehearsal.measure(rehearsal.apply()).await?;
    row(format!("first apply, {masters} + {agents}"), describe_calls(&taken), peers[0]);
    let (taken, ()) = rehearsal.measure(rehearsal.destroy()).await?;
    row(format!("destroy, {masters} + {agents}"), describe_calls(&taken), peers[1]);
    Ok(())
}

async fn bastion(masters: u16, agents: u16) -> Outcome {
    let rehearsal =
        Rehearsal::open(&Model::default(), &file(masters, agents, BASTION, "range = '10.0.0.0/22'")).await?;
    let (taken, ()) = rehearsal.measure(rehearsal.apply()).await?;
    row(format!("first apply, {masters} + {agents} behind the masters"), describe_calls(&taken), "");
    Ok(())
}

/// Plans a finished cluster again.
async fn plan_without_changes(masters: u16, agents: u16, peers: &str) -> Outcome {
    let config = ZoneConfig {
        shortest_guest_prefix: 16,
        pace: ApiLatencies { call: ROUND_TRIP.into(), ..ApiLatencies::NONE },
        ..ZoneConfig::simulated_time()
    };
    let model = Model { config, ..Model::default() };
    let rehearsal = Rehearsal::open(&model, &file(masters, agents, "", WIDE)).await?;
    rehearsal.apply().await?;
    let (taken, ()) = rehearsal.measure(rehearsal.assert_no_changes()).await?;
    let trips = taken.time.as_secs_f64() / ROUND_TRIP.as_secs_f64();
    let measured = format!("{} in {trips:.0} round trips", taken.total());
    row(format!("plan without changes, {masters} + {agents}"), measured, peers);
    Ok(())
}

fn describe_calls(taken: &Cost) -> String {
    format!("{}, of them {} polls", taken.total(), taken.polls())
}
