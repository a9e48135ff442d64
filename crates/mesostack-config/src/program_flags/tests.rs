//! Flags as users write them, and as the programs read them.

use mesos::flags::Program;
use proptest::prelude::*;

use super::reserved;
use crate::{Document, Error, FlagValue, FlagValues, ProgramFlags};

const MINIMAL: &str = "[cloud]\nzone = \"z\"\n[access]\nallow = [\"198.18.0.1\"]\n";

fn parse(sections: &str) -> Result<Document, Error> {
    crate::tests::parse(&format!("{MINIMAL}{sections}"))
}

#[track_caller]
fn accepted(sections: &str) -> ProgramFlags {
    parse(sections).unwrap_or_else(|error| panic!("{:#?}", error.problems())).spec.program_flags
}

/// Checks that `sections` have one problem, at the line with `on`, and that its texts contain each of `says`.
#[track_caller]
fn refused(sections: &str, on: &str, says: &[&str]) {
    let error = parse(sections).expect_err("the file is refused");
    let [problem] = error.problems() else { panic!("one problem: {:#?}", error.problems()) };
    let text = format!("{MINIMAL}{sections}");
    let line = text[..problem.span.offset()].matches('\n').count();
    let line = text.lines().nth(line).unwrap_or_default();
    assert!(line.contains(on), "reported at {line:?}");
    let text = format!("{} / {}", problem.message, problem.help.as_deref().unwrap_or_default());
    for said in says {
        assert!(text.contains(said), "{text}");
    }
}

fn flag_texts(flags: &FlagValues) -> Vec<String> {
    let flags = flags.iter().map(|(name, value)| match value {
        FlagValue::Text(text) => format!("{name}={text}"),
        FlagValue::Switch(on) => format!("{name}:{on}"),
        FlagValue::File(file) => format!("{name}<{file:?}"),
    });
    flags.collect()
}

#[test]
fn toml_values_and_the_form_of_mesos_mean_the_same() {
    let natural = accepted(
        r#"
[mesos.agent]
attributes = { rack = "r1", ssd = true, row = 7 }
resources = { cpus = 4, mem = "8GB", disk = 20480, ports = ["31000-32000", "5000-5100"], seats = 0.5 }
launcher = "linux"
containerizers = ["mesos", "docker"]
isolation = ["filesystem/linux", "docker/runtime"]
image_providers = "docker"
executor_registration_timeout = "5m"
fetcher_cache_size = "4 GB"
gc_disk_headroom = 0.2
max_completed_executors_per_framework = 20
switch_user = false
executor_environment_variables = { LANG = "C.UTF-8", N = "1" }
"#,
    );
    let as_mesos = accepted(
        r#"
[mesos.agent]
attributes = "rack:r1;row:7;ssd:true"
resources = "cpus:4;disk:20480;seats:0.5;mem:8192;ports:[31000-32000,5000-5100]"
launcher = "linux"
containerizers = "mesos,docker"
isolation = "filesystem/linux,docker/runtime"
image_providers = "docker"
executor_registration_timeout = "5mins"
fetcher_cache_size = "4GB"
gc_disk_headroom = "0.2"
max_completed_executors_per_framework = "20"
switch_user = "false"
executor_environment_variables = '''
{
  "LANG": "C.UTF-8",
  "N": "1"
}
'''
"#,
    );
    let sorted = |flags: &ProgramFlags| {
        let text = flag_texts(&flags.agent).into_iter().map(|flag| {
            let (name, value) = flag.split_once('=').expect("a text");
            let mut parts = value.split(';').map(str::to_owned).collect::<Vec<_>>();
            parts.sort();
            format!("{name}={}", parts.join(";"))
        });
        text.collect::<Vec<_>>()
    };
    assert_eq!(sorted(&natural), sorted(&as_mesos));
    assert!(flag_texts(&natural.agent).contains(&"executor_registration_timeout=5mins".to_owned()));
    let resources = natural.agent.text("resources").expect("resources");
    assert!(
        resources.contains("mem:8192") && resources.contains("ports:[31000-32000,5000-5100]"),
        "{resources}"
    );
}

