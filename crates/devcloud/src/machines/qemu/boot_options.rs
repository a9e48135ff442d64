//! Options for the kernel from a template's settings for GRUB. The settings are shell scripts; only plain
//! assignments are read, and nothing is run.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, ResolveFlags};

use crate::machines::error::{At, HostError, Result};
use crate::machines::files;

/// Variables with options, in the order in which GRUB passes them.
const VARIABLES: [&str; 2] = ["GRUB_CMDLINE_LINUX", "GRUB_CMDLINE_LINUX_DEFAULT"];

/// Maximum number of bytes that are read of a file.
const LARGEST_FILE: u64 = 64 << 10;

/// Maximum length of a variable's value in bytes. The kernel's whole command line has at most 2048.
const LONGEST_VALUE: usize = 800;

type Values = BTreeMap<&'static str, String>;

/// Returns the options that the file system at `root` sets. Its symbolic links cannot lead outside it.
pub(super) fn read(root: &Path) -> Result<String> {
    let directory = File::open(root).at("open", root)?;
    let find = |path: &str| {
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        match rustix::fs::openat2(&directory, path, flags, Mode::empty(), ResolveFlags::IN_ROOT) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            found => found.map(Some).at("find the template's", Path::new(path)),
        }
    };
    let path_of = |found: &OwnedFd| PathBuf::from(format!("/proc/self/fd/{}", found.as_raw_fd()));
    let mut paths = vec!["/etc/default/grub".to_owned()];
    if let Some(found) = find("/etc/default/grub.d")? {
        let names = files::names(&path_of(&found))?.into_iter();
        let names = names.filter(|name| name.ends_with(".cfg") && !name.starts_with('.'));
        paths.extend(names.map(|name| format!("/etc/default/grub.d/{name}")));
        paths.sort();
    }
    let mut texts = Vec::new();
    for path in paths {
        let Some(found) = find(&path)?.filter(|found| path_of(found).is_file()) else { continue };
        let mut text = Vec::new();
        File::open(path_of(&found))
            .and_then(|file| file.take(LARGEST_FILE).read_to_end(&mut text))
            .at("read the template's", Path::new(&path))?;
        texts.push((path, String::from_utf8_lossy(&text).into_owned()));
    }
    parse(&texts)
}

/// Returns the options that these files set, which are given with their paths in GRUB's order.
fn parse(files: &[(String, String)]) -> Result<String> {
    let mut values: Values = VARIABLES.into_iter().map(|name| (name, String::new())).collect();
    for (path, text) in files {
        for (number, line) in (1..).zip(text.lines()) {
            let line = line.trim().trim_start_matches("export ");
            let Some((name, word)) = line.split_once('=') else { continue };
            let Some(name) = VARIABLES.into_iter().find(|known| *known == name) else { continue };
            let value = expand(word, &values).ok_or_else(|| {
                HostError::Other(format!(
                    "line {number} of the template's {path} cannot be read without running it: write \
                     {name}=\"${name} OPTION\", with at most {LONGEST_VALUE} bytes of options"
                ))
            })?;
            values.insert(name, value);
        }
    }
    Ok(values.values().flat_map(|value| value.split_whitespace()).collect::<Vec<_>>().join(" "))
}

/// Returns the value of a shell's word. Returns `None` if it has more than text, quotes and known variables.
fn expand(word: &str, values: &Values) -> Option<String> {
    let (mut value, mut quote, mut rest) = (String::new(), None, word);
    while let Some(character) = rest.chars().next() {
        rest = &rest[character.len_utf8()..];
        match (quote, character) {
            (None, '"' | '\'') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            (None, ' ' | '\t') if rest.trim_start().starts_with('#') => break,
            (_, '\0') | (None, ' ' | '\t' | ';' | '&' | '|' | '<' | '>' | '(') => return None,
            (Some('\''), _) => value.push(character),
            (_, '`' | '\\') => return None,
            (_, '$') => {
                let name;
                (name, rest) = variable(rest)?;
                value.push_str(values.get(name)?);
            }
            _ => value.push(character),
        }
        if value.len() > LONGEST_VALUE {
            return None;
        }
    }
    quote.is_none().then_some(value)
}

/// Splits the text after a `$` into a variable's name and the rest.
fn variable(text: &str) -> Option<(&str, &str)> {
    if let Some(braced) = text.strip_prefix('{') {
        let (name, rest) = braced.split_once('}')?;
        return Some((name.trim_end_matches(":-").trim_end_matches('-'), rest));
    }
    let end = text.find(|character: char| !character.is_ascii_alphanumeric() && character != '_');
    Some(text.split_at(end.unwrap_or(text.len())))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    fn options(text: &str) -> Result<String> {
        parse(&[("/etc/default/grub".to_owned(), text.to_owned())])
    }

    #[test]
    fn assignments_replace_and_extend_the_options() {
        let text = "GRUB_CMDLINE_LINUX_DEFAULT=quiet\nGRUB_CMDLINE_LINUX=replaced\nGRUB_CMDLINE_LINUX='a=$1'\n\
                    GRUB_DISTRIBUTOR=`lsb_release -i -s`\n# GRUB_CMDLINE_LINUX=comment\n\
                    GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX b=0\" # why\n\
                    export GRUB_CMDLINE_LINUX=\"${GRUB_CMDLINE_LINUX:-} c\"\n\
                    GRUB_CMDLINE_LINUX=${GRUB_CMDLINE_LINUX}' d'\n";
        assert_eq!(options(text).expect("options"), "a=$1 b=0 c d quiet");
    }

    #[test]
    fn an_assignment_that_needs_a_shell_is_refused_with_its_line() {
        let long = "x".repeat(LONGEST_VALUE + 1);
        for word in ["\"$(id)\"", "`id`", "a; id", "a id", "\"$OTHER\"", "\"open", "\"a\\", &long] {
            let error = options(&format!("\nGRUB_CMDLINE_LINUX={word}\n")).expect_err(word).to_string();
            assert!(error.starts_with("line 2 of the template's /etc/default/grub "), "{error}");
        }
    }

    #[test]
    fn files_are_read_in_order_and_only_inside_the_template() {
        let directory = tempfile::tempdir().expect("a directory");
        let (root, outside) = (directory.path().join("root"), directory.path().join("outside.cfg"));
        fs::create_dir(&root).expect("a directory");
        assert_eq!(read(&root).expect("options"), "");
        let default = root.join("etc/default");
        fs::create_dir_all(default.join("grub.d")).expect("a directory");
        let appending = |option: &str| format!("GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX {option}\"\n");
        for (name, option) in [("grub.d/2.cfg", "c"), ("grub", "a"), ("grub.d/1.cfg", "b"), ("grub.d/3", "x")]
        {
            fs::write(default.join(name), appending(option)).expect("a file");
        }
        fs::write(&outside, appending("outside")).expect("a file");
        symlink(&outside, default.join("grub.d/4.cfg")).expect("a link");
        assert_eq!(read(&root).expect("options"), "a b c");
    }
}
