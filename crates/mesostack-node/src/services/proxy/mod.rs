//! A service that passes a node's downloads on to the proxy of `network.proxy`.
//!
//! Programs use an HAProxy on the node's loopback address, which adds the login. So the password is in one file, and in no
//! program's environment. A new password or address restarts neither the Mesos agent nor Docker, whose restart would end tasks.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use mesostack_config::{NodeName, Proxy, Role, Spec};
use secrecy::ExposeSecret;

use crate::{
    data::{host_names::host_name_of, shell::Script, unit::Unit},
    files::{
        file::File,
        restarts::{remove_service, restart_when_changed},
        service::{Inputs, Service, Start},
        unit_files::unit_file,
    },
};

const UNIT_PATH: &str = "/etc/systemd/system/mesostack-proxy.service";
const UNIT: &str = UNIT_PATH.split_at("/etc/systemd/system/".len()).1;
const CONFIGURATION_PATH: &str = "/etc/mesostack/proxy.cfg";
const SUM_PATH: &str = "/etc/mesostack/proxy.sum";
const VARIABLES_PATH: &str = "/etc/mesostack/proxy.env";
const APT_PATH: &str = "/etc/apt/apt.conf.d/zz-mesostack-proxy";
const DOCKER_PATH: &str = "/etc/systemd/system/docker.service.d/mesostack-proxy.conf";

/// The address that programs use. Only root can listen at this port.
const ADDRESS: &str = "127.0.0.1:1008";
/// Largest number of addresses, and of agents' names, in the exceptions. A variable has at most 128 KiB.
const MAX_LISTED: u16 = 1024;
/// Smallest number of masters' names in the exceptions, so that further masters do not change the exceptions.
const MIN_MASTERS: u16 = 9;

pub(super) const SERVICE: Service = Service {
    name: "proxy",
    about: Some("Passes downloads on to network.proxy"),
    units: &[UNIT],
    role: None,
    files,
    start: Start::BeforeDaemons(script),
    ..Service::DEFAULTS
};

/// Returns the variables with which a program on a node uses the proxy. There are none without a proxy.
pub(super) fn variables(spec: &Spec) -> Vec<(&'static str, String)> {
    let Some(proxy) = &spec.proxy else { return Vec::new() };
    let url = format!("http://{ADDRESS}");
    vec![("http_proxy", url.clone()), ("https_proxy", url), ("no_proxy", direct_hosts(spec, proxy).join(","))]
}

/// Returns the line of a unit that gives [`variables`] to its program, after a comment that changes with the exceptions.
pub(super) fn unit_lines(spec: &Spec) -> String {
    let Some(proxy) = &spec.proxy else { return String::new() };
    format!("# Exceptions: {}\nEnvironmentFile={VARIABLES_PATH}\n", proxy.exceptions.join(" "))
}

/// Lists the user's exceptions, and each address and name that a node can have. apt, and curl before 7.86, know no ranges.
fn direct_hosts(spec: &Spec, proxy: &Proxy) -> Vec<String> {
    let range = spec.network.range;
    let masters = (1..=spec.cluster.masters.max(MIN_MASTERS)).map(NodeName::master);
    let agents = (1..=MAX_LISTED).take_while(|number| spec.node(Role::Agent, *number).is_some());
    let names = masters.chain(agents.map(NodeName::agent));
    let names = names.flat_map(|name| [host_name_of(spec, name), name.to_string()]);
    let addresses = range.hosts().take(MAX_LISTED.into()).map(|address| address.to_string());
    proxy
        .direct_hosts()
        .chain(["mesos".to_owned(), range.to_string()])
        .chain(addresses)
        .chain(names)
        .collect()
}

fn files(Inputs { spec, .. }: Inputs<'_>) -> Vec<File> {
    let Some(proxy) = &spec.proxy else { return Vec::new() };
    let file = |path, text: String| File::public(path, format!("# Written by mesostack\n{text}"), &[]);
    let mut hosts = direct_hosts(spec, proxy);
    // apt knows no ranges, and takes the `::` of an IPv6 address for a separator.
    hosts.retain(|host| !host.contains(['/', ':']));
    let direct = hosts.iter().map(|host| format!("{host} \"DIRECT\";\n")).collect::<String>();
    let of_apt = ["http", "https"]
        .map(|scheme| format!("Acquire::{scheme}::Proxy \"http://{ADDRESS}\" {{\n{direct}}};\n"));
    let section = format!(
        "Wants=network-online.target\nAfter=network-online.target\n\n[Service]\nType=notify\nTimeoutStartSec=10min\n\
         ExecStart=/usr/sbin/haproxy -Ws -f {CONFIGURATION_PATH}\nSuccessExitStatus=143\nRestart=always\nRestartSec=2\n"
    );
    vec![
        File { mode: 0o600, ..file(CONFIGURATION_PATH, configuration(proxy)) },
        unit_file(UNIT, &SERVICE, &section),
        file(
            VARIABLES_PATH,
            variables(spec).iter().map(|(name, value)| format!("{name}={value}\n")).collect(),
        ),
        file(APT_PATH, of_apt.concat()),
        file(DOCKER_PATH, format!("[Service]\n{}", unit_lines(spec))),
    ]
}