#[test]
fn flags_have_several_spellings() {
    for key in [
        "agent_ping_timeout",
        "agent-ping-timeout",
        "--agent_ping_timeout",
        "MESOS_AGENT_PING_TIMEOUT",
        "slave_ping_timeout",
    ] {
        let flags = accepted(&format!("[mesos.master]\n{key} = \"20secs\"\n"));
        assert_eq!(flag_texts(&flags.master), ["agent_ping_timeout=20secs"], "{key}");
    }
    let flags = accepted("[mesos.agent]\nno-switch_user = true\n[marathon]\nMARATHON_MESOS_ROLE = \"web\"\n");
    assert_eq!(flag_texts(&flags.agent), ["switch_user=false"]);
    assert_eq!(flag_texts(&flags.marathon), ["mesos_role=web"]);
}

#[test]
fn switches_and_durations_of_marathon_are_converted() {
    let flags = accepted(
        "[marathon]\nzk_compression = false\ndisable_checkpoint = \"\"\nmetrics_prometheus = true\n\
         leader_proxy_ssl_ignore_hostname = false\nfailover_timeout = \"2d\"\ntask_launch_timeout = \"5m\"\n\
         zk_session_timeout = 10000\nenable_features = [\"task_killing\", \"vips\"]\n",
    );
    assert_eq!(
        flag_texts(&flags.marathon),
        [
            "checkpoint:false",
            "enable_features=task_killing,vips",
            "failover_timeout=172800",
            "metrics_prometheus:true",
            "task_launch_timeout=300000",
            "zk_compression:false",
            "zk_session_timeout=10000",
        ]
    );
}

#[test]
fn an_unknown_flag_gets_a_suggestion() {
    refused(
        "[mesos.agent]\nattributs = \"a:b\"\n",
        "attributs",
        &["not a flag of mesos-agent", "`attributes`"],
    );
    refused("[mesos.master]\nattributes = \"a:b\"\n", "attributes", &["[mesos.agent]"]);
    refused("[mesos]\nattributes = \"a:b\"\n", "attributes", &["[mesos.agent]"]);
    refused("[mesos.slave]\nattributes = \"a:b\"\n", "mesos.slave", &["[mesos.master] and [mesos.agent]"]);
    refused("[marathon]\nnonsense = 1\n", "nonsense", &["not a flag of Marathon"]);
    refused("[mesos.agent]\nstrict = true\nMESOS_STRICT = false\n", "MESOS_STRICT", &["a second time"]);
}

#[test]
fn a_wrong_value_is_reported_with_the_expected_one() {
    for (line, expected) in [
        ("strict = \"perhaps\"", "true or false"),
        ("gc_delay = 15", "a time such as"),
        ("gc_delay = \"15\"", "a time such as"),
        ("fetcher_cache_size = \"big\"", "a size such as"),
        ("gc_disk_headroom = \"much\"", "a number"),
        ("logbufsecs = 1.5", "a whole number"),
        ("work_dir = true", "a text"),
        ("isolation = [\"a,b\"]", "single entry"),
        ("acls = \"{oops\"", "not valid JSON"),
        ("attributes = \"rack=r1\"", "rack:r1"),
        ("attributes = { rack = \"row 1\" }", "spaces"),
        ("attributes = { rack = [\"a\"] }", "no lists"),
        ("attributes = { image = \"x\" }", "mesostack sets `image` itself"),
        ("resources = \"cpus=2\"", "cpus:4"),
        ("resources = { cpus = \"many\" }", "must be a number"),
        ("resources = \"cpus:1;cpus:2\"", "twice"),
        ("work_dir = \"/a\\nb\"", "one line"),
    ] {
        refused(&format!("[mesos.agent]\n{line}\n"), line, &[expected]);
    }
    refused("[marathon]\nframework_name = 'a\\b'\n", "framework_name", &["backslash"]);
}

#[test]
fn flags_that_mesostack_sets_are_rejected_with_the_reason() {
    refused("[mesos.master]\nquorum = 2\n", "quorum", &["sets `quorum` itself", "`cluster.masters`"]);
    refused("[mesos.master]\nMESOS_ZK = \"zk://a/b\"\n", "MESOS_ZK", &["sets `zk` itself"]);
    refused("[mesos.agent]\nhostname = \"a\"\n", "hostname", &["`cluster.name`"]);
    refused("[marathon]\nMARATHON_DISABLE_HA = \"\"\n", "DISABLE_HA", &["sets `ha` itself"]);
    refused("[marathon]\nhttp_credentials = \"a:b\"\n", "http_credentials", &["without a password"]);
}

