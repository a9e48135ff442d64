//! A marked secret in each variable, option and key that takes a path or a secret.
//!
//! The variables and options come from the page that `cli/usage/reference.rs` generates, and the keys from the reader of the file.
//! Each place gets some forms of secrets in turn. With `MESOSTACK_TEST_LONG`, each place gets all forms and more commands.

use std::{collections::BTreeSet, fs, path::Path};

use base64::{Engine, prelude::BASE64_STANDARD};
use devcloud::Limits;
use mesos::flags::Program;
use mesostack_config::{Document, expand_path};
use toml::{Table, Value};

use super::{
    login_values::{OF_LINES, login_file},
    mesostack, run,
    test_zone::TestZone,
};

const COMMANDS: &str = include_str!("../../../../docs/reference/commands.md");
const MARK: &str = "Zq7Xk2Vw9Jb4";
const APPLY: &str = "apply --only infrastructure --yes";

fn is_long() -> bool {
    std::env::var_os("MESOSTACK_TEST_LONG").is_some()
}

/// Returns the first `count` cases, or all cases in a long run.
fn first<T>(count: usize, cases: &[T]) -> &[T] {
    if is_long() { cases } else { &cases[..count] }
}

/// Lists the forms of secrets. The first is a private key.
fn forms(zone: &TestZone) -> Vec<String> {
    let body = format!("{0}/bA+\n{0}AAAA\n{MARK}Bg==\n", MARK.repeat(5));
    let key = |kind| format!("-----BEGIN {kind}PRIVATE KEY-----\n{body}-----END {kind}PRIVATE KEY-----\n");
    let password = format!("{MARK}{MARK}aB3dE5gH");
    let files = [key("OPENSSH "), login_file("127.0.0.1", &password, None)];
    let others = [
        key(""),
        key("RSA ").replace('\n', ""),
        format!("PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 3\n{body}Private-MAC: 00\n"),
        format!("AGE-SECRET-KEY-1{}", MARK.repeat(5).to_uppercase()),
        format!("# created: today\nKEY=AGE-SECRET-KEY-PQ-1{}\n", MARK.repeat(5).to_uppercase()),
        body.clone(),
        password,
        format!("{0}-{0}_{MARK}", MARK.repeat(3)),
        zone.url.replace("://", &format!("://ci:{MARK}@")),
        format!("[cloudstack]\nkey = a\nsecret = {MARK}\n"),
        format!(r#"{{"principal": "agent", "secret": "{MARK}"}}"#),
        format!(r#"{{"auths": {{"registry": {{"auth": "{MARK}"}}}}}}"#),
    ];
    let changed = OF_LINES.iter().flat_map(|(_, change)| files.iter().map(move |file| change(file)));
    files.iter().cloned().chain(others).chain(changed).collect()
}

/// Returns true if a text has the mark: in any case, in Base64, or wrapped.
fn has_mark(text: &str) -> bool {
    let letters =
        |text: &str| text.replace(|letter: char| !letter.is_ascii_alphanumeric(), "").to_lowercase();
    let (text, encoded) = (letters(text), (0..3).map(|at| BASE64_STANDARD.encode(&MARK[at..at + 9])));
    encoded.chain([MARK.to_owned()]).any(|mark| text.contains(&letters(&mark)))
}

/// Removes the files below a folder that have the mark in their names or contents, apart from the inputs. Returns their names.
fn take_marked_files(folder: &Path) -> Vec<String> {
    let mut marked = Vec::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let is_input = path.ends_with("mesostack.toml") || path.ends_with("input");
        if has_mark(&path.to_string_lossy())
            || !is_input && has_mark(&fs::read_to_string(&path).unwrap_or_default())
        {
            fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).unwrap();
            marked.push(path.display().to_string());
        } else if path.is_dir() {
            marked.extend(take_marked_files(&path));
        }
    }
    marked
}

/// Runs of the program in a simulated zone, and the leaks of these runs.
struct Runs {
    zone: TestZone,
    file: Table,
    forms: Vec<String>,
    used_forms: usize,
    count: usize,
    leaks: Vec<String>,
}

impl Runs {
    fn new() -> Self {
        let zone = TestZone::with(Limits::CLOUDSTACK);
        let mut file = fs::read_to_string(zone.path("mesostack.toml")).unwrap().parse().unwrap();
        // `doctor` asks no archive for the stand-ins.
        let keys =
            format!("image.packages = 'standin'\naccess.private_key = '{}'", zone.path("key").display());
        merge(&mut file, keys.parse().unwrap());
        let runs = Self { forms: forms(&zone), zone, file, used_forms: 0, count: 0, leaks: Vec::new() };
        runs.write(&runs.file_with(""));
        runs
    }

