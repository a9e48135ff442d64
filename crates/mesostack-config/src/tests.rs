//! Files and the specifications or problems that come of them.

mod additions;
mod agent_groups;
mod agent_ranges;
mod any_file;
mod disk_sizes;
mod documents;
mod flags;
mod ingress;
mod nodes;
mod package_sources;
mod schema;
mod small_clouds;
mod tasks;
mod teams;
mod unknown_keys;
mod unreachable_servers;

use std::{net::Ipv4Addr, path::Path};

use super::*;

/// The smallest valid file.
const MINIMAL: &str = "[cloud]\nzone = \"devcloud\"\n[access]\nallow = [\"198.18.0.1\"]\n";

/// Parses a file. The JSON Schema has to allow each file that is accepted.
pub(crate) fn parse(text: &str) -> Result<Document, Error> {
    Document::parse(text, "mesostack.toml", Path::new("/srv/mesos")).inspect(|_| schema::assert_allowed(text))
}

/// Adds lines such as `cluster: masters = 4` to the smallest valid file.
fn with(lines: &[&str]) -> String {
    let mut sections = ["cloud", "access", "network", "image", "cluster", "deadlines", "parallel", "logs"]
        .map(|name| (name, String::new()));
    let least = ["cloud: zone = \"devcloud\"", "access: allow = [\"198.18.0.1\"]"];
    let key = |line: &str| line.split('=').next().unwrap_or_default().trim().to_owned();
    let kept = least.iter().filter(|line| !lines.iter().any(|other| key(other) == key(line)));
    for line in kept.chain(lines) {
        let (section, line) = line.split_once(": ").expect("a section");
        let (_, text) = sections.iter_mut().find(|(name, _)| *name == section).expect("a known section");
        text.push_str(line);
        text.push('\n');
    }
    sections.map(|(name, text)| format!("[{name}]\n{text}")).concat()
}

/// Checks that a problem of `text` contains `what`, at the line with `on`.
#[track_caller]
fn refused(text: &str, what: &str, on: &str) {
    let error = parse(text).expect_err("the file is refused");
    let problem = error.problems().iter().find(|problem| problem.message.contains(what));
    let Some(problem) = problem else { panic!("no problem says {what:?}: {:#?}", error.problems()) };
    let line = text[..problem.span.offset()].matches('\n').count();
    let line = text.lines().nth(line).unwrap_or_default();
    assert!(line.contains(on), "{what:?} is reported at {line:?}");
}

#[track_caller]
fn accepted(text: &str) -> Document {
    parse(text).unwrap_or_else(|error| panic!("{:#?}", error.problems()))
}

#[test]
fn the_smallest_file_gets_the_defaults() {
    let Document { spec, warnings, .. } = accepted(MINIMAL);
    assert_eq!(warnings, []);
    assert_eq!(spec.cloud.credentials, Credentials::DefaultChain);
    assert!(spec.cloud.verify_tls);
    assert_eq!(spec.cloud.calls_per_second, None);
    assert_eq!(spec.network.name, "subnet01");
    assert_eq!(spec.network.range.to_string(), "172.16.0.0/24");
    assert_eq!(spec.network.offering, "DefaultIsolatedNetworkOfferingWithSourceNatService");
    assert_eq!((spec.cluster.masters, spec.cluster.agents), (3, 3));
    assert_eq!(
        (spec.cluster.master_offering.as_str(), spec.cluster.agent_offering.as_str()),
        ("t1.medium", "t1.medium")
    );
    let masters = spec.masters();
    assert_eq!(masters[0].address, Ipv4Addr::new(172, 16, 0, 20));
    assert_eq!(masters.iter().map(|node| node.ssh_port).collect::<Vec<_>>(), [1222, 1223, 1224].map(Some));
    assert_eq!(spec.agents()[2].ssh_port, Some(2224));
    assert_eq!(spec.agents()[0].address, Ipv4Addr::new(172, 16, 0, 100));
    assert_eq!(spec.quorum(), 2);
}

