//! Comparison of the open ports of the public address with the wanted ones.
//!
//! A firewall rule opens a range of ports to a list of sources. CloudStack refuses a rule that shares a port
//! and a source with an existing one, so a range cannot be extended. Growth adds a rule for the new ports
//! only, and existing connections continue.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ipnet::Ipv4Net;
use serde::Serialize;

/// A range of TCP ports that is open to some sources.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OpenPortRange {
    pub first: u16,
    pub last: u16,
    /// IPv4 ranges in order, none within another.
    pub sources: Vec<Ipv4Net>,
}

/// A range of ports, with both ends. The order is by the first port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Ports {
    first: u16,
    last: u16,
}

impl OpenPortRange {
    /// Creates the range, with `sources` in their canonical form.
    pub(crate) fn new(first: u16, last: u16, sources: impl IntoIterator<Item = Ipv4Net>) -> Self {
        let sources = Ipv4Net::aggregate(&sources.into_iter().collect());
        Self { first, last, sources }
    }

    fn ports(&self) -> Ports {
        Ports { first: self.first, last: self.last }
    }

    fn allows(&self, source: Ipv4Net) -> bool {
        self.sources.iter().any(|open| open.contains(&source))
    }

    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.first <= other.last && other.first <= self.last
    }
}

impl fmt::Display for OpenPortRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tcp {}", self.first)?;
        if self.last != self.first {
            write!(f, "-{}", self.last)?;
        }
        write!(f, " from {}", join_ranges(&self.sources))
    }
}

