//! Compares the forecast with the launches of the real Marathon, which the part `placement` of `tests/real` has recorded.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufRead, BufReader},
    time::Duration,
};

use flate2::read::GzDecoder;
use hyper::Response;
use mesos::KnownVersions;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Instant;

use super::*;
use crate::{scripted_http::scripted, ssh::clients::Gateway, tests::with_sections};

const RECORDING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/placement/recorded.jsonl.gz");
/// The lines of the recording that disagree, since Marathon has found more room by chance. See docs/reference/placement.md.
/// In the first, `GROUP_BY` has the number of a new instance. In the others, a reservation is offered without its agent's GPUs.
const LAUNCHES_BY_CHANCE: [usize; 3] = [171, 287, 288];

#[derive(Deserialize)]
struct Case {
    /// The flags of Marathon.
    flags: BTreeMap<String, String>,
    /// The replies before the launches, by their paths.
    replies: BTreeMap<String, Value>,
    /// The instance that was killed after these replies, on a deactivated agent.
    moved: Option<String>,
    /// The agent of each new instance, in the order of the launches.
    launched: Vec<String>,
    /// The number of instances that have got no agent.
    waiting: usize,
}

/// Follows Marathon's choices. Each launch has to fit on its agent, and then a waiting instance must fit on no agent.
async fn disagreement(Case { flags, replies, moved, launched, waiting }: Case) -> Option<String> {
    let connect = scripted(move |_, request| Response::new(replies[request.uri().path()].to_string()));
    let Gateway { master, marathon, .. } = Gateway::new(connect);
    let deadline = Instant::now() + Duration::from_secs(60);
    let agents = master.agent_overview(deadline).await.unwrap().leading().unwrap();
    let quotas = master.quotas(deadline).await.unwrap().leading().unwrap();
    let mut listed = marathon.run_specs(deadline).await.unwrap();
    marathon.read_earlier_versions(&mut listed, &mut KnownVersions::default(), deadline).await.unwrap();
    let spec = &listed[0];
    let keys = Vec::from_iter(flags.iter().map(|(name, value)| format!("{name} = '{value}'")));
    let file = with_sections(&format!("[marathon]\n{}", keys.join("\n")));

    let moved = moved.map(|id| spec.instances.iter().find(|one| one.id == id).unwrap());
    let mut room = Room::new(&agents.capacity.agents, Rules::new(&quotas, &file), |agent| {
        moved.is_none_or(|instance| instance.agent_id != agent.agent.id)
    });
    let mut request = room.request(spec);
    if let Some(instance) = moved {
        room.end(instance, &mut request);
    }
    for id in &launched {
        if !room.place_among(&mut request, |agent| agent.agent.id == *id) {
            return Some(format!(
                "Marathon has launched {} on {id}, where the forecast has no room",
                spec.id
            ));
        }
    }
    (waiting > 0 && room.fits(&request))
        .then(|| format!("the forecast has room for {}, which waits", spec.id))
}

/// `MESOSTACK_PLACEMENTS` names another recording, in which no case may disagree.
#[tokio::test(start_paused = true)]
async fn the_forecast_agrees_with_the_real_marathon() {
    let path = std::env::var("MESOSTACK_PLACEMENTS").unwrap_or_else(|_| RECORDING.to_owned());
    let expected: &[usize] = if path == RECORDING { &LAUNCHES_BY_CHANCE } else { &[] };
    let mut cases = 0_usize;
    let mut disagreements = BTreeMap::new();
    for line in BufReader::new(GzDecoder::new(File::open(path).unwrap())).lines() {
        cases += 1;
        let found = disagreement(serde_json::from_str(&line.unwrap()).unwrap()).await;
        disagreements.extend(found.map(|text| (cases, text)));
    }
    assert!(cases > 0, "the recording is empty");
    assert!(
        disagreements.keys().eq(expected),
        "{} of {cases} cases, by line: {disagreements:#?}",
        disagreements.len()
    );
}