/// Configuration of HAProxy. It follows the changes of a full name. Only libc completes a short name, and HAProxy asks libc once.
fn configuration(proxy @ Proxy { host, port, .. }: &Proxy) -> String {
    let login = proxy.login().map(|login| BASE64_STANDARD.encode(login.expose_secret()));
    let login =
        login.map(|login| format!("    http-request set-header Proxy-Authorization \"Basic {login}\"\n"));
    let resolvers = if host.contains('.') { " resolvers system resolve-prefer ipv4" } else { "" };
    format!(
        "global\n    user haproxy\n    group haproxy\n    maxconn 1000\n    nbthread 1\n\n\
         resolvers system\n    parse-resolv-conf\n    timeout resolve 30s\n    hold nx 24d\n    hold timeout 24d\n\n\
         listen proxy\n    mode http\n    bind {ADDRESS}\n    option http-server-close\n    \
         timeout connect 5s\n    timeout client 10m\n    timeout server 10m\n{}    server proxy {host}:{port}{resolvers}\n",
        login.unwrap_or_default()
    )
}

fn script(files: &[File]) -> Script {
    let script = match files.iter().any(|file| file.path == CONFIGURATION_PATH) {
        // The node's record of the service is a copy of the named files, and must not have the password.
        true => Script::default()
            .text(&format!("(umask 077\nsha256sum {CONFIGURATION_PATH} >{SUM_PATH}\n"))
            .then(restart_when_changed(SERVICE.name, &[UNIT], [SUM_PATH, UNIT_PATH]))
            .text(")\n"),
        false => remove_service(
            SERVICE.name,
            &[UNIT],
            [CONFIGURATION_PATH, SUM_PATH, UNIT_PATH, VARIABLES_PATH, APT_PATH, DOCKER_PATH],
        ),
    };
    // Only agents run Docker, and a master's user-data has no room to spare.
    if files.iter().all(|file| !file.read_by.contains(&Unit::MesosAgent)) {
        return script;
    }
    script.then(docker_check()).text(include_str!("restart-idle-docker.sh"))
}

/// Part of a script that defines the function `docker_has_other_proxy`.
pub(crate) fn docker_check() -> Script {
    let variables = [("PROXY_VARIABLES", VARIABLES_PATH), ("PROXY_ADDRESS", ADDRESS)];
    Script::default().variables(&variables).text(include_str!("compare-docker-proxy.sh"))
}

#[cfg(test)]
mod tests {
    use std::{path::Path, process::Command};

    use super::*;
    use crate::{
        files::configuration::Configuration,
        tests::{facts, render_for_file, user_data_for_file},
    };

    fn spec(proxy: &str, agents: u16) -> Spec {
        let text = format!(
            "cloud.zone = 'z'\naccess = {{ allow = ['192.0.2.1'], bootstrap = 'user-data' }}\ncluster.agents = {agents}\n\
             network = {{ proxy = 'http://{proxy}', no_proxy = ['mirror.example', '10.0.0.0/8'] }}"
        );
        Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap().0
    }

    fn agent(spec: &Spec) -> Configuration {
        render_for_file(spec, &spec.agents()[0], &facts())
    }

    #[test]
    fn another_login_address_and_size_change_one_private_file_and_restart_no_agent() {
        let before = agent(&spec("ada:sesame@one:1", 1));
        let after = agent(&spec("ada:other@two:2", 50));
        let changed = before.files.iter().filter(|file| !after.files.contains(file));
        assert_eq!(
            changed.map(|file| (&*file.path, file.mode)).collect::<Vec<_>>(),
            [(CONFIGURATION_PATH, 0o600)]
        );
        assert_eq!(before.restart_digest(Unit::MesosAgent), after.restart_digest(Unit::MesosAgent));
    }

    #[test]
    fn a_configuration_with_a_login_is_not_in_user_data() {
        for (proxy, is_in_user_data) in [("one:1", true), ("ada:sesame@one:1", false)] {
            let spec = spec(proxy, 1);
            let text = user_data_for_file(
                &spec,
                &spec.agents()[0],
                Some(&facts()),
                &remote::HostKeyPair::generate(),
            );
            assert_eq!(text.expose_secret().contains("set-up.z85"), is_in_user_data);
        }
    }

    #[test]
    fn apt_reads_the_proxy_and_the_exceptions_with_the_router_and_later_nodes() {
        let files = agent(&spec("one:1", 1)).files;
        let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        std::fs::write(&path, &files.iter().find(|file| file.path == APT_PATH).unwrap().contents).unwrap();
        let dump = Command::new("apt-config").arg("-c").arg(&path).arg("dump").output().unwrap().stdout;
        let dump = String::from_utf8(dump).unwrap();
        assert!(dump.contains("Acquire::https::Proxy \"http://127.0.0.1:1008\";"), "{dump}");
        for host in ["mirror.example", "172.16.0.1", "data-server", "mesos-agent-99", "master-5"] {
            assert!(dump.contains(&format!("Acquire::http::Proxy::{host} \"DIRECT\";")), "{host}: {dump}");
        }
    }
}
