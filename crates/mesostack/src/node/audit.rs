//! Checks of what a node lets others do. A script collects facts, and a pure function judges them.

use std::{collections::BTreeMap, net::Ipv4Addr};

use super::{
    authentication, firewall,
    ports::{
        AGENT_PORT, GATEWAY_MARATHON_PORT, GATEWAY_MESOS_PORT, MARATHON_PORT, MASTER_PORT, OPERATOR_FILE,
        SECRETS_FILE, ZOOKEEPER_PORT,
    },
    secret_part::ZOOKEEPER_URL_FILE,
    zookeeper,
};
use crate::{
    config::{Measures, Node, Role},
    protection::Protection,
};

/// Functions of the script that handle passwords.
const PASSWORD_FUNCTIONS: &str = include_str!("scripts/audit-passwords.sh");
/// Time limit for the search of a node's journal.
const JOURNAL_SECONDS: u32 = 60;

/// Files that nobody but root may read.
const ROOT_FILES: [&str; 6] = [
    SECRETS_FILE,
    OPERATOR_FILE,
    ZOOKEEPER_URL_FILE,
    authentication::MASTER_CREDENTIALS_FILE,
    authentication::AGENT_CREDENTIAL_FILE,
    authentication::AGENT_HTTP_CREDENTIALS_FILE,
];

/// Facts about a node, by name. A missing fact could not be collected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditFacts(BTreeMap<String, String>);

impl AuditFacts {
    /// Parses the output of [`audit_script`].
    pub fn parse(text: &str) -> Self {
        let facts = text.lines().filter_map(|line| line.split_once(' '));
        Self(facts.map(|(name, value)| (name.to_owned(), value.trim().to_owned())).collect())
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }
}

/// A measure that a node lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditProblem {
    pub message: String,
    pub cure: &'static str,
}

/// Script that collects the facts. It needs root and bash, and changes nothing.
pub fn audit_script(node: &Node, masters: &[Node]) -> String {
    let own = node.address;
    let requests = match node.role {
        Role::Master => vec![
            ("master", own, MASTER_PORT, "/state"),
            ("mesos-gateway", Ipv4Addr::LOCALHOST, GATEWAY_MESOS_PORT, "/state"),
            ("marathon-gateway", Ipv4Addr::LOCALHOST, GATEWAY_MARATHON_PORT, "/v2/apps"),
        ],
        Role::Agent => vec![("agent", own, AGENT_PORT, "/state")],
    };
    let requests: String = requests
        .iter()
        .map(|(name, address, port, path)| format!("ask {name} {address} {port} {path}\n"))
        .collect();
    // Only masters may use this port of another master.
    let others = masters.iter().find(|master| master.address != own).filter(|_| node.role == Role::Agent);
    let reach = others.map(|master| format!("reach marathon-port {} {MARATHON_PORT}\n", master.address));
    let agent_login = others.map(|master| {
        format!(
            "log_in_as_agent {} {} {MASTER_PORT}\n",
            authentication::AGENT_CREDENTIAL_FILE,
            master.address
        )
    });
    let (mesos_port, zookeeper) = match node.role {
        Role::Master => (MASTER_PORT, zookeeper_script(own)),
        Role::Agent => (AGENT_PORT, String::new()),
    };
    format!(
        r#"{PASSWORD_FUNCTIONS}ask() {{
  echo "$1 $(timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "GET %s HTTP/1.0\r\nHost: audit\r\n\r\n" "$2" >&3 && head -n 1 <&3' \
    "$2" "$3" "$4" 2>/dev/null | cut -d ' ' -f 2)"
}}
reach() {{ timeout 2 bash -c ': <"/dev/tcp/$0/$1"' "$2" "$3" 2>/dev/null && echo "$1 open" || echo "$1 closed"; }}
{requests}{reach}{zookeeper}if command -v nft >/dev/null; then
  echo "firewall $(nft list table inet mesostack 2>/dev/null | grep -c drop)"
else
  echo "firewall missing"
fi
echo "readable $(find {files} -maxdepth 0 -perm /o+rwx 2>/dev/null | tr '\n' ' ')"
secrets=$(cat {files} 2>/dev/null | grep -oE '[A-Za-z0-9]{{32}}' | sort -u)
if has_secret /proc/[0-9]*/cmdline; then echo "arguments exposed"; else echo "arguments clean"; fi
[ -z "$secrets" ] || echo pages $(for path in /flags /state; do
  if has_secret <(page {own} {mesos_port} $path < {OPERATOR_FILE}); then echo $path; fi
done)
{agent_login}[ -z "$secrets" ] || search_journal {JOURNAL_SECONDS}
"#,
        reach = reach.unwrap_or_default(),
        agent_login = agent_login.unwrap_or_default(),
        files = ROOT_FILES.join(" "),
    )
}