    fn file_with(&self, keys: &str) -> String {
        let mut file = self.file.clone();
        merge(&mut file, keys.parse().unwrap());
        file.to_string()
    }

    fn write(&self, file: &str) {
        fs::write(self.zone.path("mesostack.toml"), file).unwrap();
    }

    fn next_forms(&mut self, count: usize) -> Vec<String> {
        let count = if is_long() { self.forms.len() } else { count };
        self.used_forms += count;
        self.forms.iter().cycle().skip(self.used_forms - count).take(count).cloned().collect()
    }

    /// Runs a command line with `value` in the place of `VALUE`. Returns the exit code.
    fn check(&mut self, place: &str, line: &str, value: &str, variables: &[(&str, &str)]) -> i32 {
        self.count += 1;
        // Five is no divisor of the numbers of forms and commands, so each of them gets `--json` in turn.
        let options = if self.count % 5 < 3 { &["-vv"][..] } else { &["-vv", "--json"] };
        let mut command = mesostack(self.zone.folder.path());
        command.envs(self.zone.variables()).envs(variables.iter().copied()).args(options);
        let (code, output, errors) =
            run(command.args(line.split_whitespace().map(|word| word.replace("VALUE", value))));
        assert_ne!(code, 101, "{errors}");
        let (text, files) = (output + &errors, take_marked_files(self.zone.folder.path()));
        if has_mark(&text) || !files.is_empty() {
            let shown = text.lines().find(|line| has_mark(line));
            self.leaks.push(format!("{place:?}: {line} {options:?}: {shown:?} {files:?}"));
        }
        code
    }

    #[expect(clippy::print_stdout, reason = "the test reports its number of cases")]
    fn assert_no_leak(&self, places: usize) {
        println!(
            "{places} places, {} forms, {} runs, {} leaks",
            self.forms.len(),
            self.count,
            self.leaks.len()
        );
        assert!(self.leaks.is_empty(), "{}", self.leaks.join("\n"));
    }
}

fn merge(file: &mut Table, keys: Table) {
    for (key, value) in keys {
        match (file.get_mut(&key), value) {
            (Some(Value::Table(section)), Value::Table(keys)) => merge(section, keys),
            (_, value) => drop(file.insert(key, value)),
        }
    }
}

#[test]
fn no_secret_in_a_variable_is_shown() {
    let mut runs = Runs::new();
    let settings = include_str!("../../../../docs/reference/settings.md");
    let texts = [COMMANDS.split_once("## Environment variables").unwrap().1, settings];
    let words = texts
        .iter()
        .flat_map(|text| text.split(|letter: char| !letter.is_ascii_uppercase() && letter != '_'));
    let names = words.filter(|word| word.trim_matches('_').contains('_')).collect::<BTreeSet<_>>();
    assert!(names.contains("MESOSTACK_SSH_KEY") && names.contains("CLOUDSTACK_VERIFY"), "{names:?}");
    let [(_, key), (_, secret)] = runs.zone.variables();
    let of_cs = [
        ("CLOUDSTACK_API_KEY", ""),
        ("CLOUDSTACK_SECRET_KEY", ""),
        ("CLOUDSTACK_KEY", &key),
        ("CLOUDSTACK_SECRET", &secret),
    ];
    let login =
        [("MESOSTACK_ADDRESS", "http://127.90.98.3"), ("MESOSTACK_USER", "ci"), ("MESOSTACK_PASSWORD", "x")];
    let private_key = runs.forms[0].clone();
    runs.check("first apply", APPLY, "", &[("MESOSTACK_SSH_KEY", &private_key)]);
    runs.check("journal", APPLY, "", &[("MESOSTACK_PASSWORD", MARK), ("MESOSTACK_LOGIN_FILE", &private_key)]);
    for name in &names {
        // A proxy is a host, and a random word would be looked up.
        let forms = if name.ends_with("PROXY") {
            vec![runs.zone.origin().replace("://", &format!("://ci:{MARK}@")), format!("ftp://ci:{MARK}/@")]
        } else {
            runs.next_forms(1)
        };
        for form in forms {
            let keys =
                of_cs.into_iter().filter(|_| !name.contains("_API_") && *name != "CLOUDSTACK_SECRET_KEY");
            let variables = keys.chain(login).chain([(*name, form.as_str())]).collect::<Vec<_>>();
            let lines = ["config", "image validate --deadline 3s", "apps", "heal --unit"];
            for line in first(if name.starts_with("MESOSTACK") { 3 } else { 2 }, &lines) {
                runs.check(name, line, "", &variables);
            }
        }
    }
    runs.assert_no_leak(names.len());
}

