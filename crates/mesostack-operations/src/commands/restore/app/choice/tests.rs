use jiff::Timestamp;
use mesostack_cluster::SnapshotOrigin;
use proptest::prelude::*;
use serde_json::json;

use super::*;

/// The start of 1970 in the time of a UUID, which counts in steps of 100 ns.
const UNIX_EPOCH: i64 = 0x01B2_1DD2_1381_4000;
const ONE: &[&str] = &["data"];
const TWO: &[&str] = &["data", "log"];

fn time(hour: i64) -> Timestamp {
    Timestamp::from_second(hour * 3600).unwrap()
}

fn host(agent: u8) -> String {
    format!("mesos-agent-{agent}")
}

/// Returns the volumes of an instance that was created at this hour.
fn instance(agent: u8, hour: i64, names: &[&str]) -> Vec<PersistentVolume> {
    let first = UNIX_EPOCH + time(hour).as_second() * 10_000_000;
    let volumes = names.iter().zip(first..).map(|(name, ticks)| {
        let hex = format!("{ticks:015x}");
        let id = format!("db#{name}#{}-{}-1{}-ba20-0200000002ab", &hex[7..], &hex[3..7], &hex[..3]);
        PersistentVolume::new(&host(agent), &id)
    });
    volumes.collect()
}

fn snapshot(host: &str, hour: i64) -> Snapshot {
    Snapshot {
        id: format!("{host}@{hour}").as_str().into(),
        name: format!("{host} at {hour}"),
        volume: host.into(),
        created: time(hour),
        size_gib: 10,
        origin: SnapshotOrigin::Policy,
        interval: None,
    }
}

fn saved(volumes: &[PersistentVolume]) -> SavedInstance {
    SavedInstance { snapshot: snapshot(&volumes[0].agent, 100), volumes: volumes.to_vec() }
}

fn newest() -> SavedData<'static> {
    SavedData { application: "/db".to_owned(), ..SavedData::default() }
}

fn with_volume(volume: &PersistentVolume) -> SavedData<'static> {
    SavedData { volumes: vec![volume.id.clone()], ..newest() }
}

/// Returns the transfers between the volumes at the same positions.
fn between(from: &[PersistentVolume], to: &[PersistentVolume]) -> Vec<Transfer> {
    let pairs = from.iter().cloned().zip(to.iter().cloned());
    pairs.map(|(from, to)| Transfer { snapshot: snapshot(&from.agent, 100), from, to }).collect()
}

/// Chooses among the snapshots of the hours 10 and 20, of two agents and of an agent of another cluster.
fn choose(saved: &SavedData<'_>, present: &[PersistentVolume]) -> Result<Sources, Refused> {
    let mut observed = Observed::default();
    for host in [host(1), host(2), "other-agent-1".to_owned()] {
        let all = vec![snapshot(&host, 20), snapshot(&host, 10)];
        observed.snapshots.by_agent.insert(host, all);
    }
    sources("mesos", &observed, saved, present, None)
}

fn ids(sources: &Sources) -> Vec<&str> {
    sources.snapshots.iter().map(|source| source.snapshot.id.as_str()).collect()
}

#[test]
fn an_old_volume_needs_only_the_newest_snapshot_of_its_agent() {
    let present = instance(2, 1, TWO);
    let sources = choose(&newest(), &present).unwrap();
    assert_eq!(ids(&sources), ["mesos-agent-2@20"]);
    assert_eq!(sources.expected.unwrap()[0].volumes, present);
}

#[test]
fn all_agents_of_the_cluster_are_searched_for_a_new_or_missing_or_named_volume() {
    let old = instance(2, 1, ONE);
    for sources in [
        choose(&newest(), &instance(2, 21, ONE)),
        choose(&newest(), &[]),
        choose(&with_volume(&old[0]), &old),
    ] {
        let sources = sources.unwrap();
        assert_eq!(ids(&sources), ["mesos-agent-1@20", "mesos-agent-2@20"]);
        assert!(sources.expected.is_none());
    }
}

#[test]
fn before_chooses_the_newest_snapshot_that_is_not_later() {
    let before = |hour| choose(&SavedData { before: Some(time(hour)), ..newest() }, &instance(1, 1, ONE));
    assert_eq!(ids(&before(20).unwrap()), ["mesos-agent-1@20"]);
    assert_eq!(ids(&before(19).unwrap()), ["mesos-agent-1@10"]);
    assert_eq!(before(9).unwrap_err(), Refused::NoSnapshot);
}

