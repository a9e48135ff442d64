//! Networks that could reach the nodes so far.

use std::net::Ipv4Addr;

use ipnet::Ipv4Net;
use toml::Value;

use super::{evaluation::Setting, explain::explain_missing, proposal::Proposal};

const KEY: &str = "access.allow";

/// Proposes the networks of firewall rules for `access.allow`, but never the whole internet.
pub(super) fn propose_ranges(settings: &[&Setting], proposal: &mut Proposal) {
    let mut ranges = Vec::new();
    let mut first = None;
    for setting in settings {
        for range in read_ranges(setting, proposal) {
            first = first.or(Some(&setting.place));
            if !ranges.contains(&range) {
                ranges.push(range);
            }
        }
    }
    if let Some(place) = first {
        proposal.add(KEY, ranges, place);
    }
}

/// Lists the networks of a rule, and says which are left out.
fn read_ranges(setting: &Setting, proposal: &mut Proposal) -> Vec<Value> {
    if let Err(reason) = &setting.value {
        explain_missing(setting, KEY, reason, proposal);
    }
    let mut ranges = Vec::new();
    for text in setting.texts().iter().flat_map(|text| text.split(',')) {
        let text = text.trim();
        match text.parse::<Ipv4Net>().or_else(|_| text.parse::<Ipv4Addr>().map(Ipv4Net::from)) {
            Ok(range) if range.prefix_len() == 0 => {
                let text = format!(
                    "{}: {range} is the whole internet, and not carried over; --set access.allow={range} keeps it",
                    setting.name
                );
                proposal.remark(Some(&setting.place), text);
            }
            Ok(range) => ranges.push(Value::from(range.trunc().to_string())),
            Err(_) if text.is_empty() => {}
            Err(_) => explain_missing(setting, KEY, "it has something else than IPv4 networks", proposal),
        }
    }
    ranges
}
