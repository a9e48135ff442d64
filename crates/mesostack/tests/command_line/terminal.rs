//! Questions and errors on a terminal, which `script` of util-linux provides.

use std::{
    fs,
    io::{Read, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::mpsc::{Receiver, channel},
    time::Duration,
};

use cloudstack::Effect;
use devcloud::Limits;

use super::test_zone::TestZone;

const COLUMNS: usize = 60;
/// Time after which a wait for output has failed.
const TIMEOUT: Duration = Duration::from_secs(90);
const CTRL_C: &str = "\u{3}";
const NO_REPOSITORY: &str = "/FOLDER [none]: ";
/// A command that writes `new.toml`, and asks nothing about nodes and who reaches them.
const INIT: &str = "init --force --out new.toml --set cluster.masters=1 --set cluster.agents=1 \
                    --set cluster.master_offering=t1.medium --set cluster.agent_offering=t1.medium \
                    --set 'image.base=Debian 12' --set access.allow=192.0.2.1";

/// The program on a terminal. After the program, a shell prints the exit code and the terminal's modes.
struct Terminal {
    script: Child,
    folder: PathBuf,
    output: Receiver<Vec<u8>>,
    /// Output that no wait has returned yet.
    unread: Vec<u8>,
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.script.kill();
        let _ = self.script.wait();
    }
}

impl Terminal {
    /// Starts the program in `folder`, without the user's environment. A shell splits `arguments`.
    fn start(folder: &Path, variables: &[(&str, String)], arguments: &str) -> Self {
        let line = format!(
            "trap : INT; stty echo cols {COLUMNS} rows 24; sh -c 'echo $$ >pid; exec \"$@\"' sh \"$PROGRAM\" {arguments}; \
             echo \"[exit $?]\"; stty -a; echo '[end]'"
        );
        let mut script = Command::new("script")
            .args(["--quiet", "--command", &line, "/dev/null"])
            .current_dir(folder)
            .env_clear()
            .envs([("SHELL", "/bin/sh"), ("TERM", "dumb"), ("PROGRAM", env!("CARGO_BIN_EXE_mesostack"))])
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("HOME", folder)
            .envs(variables.iter().cloned())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut screen = script.stdout.take().unwrap();
        let (sender, output) = channel();
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = screen.read(&mut buffer) {
                let _ = sender.send(buffer[..length].to_vec());
            }
        });
        Self { script, folder: folder.to_owned(), output, unread: Vec::new() }
    }

    /// Waits for a text. Returns the output since the last wait, up to the end of that text.
    #[track_caller]
    fn wait_for(&mut self, text: &str) -> String {
        loop {
            if let Some(at) = self.unread.windows(text.len()).position(|part| part == text.as_bytes()) {
                return String::from_utf8(self.unread.drain(..at + text.len()).collect()).unwrap();
            }
            match self.output.recv_timeout(TIMEOUT) {
                Ok(more) => self.unread.extend(more),
                Err(error) => panic!("no {text:?} ({error}): {}", String::from_utf8_lossy(&self.unread)),
            }
        }
    }

    fn press(&mut self, keys: &str) {
        self.script.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
    }

    /// Waits for a question, and types a line. Returns the output up to the end of the question.
    #[track_caller]
    fn answer(&mut self, question: &str, line: &str) -> String {
        let shown = self.wait_for(question);
        self.press(&format!("{line}\n"));
        shown
    }

    fn terminate(&self) {
        let process = fs::read_to_string(self.folder.join("pid")).unwrap();
        assert!(Command::new("kill").args(["-TERM", process.trim()]).status().unwrap().success());
    }

    /// Checks the exit code, and that the terminal shows typed text. Returns the program's remaining output.
    #[track_caller]
    fn end(mut self, code: i32) -> String {
        let (shown, rest) = (self.wait_for("[exit "), self.wait_for("[end]"));
        assert!(rest.starts_with(&format!("{code}]")), "{shown}{rest}");
        assert!(rest.split_whitespace().any(|mode| mode == "echo"), "{shown}{rest}");
        shown
    }
}

