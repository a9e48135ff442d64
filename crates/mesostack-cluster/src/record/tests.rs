//! The parsing of tags: today's forms, earlier forms, and damaged values.

use std::{net::Ipv4Addr, time::Duration};

use cloudstack::Id;
use jiff::Timestamp;
use mesostack_config::{AgentRange, Measures, Routine, RoutineInterval, SnapshotInterval};
use mesostack_node::protection::{LoginChanges, Protection};
use proptest::prelude::*;

use super::{kind::PREFIX, ranges::range_tag, *};
use crate::{
    planner::{plan, plan_declines},
    test_model::{complete_cluster, desired, never_shrinking, set_tag, simulate_plan},
};

const AGENT: &str = "mesos-agent-1";
const MASTER: &str = "mesos-master-1";
const STATE: &str = "security.1.tpafm.tpaf.tpaf.1";
const EARLIER_DECLINE: (&str, &str) = ("growth.-.declined.0123", "2026-01-01T00:00:00Z 0 no offer");

fn tag((key, value): (&str, &str)) -> Tag {
    (format!("{PREFIX}{key}"), value.to_owned())
}

/// Parses these tags of the cluster `mesos`.
fn parse(tags: impl IntoIterator<Item = Tag>) -> Record {
    Record::of([Entry::Cluster("mesos").tag()].into_iter().chain(tags).collect())
}

#[test]
fn an_earlier_value_has_the_same_fact_as_its_present_form() {
    for (key, earlier, present) in [
        (STATE, "told", "1.0.0.1.0"),
        (STATE, "2", "2.0.0.1.0"),
        (STATE, "1.4.1", "1.4.1.1.0"),
        (STATE, "2.4.1.3", "2.4.1.3.0"),
        ("range.web", "1 5 3153600000", "1 5 never"),
    ] {
        let [earlier, present] = [earlier, present].map(|value| tag((key, value)));
        let record = parse([earlier]);
        assert!(record.unreadable.is_empty() && record.has_tag(&present), "{present:?}");
        let expected = parse([present]);
        assert_eq!(Record { tags: expected.tags.clone(), ..record }, expected);
    }
}

#[test]
fn a_decline_in_the_form_of_a_pause_is_no_pause() {
    for (earlier, present) in [
        (EARLIER_DECLINE, ("declined.-.0123", "2026-01-01T00:00:00Z no offer")),
        (
            ("growth.web.declined.0123", "2026-01-01T00:00:00Z 0"),
            ("declined.web.0123", "2026-01-01T00:00:00Z"),
        ),
    ] {
        let record = parse([tag(earlier)]);
        assert!(record.growth_pauses.is_empty());
        assert_eq!(record.declines[&tag(earlier).0].tag(), tag(present));
        assert!(record.declines.values().eq(parse([tag(present)]).declines.values()));
    }
}

#[test]
fn the_record_says_what_an_earlier_form_lacks() {
    let tags =
        [("snapshots", "told"), ("leaving.mesos-agent-1", "7 anew"), ("node.mesos-master-1", "8 digest 3")];
    let record = parse(tags.map(tag));
    assert!(record.unreadable.is_empty());
    assert_eq!(record.policies, RecordedPolicies::WithoutNumbers);
    let removal =
        RecordedRemoval { kind: PendingRemoval::Replacement, machine: "7".into(), end_of_host_key: None };
    assert_eq!(record.node(AGENT).removal, Some(removal));
    let mark = record.node(MASTER).set_up_mark.as_ref().expect("a mark");
    assert_eq!((mark.masters(), mark.service_digests()), (Some(3), None));
}

#[test]
fn earlier_forms_need_no_step_and_are_removed_with_their_facts() {
    let scaling = never_shrinking();
    let mut observed = complete_cluster(&scaling);
    for (key, value) in [(STATE, "told"), ("range.-", "1 5 3153600000"), EARLIER_DECLINE].map(tag) {
        set_tag(&mut observed, key, value);
    }
    assert_eq!(observed.record().protections.len(), 1);
    let unchanged = plan(&scaling, &observed);
    assert!(unchanged.is_empty() && unchanged.obstacles().is_empty(), "{unchanged}");
    let declines = Vec::from_iter(observed.record().declines.values().cloned());
    assert!(plan_declines(&scaling, &observed, &declines).is_empty());

    let mut without_declines = observed.clone();
    simulate_plan(&scaling, &mut without_declines, &plan_declines(&scaling, &observed, &[]));
    assert!(!without_declines.record().has(TagKind::GrowthPause));

    let fixed = desired(1, 1).with_request(crate::Request::MatchFileAndRanges);
    let end_of_scaling = plan(&fixed, &observed);
    simulate_plan(&fixed, &mut observed, &end_of_scaling);
    assert!(!observed.record().has(TagKind::GrowthPause) && !observed.record().has(TagKind::Range));
}