/// Script that prints the rights of a client without a password to the data of Mesos and of Marathon.
///
/// A server that ignores access rights lists Marathon's data, whatever rights are stored.
fn zookeeper_script(server: Ipv4Addr) -> String {
    format!(
        r#"said=$(printf '%s\n' 'getAcl /mesos' 'ls /marathon/state' quit | timeout 10 {client} -server {server}:{ZOOKEEPER_PORT} 2>&1)
echo "mesos-data $(sed -n "/^'world,'anyone/{{n;s/^: //p}}" <<<"$said")"
if grep -qx '\[.*\]' <<<"$said"; then echo "marathon-data r"; fi
"#,
        client = zookeeper::client_command(),
    )
}

/// Returns what a node lacks, given the measures that the cluster should have.
pub fn judge(
    role: Role,
    facts: &AuditFacts,
    protection: Option<Protection>,
    wanted: Measures,
) -> Vec<AuditProblem> {
    const SECURE: &str = "`mesostack apply --secure` protects the services";
    const APPLY: &str = "`mesostack apply` sets the node up again; `mesostack replace` makes a new one";
    let required = protection.map(|protection| protection.required).unwrap_or_default();
    let cure = |on: bool| if on { APPLY } else { SECURE };
    let mut problems = Vec::new();
    let mut add = |message: String, cure| problems.push(AuditProblem { message, cure });
    let answers = |name: &str| facts.get(name) == "200";
    let services: &[(&str, &str, bool, bool)] = match role {
        Role::Master => &[
            ("master", "the Mesos master", wanted.authentication, required.authentication),
            ("mesos-gateway", "the Mesos interface", wanted.password, required.password),
            ("marathon-gateway", "the Marathon interface", wanted.password, required.password),
        ],
        Role::Agent => &[("agent", "the Mesos agent", wanted.authentication, required.authentication)],
    };
    for (name, service, wanted, required) in services {
        if *wanted && answers(name) {
            add(format!("{service} answers without a password"), cure(*required));
        }
    }
    // Agents read the data of Mesos without a password, to find the leader.
    let is_data_open =
        facts.get("mesos-data").contains(|right| right != 'r') || facts.get("marathon-data") == "r";
    if wanted.authentication && is_data_open {
        let cure = if required.authentication {
            "`mesostack rotate --all` sets the access rights again"
        } else {
            SECURE
        };
        add("the data in ZooKeeper is open to clients without a password".to_owned(), cure);
    }
    if wanted.authentication && facts.0.get("mesos-data").is_some_and(String::is_empty) {
        add(
            "ZooKeeper did not tell its access rights".to_owned(),
            "`mesostack status` shows whether it serves",
        );
    }
    if wanted.firewall {
        match facts.get("firewall") {
            "missing" => add(
                "the image has no nft, so the node has no firewall".to_owned(),
                "`mesostack image build` and `mesostack upgrade` replace the image",
            ),
            "0" => add(
                format!("the node's firewall has no rules ({})", firewall::RULES_PATH),
                cure(required.firewall),
            ),
            _ if facts.get("marathon-port") == "open" => {
                add("Marathon's own port is open to agents".to_owned(), cure(required.firewall));
            }
            _ => {}
        }
    }
    if required.authentication && !matches!(facts.get("agent-login"), "" | "401") {
        add(
            "the agent's password opens the masters' HTTP API".to_owned(),
            "`mesostack rotate` makes one that only registers agents",
        );
    }
    problems.extend(visible_passwords(facts));
    problems
}

/// Returns the places where others can read a node's passwords.
fn visible_passwords(facts: &AuditFacts) -> Vec<AuditProblem> {
    let mut problems = Vec::new();
    let mut add = |message: String, cure| problems.push(AuditProblem { message, cure });
    match facts.get("journal") {
        "exposed" => add(
            "the journal has a password of the cluster, and so has any syslog server".to_owned(),
            "`mesostack rotate --all` replaces the passwords, so that the logged ones open nothing",
        ),
        "unfinished" => add(
            format!("the journal could not be searched for passwords within {JOURNAL_SECONDS} s"),
            "run the audit again when the node is less busy, or shorten the journal with `journalctl --vacuum-size=100M`",
        ),
        _ => {}
    }
    if !facts.get("readable").is_empty() {
        let cure = "run `chmod go= FILE` on the node, and `mesostack rotate` for new passwords";
        add(format!("every user can read {}", facts.get("readable")), cure);
    }
    if facts.get("arguments") == "exposed" {
        let cure = "`ps` on the node shows which; end it, and run `mesostack rotate` for new passwords";
        add("a process has a password among its arguments, which every user can read".to_owned(), cure);
    }
    if !facts.get("pages").is_empty() {
        let cure = "remove it from the flag or the task that has it, and run `mesostack rotate --all` for new passwords";
        add(
            format!("Mesos shows a password of the cluster at {}", facts.get("pages").replace(' ', " and ")),
            cure,
        );
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(role: Role, facts: &str, protection: Option<Protection>) -> Vec<String> {
        let problems = judge(role, &AuditFacts::parse(facts), protection, Measures::ALL);
        problems.into_iter().map(|problem| format!("{}: {}", problem.message, problem.cure)).collect()
    }

    #[test]
    fn an_open_cluster_gets_one_cure_and_a_protected_one_none() {
        let open =
            "master 200\nmesos-gateway 200\nmarathon-gateway 200\nfirewall 0\nreadable \narguments clean\n";
        let found = problems(Role::Master, open, None);
        assert_eq!(found.len(), 4);
        assert!(found.iter().all(|problem| problem.contains("apply --secure")), "{found:?}");
        let closed =
            "master 401\nmesos-gateway 401\nmarathon-gateway 401\nfirewall 3\nreadable \narguments clean\n";
        assert_eq!(
            problems(Role::Master, closed, Protection::of_new_cluster(Measures::ALL)),
            Vec::<String>::new()
        );
    }

    #[test]
    fn strangers_may_only_read_the_data_of_mesos_in_zookeeper() {
        let count = |facts| problems(Role::Master, facts, Protection::of_new_cluster(Measures::ALL)).len();
        assert_eq!(count("mesos-data r\n"), 0);
        assert_eq!(count("mesos-data \n"), 1, "no answer");
        assert_eq!(count("mesos-data cdrwa\n"), 1);
        assert_eq!(count("mesos-data r\nmarathon-data r\n"), 1);
    }

    #[test]
    fn pages_with_a_password_are_named() {
        let found = problems(Role::Agent, "pages /flags /state\n", Protection::of_new_cluster(Measures::ALL));
        assert!(found[0].contains("at /flags and /state"), "{found:?}");
    }

    /// Runs a script after the functions for passwords, and judges its facts as those of a protected agent.
    fn problems_of_script(script: &str) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let mut bash = std::process::Command::new("bash");
        let output = bash
            .args(["-c", &format!("{PASSWORD_FUNCTIONS}{script}")])
            .current_dir(folder.path())
            .output()
            .unwrap();
        let facts = String::from_utf8(output.stdout).unwrap();
        assert!(!facts.is_empty() && output.stderr.is_empty(), "{:?}", String::from_utf8(output.stderr));
        problems(Role::Agent, &facts, Protection::of_new_cluster(Measures::ALL))
    }

    #[test]
    fn only_present_passwords_in_the_journal_are_a_problem() {
        let search = |journal: &str| {
            problems_of_script(&format!(
                "secrets=$'new\\nother'; timeout() {{ {journal}; }}; search_journal 1"
            ))
        };
        assert!(search("echo '--secret=other'")[0].contains("rotate --all"));
        assert_eq!(search("echo '--secret=old'"), Vec::<String>::new());
        assert!(search("return 124")[0].contains("could not be searched"));
    }

    #[test]
    fn an_agent_whose_password_works_over_http_needs_a_new_one() {
        // This master answers as Mesos does: it refuses a password with a colon.
        let master = "page() { case $(cat) in agent-1:secret) echo HTTP/1.1 403;; agent-1:secret:) echo HTTP/1.1 401;; esac; }";
        let log_in = |secret: &str| {
            let file = serde_json::json!({ "principal": "agent-1", "secret": secret });
            problems_of_script(&format!(
                "{master}; echo '{file}' > agent.json; log_in_as_agent agent.json master 5050"
            ))
        };
        assert!(log_in("secret")[0].contains("`mesostack rotate`"));
        assert_eq!(log_in("secret:"), Vec::<String>::new());
    }

    #[test]
    fn leaked_secrets_are_found() {
        let facts = "agent 401\nfirewall 2\nmarathon-port open\nreadable /etc/mesostack/operator \narguments exposed\n";
        let found = problems(Role::Agent, facts, Protection::of_new_cluster(Measures::ALL));
        assert_eq!(found.len(), 3, "{found:?}");
    }
}