/// Lists a command line for each argument that takes a path. Other required arguments have the value `x`.
fn lines_with_paths(folder: &Path) -> Vec<String> {
    let is_path = |text: &str| {
        let mut names = text.split(['<', '>', '[', ']']);
        names.any(|name| ["FILE", "PATH", "DIR", "FOLDER", "PLAN", "SOURCE", "TARGET"].contains(&name))
    };
    let mut lines = Vec::new();
    let sections = COMMANDS.split("### `").skip(1).filter(|section| is_path(section));
    let commands = sections.filter_map(|section| section.split('`').next());
    let mut known = BTreeSet::new();
    for command in commands {
        let help = run(mesostack(folder).args(command.split(' ')).arg("-h")).1;
        let usage = help.lines().find_map(|line| line.strip_prefix("Usage: mesostack ")).unwrap();
        let with_value = |name: &str| {
            let words = usage.split(' ').map(|word| match word {
                _ if word == name => "VALUE",
                "<KIND>" => "full",
                _ if word.contains(['[', ']']) => "",
                _ if word.starts_with('<') => "x",
                _ => word,
            });
            words.collect::<Vec<_>>().join(" ")
        };
        lines.extend(usage.split(' ').filter(|word| is_path(word)).map(with_value));
        for row in help.lines().filter(|row| row.trim_start().starts_with('-')) {
            let words = row.split_whitespace().skip_while(|word| !word.starts_with("--")).collect::<Vec<_>>();
            if let [option, name, ..] = words[..]
                && name.starts_with('<')
                && is_path(name)
                && !usage.contains(option)
                && known.insert(words.iter().take(5).copied().collect::<String>())
            {
                lines.push(format!("{} {option}=VALUE", with_value("")));
            }
        }
    }
    lines
}

#[test]
fn no_secret_in_an_argument_is_shown() {
    let mut runs = Runs::new();
    let mut lines = lines_with_paths(runs.zone.folder.path());
    assert!(lines.iter().any(|line| line.contains("--login-file")), "{lines:?}");
    let wrong = [
        "VALUE",
        "plan VALUE",
        "plan --file VALUE",
        "plan -file=VALUE",
        "plan --deadline=VALUE",
        "secrets set a --user b -- VALUE",
    ];
    lines.extend(wrong.map(str::to_owned));
    for line in &lines {
        for form in runs.next_forms(1) {
            let code = runs.check("argument", line, &form, &[]);
            runs.leaks.extend((code == 0).then(|| format!("{line} has accepted {form:?}")));
        }
    }
    for line in [
        "secrets set a VALUE --user b",
        "secrets set a=VALUE --user b",
        "init --force --set cloud.secret_key=VALUE",
    ] {
        runs.check("short password", line, MARK, &[]);
    }
    for form in runs.next_forms(1) {
        runs.check("argument", "init --force --set access.private_key=VALUE", &form, &[]);
    }
    runs.assert_no_leak(lines.len());
}

#[test]
fn no_secret_in_a_file_of_another_kind_is_shown() {
    let mut runs = Runs::new();
    let mut lines = lines_with_paths(runs.zone.folder.path());
    // These commands would use the zones of this host.
    lines.retain(|line| !line.starts_with("demo") && !line.starts_with("zone"));
    lines.extend(
        ["validate --file VALUE", "zone up --simulator --name never --faults VALUE"].map(str::to_owned),
    );
    for line in &lines {
        for form in runs.next_forms(1) {
            // A file that has only a comment would be a valid file of faults.
            let form = form + "\nend";
            fs::write(runs.zone.path("input"), form).unwrap();
            runs.write(&runs.file_with(""));
            runs.check("file", &line.replace("init ", "init --force "), "input", &[]);
        }
    }
    runs.assert_no_leak(lines.len());
}

/// Lists TOML texts with `VALUE` for a path. A key takes a path if the folder of the file changes the key's meaning.
fn keys_with_paths(runs: &Runs) -> Vec<String> {
    let sections = "ingress.allow = ['192.0.2.1']\ntasks.limits = true\n";
    let parse = |keys: &str, folder: &str| {
        let keys = keys.replace("VALUE", "'a/b.deb'").parse::<Table>().ok()?.to_string();
        Document::parse(&runs.file_with(&keys), "mesostack.toml", Path::new(folder)).ok()
    };
    let settings = parse(sections, "/").unwrap().source.settings().into_iter().map(|setting| setting.name);
    let programs =
        [("mesos.master", Program::Master), ("mesos.agent", Program::Agent), ("marathon", Program::Marathon)];
    let flags = programs.into_iter().flat_map(|(section, program)| {
        // One function reads the files of all flags.
        let flags = program.flags().filter(|flag| flag.is_secret() || flag.name.starts_with("credential"));
        flags.map(move |flag| format!("{section}.{}", flag.name))
    });
    let shapes = [
        "VALUE",
        "[VALUE]",
        "{ file = VALUE }",
        "[{ source = VALUE, path = '/a' }]",
        "[{ certificate = VALUE }]",
        "[{ certificate = '/a', private_key = VALUE }]",
        "{ debs = [VALUE] }",
        "{ clusterd = { package = VALUE } }",
        "{ clusterd = { key = VALUE } }",
    ];
    let keys =
        settings.chain(flags).flat_map(|name| shapes.map(|shape| format!("{sections}{name} = {shape}")));
    let keys = keys.chain(["security.certificate = '/a'\nsecurity.private_key = VALUE".to_owned()]);
    keys.filter(|keys| parse(keys, "/a").is_some_and(|one| one.spec != parse(keys, "/b").unwrap().spec))
        .collect()
}

