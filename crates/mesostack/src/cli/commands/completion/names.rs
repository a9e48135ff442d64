//! Names of nodes, images, zones and profiles, for completions.
//!
//! Only names of images need the cloud. They are kept in a file for a while, and the cloud gets a second to answer.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use clap_complete::{
    ArgValueCandidates, ArgValueCompleter, CompletionCandidate, PathCompleter, engine::ValueCompleter,
};
use mesostack_config::{Credentials, Document, Node, expand_path, read_text};

use crate::cli::{cluster::file::default_file, commands::image, usage::environment};

/// Time for which the names of images are kept.
const FRESH: Duration = Duration::from_secs(60);
/// Time limit for the cloud's answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Completes names of nodes.
pub(crate) fn nodes() -> ArgValueCandidates {
    ArgValueCandidates::new(|| candidates(node_names()))
}

/// Completes paths on this machine and on nodes.
pub(crate) fn places() -> ArgValueCompleter {
    ArgValueCompleter::new(|current: &OsStr| {
        let groups = ["masters", "agents"].map(str::to_owned);
        let nodes = groups.into_iter().chain(node_names()).map(|name| format!("{name}:"));
        let mut found = candidates(starting_with(current, nodes));
        found.extend(PathCompleter::any().complete(current));
        found
    })
}

/// Completes what `mesostack open` opens.
pub(crate) fn interfaces() -> ArgValueCompleter {
    ArgValueCompleter::new(|current: &OsStr| {
        let interfaces = ["mesos", "marathon"].map(str::to_owned);
        let nodes = node_names().into_iter().map(|name| format!("{name}:"));
        candidates(starting_with(current, interfaces.into_iter().chain(nodes)))
    })
}

/// Completes names of the zones on this host.
#[cfg(feature = "devcloud")]
pub(crate) fn zones() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let names = devcloud::host::ZoneDirectories::standard().map(|places| places.names());
        candidates(names.unwrap_or_default().iter().map(ToString::to_string))
    })
}

/// Completes names of cloudmonkey's profiles.
#[cfg(feature = "devcloud")]
pub(crate) fn profiles() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let config = cloudstack::credentials::cmk_default_path();
        let text = config.and_then(|path| read_text(&path).ok()).unwrap_or_default();
        candidates(profile_names(&text))
    })
}

/// Completes names of images.
pub(crate) fn images() -> ArgValueCandidates {
    ArgValueCandidates::new(|| candidates(image_names().unwrap_or_default()))
}

fn candidates(names: impl IntoIterator<Item = String>) -> Vec<CompletionCandidate> {
    names.into_iter().map(CompletionCandidate::new).collect()
}

fn starting_with(current: &OsStr, names: impl Iterator<Item = String>) -> Vec<String> {
    let current = current.to_str().unwrap_or_default();
    names.filter(|name| name.starts_with(current)).collect()
}

#[cfg(any(test, feature = "devcloud"))]
fn profile_names(config: &str) -> Vec<String> {
    let headings = config.lines().filter_map(|line| line.trim().strip_prefix('[')?.strip_suffix(']'));
    headings.filter(|name| *name != "core").map(str::to_owned).collect()
}

fn node_names() -> Vec<String> {
    let Some((_, document)) = document() else { return Vec::new() };
    let nodes = [document.spec.masters(), document.spec.agents()].concat();
    nodes.iter().map(Node::name).collect()
}

/// Reads the file that the unfinished command line names.
fn document() -> Option<(PathBuf, Document)> {
    let words: Vec<_> = std::env::args_os().filter_map(|word| word.into_string().ok()).collect();
    let variable = std::env::var_os(environment::FILE.name).map(PathBuf::from);
    let path = file_option(&words).or(variable).map_or_else(default_file, expand_path);
    let text = read_text(&path).ok()?;
    let path = std::path::absolute(path).ok()?;
    let document = Document::parse(&text, "mesostack.toml", path.parent()?).ok()?;
    Some((path, document))
}

fn file_option(words: &[String]) -> Option<PathBuf> {
    let after = |word: &String| matches!(word.as_str(), "--file" | "-f");
    let next = words.iter().position(after).and_then(|at| words.get(at + 1)).map(String::as_str);
    next.or_else(|| words.iter().find_map(|word| word.strip_prefix("--file="))).map(PathBuf::from)
}

/// Returns the names of images: those that were read a moment ago, or else the cloud's.
fn image_names() -> Option<Vec<String>> {
    let (path, document) = document()?;
    let kept = cache_file(&path)?;
    let names = |text: String| text.lines().map(str::to_owned).collect();
    let age = std::fs::metadata(&kept).and_then(|file| file.modified()).ok();
    let age = age.and_then(|written| SystemTime::now().duration_since(written).ok());
    let last = std::fs::read_to_string(&kept).ok().map(names);
    // A program that prints keys can ask a person for them.
    let asks = matches!(document.spec.cloud.credentials, Credentials::Command(_));
    if asks || last.is_some() && age.is_some_and(|age| age < FRESH) {
        return last;
    }
    match ask(&document) {
        Some(names) => {
            let _ = std::fs::create_dir_all(kept.parent()?);
            let _ = std::fs::write(&kept, names.join("\n"));
            Some(names)
        }
        None => last,
    }
}

fn ask(document: &Document) -> Option<Vec<String>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let names = runtime.block_on(async { tokio::time::timeout(TIMEOUT, image::names(document)).await });
    // A name service that does not answer must not delay the shell.
    runtime.shutdown_background();
    names.ok()?.ok()
}

/// Returns the file that keeps the names of the images for a `mesostack.toml`.
fn cache_file(path: &Path) -> Option<PathBuf> {
    let named = |variable| std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    let folder = named("XDG_CACHE_HOME").or_else(|| Some(named("HOME")?.join(".cache")))?;
    let name = path.display().to_string().replace('/', "%");
    Some(folder.join("mesostack/images").join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_the_command_line_is_used() {
        let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let file = |line| file_option(&words(line));
        assert_eq!(file("mesostack ssh -f lab.toml m"), Some("lab.toml".into()));
        assert_eq!(file("mesostack --file=lab.toml ssh m"), Some("lab.toml".into()));
        assert_eq!(file("mesostack ssh m"), None);
    }

    #[test]
    fn a_profile_is_a_heading_of_cloudmonkey_s_file() {
        assert_eq!(profile_names("prompt = x\n[core]\n[lab]\nurl = y\n [test]\n"), ["lab", "test"]);
    }
}