/// Returns the variables with the keys of a zone, and with an address.
fn keys_and_address(zone: &TestZone, address: &str) -> Vec<(&'static str, String)> {
    zone.variables().into_iter().chain([("CLOUDSTACK_API_URL", address.to_owned())]).collect()
}

#[test]
fn a_signal_at_a_question_for_a_secret_leaves_the_terminal_with_echo() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    // The header is enough for the question.
    fs::write(zone.path("key"), "-----BEGIN ENCRYPTED PRIVATE KEY-----\n").unwrap();
    fs::set_permissions(zone.path("key"), PermissionsExt::from_mode(0o600)).unwrap();
    let init = format!("init --force --write-profile lab --set cloud.api_url={}", zone.url);
    for (arguments, question) in [(init.as_str(), "API key ("), ("plan", "Passphrase of ")] {
        for is_ctrl_c in [true, false] {
            let mut terminal = Terminal::start(zone.folder.path(), &[], arguments);
            terminal.wait_for(question);
            if is_ctrl_c {
                terminal.press(CTRL_C);
            } else {
                terminal.terminate();
            }
            terminal.end(130);
        }
    }
}

#[test]
fn init_asks_for_missing_keys_until_the_cloud_accepts_them() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let [(_, key), (_, secret)] = zone.variables();
    let mut terminal = Terminal::start(zone.folder.path(), &[], INIT);
    terminal.answer("[Y/n] ", "");
    terminal.answer("/client/api: ", "no address");
    terminal.answer("starts with https://", zone.origin());
    terminal.answer("has it): ", &key);
    let mut shown = terminal.answer("Secret key: ", "wrong");
    shown += &terminal.answer(&format!("Address of the API [{}]: ", zone.url), "");
    shown += &terminal.answer("has it): ", &key);
    assert!(
        shown.contains("No CloudStack answers") && shown.contains("does not accept these keys"),
        "{shown}"
    );
    assert!(!zone.path(".cmk/config").exists());
    shown += &terminal.answer("Secret key: ", &secret);
    shown += &terminal.answer(NO_REPOSITORY, "");
    shown += &terminal.end(0);
    assert!(!shown.contains(&key) && !shown.contains(&secret), "{shown}");
    let text = fs::read_to_string(zone.path("new.toml")).unwrap();
    assert!(text.contains("profile = \"mesostack\""), "{text}");
    Terminal::start(zone.folder.path(), &[], "--file new.toml validate").end(0);
}

#[test]
fn init_asks_again_for_a_wrong_address_of_the_environment() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let mut terminal = Terminal::start(zone.folder.path(), &keys_and_address(&zone, zone.origin()), INIT);
    terminal.answer(&format!("Address of the API [{}]: ", zone.url), "");
    terminal.answer(NO_REPOSITORY, "");
    terminal.end(0);
    let text = fs::read_to_string(zone.path("new.toml")).unwrap();
    assert!(text.contains(&format!("api_url = \"{}\"", zone.url)), "{text}");
    assert!(!zone.path(".cmk/config").exists());
}

#[test]
fn init_asks_about_the_ingress_after_it_has_asked_who_reaches_the_cluster() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    let init = INIT.replace("--set access.allow=192.0.2.1", "");
    for (answer, expected) in [("", None), ("0.0.0.0/0", Some("allow = ['0.0.0.0/0']"))] {
        let mut terminal = Terminal::start(zone.folder.path(), &keys_and_address(&zone, &zone.url), &init);
        let shown = terminal.answer("Networks that can reach SSH", "0.0.0.0");
        assert!(shown.contains("with the keys from variable CLOUDSTACK_API_KEY"), "{shown}");
        terminal.answer("or 0.0.0.0/0 for all: ", "192.0.2.0/24");
        terminal.answer("[no ingress]: ", answer);
        terminal.answer(NO_REPOSITORY, "");
        terminal.end(0);
        let file = fs::read_to_string(zone.path("new.toml")).unwrap().parse::<toml::Table>().unwrap();
        let expected = expected.map(|keys| keys.parse::<toml::Table>().unwrap());
        assert_eq!(file.get("ingress").and_then(toml::Value::as_table), expected.as_ref());
    }
}