#[test]
fn no_secret_in_a_key_for_a_path_is_shown() {
    let mut runs = Runs::new();
    let keys = keys_with_paths(&runs);
    for known in
        ["access.private_key", "security.private_key", "ingress.certificates", "cloud.ini", "image.files"]
    {
        assert!(keys.iter().any(|key| key.contains(known)), "{known}: {keys:?}");
    }
    for key in &keys {
        for form in runs.next_forms(1) {
            for &written in first(1 + usize::from(key.contains("private_key")), &[form.as_str(), "$SECRET"]) {
                runs.write(&runs.file_with(&key.replace("VALUE", &Value::from(written).to_string())));
                for line in ["config", "validate"] {
                    runs.check(key, line, "", &[("SECRET", &form)]);
                }
            }
        }
    }
    runs.assert_no_leak(keys.len());
}

#[test]
fn no_secret_is_shown_with_the_lines_of_an_error() {
    let mut runs = Runs::new();
    for form in runs.next_forms(6) {
        for quote in ["", "\""] {
            runs.write(&format!("[access]\nprivate_key = {quote}{form}{quote}\nuser = 7"));
            runs.check("pasted", "validate", "", &[]);
        }
    }
    let programs = [("mesos.agent", Program::Agent), ("marathon", Program::Marathon)];
    let flags = programs.into_iter().flat_map(|(section, program)| {
        program.flags().filter(|flag| flag.is_secret()).map(move |flag| format!("{section}.{}", flag.name))
    });
    let others = [
        "cloud.api_key",
        "cloud.secret_key",
        "environment.agent.A",
        "image.environment.A",
        "mesos.agent.credential",
    ];
    let mut lines =
        flags.chain(others.map(str::to_owned)).map(|key| format!("{key} = 'ä{MARK}'")).collect::<Vec<_>>();
    lines.extend([format!("cloud.command = ['vault', '{MARK}']"), format!("# secret_key = '{MARK}'")]);
    for line in &lines {
        for mistake in first(1, &["no TOML", "unknown = 1"]) {
            runs.write(&format!("{line}\n{mistake}"));
            runs.check(line, "validate", "", &[]);
        }
    }
    runs.assert_no_leak(lines.len() + 2);
}

#[test]
fn no_password_of_an_address_in_the_file_is_shown() {
    let mut runs = Runs::new();
    let (origin, digits) = (runs.zone.origin().to_owned(), "a".repeat(64));
    let registry = origin.trim_start_matches("http://");
    let keys = [
        "cloud.api_url = 'URL'".to_owned(),
        "logs.syslog = 'URL'".to_owned(),
        "ingress = { allow = ['192.0.2.1'], acme_directory = 'URL', acme_mail = 'a@example.org' }".to_owned(),
        format!(
            "image.packages.clusterd = {{ mirror = 'URL', key = 'URL', marathon = '{registry}/marathon:1' }}"
        ),
        format!("image.packages.debs = [{{ url = 'URL/a.deb', sha256 = '{digits}' }}]"),
        format!(
            "image.packages.debs = [{{ apt = 'deb URL a b', key = 'URL', fingerprint = '{digits}', install = ['mesos'] }}]"
        ),
    ];
    for key in &keys {
        runs.write(&runs.file_with(&key.replace("URL", &origin.replace("://", &format!("://ci:{MARK}@")))));
        for line in first(2, &["config", "plan --out saved", "doctor", "image validate"]) {
            runs.check(key, line, "", &[]);
        }
    }
    runs.assert_no_leak(keys.len());
}

#[test]
fn usual_paths_are_not_taken_for_secrets() {
    for path in [
        "secrets/password.txt",
        "agent-1:/etc/task-secrets/shop/DATABASE_PASSWORD",
        "backups/PRODUCTION-mesos-2026-12-30T10-00-00Z",
        "MyProductionClusterBackupBeforeTheUpgradeOf2026",
        "plans/3f786850e387550fdab836ed7e6dc881de23001b",
        &format!("/tmp/{}/plan", MARK.repeat(4)),
        &format!("./{}", MARK.repeat(4)),
    ] {
        assert_eq!(expand_path(path), Path::new(path));
    }
}