#[test]
fn characters_of_web_pages_are_named() {
    for (line, advice) in
        [("zone = \u{201c}z\u{201d}", "quotation marks"), ("zone\u{a0}= \"z\"", "no-break space")]
    {
        let error = parse(&format!("[cloud]\n{line}\n")).expect_err("not TOML");
        let help = error.problems()[0].help.clone().unwrap_or_default();
        assert!(help.contains(advice), "{line}: {help}");
    }
}

#[test]
fn the_default_login_depends_on_the_base_template() {
    let users = |lines: &[&str]| {
        let spec = accepted(&with(lines)).spec;
        (spec.access.user, spec.image.user)
    };
    let both = |user: &str| (user.to_owned(), user.to_owned());
    for base in ["Debian 13", "2f4c1a6e-2d2f-4c5e-9f43-1c9c8a8f4f11"] {
        assert_eq!(users(&[&format!("image: base = \"{base}\"")]), both("debian"));
    }
    for base in ["Ubuntu 22.04 LTS", "jammy-server-cloudimg-amd64", "Noble"] {
        assert_eq!(users(&[&format!("image: base = \"{base}\"")]), both("ubuntu"));
    }
    assert_eq!(users(&["image: base = \"ubuntu-noble\"", "access: user = \"ops\""]), both("ops"));
    let own = ["image: base = \"ubuntu-noble\"", "image: user = \"packer\""];
    assert_eq!(users(&own), ("ubuntu".to_owned(), "packer".to_owned()));
}

#[test]
fn every_key_is_read() {
    let text = r#"
[cloud]
api_url = "https://cloud.example.org/client/api"
ini = { file = "cloudstack.ini", section = "lab" }
ca_file = "ca.pem"
zone = "zurich-1"
[access]
key_pair = "ops"
private_key = "keys/ops"
user = "ubuntu"
allow = ["203.0.113.0/24", "198.51.100.7"]
bootstrap = "user-data"
first_master_port = 1300
first_agent_port = 2300
[network]
name = "mesos-net"
range = "10.20.0.0/22"
offering = "Isolated"
[image]
name = "mesos-2"
base = "Ubuntu 24.04"
offering = "large"
access = "guest"
network = "builders"
user = "builder"
packages = { debs = [
  "pkg/mesos.deb",
  { url = "https://example.org/m.deb", sha256 = "AB0123456789012345678901234567890123456789012345678901234567890F" },
  { apt = "deb https://example.org/debian bookworm main", key = "key.asc", fingerprint = "0123 4567 89AB CDEF 0123 4567 89ab cdef 0123 4567", install = ["mesos=1.11.0-2", "marathon"] },
] }
[cluster]
name = "prod"
masters = 5
agents = 700
master_offering = "m"
agent_offering = "a"
first_master = 10
first_agent = 256
"#;
    let spec = accepted(text).spec;
    let ini = Credentials::Ini { file: "/srv/mesos/cloudstack.ini".into(), section: "lab".to_owned() };
    assert_eq!(spec.cloud.credentials, ini);
    assert_eq!(
        spec.access.allow.iter().map(ToString::to_string).collect::<Vec<_>>(),
        ["203.0.113.0/24", "198.51.100.7/32"]
    );
    assert_eq!(spec.access.private_key, Path::new("/srv/mesos/keys/ops"));
    assert_eq!(spec.access.bootstrap, Bootstrap::UserData);
    assert_eq!((spec.image.access, spec.image.user.as_str()), (BuildAccess::GuestAddress, "builder"));
    let Packages::Debs(debs) = &spec.image.packages else { panic!("debs") };
    assert_eq!(debs[0], PackageSource::File("/srv/mesos/pkg/mesos.deb".into()));
    let PackageSource::Url { sha256, .. } = &debs[1] else { panic!("a url") };
    assert!(sha256.starts_with("ab01"));
    let PackageSource::Apt { fingerprint, key, install, .. } = &debs[2] else { panic!("an apt source") };
    assert_eq!(fingerprint, "0123456789ABCDEF0123456789ABCDEF01234567");
    assert_eq!((key.as_str(), install.len()), ("/srv/mesos/key.asc", 2));
    assert_eq!((spec.cluster.agents, spec.quorum()), (700, 3));
}

