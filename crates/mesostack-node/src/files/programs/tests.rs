//! The package as nodes get it.

use std::{
    collections::BTreeSet,
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Command,
};

use mesostack_config::{Measures, Spec};

use super::*;
use crate::{
    data::facts::Facts,
    protection::{LoginChanges, Protection},
    tests::render_for_file,
};

const PACKAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python/mesostack_node");

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// The files of a master, or of an agent, of an encrypted cluster with an ingress. `lines` follow the section `[ingress]`.
fn node_files(is_master: bool, lines: &str) -> Vec<File> {
    let text =
        format!("cloud.zone = 'z'\naccess.allow = ['198.18.0.1']\n[ingress]\nallow = ['0.0.0.0/0']\n{lines}");
    let (spec, _) = Spec::parse(&text, "mesostack.toml", Path::new("/")).unwrap();
    let protection = Protection::of_new_cluster(Measures { encryption: true, ..Measures::ALL });
    let protection = Protection { logins: LoginChanges { all: 1, frameworks: 0 }, ..protection };
    let facts = Facts { public_address: Ipv4Addr::new(198, 18, 0, 10), template: None, protection };
    render_for_file(&spec, &if is_master { spec.masters() } else { spec.agents() }[0], &facts).files
}

fn write(root: &Path, files: &[File]) {
    for file in files {
        let path = root.join(&file.path[1..]);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, &file.contents).unwrap();
    }
}

#[test]
fn mesostack_contains_every_module_of_the_package() {
    let found = files_below(Path::new(PACKAGE)).into_iter();
    let found = found.filter(|path| path.extension().is_some_and(|it| it == "py")).collect::<BTreeSet<_>>();
    assert_eq!(found, SOURCES.iter().map(|(path, _)| format!("{PACKAGE}/{path}.py").into()).collect());
}

#[test]
fn a_delivered_module_has_the_syntax_tree_of_its_source_without_docstrings() {
    let compare = r#"
import ast, sys
class WithoutDocstrings(ast.NodeTransformer):
    def visit_Expr(self, node): return None if isinstance(node.value, ast.Constant) else node
for path, source, code in zip(*[iter(sys.argv[1:])] * 3):
    assert ast.dump(WithoutDocstrings().visit(ast.parse(source))) == ast.dump(ast.parse(code)), path
"#;
    let modules =
        SOURCES.iter().zip(CODE.iter()).flat_map(|((path, source), (_, code))| [*path, source, code]);
    output(Command::new("python3").args(["-c", compare]).args(modules));
}

#[test]
fn a_changed_comment_changes_no_file_of_a_node() {
    let code = "def rules():\n    return f\"\"\"table\n\n# kept\n\"\"\"\n";
    let commented =
        format!("\"\"\"Rules.\n\nMore.\n\"\"\"\n\n# A comment.\n{code}    \"\"\"One line.\"\"\"\n");
    assert_eq!(without_comments(&commented), code);
}

#[test]
fn each_program_finds_its_modules_and_reads_every_field_of_its_settings() {
    let check = r#"
import ast, dataclasses, importlib, json, pathlib, sys
package = f"mesostack_node.{sys.argv[1]}"
main = ast.parse(pathlib.Path(*package.split("."), "__main__.py").read_text())
main.body = [one for one in main.body if isinstance(one, ast.Import | ast.ImportFrom)]
names = {"__name__": f"{package}.__main__", "__package__": package}
exec(compile(main, "__main__.py", "exec"), names)
written = {"router": "10.0.0.1"} if sys.argv[1] == "follower" else {}
written |= json.loads(pathlib.Path("settings.json").read_text())
read = importlib.import_module("mesostack_node.typed_json").read(names["Settings"], written)
assert dataclasses.asdict(read) == written, (read, written)
"#;
    for (is_master, wanted) in [
        (
            true,
            &[
                "follower",
                "watch",
                "elections",
                "encryption",
                "group_filter",
                "scheduler",
                "upkeep",
                "acme",
                "shares",
                "team_secrets",
                "volume_changes",
                "repository",
                "own_znodes",
            ][..],
        ),
        (
            false,
            &[
                "watch",
                "encryption",
                "rotation",
                "launches",
                "old_sandboxes",
                "confinement",
                "mesos_filter",
                "team_secrets",
                "volume_folders",
            ],
        ),
    ] {
        let root = tempfile::tempdir().unwrap();
        let files = node_files(
            is_master,
            "ports = [10000]\nacme_directory = 'https://a.example'\nacme_mail = 'a@a.example'\n[logs]\ntask_output_mb = 5\n\
             [tasks]\n[teams.shop]\ncpus = 2\n[clients]\n'/shop' = ['outside of teams']\n'/cache' = ['shop']\n\
             [repository]\nurl = 's3:a.example/bucket'\nlogin = 'login'",
        );
        write(root.path(), &files);
        let starters = files.iter().filter(|file| file.contents.starts_with("import mesostack_node."));
        let programs = starters.map(|file| {
            let (folder, name) = file.path.trim_end_matches("/__main__.py").rsplit_once('/').unwrap();
            output(
                Command::new("python3").args(["-c", check, name]).current_dir(root.path().join(&folder[1..])),
            );
            name
        });
        assert_eq!(programs.collect::<Vec<_>>(), wanted);
    }
}

