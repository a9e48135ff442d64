//! The judgement of a node's measures of protection, of its keys and of its passwords.

use mesostack_config::{Measures, Operator, Role};

use super::{
    facts::{APPLY, AuditFacts, AuditProblem, NEW_IMAGE, SECURE},
    script::JOURNAL_SECONDS,
};
use crate::{
    actions::operators,
    data::{one_line::one_line, peers::PeerList, znodes::OWN_NODES},
    protection::Protection,
    services::firewall,
};

impl AuditFacts {
    /// Compares the node's list of WireGuard's peers with the list that the cloud's tags give.
    pub fn judge_peers(&self, wanted: &PeerList) -> Option<AuditProblem> {
        let message = "the node knows other keys for WireGuard than the present nodes have".to_owned();
        let cure = "`mesostack apply` publishes the present keys; `mesostack heal` gives them to a node that was away";
        self.0
            .get("peers")
            .is_some_and(|digest| *digest != wanted.digest())
            .then_some(AuditProblem { message, cure })
    }

    /// Names the keys in any account's `authorized_keys` that belong to none of these operators, and an sshd that is not limited to
    /// their keys. Names nothing without operators.
    pub fn judge_keys(&self, operators: &[Operator]) -> Vec<AuditProblem> {
        if operators.is_empty() {
            return Vec::new();
        }
        let listed = operators.iter().filter_map(|one| Some(one.key()?.fingerprint())).collect::<Vec<_>>();
        let cure = "run `mesostack apply`, remove the key from that file if it is still there, and run `mesostack rotate --revoke`. To keep \
                    the key, add it to `access.operators`";
        let unlisted = self.0.iter().filter_map(|(name, comment)| {
            let (key, file) = name.strip_prefix("key=")?.split_once('=')?;
            let message = one_line(&format!(
                "{file} has the key {key}, which `access.operators` does not list: {comment}"
            ));
            (!listed.iter().any(|one| one == key)).then_some(AuditProblem { message, cure })
        });
        let source = self.0.get("authorizedkeyscommand");
        let unlimited = source.filter(|command| !command.ends_with(operators::LIST)).map(|_| AuditProblem {
            message: "sshd is not limited to the keys of `access.operators`".to_owned(),
            cure: "run `mesostack apply`. If its plan has no changes, somebody has changed sshd's settings: replace the node",
        });
        unlisted.chain(unlimited).collect()
    }

    /// Lists the znodes of users' programs to which a client without a login can write.
    pub fn open_znodes_of_users(&self) -> Vec<String> {
        self.writable_znodes()
            .filter(|path| !OWN_NODES.contains(&path.as_str()))
            .map(|path| one_line(&path))
            .collect()
    }

    /// Names the root and the cluster's own znodes if a client without a login can write there. Open data is a problem of its own.
    pub fn judge_own_znodes(&self) -> Option<AuditProblem> {
        let writable =
            self.writable_znodes().filter(|path| OWN_NODES.contains(&path.as_str())).collect::<Vec<_>>();
        let message =
            format!("every task can write to ZooKeeper without a login, at {}", writable.join(", "));
        (!self.is_data_open() && !writable.is_empty()).then_some(AuditProblem { message, cure: SECURE })
    }

    fn is_data_open(&self) -> bool {
        // Agents read the data of Mesos without a password, to find the leader.
        self.get("mesos-data").contains(|right| right != 'r') || self.get("marathon-data") == "r"
    }

    fn writable_znodes(&self) -> impl Iterator<Item = String> {
        serde_json::from_str::<Vec<String>>(self.get("writable-znodes")).unwrap_or_default().into_iter()
    }
}

/// Returns what a node lacks, given the measures that the cluster should have.
pub fn judge(role: Role, facts: &AuditFacts, protection: Protection, wanted: Measures) -> Vec<AuditProblem> {
    let required = protection.required;
    let mut problems = open_services(role, facts, wanted, required);
    if wanted.authentication {
        problems.extend(open_data(facts, required));
    }
    if wanted.firewall {
        problems.extend(firewall_problems(facts, required));
    }
    if wanted.encryption {
        problems.extend(encryption_problems(facts, required));
    }
    if required.authentication && !matches!(facts.get("agent-login"), "" | "401") {
        problems.push(AuditProblem {
            message: "the agent's password opens the masters' HTTP API".to_owned(),
            cure: "`mesostack rotate` makes one that only registers agents",
        });
    }
    problems.extend(visible_passwords(facts));
    problems
}

/// Returns the next step for a measure that a node lacks.
fn cure(is_required: bool) -> &'static str {
    if is_required { APPLY } else { SECURE }
}

