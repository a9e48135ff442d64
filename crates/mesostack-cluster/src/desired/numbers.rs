//! Numbers of agents, by group. A pure function of plain numbers.

use std::collections::{BTreeMap, BTreeSet};

/// Agents by number, each with its group; `None` for an agent without a group.
pub(crate) type Groups<'a> = BTreeMap<u16, Option<&'a str>>;

/// Numbers that cannot be chosen freely.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownNumbers<'a> {
    /// Agents that exist or are being replaced, without those that are being removed.
    pub(super) kept: Groups<'a>,
    /// Agents without a virtual machine, in the order in which they get the places that their group has left.
    pub(super) missing: Vec<(u16, Option<&'a str>)>,
    /// Numbers that are not free for another group.
    pub(super) taken: Groups<'a>,
}

/// Chooses the numbers of all groups: for each group first the lowest of its own, then the lowest free ones.
///
/// The change of one group does not move the agents of another group.
pub(super) fn choose_numbers<'a>(wanted: &[(Option<&'a str>, u16)], known: &KnownNumbers<'_>) -> Groups<'a> {
    let mut chosen = Groups::new();
    for (group, count) in wanted {
        let agents =
            known.kept.iter().map(|(number, group)| (*number, *group)).chain(known.missing.iter().copied());
        let own = agents.filter(|(_, other)| other == group).take((*count).into());
        chosen.extend(own.map(|(number, _)| (number, *group)));
    }
    for (group, count) in wanted {
        let missing = usize::from(*count) - chosen.values().filter(|other| *other == group).count();
        let others = known.taken.iter().filter(|(_, other)| *other != group);
        let others = others.map(|(number, _)| *number).collect::<BTreeSet<_>>();
        let free = (1..=u16::MAX).filter(|number| !chosen.contains_key(number) && !others.contains(number));
        let free = free.take(missing).collect::<Vec<_>>();
        chosen.extend(free.into_iter().map(|number| (number, *group)));
    }
    chosen
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NONE: Option<&str> = None;

    fn groups<'a>(of: &[(Option<&'a str>, &[u16])]) -> Groups<'a> {
        of.iter().flat_map(|(group, numbers)| numbers.iter().map(|number| (*number, *group))).collect()
    }

    fn existing<'a>(of: &[(Option<&'a str>, &[u16])]) -> KnownNumbers<'a> {
        KnownNumbers { kept: groups(of), taken: groups(of), missing: Vec::new() }
    }

    #[test]
    fn highest_numbers_are_removed_and_lowest_gaps_filled() {
        for (count, kept, chosen) in [
            (3, &[][..], &[1, 2, 3][..]),
            (2, &[1, 2, 3], &[1, 2]),
            (2, &[2, 3], &[2, 3]),
            (3, &[2, 3], &[1, 2, 3]),
            (4, &[2, 7], &[1, 2, 3, 7]),
            (0, &[2, 7], &[]),
        ] {
            let known = existing(&[(NONE, kept)]);
            assert_eq!(choose_numbers(&[(NONE, count)], &known), groups(&[(NONE, chosen)]));
        }
    }

    #[test]
    fn a_group_grows_around_the_others() {
        let known = existing(&[(NONE, &[1, 2]), (Some("gpu"), &[3]), (Some("old"), &[4])]);
        assert_eq!(
            choose_numbers(&[(NONE, 3), (Some("gpu"), 2)], &known),
            groups(&[(NONE, &[1, 2, 5]), (Some("gpu"), &[3, 6])]),
            "agent-4 still runs, although its group is gone"
        );
    }

    #[test]
    fn a_lost_agent_comes_back_in_its_group() {
        let missing = vec![(5, Some("gpu"))];
        let known = KnownNumbers { missing, ..existing(&[(NONE, &[1]), (Some("gpu"), &[4])]) };
        assert_eq!(
            choose_numbers(&[(NONE, 2), (Some("gpu"), 2)], &known),
            groups(&[(NONE, &[1, 2]), (Some("gpu"), &[4, 5])])
        );
    }

    proptest! {
        #[test]
        fn each_group_has_its_number_of_agents_and_keeps_its_own(
            counts in prop::collection::vec(0u16..12, 3), there in prop::collection::btree_map(1u16..40, 0usize..4, 0..30),
            leaving in prop::collection::btree_set(1u16..40, 0..6),
        ) {
            const NAMES: [Option<&str>; 4] = [None, Some("a"), Some("b"), Some("gone")];
            let machines = there.iter().map(|(number, group)| (*number, NAMES[*group])).collect::<Groups<'_>>();
            let mut kept = machines.clone();
            kept.retain(|number, _| !leaving.contains(number));
            let known = KnownNumbers { kept: kept.clone(), taken: machines.clone(), missing: Vec::new() };
            let wanted = NAMES.into_iter().zip(counts).collect::<Vec<_>>();
            let chosen = choose_numbers(&wanted, &known);
            for (group, count) in &wanted {
                let of = |all: &Groups<'_>| {
                    let own = all.iter().filter(|(_, other)| *other == group);
                    own.map(|(number, _)| *number).collect::<BTreeSet<_>>()
                };
                let kept = of(&kept);
                let chosen = of(&chosen);
                prop_assert_eq!(chosen.len(), usize::from(*count));
                prop_assert_eq!(chosen.intersection(&kept).count(), kept.len().min(chosen.len()));
                // Removed numbers are higher than all kept ones.
                let gone = kept.difference(&chosen).next();
                prop_assert!(gone.is_none_or(|gone| chosen.iter().all(|number| number < gone)));
            }
            for (number, group) in &chosen {
                prop_assert!(machines.get(number).is_none_or(|other| other == group), "{number} runs in another group");
            }
            let next = KnownNumbers { kept: chosen.clone(), taken: chosen.clone(), missing: Vec::new() };
            prop_assert_eq!(choose_numbers(&wanted, &next), chosen, "and again the same");
        }

        #[test]
        fn new_agents_fill_the_lowest_gaps(count in 0u16..40, staying in prop::collection::btree_set(1u16..60, 0..40)) {
            let staying = staying.into_iter().collect::<Vec<_>>();
            let chosen = choose_numbers(&[(NONE, count)], &existing(&[(NONE, &staying)]));
            let last_new = chosen.keys().rfind(|number| !staying.contains(number));
            prop_assert!(last_new.is_none_or(|last| (1..*last).all(|number| chosen.contains_key(&number))));
        }
    }
}