/// Joins ranges with commas.
pub(crate) fn join_ranges(ranges: &[Ipv4Net]) -> String {
    ranges.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

/// Returns the rules to add so that all of `wanted` is open. They do not conflict with `present`.
pub fn missing(wanted: &[OpenPortRange], present: &[OpenPortRange]) -> Vec<OpenPortRange> {
    wanted.iter().flat_map(|opening| missing_of(opening, present)).collect()
}

fn missing_of(wanted: &OpenPortRange, present: &[OpenPortRange]) -> Vec<OpenPortRange> {
    // Sources that lack the same ports share a rule.
    let mut lacking: BTreeMap<Vec<Ports>, Vec<Ipv4Net>> = BTreeMap::new();
    for source in &wanted.sources {
        let open = present.iter().filter(|rule| rule.allows(*source)).map(OpenPortRange::ports);
        lacking.entry(gaps(wanted.ports(), open)).or_default().push(*source);
    }
    lacking
        .into_iter()
        .flat_map(|(gaps, sources)| {
            gaps.into_iter().map(move |Ports { first, last }| OpenPortRange {
                first,
                last,
                sources: sources.clone(),
            })
        })
        .collect()
}

/// Returns the parts of `range` that are not in `covered`.
fn gaps(range: Ports, covered: impl Iterator<Item = Ports>) -> Vec<Ports> {
    let mut covered = covered.collect::<Vec<_>>();
    covered.sort_unstable();
    let mut gaps = Vec::new();
    let mut next = range.first;
    for Ports { first, last } in covered {
        if first > next && next <= range.last {
            gaps.push(Ports { first: next, last: range.last.min(first - 1) });
        }
        let Some(after) = last.checked_add(1) else { return gaps };
        next = next.max(after);
    }
    if next <= range.last {
        gaps.push(Ports { first: next, last: range.last });
    }
    gaps
}

/// Returns the indexes of rules in `present` that open the cluster's ports to sources that are not allowed
/// (any more).
///
/// A rule counts only if it surely is the cluster's own: it starts within one wanted range and ends before
/// the next. A range that was opened for more nodes than there are now is such a rule.
pub(crate) fn disallowed(wanted: &[OpenPortRange], present: &[OpenPortRange]) -> BTreeSet<usize> {
    let lies_in_one = |rule: &OpenPortRange| {
        let mut touched = wanted.iter().filter(|opening| opening.overlaps(rule));
        match (touched.next(), touched.next()) {
            (Some(opening), None) if opening.first <= rule.first => Some(opening),
            _ => None,
        }
    };
    let lets_others_in = |rule: &OpenPortRange, opening: &OpenPortRange| {
        rule.sources.iter().any(|source| !opening.allows(*source))
    };
    let places = present.iter().enumerate();
    places
        .filter(|(_, rule)| lies_in_one(rule).is_some_and(|opening| lets_others_in(rule, opening)))
        .map(|(at, _)| at)
        .collect()
}

/// Returns the indexes of rules in `present` that open more than `wanted`, be it other ports or other
/// sources. [`disallowed`] rules are among them.
pub(crate) fn not_requested(wanted: &[OpenPortRange], present: &[OpenPortRange]) -> BTreeSet<usize> {
    let asked_for = |rule: &OpenPortRange| {
        rule.sources.iter().all(|source| {
            let open = wanted.iter().filter(|opening| opening.allows(*source));
            gaps(rule.ports(), open.map(OpenPortRange::ports)).is_empty()
        })
    };
    let places = present.iter().enumerate();
    places.filter(|(_, rule)| !asked_for(rule)).map(|(at, _)| at).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn net(text: &str) -> Ipv4Net {
        text.parse().expect("a range")
    }

    fn opening(first: u16, last: u16, sources: &[&str]) -> OpenPortRange {
        OpenPortRange::new(first, last, sources.iter().map(|source| net(source)))
    }

    #[test]
    fn first_plan_needs_one_rule_for_each_range() {
        let wanted =
            [opening(1222, 1224, &["10.0.0.0/8", "192.168.0.0/16"]), opening(5050, 5050, &["10.0.0.0/8"])];
        assert_eq!(missing(&wanted, &[]), wanted);
    }

    #[test]
    fn growth_opens_the_new_ports_only() {
        let present = [opening(2222, 2224, &["10.0.0.0/8"])];
        let wanted = [opening(2222, 2226, &["10.0.0.0/8"])];
        assert_eq!(missing(&wanted, &present), [opening(2225, 2226, &["10.0.0.0/8"])]);
        assert!(disallowed(&wanted, &present).is_empty());
    }

    #[test]
    fn new_source_gets_its_own_rule() {
        let present = [opening(2222, 2224, &["10.0.0.0/8"])];
        let wanted = [opening(2222, 2224, &["10.0.0.0/8", "172.16.0.0/12"])];
        assert_eq!(missing(&wanted, &present), [opening(2222, 2224, &["172.16.0.0/12"])]);
    }

    #[test]
    fn source_that_is_no_longer_allowed_is_reported() {
        let present =
            [opening(5050, 5050, &["10.0.0.0/8", "0.0.0.0/0"]), opening(9999, 9999, &["0.0.0.0/0"])];
        let wanted = [opening(5050, 5050, &["10.0.0.0/8"])];
        assert_eq!(disallowed(&wanted, &present), BTreeSet::from([0]));
        assert_eq!(not_requested(&wanted, &present), BTreeSet::from([0, 1]));
    }

    #[test]
    fn range_for_former_nodes_is_closed_only_if_its_source_is_not_allowed() {
        let present = [opening(2222, 2226, &["10.0.0.0/8"])];
        let other = [opening(2222, 2224, &["172.16.0.0/12"]), opening(5050, 5050, &["172.16.0.0/12"])];
        assert_eq!(disallowed(&other, &present), BTreeSet::from([0]));
        let fewer = [opening(2222, 2224, &["10.0.0.0/8"])];
        assert!(disallowed(&fewer, &present).is_empty());
        assert_eq!(not_requested(&fewer, &present), BTreeSet::from([0]));
    }

    #[test]
    fn rule_that_opens_all_ports_is_only_reported() {
        let present = [opening(1, 65_535, &["0.0.0.0/0"])];
        let wanted = [opening(2222, 2224, &["10.0.0.0/8"]), opening(5050, 5050, &["10.0.0.0/8"])];
        assert!(disallowed(&wanted, &present).is_empty());
        assert_eq!(not_requested(&wanted, &present), BTreeSet::from([0]));
    }

    fn any_opening() -> impl Strategy<Value = OpenPortRange> {
        let sources =
            prop::sample::subsequence(vec!["10.0.0.0/8", "10.1.0.0/16", "192.168.1.0/24", "0.0.0.0/0"], 1..4);
        (1u16..60, 0u16..12, sources)
            .prop_map(|(first, more, sources)| opening(first, first + more, &sources))
    }

    proptest! {
        #[test]
        fn added_rules_open_everything_wanted_without_conflicts(
            wanted in prop::collection::vec(any_opening(), 1..4),
            present in prop::collection::vec(any_opening(), 0..5),
        ) {
            // The wanted ranges of a cluster never overlap.
            let wanted = wanted.into_iter().enumerate()
                .map(|(at, opening)| {
                    let shift = 100 * u16::try_from(at).expect("few");
                    OpenPortRange { first: opening.first + shift, last: opening.last + shift, ..opening }
                })
                .collect::<Vec<_>>();
            let added = missing(&wanted, &present);
            let shares = |one: &OpenPortRange, other: &OpenPortRange| {
                one.first <= other.last && other.first <= one.last
                    && one.sources.iter().any(|source| other.sources.contains(source))
            };
            for (at, rule) in added.iter().enumerate() {
                prop_assert!(rule.first <= rule.last && !rule.sources.is_empty());
                prop_assert!(present.iter().all(|other| !shares(rule, other)), "{rule} conflicts");
                prop_assert!(added[at + 1..].iter().all(|other| !shares(rule, other)));
                prop_assert!(not_requested(&wanted, std::slice::from_ref(rule)).is_empty(), "{rule} was not asked for");
            }
            let open = present.iter().chain(&added).cloned().collect::<Vec<_>>();
            prop_assert_eq!(missing(&wanted, &open), []);
            // Everything that is open without being wanted is reported or closed.
            let unasked = not_requested(&wanted, &open);
            prop_assert!(disallowed(&wanted, &open).is_subset(&unasked));
            for (at, rule) in open.iter().enumerate().filter(|(at, _)| !unasked.contains(at)) {
                for port in rule.first..=rule.last {
                    let asked = |source: &Ipv4Net| wanted.iter().any(|opening| {
                        (opening.first..=opening.last).contains(&port) && opening.allows(*source)
                    });
                    prop_assert!(rule.sources.iter().all(asked), "{at}: {rule} lets others in at {port}");
                }
            }
        }
    }
}