/// Names the services that answer without a password.
fn open_services(role: Role, facts: &AuditFacts, wanted: Measures, required: Measures) -> Vec<AuditProblem> {
    let mut problems = Vec::new();
    let mut check = |fact: &str, service: &str, cure| {
        if facts.get(fact) == "200" {
            problems.push(AuditProblem { message: format!("{service} answers without a password"), cure });
        }
    };
    if wanted.authentication {
        match role {
            Role::Master => check("master", "the Mesos master", cure(required.authentication)),
            Role::Agent => check("agent", "the Mesos agent", cure(required.authentication)),
        }
    }
    if wanted.password && role == Role::Master {
        check("mesos-gateway", "the Mesos interface", cure(required.password));
        check("marathon-gateway", "the Marathon interface", cure(required.password));
    }
    problems
}

/// Judges the access rights of the data in ZooKeeper.
fn open_data(facts: &AuditFacts, required: Measures) -> Vec<AuditProblem> {
    let mut problems = Vec::new();
    let mut add = |message: String, cure| problems.push(AuditProblem { message, cure });
    if facts.is_data_open() {
        let cure = if required.authentication {
            "`mesostack rotate --all` sets the access rights again"
        } else {
            SECURE
        };
        add("the data in ZooKeeper is open to clients without a password".to_owned(), cure);
    }
    if facts.0.get("mesos-data").is_some_and(String::is_empty) {
        add(
            "ZooKeeper did not tell its access rights".to_owned(),
            "`mesostack status` shows whether it serves",
        );
    }
    problems
}

fn firewall_problems(facts: &AuditFacts, required: Measures) -> Vec<AuditProblem> {
    let mut problems = Vec::new();
    let mut add = |message: String, cure| problems.push(AuditProblem { message, cure });
    match facts.get("firewall") {
        "missing" => add("the image has no nft, so the node has no firewall".to_owned(), NEW_IMAGE),
        "0" => add(
            format!("the node's firewall has no rules ({})", firewall::RULES_PATH),
            cure(required.firewall),
        ),
        _ if facts.get("marathon-port") == "open" => {
            add("Marathon's own port is open to agents".to_owned(), cure(required.firewall));
        }
        _ => {}
    }
    problems
}

