//! The sections `[teams.NAME]`.

use std::{collections::BTreeSet, path::Path};

use serde_json::json;

use crate::{Error, Spec, Team, choose_labels, looser_limits};

const START: &str = "cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\n";
const SECTIONS: &str =
    "[tasks]\nusers = ['db:2001']\n[ingress]\nallow = ['0.0.0.0/0']\nports = [5432, 5433]\n";

fn parse(text: &str) -> Result<Spec, Error> {
    Spec::parse(&format!("{START}{text}"), "mesostack.toml", Path::new("/")).map(|(spec, _)| spec)
}

fn teams(text: &str) -> Vec<Team> {
    parse(&format!("{SECTIONS}{text}")).unwrap().teams
}

#[test]
fn a_team_has_its_own_name_as_its_user_and_no_other_right() {
    let spec = parse("[tasks]\n[teams.shop]").unwrap();
    let id = spec.tasks.unwrap().users["shop"];
    assert_eq!(
        json!(spec.teams),
        json!([{ "name": "shop", "users": [{ "name": "shop", "id": id }], "hosts": [], "ports": [], "share": {} }])
    );
}

#[test]
fn nodes_get_the_limits_in_the_names_of_mesos_and_give_them_back() {
    let read = teams(
        "[teams.shop]\nusers = ['db']\nhosts = ['Shop.example.org.', '*.bücher.example']\nports = [5432, 10001]\n\
         cpus = 0.5\nmemory_mb = 2048\ndisk_mb = 10_000",
    );
    let written = json!([{
        "name": "shop", "users": [{ "name": "db", "id": 2001 }], "hosts": ["*.xn--bcher-kva.example", "shop.example.org"],
        "ports": [5432, 10001], "share": { "cpus": 0.5, "mem": 2048.0, "disk": 10000.0 },
    }]);
    assert_eq!(json!(read), written);
    assert_eq!(serde_json::from_value::<Vec<Team>>(written).unwrap(), read);
}

#[test]
fn limits_that_would_not_hold_are_refused() {
    let with_sections = [
        ("[teams.'/shop']", "cannot be the name of a team"),
        ("[teams.tasks]", "cannot be the name of a team"),
        ("[teams]\nshop = 1", "must be a section"),
        ("[teams.marathon]\nusers = ['m']", "Marathon's own role"),
        ("[teams.shop]\nusers = ['root']", "outside of the team"),
        ("[teams.shop]\nusers = ['nobody']", "outside of the team"),
        ("[teams.shop]\nusers = ['debian']", "outside of the team"),
        ("[teams.docker]", "outside of the team"),
        ("[teams.shop]\nusers = ['a:2002']", "An id belongs in"),
        ("[teams.a]\nusers = ['db']\n[teams.b]\nusers = ['db']", "both have the user db"),
        (
            "[teams.a]\nhosts = ['*.example.org']\n[teams.b]\nhosts = ['b.example.org']",
            "both have the host name",
        ),
        (
            "[teams.a]\nhosts = ['*.a.example.org']\n[teams.b]\nhosts = ['*.example.org']",
            "both have the host name",
        ),
        ("[teams.a]\nports = [5432]\n[teams.b]\nports = [5432]", "both have the port 5432"),
        ("[teams.shop]\nports = [6000]", "does not serve the port 6000"),
        ("[teams.shop]\nports = ['5432']", "whole numbers"),
        ("[teams.shop]\nhosts = ['https://shop.example.org']", "is not a host name"),
        ("[teams.shop]\ncpus = 0", "processors above 0"),
        ("[teams.shop]\ncpus = nan", "processors above 0"),
        ("[teams.shop]\nmem = 100", "is not a key"),
        ("[teams.shop]\n[security]\nfirewall = false", "needs `security.firewall`"),
        ("[teams.shop]\n[mesos.agent]\nswitch_user = false", "out of their confinement"),
        ("[teams.shop]\n[mesos.agent]\nresources = 'ports:[31000-40000]'", "offers ports from 32768"),
        (
            r#"[teams.shop]
            [mesos.agent]
            resources = '[{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31000,"end":40000}]}}]'"#,
            "offers ports from 32768",
        ),
        ("[teams.shop]\n[mesos.agent]\nenforce_container_disk_quota = false", "pod without a limit"),
        (
            "[teams.shop]\n[mesos.agent]\nisolation = 'cgroups/all,filesystem/linux,docker/runtime'",
            "lacks disk/du",
        ),
    ];
    let with_sections = with_sections.map(|(text, words)| (format!("{SECTIONS}{text}"), words));
    for (text, words) in with_sections.into_iter().chain([("[teams.shop]".to_owned(), "needs `[tasks]`")]) {
        let error = format!("{:?}", parse(&text).expect_err(&text));
        assert!(error.contains(words), "{text}: {error}");
    }
}