/// Sets up the services of a node below `root`, and returns those of the package's programs that have restarted.
fn restarted(root: &Path, files: &[File]) -> Vec<String> {
    write(root, files);
    let services = Service::all().filter(|it| ["ingress", "encryption", "watch"].contains(&it.name));
    let parts = services.flat_map(|it| [it.script_before_daemons(files), it.script_after_daemons(files)]);
    let prelude = "set -eu\nAPPLIED=/etc/\nbash() { :; }\nreload_once() { :; }\nsystemctl() { :; }\n\
                   control() { [ $1 != restart ] || echo $2; }\n";
    let script = parts.fold(Script::default().text(prelude), Script::then).into_text();
    let printed =
        output(Command::new("bash").args(["-c", &script.replace("/etc/", "etc/")]).current_dir(root));
    printed.lines().map(|unit| unit.replace("mesostack-", "").replace(".service", "")).collect()
}

#[test]
fn a_program_restarts_only_for_its_own_code_and_settings() {
    let changed = |module: &str| {
        let mut files = node_files(true, "");
        files
            .iter_mut()
            .filter(|file| file.path.ends_with(module))
            .for_each(|file| file.contents += "pass\n");
        files
    };
    for (is_master, after, wanted) in [
        (true, node_files(true, "[mesos.master]\noffer_timeout = '1mins'"), &[][..]),
        (true, node_files(true, "names = ['a.example']"), &[]),
        (true, node_files(true, "groups = ['a']"), &["follower"]),
        (true, node_files(true, "ports = [10000]"), &["follower", "watch"]),
        (false, node_files(false, "ports = [10000]"), &[]),
        (true, changed("elections/candidates.py"), &[]),
        (true, changed("watch/decision.py"), &["watch"]),
        (true, changed("encryption/peers.py"), &["encryption"]),
        (true, changed("mesostack_node/files.py"), &["follower", "encryption"]),
    ] {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(restarted(root.path(), &node_files(is_master, "")).len(), if is_master { 3 } else { 2 });
        assert_eq!(restarted(root.path(), &after), wanted);
    }
}

#[test]
fn a_set_up_removes_the_modules_of_earlier_releases() {
    let root = tempfile::tempdir().unwrap();
    let earlier = ["watch/watch/master.py", "ingress/follower/zone.py", "encryption/encryption/peers.py"];
    let earlier = earlier.map(|path| File::public(format!("/etc/mesostack/{path}"), String::new(), &[]));
    write(root.path(), &earlier);
    let files = node_files(true, "");
    restarted(root.path(), &files);
    let exists = |file: &File| root.path().join(&file.path[1..]).exists();
    assert!(files.iter().all(exists) && !earlier.iter().any(exists));
}

#[test]
fn the_watch_checks_the_units_in_which_the_encryption_runs_wireguard_go() {
    let check = r#"
import fnmatch, json, sys
from mesostack_node.encryption.wanted import device
patterns = [check["unit"] for check in json.loads(sys.argv[1])["checks"]]
assert all(any(fnmatch.fnmatch(f"{device(number)}.service", one) for one in patterns) for number in (1, 2))
"#;
    let settings = node_files(true, "").into_iter().find(|file| file.path.ends_with("watch/settings.json"));
    let arguments = ["-B", "-c", check, &settings.unwrap().contents];
    output(Command::new("python3").args(arguments).current_dir(format!("{PACKAGE}/..")));
}

#[test]
fn no_name_of_a_unit_is_spelled_twice() {
    let crates = fs::read_dir("..").unwrap().map(|entry| entry.unwrap());
    let product = crates.filter(|entry| entry.file_name().to_string_lossy().starts_with("mesostack"));
    let sources = product.flat_map(|entry| files_below(&entry.path().join("src")));
    let sources = sources.filter(|path| !path.iter().any(|part| part == "tests" || part == "tests.rs"));
    let texts = sources.filter_map(|path| fs::read_to_string(path).ok());
    let code = texts.map(|text| text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned());
    let code = code.chain(CODE.iter().map(|(_, code)| code.clone())).collect::<String>();
    for unit in Service::all().flat_map(|service| service.units) {
        assert_eq!(code.matches(unit).count(), 1, "{unit}");
    }
}