#[test]
fn an_unknown_key_gets_a_suggestion() {
    let text = with(&["cluster: mastres = 3"]);
    refused(&text, "`cluster.mastres` is not a key", "mastres");
    let error = parse(&text).expect_err("refused");
    assert_eq!(error.problems()[0].help.as_deref(), Some("did you mean `cluster.masters`?"));
    refused(&format!("{MINIMAL}[clutser]\nmasters = 3\n"), "`clutser` is not a key", "[clutser]");
    refused(
        "[cloud]\nzone = 'z'\n[access]\nallow = ['10.0.0.1']\n[image]\npackages = { dbes = [] }",
        "dbes",
        "dbes",
    );
}

#[test]
fn a_wrong_type_is_reported_with_the_expected_one() {
    refused(&with(&["cluster: masters = \"3\""]), "a whole number, not a text", "masters");
    refused(&with(&["cloud: zone = 7"]), "a text in quotes, not a whole number", "zone");
    for wrong in ["0", "1001", "\"many\"", "2.5"] {
        let file = with(&[&format!("cloud: calls_per_second = {wrong}")]);
        refused(&file, "calls_per_second", wrong);
    }
    let few = accepted(&with(&["cloud: calls_per_second = 25"]));
    assert_eq!(few.spec.cloud.calls_per_second, Some(25));
    refused(&with(&["cloud: verify_tls = \"no\""]), "true or false, not a text", "verify_tls");
    refused(&with(&["access: allow = \"10.0.0.1\""]), "a list of texts", "allow");
    refused(&with(&["cluster: agents = 3.5"]), "not a fraction", "agents");
    refused(&with(&["cluster: agents = -1"]), "from 0 to 65535, not -1", "agents");
    refused("access = 3\n", "`access` must be a section", "access = 3");
    refused("[cloud\n", "not valid TOML", "[cloud");
    refused(&with(&["cluster: agents = 3", "cluster: agents = 4"]), "not valid TOML", "agents = 4");
    refused(&with(&["network: name = \" \""]), "must not be empty", "name");
}

#[test]
fn access_names_who_is_let_in() {
    let some = accepted(&with(&["access: allow = [\"203.0.113.0/24\", \"192.0.2.1\"]"])).spec.access;
    assert!(some.lets_in("203.0.113.7".parse().unwrap()) && !some.lets_in("192.0.2.2".parse().unwrap()));
    assert_eq!(some.only_networks().as_deref(), Some("203.0.113.0/24, 192.0.2.1/32"));
    let all = accepted(&with(&["access: allow = [\"0.0.0.0/0\"]"])).spec.access;
    assert_eq!(all.only_networks(), None);
}

#[test]
fn allow_is_required() {
    refused("[cloud]\nzone = \"z\"\n[access]\nuser = \"debian\"\n", "`access.allow` is missing", "[access]");
    refused(&with(&["access: allow = []"]), "nobody could reach", "allow = []");
    refused(&with(&["access: allow = [\"10.0.0.300\"]"]), "not an IPv4 address", "allow");
    refused(&with(&["access: allow = [\"10.0.0.5/8\"]"]), "write the range: 10.0.0.0/8", "allow");
    refused(&with(&["access: allow = [\"::/0\"]"]), "not an IPv4 address", "allow");
}

#[test]
fn a_network_without_its_prefix_length_gets_a_proposal() {
    let error = Document::parse(&with(&["access: allow = ['0.0.0.0']"]), "mesostack.toml", Path::new("/"))
        .expect_err("nobody gets in");
    assert!(error.problems()[0].help.as_ref().is_some_and(|help| help.contains("0.0.0.0/0")), "{error:?}");
    let warnings =
        |text: &str| accepted(text).warnings.iter().map(|one| one.message.clone()).collect::<String>();
    for (entry, proposal) in
        [("0.0.0.0", "0.0.0.0/0 "), ("10.0.0.0", "10.0.0.0/8 "), ("192.0.2.0", "192.0.2.0/24 ")]
    {
        assert!(
            warnings(&with(&[&format!("access: allow = ['192.0.2.1', '{entry}']")])).contains(proposal),
            "{entry}"
        );
        assert!(
            warnings(&format!("{MINIMAL}[ingress]\nallow = ['{entry}']\n")).contains(proposal),
            "{entry}"
        );
    }
    assert_eq!(warnings(&with(&["access: allow = ['0.0.0.0/32', '10.0.0.0/32', '10.0.0.128']"])), "");
}