#[test]
fn a_share_without_limits_for_tasks_gets_a_warning() {
    for (limits, count) in [(true, 0), (false, 1)] {
        let text = format!("{START}[tasks]\nlimits = {limits}\n[teams.shop]");
        let (_, warnings) = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap();
        assert_eq!(format!("{warnings:?}").matches("than it asks for").count(), count);
    }
}

#[test]
fn only_more_rights_count_as_looser() {
    let applied =
        teams("[teams.shop]\nusers = ['shop', 'db']\nhosts = ['*.example.org']\nports = [5432]\ncpus = 2");
    let looser = |keys: &str| looser_limits(&applied, &teams(keys)).join("; ");
    assert_eq!(
        looser(
            "[teams.shop]\nusers = ['db', 'shop']\nhosts = ['a.example.org', '*.b.example.org']\ncpus = 1\ndisk_mb = 9\n[teams.new]"
        ),
        ""
    );
    assert_eq!(looser(""), "/shop loses all limits, so its logins can become root");
    assert_eq!(
        looser("[teams.shop]"),
        "/shop may also have any cpus instead of 2; /shop loses the user db, whose tasks are then not confined"
    );
    assert_eq!(
        looser(
            "[teams.shop]\nusers = ['shop', 'db', 'bank']\nhosts = ['example.org']\nports = [5433]\ncpus = 2.5"
        ),
        "/shop may also have the user bank, the host name example.org, the port 5433, cpus = 2.5 instead of 2"
    );
}

const TWO_TEAMS: &str = "[teams.bank]\n[teams.shop]\n[clients]\n";

#[test]
fn each_team_gets_the_ids_of_clients_that_concern_it() {
    let read = teams(&format!(
        "{TWO_TEAMS}'/bank/api.v2' = ['shop', 'bank', 'outside of teams']\n'/2fa' = ['all teams', 'outside of teams']"
    ));
    let [bank, shop] =
        [&read[0], &read[1]].map(|team| json!([json!(team)["reaches"], json!(team)["open_to_others"]]));
    assert_eq!(bank, json!([["/2fa"], ["/bank/api.v2"]]));
    assert_eq!(shop, json!([["/2fa", "/bank/api.v2"], null]));
}

#[test]
fn a_wrong_line_of_clients_is_refused() {
    for (line, words) in [
        ("bank = ['shop']", "is not the id"),
        ("'/' = ['shop']", "is not the id"),
        ("'/bank/' = ['shop']", "is not the id"),
        ("'/bank/*' = ['shop']", "is not the id"),
        ("'/bank/../shop' = ['shop']", "is not the id"),
        ("'/bank' = 'shop'", "must be a list"),
        ("'/bank' = [1]", "must be a text"),
        ("'/bank' = ['/shop']", "has no team `/shop`"),
        ("'/bank' = ['*']", "all teams"),
    ] {
        let error = format!("{:?}", parse(&format!("{SECTIONS}{TWO_TEAMS}{line}")).expect_err(line));
        assert!(error.contains(words), "{line}: {error}");
    }
}

#[test]
fn only_further_clients_count_as_looser() {
    let applied = teams(&format!("{TWO_TEAMS}'/bank/public' = ['shop']\n'/bank/api' = ['all teams']"));
    let looser = |lines: &str| looser_limits(&applied, &teams(&format!("{TWO_TEAMS}{lines}"))).join("; ");
    assert_eq!(looser("'/bank/public/web' = ['shop']"), "");
    assert_eq!(looser("'/bank/public-db' = ['shop']"), "/shop may also have connections to /bank/public-db");
    assert_eq!(
        looser("'/bank' = ['outside of teams']"),
        "/bank may also have clients outside of teams at /bank"
    );
    assert_eq!(
        looser("'/bank/api' = ['all teams']\n'/cache' = ['new']\n[teams.new]"),
        "/new may also have connections to /bank/api"
    );
}

#[test]
fn a_team_keeps_its_recorded_label_unless_another_team_has_that_label() {
    let all = teams("[teams.a]\n[teams.b]\n[teams.c]\n[teams.d]");
    let recorded =
        [("b", 140), ("c", 140), ("d", 130), ("gone", 141)].map(|(name, label)| (name.to_owned(), label));
    let labels = choose_labels(&all, &recorded.into());
    assert_eq!(labels["b"], 140);
    let distinct = BTreeSet::from_iter(labels.values().copied().filter(|label| (131..=250).contains(label)));
    assert_eq!(distinct.len(), 4);
    assert_eq!(choose_labels(&all, &labels), labels);
    let of_removed = [("gone".to_owned(), choose_labels(&all[..1], &[].into())["a"])];
    assert_ne!(choose_labels(&all[..1], &of_removed.clone().into())["a"], of_removed[0].1);
}