#[test]
fn the_tags_of_all_releases_are_readable() {
    for text in [
        ("adopted.address", "7"),
        ("keypair", "my key"),
        ("keypair.my key", "my key aa:bb"),
        ("masters.3", "told"),
        ("telling", "told"),
        ("security.7.tpafm.tpaf.tpaf.2.1", "2"),
        ("security.9.pa.pa.-.2", "1.4.1"),
        ("security.9.tpafem.tpafe.tpafe.2", "2.0.0.2"),
        ("target.2", "7 2026-01-01T00:00:00Z debian 12"),
        ("soak.7", "600 2"),
        ("moving.agent.172.16.0.101", "told"),
        ("moving.instances.0123456789abcdef.3", "2"),
        ("hostkey.mesos-agent-1", "anything"),
        ("node.mesos-master-1", "new"),
        ("node.mesos-master-1", "7 - 3 a.b.c.d"),
        ("node.mesos-agent-1", "7 adopted"),
        ("node.mesos-agent-1", "7 digest info"),
        ("leaving.mesos-agent-1", "7"),
        ("leaving.mesos-agent-1", "7 anew 0123456789ab"),
    ] {
        assert!(parse([tag(text)]).unreadable.is_empty(), "{text:?}");
    }
}

#[test]
fn unknown_keys_and_damaged_values_are_unreadable() {
    for text in [
        ("vpc", "7"),
        ("cluster.kind", "vpc"),
        ("address", "nowhere"),
        ("nodes-range", "10.0.0.0"),
        ("allow.ssh-10.0.0.0/8", "told"),
        ("machine-address.mesos-master-1", "nowhere"),
        ("masters.three", "told"),
        ("security.1.tpafxm.tpafx.tpafx.1", "told"),
        (STATE, "later"),
        (STATE, "1.2"),
        (STATE, "1.2.3.4.5.6"),
        ("target.2", "7"),
        ("target.last", "7 2026-01-01T00:00:00Z debian"),
        ("soak.7", "600 2 more"),
        ("moving.pod.7", "2"),
        ("moving.instances.0123.2", "3"),
        ("node.mesos-master-1", "7 digest"),
        ("node.mesos-master-1", "7 digest 3 a.b.c.d more"),
        ("node.mesos-agent-1", "new"),
        ("node.mesos-agent-1", "7 digest info more"),
        ("leaving.mesos-agent-1", "7 later"),
        ("wg0.mesos-agent-1", "172.16.0.11 2 key -"),
        ("wg1.mesos-agent-1", "172.16.0.11"),
        ("peers", "first a b"),
        ("expects.update", "60"),
        ("expects.backup", "daily"),
        ("snapshots", "monthly=1"),
        ("range.-", "5 1 600"),
        ("range.-", "1 5 always"),
        ("growth.-", "tomorrow 0 cause"),
        ("growth.-.declined.0123", "yesterday 0 cause"),
        ("declined.-.0123", "yesterday cause"),
        ("declined.-", "2026-01-01T00:00:00Z cause"),
        ("app-restore", "../run digest /db"),
        ("app-switch.run", "1"),
    ] {
        assert_eq!(parse([tag(text)]).unreadable, [tag(text).0]);
    }
}

#[test]
fn a_tag_about_no_node_of_the_cluster_is_unreadable() {
    for kind in TagKind::OF_NODES.into_iter().chain([TagKind::Initializer]) {
        for key in ["mesos-gateway-1", "other-agent-1"].map(|name| kind.key_for(name)) {
            assert_eq!(parse([(key.clone(), "7".to_owned())]).unreadable, [key]);
        }
    }
}