#[test]
fn init_asks_for_the_repository_until_its_address_is_valid() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    fs::write(zone.path("login"), "aws_access_key_id = a\naws_secret_access_key = b\n").unwrap();
    let mut terminal = Terminal::start(zone.folder.path(), &keys_and_address(&zone, &zone.url), INIT);
    for url in ["ftp://a.example", "s3:https://a.example/copies"] {
        terminal.answer(NO_REPOSITORY, url);
        terminal.answer("credentials: ", "login");
    }
    terminal.end(0);
    let text = fs::read_to_string(zone.path("new.toml")).unwrap();
    assert!(text.contains("url = \"s3:https://a.example/copies\""), "{text}");
}

/// Gives the account the VPC `shop`, and the isolated network `office` with the range 10.8.1.0/24.
pub(super) fn create_vpc_and_network(zone: &TestZone) {
    let client = zone.client();
    let find = |command: &str, kind: &str, name: &str| {
        let found = zone.runtime.block_on(client.raw(command, Effect::Read, &[])).unwrap();
        let found = found[kind].as_array().unwrap().iter().find(|one| one["name"] == name).unwrap();
        found["id"].as_str().unwrap().to_owned()
    };
    let place = find("listZones", "zone", "devcloud");
    let create = |command: &str, name: &str, more: &[(&str, &str)]| {
        let mut parameters = vec![("name", name), ("displaytext", name), ("zoneid", place.as_str())];
        parameters.extend_from_slice(more);
        zone.runtime.block_on(client.raw(command, Effect::Write, &parameters)).unwrap();
    };
    let offering = find("listVPCOfferings", "vpcoffering", "Default VPC offering");
    create("createVPC", "shop", &[("vpcofferingid", offering.as_str()), ("cidr", "10.9.0.0/16")]);
    let name = "DefaultIsolatedNetworkOfferingWithSourceNatService";
    let offering = find("listNetworkOfferings", "networkoffering", name);
    let more =
        [("networkofferingid", offering.as_str()), ("gateway", "10.8.1.1"), ("netmask", "255.255.255.0")];
    create("createNetwork", "office", &more);
}

#[test]
fn init_offers_the_vpcs_and_the_networks_of_the_account() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    create_vpc_and_network(&zone);
    let in_vpc = "vpc = 'shop'\nrange = '10.9.0.0/24'";
    let in_network = "existing = true\nname = 'office'\nrange = '10.8.1.0/24'";
    for (number, expected) in [("", ""), ("2", in_vpc), ("3", in_network)] {
        let mut terminal = Terminal::start(zone.folder.path(), &keys_and_address(&zone, &zone.url), INIT);
        let shown = terminal.answer("Number [1]: ", "4");
        assert!(
            shown.contains("2  a new tier in a VPC: shop") && shown.contains("its machines: office"),
            "{shown}"
        );
        terminal.answer("is not in the list. Number [1]: ", number);
        terminal.answer(NO_REPOSITORY, "");
        terminal.end(0);
        let file = fs::read_to_string(zone.path("new.toml")).unwrap().parse::<toml::Table>().unwrap();
        assert_eq!(file["network"].as_table(), Some(&expected.parse::<toml::Table>().unwrap()), "{number}");
    }
}

#[test]
fn a_question_names_the_zone_and_the_cloud() {
    let zone = TestZone::with(Limits::CLOUDSTACK);
    zone.finish();
    let mut terminal = Terminal::start(zone.folder.path(), &zone.variables(), "destroy");
    terminal.answer(&format!("Destroy all of this? (zone devcloud of {}) [y/N] ", zone.origin()), "n");
    assert!(terminal.end(1).contains("nothing was changed"));
}

#[test]
fn errors_fit_the_width_of_the_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let shown = Terminal::start(folder.path(), &[], "init --yes").end(1);
    assert!(shown.contains("CLOUDSTACK_API_KEY"), "{shown}");
    assert!(shown.lines().all(|line| line.chars().count() <= COLUMNS), "{shown}");
}