#[test]
fn risky_values_cause_warnings_with_a_line() {
    let warnings = |text: &str| accepted(text).warnings.iter().map(ToString::to_string).collect::<Vec<_>>();
    let world = warnings(&with(&["access: allow = [\"0.0.0.0/0\"]"]));
    assert_eq!(world, ["mesostack.toml:4: SSH, Mesos and Marathon are open to the whole internet"]);
    let even = warnings(&with(&["cluster: masters = 4"]));
    assert_eq!(
        even,
        ["mesostack.toml:8: 4 masters survive the loss of 1, the same as 3 masters; the quorum is 3"]
    );
    assert_eq!(accepted(&with(&["cluster: masters = 4"])).spec.quorum(), 3);
    assert_eq!(warnings(&with(&["cluster: masters = 1"])).len(), 1);
    assert_eq!(warnings(&with(&["cloud: verify_tls = false"])).len(), 1);
}

#[test]
fn api_keys_are_not_allowed_and_have_one_source() {
    refused(&with(&["cloud: secret_key = \"s3cr3t\""]), "not allowed in this file", "secret_key");
    refused(&with(&["cloud: profile = \"p\"", "cloud: command = [\"pass\"]"]), "set only one of", "command");
    refused(&with(&["cloud: command = []"]), "name a program", "command");
    refused(&with(&["cloud: ini = { section = \"s\" }"]), "has no `file`", "ini");
    refused(&with(&["cloud: api_url = \"cloud\""]), "not an address", "api_url");
    refused(&with(&["cloud: api_url = \"ftp://cloud\""]), "must start with https", "api_url");
    refused(&with(&["cloud: api_url = \"http://me:pw@cloud/\""]), "a user, a password", "api_url");
    refused("[access]\nallow = ['10.0.0.1']\n", "`cloud.zone` is missing", "[access]");
}

#[test]
fn all_problems_are_reported_at_once_by_line() {
    let error = parse(&with(&[
        "access: user = \"Root\"",
        "network: range = \"x\"",
        "cluster: masters = 0",
        "cluster: nmae = 1",
    ]))
    .expect_err("refused");
    assert_eq!(error.problems().len(), 4);
    assert!(error.problems().is_sorted_by_key(|problem| problem.span.offset()));
    assert_eq!(error.to_string(), "mesostack.toml cannot be used: 4 problems");
}

#[test]
fn the_report_underlines_the_line() {
    let error = parse(&with(&["cluster: mastres = 3"])).expect_err("refused");
    let mut report = String::new();
    miette::GraphicalReportHandler::new_themed(miette::GraphicalTheme::unicode_nocolor())
        .render_report(&mut report, &error)
        .expect("a report");
    assert!(report.contains("mesostack.toml:8"), "{report}");
    assert!(report.contains("mastres = 3"), "{report}");
    assert!(report.contains("unknown key"), "{report}");
    assert!(report.contains("did you mean `cluster.masters`?"), "{report}");
}

#[test]
fn unusable_files_are_reported() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("mesostack.toml");
    let key = directory.path().join("key");
    let text = with(&[
        "access: private_key = \"key\"",
        "cloud: ca_file = \"absent.pem\"",
        "image: packages = { debs = [\"absent.deb\"] }",
    ]);
    std::fs::write(&path, &text).expect("written");
    let messages = || match Document::read(&path, LocalFiles::All) {
        Ok(_) => Vec::new(),
        Err(error) => error.problems().iter().map(|problem| problem.message.clone()).collect::<Vec<_>>(),
    };
    let absent = messages();
    assert_eq!(absent.len(), 2, "a key that is not there is made: {absent:?}");
    assert!(absent[0].contains("absent.pem") && absent[1].contains("absent.deb"));

    std::fs::write(&path, with(&["access: private_key = \"key\""])).expect("written");
    assert!(messages().is_empty());
    remote::Identity::generate().save_new(&key).expect("a key");
    assert!(messages().is_empty(), "{:?}", messages());
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o644)).expect("set");
    assert!(messages()[0].contains("644"), "{:?}", messages());
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o600)).expect("set");
    std::fs::write(&key, remote::Identity::generate().public_openssh()).expect("written");
    assert!(messages()[0].contains("public"), "{:?}", messages());
    std::fs::remove_file(&key).expect("removed");
    std::fs::create_dir(&key).expect("made");
    assert!(messages()[0].contains("cannot read"), "{:?}", messages());
    assert!(matches!(
        Document::read(&directory.path().join("none.toml"), LocalFiles::All),
        Err(Error::Unreadable { .. })
    ));
}