#[test]
fn a_mark_with_further_words_still_names_its_machine() {
    let record = parse([tag(("node.mesos-agent-1", "7 digest info more"))]);
    assert_eq!(record.marked_host_names(), [("7", AGENT)].into());
}

#[test]
fn each_entry_without_a_syntax_is_read_into_its_field() {
    let id = Id::from("7");
    let entries = [
        Entry::GuestCluster("mesos"),
        Entry::AdoptedAddress(&id),
        Entry::ClusterId("8"),
        Entry::Initializer(MASTER, &id),
        Entry::Recovering("file"),
        Entry::Restoring("backup"),
        Entry::HostKey(AGENT, "first"),
        Entry::SecondHostKey(AGENT, "second"),
        Entry::OwnHostKey(AGENT, "own"),
        Entry::Group(AGENT, "web"),
        Entry::DataDisk(AGENT, &"disk".into()),
        Entry::DiskSource(AGENT, &"snapshot".into()),
        Entry::Hosts(AGENT, "hosts"),
        Entry::ExtraAgent(AGENT),
    ]
    .map(Entry::tag);
    let text = |text: &str| Some(text.to_owned());
    let agent = NodeRecord {
        host_key: text("first"),
        second_host_key: text("second"),
        own_host_keys: [text("own"), None],
        group: text("web"),
        data_disk: Some("disk".into()),
        disk_source: Some("snapshot".into()),
        hosts_digest: text("hosts"),
        is_extra: true,
        ..NodeRecord::default()
    };
    let expected = Record {
        tags: entries.clone().into(),
        cluster: text("mesos"),
        is_existing: true,
        adopted_address: Some(id.clone()),
        cluster_id: Some("8".into()),
        initializers: [(MASTER.to_owned(), id)].into(),
        interrupted_recovery: text("file"),
        interrupted_restore: text("backup"),
        nodes: [(AGENT.to_owned(), agent)].into(),
        ..Record::default()
    };
    assert_eq!(Record::of(entries.into()), expected);
}

fn any_time() -> impl Strategy<Value = Timestamp> {
    (0..4_000_000_000_i64).prop_map(|seconds| Timestamp::from_second(seconds).unwrap())
}

fn any_configuration() -> impl Strategy<Value = MarkedConfiguration> {
    prop_oneof![
        Just(MarkedConfiguration::Unknown),
        Just(MarkedConfiguration::Adopted),
        "[0-9a-f]{64}".prop_map(MarkedConfiguration::Digest),
    ]
}