#[test]
fn a_named_backup_chooses_the_snapshots_unless_an_option_does() {
    let of_backup = |hour, snapshots: &[&str]| {
        let snapshots = snapshots.iter().map(|&id| id.to_owned()).collect();
        SavedData { backup: Some(BackupData { created: time(hour), snapshots }), ..newest() }
    };
    let chosen =
        |saved: SavedData<'_>| choose(&saved, &instance(1, 1, ONE)).map(|sources| ids(&sources).concat());
    let taken = of_backup(21, &["mesos-agent-1@10", "mesos-agent-2@10"]);
    assert_eq!(chosen(taken.clone()).unwrap(), "mesos-agent-1@10");
    assert_eq!(chosen(of_backup(19, &[])).unwrap(), "mesos-agent-1@10");
    assert_eq!(chosen(SavedData { before: Some(time(20)), ..taken.clone() }).unwrap(), "mesos-agent-1@20");
    let snapshots = vec!["mesos-agent-1@20".to_owned()];
    assert_eq!(chosen(SavedData { snapshots, ..taken }).unwrap(), "mesos-agent-1@20");
    assert_eq!(chosen(of_backup(21, &["mesos-agent-1@10", "deleted"])).unwrap(), "mesos-agent-1@10");
    for lacking in [of_backup(9, &[]), of_backup(21, &["deleted"])] {
        assert!(matches!(chosen(lacking), Err(Refused::NoSnapshotOfBackup { .. })));
    }
}

#[test]
fn a_named_snapshot_has_to_exist_and_is_read_once() {
    let named =
        |names: [&str; 2]| choose(&SavedData { snapshots: names.map(str::to_owned).into(), ..newest() }, &[]);
    assert_eq!(ids(&named(["mesos-agent-1@10", "mesos-agent-1 at 10"]).unwrap()), ["mesos-agent-1@10"]);
    assert_eq!(
        named(["mesos-agent-1@10", "x"]).unwrap_err(),
        Refused::UnknownSnapshot { name: "x".to_owned() }
    );
}

#[test]
fn a_name_of_several_snapshots_is_refused_with_their_ids() {
    for second_agent in [1, 2] {
        let mut observed = Observed::default();
        for (host, hour) in [(host(1), 20), (host(second_agent), 10)] {
            let named = Snapshot { name: "good".to_owned(), ..snapshot(&host, hour) };
            observed.snapshots.by_agent.entry(host).or_default().push(named);
        }
        let said = named_snapshots(&observed, &["good".to_owned()]).unwrap_err().to_string();
        assert!(said.contains("agent-1@20") && said.contains(&format!("agent-{second_agent}@10")), "{said}");
    }
}

#[test]
fn an_instance_gets_its_own_data_although_there_is_another_candidate() {
    let own = instance(1, 2, TWO);
    let candidates = [saved(&instance(1, 1, TWO)), saved(&own)];
    assert_eq!(transfers(&newest(), &candidates, &own), Ok(between(&own, &own)));
}

#[test]
fn new_instances_get_the_data_of_their_agents() {
    let first = instance(1, 1, TWO);
    let second = instance(2, 2, TWO);
    let targets = [instance(2, 3, TWO), instance(1, 4, TWO)].concat();
    let chosen = transfers(&newest(), &[saved(&first), saved(&second)], &targets);
    assert_eq!(chosen, Ok(between(&[second, first].concat(), &targets)));
}

#[test]
fn only_the_user_chooses_between_two_candidates() {
    let near = instance(1, 1, TWO);
    let far = instance(2, 2, TWO);
    let all = [saved(&near), saved(&far)];
    let target = instance(1, 3, TWO);
    let said = transfers(&newest(), &all, &target).unwrap_err().to_string();
    assert!(said.contains(&near[0].id) && said.contains(&far[0].id), "{said}");
    assert_eq!(transfers(&with_volume(&far[1]), &all, &target), Ok(between(&far, &target)));
    assert!(matches!(transfers(&with_volume(&target[0]), &all, &target), Err(Refused::UnknownVolume { .. })));
}

#[test]
fn volumes_with_number_signs_in_their_paths_get_the_data_of_the_same_path() {
    let paths = ["pg#1", "pg#2"];
    let (old, new) = (instance(1, 1, &paths), instance(2, 2, &paths));
    assert_eq!(by_instance(&new).len(), 1);
    assert_eq!(transfers(&newest(), &[saved(&old)], &new).unwrap(), between(&old, &new));
}

#[test]
fn the_option_for_a_candidate_has_its_id_also_with_quotes_in_the_path() {
    let paths = ["it's \"a\""];
    let (first, second) = (instance(1, 1, &paths), instance(1, 2, &paths));
    let refused = transfers(&newest(), &[saved(&first), saved(&second)], &instance(1, 3, &paths));
    let said = refused.unwrap_err().to_string();
    assert!(said.contains(&format!("--volume {}", mesostack_node::quote(&first[0].id))), "{said}");
}

