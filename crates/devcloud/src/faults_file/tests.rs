use super::*;
use crate::fault_rules::{CallFault, EffectTiming, JobFault, MachineFault, ReturnedReply, When};
use crate::latency::Latency;
use std::time::Duration;

const WHOLE: &str = r#"
seed = 7

[latency]
router = "1m"
rule = { from = "1s", to = "3s" }
call = "100ms"

[latency.calls]
listVirtualMachines = { from = "100ms", to = "5s", long_tail = true }

[latency.jobs]
createTags = "50ms"

[capacity]
machines = 30
workers = 5

[limits]
machines = 100

[throttle]
calls = 25

[delays]
network_gc = "1m"
expunge = "1h"

[[call]]
command = "createPortForwardingRule"
at = 7
fault = "reset"

[[call]]
command = "*"
chance = 0.01
fault = "status"
status = 502
effect = "5s"

[[call]]
command = "create*"
at = [3, 9]
fault = "twice"
apart = "200ms"

[[call]]
command = "list*"
chance = 0.5
fault = "lag"
by = "800ms"

[[job]]
command = "deployVirtualMachine"
at = 2
fault = "fail"
code = 533
text = "No room"

[[machine]]
name = "mesos-agent-*"
chance = 0.1
fault = "dies"
after = { from = "10s", to = "10m", long_tail = true }
"#;

#[test]
fn every_section_of_a_file_is_read() {
    let file = FaultsFile::parse(WHOLE).expect("right");
    let ms = Duration::from_millis;
    assert_eq!(file.latencies.raise, ms(60_000).into());
    assert_eq!(file.latencies.program, Latency::Uniform { from: ms(1000), to: ms(3000) });
    assert_eq!(file.latencies.start, Latencies::default().start);
    assert_eq!(file.pace.of_call("listZones"), ms(100).into());
    assert_eq!(file.pace.of_call("listVirtualMachines"), Latency::LongTail { from: ms(100), to: ms(5000) });
    assert_eq!(file.pace.of_job("createTags"), ms(50).into());
    assert_eq!((file.capacity.machines, file.capacity.workers), (Some(30), Some(5)));
    assert_eq!((file.limits.machines, file.limits.volumes), (100, Limits::CLOUDSTACK.volumes));
    assert_eq!(file.throttle, Some(Throttle { calls: 25, window: ms(1000) }));
    assert_eq!(
        file.delays,
        Delays { network_gc: Some(ms(60_000)), expunge: ms(3_600_000), ..Delays::default() }
    );
    let wanted = Faults::seeded(7)
        .call("createPortForwardingRule", When::nth(7), CallFault::Reset(EffectTiming::After))
        .call("*", When::chance(0.01), CallFault::Status(502, EffectTiming::Late(ms(5000))))
        .call(
            "create*",
            When::At([3, 9].into()),
            CallFault::Twice { apart: ms(200), answered: ReturnedReply::Second },
        )
        .call("list*", When::chance(0.5), CallFault::Lag(ms(800)))
        .job("deployVirtualMachine", When::nth(2), JobFault::fail(533, "No room"))
        .machine(
            "mesos-agent-*",
            When::chance(0.1),
            MachineFault::Dies(Latency::LongTail { from: ms(10_000), to: ms(600_000) }),
        );
    assert_eq!(file.faults, wanted);
    assert_eq!(file.text, WHOLE);
    assert_eq!(FaultsFile::parse("").expect("nothing is right, too").faults, Faults::default());
}

#[test]
fn the_documented_example_parses() {
    let page = include_str!("../../../../docs/devcloud/devcloud-faults.md");
    let example =
        page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("an example");
    let file = FaultsFile::parse(example).unwrap_or_else(|problems| panic!("{problems:?}"));
    assert_eq!((file.faults.calls.len(), file.faults.jobs.len(), file.faults.machines.len()), (5, 2, 1));
}

/// Returns the marked part of the text and the message of each problem.
fn problems(text: &str) -> Vec<(String, String)> {
    let problems = FaultsFile::parse(text).expect_err("wrong");
    problems.into_iter().map(|problem| (text[problem.span].to_owned(), problem.message)).collect()
}

#[test]
fn every_problem_is_reported_with_its_position() {
    let text = "[[call]]\ncommand = \"createTag\"\nchance = 1.5\nfault = \"reset\"\nstatus = 503\n\
                [[call]]\ncommand = \"createTags\"\nfault = \"lag\"\nby = \"1s\"\n\
                [[job]]\ncommand = \"listZones\"\nat = 0\nfault = \"fail\"\n";
    let found = problems(text);
    let wanted = [
        ("\"createTag\"", "is not a command of this zone"),
        ("1.5", "`chance` must be a number from 0 to 1"),
        ("503", "has an effect only with the fault \"status\""),
        ("\"createTags\"", "only list commands can lag"),
        ("\"listZones\"", "starts no job"),
        ("0", "counted from 1"),
    ];
    assert_eq!(found.len(), wanted.len(), "{found:?}");
    for ((underlined, message), (place, said)) in found.iter().zip(wanted) {
        assert_eq!(underlined, place, "{message}");
        assert!(message.contains(said), "{message}");
    }
}

#[test]
fn unreadable_values_are_reported_with_their_position() {
    for (text, place, said) in [
        ("[latency]\nstart = \"soon\"", "\"soon\"", "expected a duration"),
        ("[latency]\nstrat = \"1s\"", "strat", "unknown field"),
        (
            "[latency]\nstart = { from = \"5s\", to = \"1s\" }",
            "{ from = \"5s\", to = \"1s\" }",
            "longer than",
        ),
        ("[throttle]\ncalls = 5\nwindow = \"often\"", "\"often\"", "is not a duration"),
        ("[[call]]\ncommand = \"*\"\nfault = \"break\"", "\"break\"", "unknown variant"),
        ("[capacity]\nworkers = 0", "0", "no machine ever starts"),
        ("[delays]\nheartbeat = \"0s\"", "\"0s\"", "must be at least"),
        ("[latency.jobs]\nlistZones = \"1s\"", "listZones", "starts no job"),
        ("seed = ", "", ""),
    ] {
        let found = problems(text);
        assert_eq!(found.len(), 1, "{text}: {found:?}");
        assert_eq!(found[0].0, place, "{text}: {}", found[0].1);
        assert!(found[0].1.contains(said), "{text}: {}", found[0].1);
    }
}

#[test]
fn durations_have_the_grammar_of_the_options() {
    let read = |time: &str| {
        let text = format!(
            "[latency]\nstart = '{time}'\n[delays]\nexpunge = '{time}'\n[[call]]\ncommand = '*'\nfault = 'reset'\neffect = '{time}'"
        );
        let file = FaultsFile::parse(&text).expect(time);
        format!("{:?}", (file.latencies, file.delays, file.faults))
    };
    for time in ["0.5d", "12H", "P0DT12H"] {
        assert_eq!(read(time), read("12h"), "{time}");
    }
    assert_ne!(read("0.25d"), read("12h"));
}