proptest! {
    #[test]
    fn a_protection_is_read_back(numbers in any::<[u32; 5]>()) {
        let [masters_generation, all, frameworks, key_generation, task_secrets] = numbers;
        let logins = LoginChanges { all, frameworks };
        let first = Protection::of_new_cluster(Measures::ALL);
        let protection = Protection { masters_generation, key_generation, logins, task_secrets, ..first };
        let (key, value) = Entry::Protection(protection).tag();
        prop_assert_eq!(earlier_forms::convert(&key, &value), None);
        prop_assert_eq!(parse([(key, value)]).protections, [protection]);
    }

    #[test]
    fn the_facts_about_nodes_are_read_back(
        machine in "[0-9a-f-]{36}".prop_map(Id::from),
        configuration in any_configuration(),
        masters in any::<u16>(),
        services in prop::option::of(prop::collection::vec("[0-9a-f]{8}", 1..5)),
        info in prop::option::of("[!-~]{1,40}"),
        address in any::<u32>().prop_map(Ipv4Addr::from),
        generation in any::<u32>(),
    ) {
        let of_master =
            SetUpMark::Master { machine: machine.clone(), configuration: configuration.clone(), masters, services };
        let of_agent = SetUpMark::Agent { machine: machine.clone(), configuration, info };
        let host_key = "ssh-ed25519 AAAA0123456789ab";
        let key = PublicKey { address, generation, key: "k".repeat(43) + "=" };
        let entries = [
            Entry::Masters(masters),
            Entry::SetUp(MASTER, &of_master),
            Entry::MachineAddress(MASTER, address),
            Entry::Removal(MASTER, &machine),
            Entry::SetUp(AGENT, &of_agent),
            Entry::HostKey(AGENT, host_key),
            Entry::Replacement { node: AGENT, machine: &machine, host_key: Some(host_key) },
        ];
        let record = parse(entries.map(Entry::tag).into_iter().chain([key.tag(AGENT, Some(host_key))]));
        let removal = |kind, end: Option<&str>| {
            Some(RecordedRemoval { kind, machine: machine.clone(), end_of_host_key: end.map(str::to_owned) })
        };
        prop_assert!(record.unreadable.is_empty() && record.master_counts.contains(&masters));
        let [master, agent] = [MASTER, AGENT].map(|name| record.node(name));
        prop_assert_eq!(&master.set_up_mark, &Some(of_master));
        prop_assert_eq!(master.machine_address, Some(address));
        prop_assert_eq!(&master.removal, &removal(PendingRemoval::Permanent, None));
        prop_assert_eq!(&agent.set_up_mark, &Some(of_agent));
        prop_assert_eq!(&agent.removal, &removal(PendingRemoval::Replacement, Some("0123456789ab")));
        prop_assert_eq!(agent.public_keys(), [&key]);
    }

    #[test]
    fn the_facts_about_scaling_are_read_back(
        group in prop::option::of("[a-z][a-z0-9-]{0,10}"),
        (min, max) in (0..100_u16, 100..u16::MAX),
        shrink_after in prop::option::of((0..604_800_000_u64).prop_map(Duration::from_millis)),
        at in any_time(),
        unregistered in any::<u8>(),
        cause in "([!-~]{1,10}( [!-~]{1,10}){0,5})?",
    ) {
        let range = AgentRange { min, max, shrink_after };
        let pause = GrowthPause { until: at, unregistered, cause: cause.clone() };
        let decline = Decline { group: group.clone(), version: digest("/web"), at, cause };
        let record = parse([range_tag(group.as_deref(), range), pause.tag(group.as_deref()), decline.tag()]);
        prop_assert_eq!(record.agent_ranges, [(group.clone(), range)].into());
        prop_assert_eq!(record.growth_pauses, [(group, pause)].into());
        prop_assert_eq!(record.declines, [(decline.tag().0, decline)].into());
    }

    #[test]
    fn the_facts_about_upgrades_and_restores_are_read_back(
        name in "[A-Za-z][A-Za-z0-9 ]{0,300}",
        at in any_time(),
        (seconds, agents, instances, volumes) in any::<(u32, u16, u32, usize)>(),
        is_switching in any::<bool>(),
    ) {
        let image = Id::from("7");
        let soak = Soak { duration: Duration::from_secs(seconds.into()), agents };
        let restore = AppRestore {
            run: AppRestore::run_at(at),
            request: digest(&name),
            application: "/db".to_owned(),
            switch: is_switching.then_some(VolumeSwitch { instances, volumes }),
        };
        let target = Record::default().target_tag(&image, &name, at);
        let record = parse([target.clone(), soak.tag(&image)].into_iter().chain(restore.tags()));
        prop_assert_eq!(record.upgrade_target(&name, at), Some(&image));
        prop_assert_eq!(record.target_tag(&image, &name, at), target);
        prop_assert_eq!(record.unfinished_soaks, [(image, soak)].into());
        prop_assert_eq!(record.app_restore, Some(restore));
    }

    #[test]
    fn the_applied_settings_are_read_back(
        policies in prop::collection::btree_map(prop::sample::select(&SnapshotInterval::ALL[..]), 1..u32::MAX, 0..3),
        seconds in any::<u32>(),
        port in any::<u16>(),
        source in (any::<u32>(), 0..=32_u8).prop_map(|(bits, length)| ipnet::Ipv4Net::new_assert(bits.into(), length)),
    ) {
        let interval = RoutineInterval { seconds };
        let entries = [
            Entry::SnapshotPolicies(&policies),
            Entry::ExpectedRoutine(Routine::Backup, interval),
            Entry::AdmittedSource(port, source),
            Entry::NodesRange(source),
            Entry::OwnAddress(source.addr()),
        ];
        let record = parse(entries.map(Entry::tag));
        prop_assert_eq!(record.policies, RecordedPolicies::Known(policies));
        prop_assert_eq!(record.expected_routines, [(Routine::Backup, interval)].into());
        prop_assert_eq!(record.admitted_sources, [(port, vec![source])].into());
        prop_assert_eq!((record.nodes_range, record.own_address), (Some(source), Some(source.addr())));
    }
}