#[test]
fn two_snapshots_of_one_volume_are_two_candidates() {
    let own = instance(1, 1, ONE);
    let earlier = SavedInstance { snapshot: snapshot(&host(1), 50), ..saved(&own) };
    assert!(matches!(
        transfers(&newest(), &[earlier, saved(&own)], &own),
        Err(Refused::SeveralCandidates { .. })
    ));
}

#[test]
fn an_instance_is_left_out_only_if_the_user_names_the_data() {
    let old = instance(1, 1, ONE);
    let targets = [old.clone(), instance(2, 2, ONE)].concat();
    let candidates = [saved(&old)];
    assert_eq!(
        transfers(&newest(), &candidates, &targets),
        Err(Refused::TooFewInstances { volume: targets[1].clone() })
    );
    assert_eq!(transfers(&with_volume(&old[0]), &candidates, &targets), Ok(between(&old, &old)));
}

#[test]
fn only_a_single_volume_may_have_another_name() {
    let single = instance(1, 1, ONE);
    let target = instance(1, 2, &["files"]);
    assert_eq!(transfers(&newest(), &[saved(&single)], &target), Ok(between(&single, &target)));
    assert!(matches!(
        transfers(&newest(), &[saved(&instance(1, 1, TWO))], &target),
        Err(Refused::OtherNames { .. })
    ));
}

#[test]
fn applications_and_pods_have_the_sizes_of_their_persistent_volumes() {
    let volumes = json!([{ "containerPath": "data", "persistent": { "size": 5 } }, { "containerPath": "/db", "hostPath": "data" }]);
    let app = json!({ "container": { "volumes": volumes } });
    let pod = json!({ "volumes": [{ "name": "data", "persistent": { "size": 5 } }, { "name": "tmp" }] });
    for definition in [app, pod] {
        assert_eq!(mesos::StoredDefinitions::volume_sizes(&definition), [("data", 5)].into());
    }
}

/// The instances in the snapshots and in Marathon. Some instances are in both.
#[derive(Clone, Debug, Default)]
struct History {
    candidates: Vec<SavedInstance>,
    present: Vec<Vec<PersistentVolume>>,
}

fn histories() -> impl Strategy<Value = History> {
    let names = Just(TWO.to_vec()).prop_shuffle();
    prop::collection::vec((1..4_u8, names, any::<bool>(), any::<bool>()), 1..7).prop_map(|instances| {
        let mut history = History::default();
        for ((agent, names, is_saved, is_present), hour) in instances.into_iter().zip(1..) {
            let volumes = instance(agent, hour, &names);
            if is_saved {
                history.candidates.push(saved(&volumes));
            }
            if is_present {
                history.present.push(volumes);
            }
        }
        history
    })
}

proptest! {
    #[test]
    fn data_is_chosen_exactly_if_no_guess_is_needed(history in histories()) {
        let History { candidates, present } = history;
        let all_have_own_data = present.iter().all(|own| candidates.iter().any(|one| one.volumes == *own));
        let is_clear = !candidates.is_empty() && (all_have_own_data || candidates.len() == present.len());
        prop_assert_eq!(transfers(&newest(), &candidates, &present.concat()).is_ok(), is_clear);
    }

    #[test]
    fn each_instance_gets_all_volumes_of_a_candidate_that_no_other_instance_gets(history in histories()) {
        let History { mut candidates, present } = history;
        let Ok(chosen) = transfers(&newest(), &candidates, &present.concat()) else { return Ok(()) };
        for Transfer { from, to, .. } in &chosen {
            prop_assert_eq!(from.name(), to.name());
            prop_assert_eq!(from == to, candidates.iter().any(|one| one.volumes.contains(to)));
        }
        prop_assert_eq!(chosen.len(), present.concat().len());
        for instance in present {
            let own = chosen.iter().filter(|transfer| instance.contains(&transfer.to));
            let origins = BTreeSet::from_iter(own.map(|transfer| &transfer.from));
            let used = candidates.iter().position(|one| BTreeSet::from_iter(&one.volumes) == origins);
            candidates.remove(used.expect("an unused candidate"));
        }
    }

    #[test]
    fn the_order_of_the_input_does_not_matter(
        (history, candidates, targets) in histories().prop_flat_map(|history| {
            let candidates = Just(history.candidates.clone()).prop_shuffle();
            let targets = Just(history.present.concat()).prop_shuffle();
            (Just(history), candidates, targets)
        })
    ) {
        let in_order = transfers(&newest(), &history.candidates, &history.present.concat());
        prop_assert_eq!(transfers(&newest(), &candidates, &targets), in_order);
        prop_assert_eq!(by_instance(&targets), history.present);
    }
}