#[test]
fn deadlines_and_parallel_have_defaults() {
    let spec = accepted(MINIMAL).spec;
    assert_eq!((spec.deadlines, spec.parallel), (Deadlines::default(), Parallel::default()));
    let spec = accepted(&with(&[
        "deadlines: machine = \"1h30m\"",
        "deadlines: health = \"90s\"",
        "deadlines: drain = \"1h\"",
        "parallel: machines = 50",
    ]))
    .spec;
    assert_eq!(spec.deadlines.machine.as_secs(), 90 * 60);
    assert_eq!(spec.deadlines.health.as_secs(), 90);
    assert_eq!(spec.deadlines.drain.as_secs(), 60 * 60);
    assert_eq!(spec.deadlines.record, Deadlines::default().record);
    assert_eq!((spec.parallel.machines, spec.parallel.nodes), (50, 128));
}

#[test]
fn a_duration_can_have_days() {
    let spec = accepted(&with(&[
        "deadlines: drain = '0.5d'",
        "cluster: max_agents = 5",
        "cluster: shrink_after = '1d'",
    ]))
    .spec;
    assert_eq!(spec.deadlines.drain.as_secs(), 43_200);
    assert_eq!(spec.agent_ranges[&None].shrink_after.unwrap().as_secs(), 86_400);
}

#[test]
fn invalid_deadlines_are_reported() {
    refused(&with(&["deadlines: set_up = 600"]), "must be a duration in quotes", "600");
    refused(&with(&["deadlines: set_up = \"soon\""]), "`deadlines.set_up` is not a duration", "soon");
    refused(&with(&["deadlines: record = \"0s\""]), "from 1s to 24h", "0s");
    refused(&with(&["deadlines: record = \"-5m\""]), "is not a duration", "-5m");
    refused(&with(&["deadlines: machines = \"5m\""]), "`deadlines.machines` is not a key", "machines");
    refused(&with(&["parallel: nodes = 0"]), "from 1 to 1000", "nodes = 0");
}

#[test]
fn logs_stay_on_the_nodes_unless_a_syslog_server_is_named() {
    assert_eq!(accepted(MINIMAL).spec.logs.syslog, None);
    for (text, address) in [
        ("udp://10.0.0.5:1514", "udp://10.0.0.5:1514"),
        ("tcp://logs.example.org", "tcp://logs.example.org:514"),
    ] {
        let spec = accepted(&with(&[&format!("logs: syslog = {text:?}")])).spec;
        assert_eq!(spec.logs.syslog.map(|server| server.to_string()).as_deref(), Some(address));
    }
    for (text, problem) in [
        ("10.0.0.5:514", "`logs.syslog` is not an address"),
        ("https://10.0.0.5", "must start with tcp:// or udp://"),
        ("tcp://10.0.0.5:514/logs", "only a protocol, a host and a port"),
        ("tcp://user@10.0.0.5", "only a protocol, a host and a port"),
        ("tcp://10.0.0.256", "no valid host name"),
        ("tcp://a_b", "no valid host name"),
        ("tcp://a\\\"b", "`logs.syslog` "),
        ("tcp://[::1]:514", "no valid host name"),
        ("udp://:514", ""),
        ("tcp://10.0.0.5:0", "no valid port"),
    ] {
        refused(&with(&[&format!("logs: syslog = \"{text}\"")]), problem, "syslog");
    }
}

#[test]
fn a_no_break_space_in_a_name_gets_a_warning() {
    let text = "cloud.zone = 'zone\u{a0}1'\naccess.allow = ['192.0.2.1']";
    let warnings = Document::parse(text, "mesostack.toml", Path::new("/")).unwrap().warnings;
    assert!(warnings.iter().any(|warning| warning.to_string().contains("`cloud.zone` has a no-break space")));
}