fn encryption_problems(facts: &AuditFacts, required: Measures) -> Vec<AuditProblem> {
    let mut problems = Vec::new();
    let mut add = |message: String, cure| problems.push(AuditProblem { message, cure });
    match facts.get("encryption") {
        "ok" => {}
        "" => add("the traffic to other nodes is not encrypted".to_owned(), cure(required.encryption)),
        why if required.encryption => add(
            format!("the encryption does not work as it should: {why}"),
            "`mesostack heal` starts its service, which repairs the node's network; `mesostack rotate --all` makes new keys",
        ),
        why => add(format!("the encryption is not complete: {why}"), SECURE),
    }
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
    use mesostack_config::Node;

    use super::*;
    use crate::{
        audit::script::{PASSWORD_FUNCTIONS, audit_scripts},
        services::authentication,
        tests,
    };

    fn problems(role: Role, facts: &str, protection: Protection) -> Vec<String> {
        let problems = judge(role, &AuditFacts::parse(facts), protection, Measures::ALL);
        problems.into_iter().map(|problem| format!("{}: {}", problem.message, problem.cure)).collect()
    }

    #[test]
    fn an_open_cluster_gets_one_cure_and_a_protected_one_none() {
        let open =
            "master 200\nmesos-gateway 200\nmarathon-gateway 200\nfirewall 0\nreadable \narguments clean\n";
        let found = problems(Role::Master, open, Protection::none());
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
        let with_root = AuditFacts::parse("mesos-data r\nwritable-znodes [\"/\", \"/kafka\"]\n");
        assert!(with_root.judge_own_znodes().unwrap().message.ends_with("without a login, at /"));
        let of_users = "mesos-data r\nwritable-znodes [\"/kafka\"]\n";
        assert!(count(of_users) == 0 && AuditFacts::parse(of_users).judge_own_znodes().is_none());
        assert_eq!(AuditFacts::parse(of_users).open_znodes_of_users(), ["/kafka"]);
    }

    #[test]
    fn encryption_is_judged_only_if_the_file_asks_for_it() {
        let wanted = Measures { encryption: true, ..Measures::ALL };
        let messages = |facts: &str, wanted| {
            let found =
                judge(Role::Agent, &AuditFacts::parse(facts), Protection::of_new_cluster(wanted), wanted);
            found.into_iter().map(|problem| problem.message).collect::<String>()
        };
        assert_eq!(messages("", wanted), "the traffic to other nodes is not encrypted");
        assert!(messages("encryption its check has failed", wanted).ends_with("has failed"));
        let empty = PeerList::default();
        let other = PeerList { serial: 0, lines: "agent-1".to_owned() };
        let facts = AuditFacts::parse(&format!("peers {}", empty.digest()));
        assert_eq!([&empty, &other].map(|list| facts.judge_peers(list).is_some()), [false, true]);
        assert_eq!(messages("encryption ok", wanted) + &messages("", Measures::ALL), "");
    }

    #[test]
    fn keys_of_others_are_named_only_if_the_file_lists_operators() {
        let key = remote::Identity::generate();
        let text = format!(
            "cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\naccess.operators.ada = '{}'",
            key.public_openssh()
        );
        let (spec, _) = mesostack_config::Spec::parse(&text, "mesostack.toml", "/".as_ref()).unwrap();
        let facts = AuditFacts::parse(&format!(
            "key={}=/a ada (ED25519)\nkey=SHA256:b=/b eve (RSA)\n",
            key.fingerprint()
        ));
        let found = facts.judge_keys(&spec.access.operators).into_iter().map(|problem| problem.message);
        assert!(found.eq(["/b has the key SHA256:b, which `access.operators` does not list: eve (RSA)"]));
        assert_eq!(facts.judge_keys(&[]), []);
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
    fn each_file_of_the_journal_is_searched_also_behind_a_link() {
        for file in ["system.journal", "system@1.journal~"] {
            let problems = problems_of_script(&format!(
                r#"secrets=hidden
                mkdir -p bin moved run/log/journal var/log/journal && ln -s "$PWD/moved" var/log/journal/machine
                echo harmless >run/log/journal/system.journal && echo hidden >moved/{file}
                printf '#!/bin/sh\ncat "$5"\n' >bin/journalctl && chmod +x bin/journalctl
                timeout() {{ PATH=$PWD/bin:$PATH "$2" "$3" ".$4" ".$5" "${{@:6}}"; }}
                search_journal 1"#
            ));
            assert!(problems[0].contains("rotate --all"), "{file}");
        }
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
    fn the_script_reports_each_fact_of_an_open_node() {
        // These functions answer in place of the programs, so that the script connects to nothing.
        const OPEN_NODE: &str = r#"
            password=$(printf 'p%.0s' {1..32})
            umask 077; echo '{}' >"${agent_file##*/}"
            echo "operator:$password" >operator; chmod 644 operator
            nft() { :; }
            /usr/sbin/sshd() { printf '%s\n' 'authorizedkeyscommand none' 'authorizedkeyscommanduser none'; }
            timeout() {
                case $* in
                    *journalctl*) echo "$password" ;;
                    *'bash -c : <'*) ;;
                    *) printf '%s\n' 'HTTP/1.1 200 OK' "$password" ;;
                esac
            }
        "#;
        let mut spec = tests::spec(1, 1);
        // The trials that need a firewall have their own tests.
        spec.security.measures.firewall = false;
        let facts_of = |node: &Node| {
            let folder = tempfile::tempdir().unwrap();
            let file = authentication::AGENT_CREDENTIAL_FILE;
            let outputs = audit_scripts(&spec, node, &spec.masters()).map(|script| {
                let output = std::process::Command::new("bash")
                    .args(["-c", &format!("{OPEN_NODE}\n{}", script.replace("/etc/mesostack", "."))])
                    .env("agent_file", file)
                    .current_dir(folder.path())
                    .output()
                    .unwrap();
                assert!(output.status.success(), "{output:?}");
                String::from_utf8(output.stdout).unwrap()
            });
            let facts = AuditFacts::parse(&outputs.concat());
            facts.0.iter().map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", ")
        };
        assert_eq!(
            facts_of(&spec.masters()[0]),
            "arguments clean, authorizedkeyscommand none, firewall 0, journal exposed, marathon-gateway 200, master 200, \
             mesos-gateway 200, pages /flags /state, readable ./operator, update-metrics missing"
        );
        assert_eq!(
            facts_of(&spec.agents()[0]),
            "agent 200, agent-login 200, arguments clean, authorizedkeyscommand none, firewall 0, journal exposed, marathon-port open, \
             pages /flags /state, readable ./operator, update-metrics missing"
        );
    }

    #[test]
    fn leaked_secrets_are_found() {
        let facts = "agent 401\nfirewall 2\nmarathon-port open\nreadable /etc/mesostack/operator \narguments exposed\n";
        let found = problems(Role::Agent, facts, Protection::of_new_cluster(Measures::ALL));
        assert_eq!(found.len(), 3, "{found:?}");
    }
}
