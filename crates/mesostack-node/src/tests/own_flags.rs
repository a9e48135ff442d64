//! The user's own flags, for all nodes and for groups of agents.

use super::*;
use crate::rendering::replaced_flags::replaced_flags;

const GPU: &str = "[[cluster.group]]\nname = \"gpu\"\nagents = 2\n";

fn with_groups(lines: &str) -> Spec {
    with_sections(&format!("[cluster]\nagents = 1\n{lines}"))
}

/// Returns the attributes that an agent reports.
fn attributes(spec: &Spec, number: usize) -> String {
    let configuration =
        render_for_file(spec, &spec.agents()[number - 1], &Facts { template: None, ..facts() });
    let lines = configuration.files.iter().flat_map(|file| file.contents.lines());
    lines.filter_map(|line| line.strip_prefix("MESOS_ATTRIBUTES=")).collect()
}

#[test]
fn flags_of_a_group_add_to_those_of_all_agents_or_replace_them() {
    let spec = with_groups(&format!(
        "{GPU}[cluster.group.mesos]\nattributes = {{ ssd = true, rack = \"r2\" }}\ngc_delay = \"1days\"\n\
         [mesos.agent]\nattributes = {{ rack = \"r1\", row = 7 }}\ngc_delay = \"2days\"\ndefault_role = \"web\"\n"
    ));
    assert_eq!(attributes(&spec, 1), "rack:r1;row:7");
    assert_eq!(attributes(&spec, 2), "group:gpu;row:7;rack:r2;ssd:true");
    let flags = spec.agent_flags(&spec.agents()[1]).into_owned();
    assert_eq!((flags.text("gc_delay"), flags.text("default_role")), (Some("1days"), Some("web")));
    assert_eq!(flags.seconds("gc_delay", "1weeks"), Some(86_400.0));
    assert_eq!(flags.seconds("recovery_timeout", "1.5hrs"), Some(5400.0));
}

#[test]
fn a_group_has_its_name_as_an_attribute() {
    assert_eq!(attributes(&with_groups(GPU), 2), "group:gpu");
    let spec = with_groups(&format!("{GPU}[mesos.agent]\nattributes = {{ group = \"any\" }}\n"));
    assert_eq!(
        (attributes(&spec, 1), attributes(&spec, 2)),
        ("group:any".to_owned(), "group:gpu".to_owned())
    );
}

#[test]
fn time_limits_of_authentication_leave_it_on() {
    for flag in [
        "[mesos.agent]\nauthentication_timeout_max = '2mins'",
        "[mesos.agent]\nauthentication_backoff_factor = '2secs'",
        "[mesos.master]\nauthentication_v0_timeout = '1mins'",
    ] {
        let spec = with_sections(flag);
        assert!(spec.security.measures.authentication, "{flag}");
        assert_eq!(replaced_flags(&spec), [""; 0]);
    }
}

#[test]
fn flags_that_replace_those_of_mesostack_are_named() {
    let flags = "[tasks]\n[mesos.master]\nacls = { permissive = true }\noffer_timeout = '1mins'\n[mesos.agent]\n\
                 work_dir = '/data'\nlauncher = 'linux'\ncgroups_enable_cfs = false\nattributes = { a = 'b' }\n";
    let remarks = replaced_flags(&with_sections(flags));
    assert!(remarks[0].starts_with("`mesos.master.acls` replaces mesostack's authentication"));
    let others = [
        "`mesos.agent.cgroups_enable_cfs` replaces mesostack's value, true",
        "`mesos.agent.work_dir` replaces mesostack's value, /var/lib/mesos/agent",
    ];
    assert_eq!(remarks[1..], others);
}