#[test]
fn secrets_must_be_in_other_files_and_are_not_printed() {
    refused("[marathon]\nmesos_authentication_secret = \"s3cr3t\"\n", "secret", &["{ file ="]);
    let folder = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).expect("written");
    write("marathon", "\u{feff}s3cr3t\r\n");
    write("agent.json", "{\"principal\": \"agent\", \"secret\": \"s3cr3t\"}\n");
    let text = format!(
        "{MINIMAL}[mesos.agent]\ncredential = {{ file = \"agent.json\" }}\n[marathon]\n\
         mesos_authentication_secret = {{ file = \"marathon\" }}\n[mesos.master]\ncredentials = '/etc/principals'\n"
    );
    write("mesostack.toml", &text);
    let path = folder.path().join("mesostack.toml");
    let flags = Document::read(&path, crate::LocalFiles::All).expect("read").spec.program_flags;
    assert!(!format!("{flags:?}").contains("s3cr3t"));
    let contents = |flags: &FlagValues| {
        let contents = flags.iter().map(|(_, value)| match value {
            FlagValue::File(file) => file.contents().to_owned(),
            FlagValue::Text(_) | FlagValue::Switch(_) => panic!("a file"),
        });
        contents.collect::<String>()
    };
    assert_eq!(contents(&flags.marathon), "s3cr3t\n");
    assert!(contents(&flags.agent).contains("s3cr3t"));

    for (wrong, says) in
        [("{\"credentials\": []}", "not one credential"), ("", "is empty"), ("a b c", "neither JSON")]
    {
        write("agent.json", wrong);
        let error = Document::read(&path, crate::LocalFiles::All).expect_err("refused");
        assert!(error.problems()[0].message.contains(says), "{:?}", error.problems());
        let line = text[..error.problems()[0].span.offset()].lines().count();
        assert_eq!(line, 6, "reported at the line of the flag");
    }
}

#[test]
fn the_reference_lists_the_flags_that_mesostack_sets() {
    const REFERENCE: &str = include_str!("../../../../docs/reference/mesostack.toml.md");
    for program in Program::ALL {
        let row = format!("| {} | `", program.name());
        let row = REFERENCE.lines().find(|line| line.starts_with(&row)).expect("a row of the table");
        for flag in program.flags().filter(|flag| !matches!(flag.name, "help" | "version")) {
            let named = row.contains(&format!("`{}`", flag.name));
            assert_eq!(
                named,
                reserved::reservation(program, flag.name).is_some(),
                "{} {}",
                program.name(),
                flag.name
            );
        }
    }
}

proptest! {
    #[test]
    fn any_value_is_accepted_or_reported_within_the_file(
        section in prop::sample::select(vec!["mesos.master", "mesos.agent", "marathon", "mesos"]),
        key in prop::sample::select(vec![
            "attributes", "resources", "acls", "weights", "isolation", "gc_delay", "fetcher_cache_size", "ha", "zk_timeout",
            "credential", "work_dir", "mesos_role", "no-strict", "disable_metrics",
        ]),
        value in "(\"[ -!#-\\[\\]-~]{0,20}\"|-?[0-9]{1,6}|true|[0-9]\\.[0-9]|\\[\"[a-z;:,-]{0,8}\", 1\\]|\\{ a = \"[a-z0-9;:\\[\\{-]{0,6}\" \\}|\\{ file = \"x\" \\})",
    ) {
        let text = format!("[{section}]\n{key} = {value}\n");
        match parse(&text) {
            Ok(document) => {
                for flags in [&document.spec.program_flags.master, &document.spec.program_flags.agent, &document.spec.program_flags.marathon] {
                    for (_, value) in flags.iter() {
                        if let FlagValue::Text(text) = value {
                            prop_assert!(!text.is_empty() && !text.contains(char::is_control));
                        }
                    }
                }
            }
            Err(error) => {
                for problem in error.problems() {
                    prop_assert!(problem.span.offset() + problem.span.len() <= MINIMAL.len() + text.len());
                }
            }
        }
    }
}
