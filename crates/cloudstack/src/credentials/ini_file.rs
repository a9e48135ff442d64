//! Files with sections of `name = value`, as Python's configparser and cloudmonkey write them.

use std::path::Path;

use zeroize::Zeroizing;

use super::connection::unquoted;
use super::error::Error;
use crate::names::composed;

/// The program that a file is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialect {
    /// cloudmonkey: each line is a setting, and values are plain text.
    Cloudmonkey,
    /// Python's configparser: indented lines continue a value, `%(name)s` is the value of another setting, and the section
    /// `DEFAULT` has settings for all others.
    Python,
}

/// Name of the section with settings for all others.
const DEFAULTS: &str = "DEFAULT";

/// Maximum depth of `%(name)s`, as in configparser.
const MAX_DEPTH: usize = 10;

/// The sections of a file, in order. Settings above the first heading belong to a section without a name.
pub(super) struct IniFile {
    sections: Vec<Section>,
    dialect: Dialect,
}

struct Section {
    name: String,
    settings: Vec<(String, Zeroizing<String>)>,
}

/// Reads a text file. It can be UTF-8, or UTF-16 with a byte order mark, as Windows programs write it.
pub(super) fn read_text(path: &Path) -> Result<Zeroizing<String>, Error> {
    let unreadable = |source| Error::Unreadable { path: path.to_owned(), source };
    let bytes = Zeroizing::new(user_files::read_bytes(path, user_files::MAX_TEXT_SIZE).map_err(unreadable)?);
    user_files::decode_text(&bytes).map(Zeroizing::new).map_err(unreadable)
}

impl IniFile {
    /// Parses a file. Lines that begin with `#` or `;` are comments.
    pub(super) fn parse(text: &str, place: &str, dialect: Dialect) -> Result<Self, Error> {
        let mut sections = vec![Section { name: String::new(), settings: Vec::new() }];
        // Indentation of the last setting; none after a heading.
        let mut setting_indent = None;
        for (index, line) in text.lines().enumerate() {
            let indent = line.chars().take_while(|c| c.is_whitespace()).count();
            let line = line.trim();
            if line.is_empty() || line.starts_with(['#', ';']) {
                continue;
            }
            let settings = sections.last_mut().map(|section| &mut section.settings);
            if dialect == Dialect::Python
                && setting_indent.is_some_and(|setting| indent > setting)
                && let Some((_, value)) = settings.and_then(|settings| settings.last_mut())
            {
                value.push('\n');
                value.push_str(line);
                continue;
            }
            if let Some(name) = heading(line) {
                sections.push(Section { name: name.to_owned(), settings: Vec::new() });
                setting_indent = None;
                continue;
            }
            let Some((name, value)) = line.split_once(['=', ':']) else {
                return Err(Error::Syntax { place: place.to_owned(), line: index + 1 });
            };
            if let Some(section) = sections.last_mut() {
                let value = Zeroizing::new(value.trim().to_owned());
                section.settings.push((name.trim().to_owned(), value));
            }
            setting_indent = Some(indent);
        }
        Ok(Self { sections, dialect })
    }

    /// Returns true if the file has a section with this name.
    pub(super) fn contains(&self, section: &str) -> bool {
        self.named(section).next().is_some()
    }

    /// Lists the names of the sections, without the one for defaults.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let names = self.sections.iter().map(|section| section.name.as_str());
        names.filter(|name| !name.is_empty() && *name != DEFAULTS)
    }

    /// Returns the value of a setting, unless it is empty. The last one counts. The case of its name does not matter.
    pub(super) fn get(&self, section: &str, name: &str) -> Option<Zeroizing<String>> {
        let value = self.value(section, name)?;
        let value = match self.dialect {
            Dialect::Cloudmonkey => value.clone(),
            Dialect::Python => self.interpolate(section, value, MAX_DEPTH).unwrap_or_else(|| value.clone()),
        };
        let value = unquoted(without_comment(&value));
        (!value.is_empty()).then(|| Zeroizing::new(value.to_owned()))
    }

    fn named(&self, name: &str) -> impl Iterator<Item = &Section> {
        let name = composed(name);
        self.sections.iter().filter(move |section| composed(&section.name) == name)
    }

    fn value(&self, section: &str, name: &str) -> Option<&Zeroizing<String>> {
        let in_section = |section: &str| {
            let settings = self.named(section).flat_map(|section| &section.settings);
            settings.filter(|(known, _)| known.eq_ignore_ascii_case(name)).last().map(|(_, value)| value)
        };
        let defaults = || (self.dialect == Dialect::Python).then(|| in_section(DEFAULTS)).flatten();
        in_section(section).or_else(defaults)
    }

    /// Replaces `%(name)s` and `%%`. Returns `None` for a text that configparser refuses: it is then meant for a program that
    /// reads it as it is.
    fn interpolate(&self, section: &str, text: &str, depth: usize) -> Option<Zeroizing<String>> {
        let mut result = Zeroizing::new(String::new());
        let mut rest = text;
        while let Some((before, after)) = rest.split_once('%') {
            result.push_str(before);
            rest = if let Some(after) = after.strip_prefix('%') {
                result.push('%');
                after
            } else {
                let (name, after) = after.strip_prefix('(')?.split_once(")s")?;
                let value = self.value(section, name)?;
                result.push_str(&self.interpolate(section, value, depth.checked_sub(1)?)?);
                after
            };
        }
        result.push_str(rest);
        Some(result)
    }
}

/// Returns the name in a heading: `[name]`, with or without a comment.
fn heading(line: &str) -> Option<&str> {
    let (name, rest) = line.strip_prefix('[')?.split_once(']')?;
    let rest = rest.trim_start();
    (rest.is_empty() || rest.starts_with(['#', ';'])).then_some(name.trim())
}

/// Removes a comment behind a value. It needs a space before it: keys and addresses have none.
fn without_comment(value: &str) -> &str {
    let comment = value
        .char_indices()
        .zip(value.chars().skip(1))
        .find(|((_, before), c)| before.is_whitespace() && matches!(c, '#' | ';'));
    comment.map_or(value, |((start, _), _)| value[..start].trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(text: &str, section: &str, name: &str) -> Option<String> {
        let file = IniFile::parse(text, "file", Dialect::Python).unwrap();
        file.get(section, name).map(|value| value.to_string())
    }

    #[test]
    fn a_file_for_configparser_is_read_as_configparser_does() {
        let text = "[DEFAULT]\nhost = cloud.example\nport: 8443\n\n# a comment\n[lab]\n; another one\n\
                    EndPoint : https://%(host)s:%(PORT)s/client/api\nkey =\n    indented\nsecret = 50%%\nodd = 5%\n\
                    missing = %(nothing)s\nloop = %(loop)s\n";
        assert_eq!(get(text, "lab", "endpoint").as_deref(), Some("https://cloud.example:8443/client/api"));
        assert_eq!(get(text, "lab", "key").as_deref().map(str::trim), Some("indented"));
        assert_eq!(get(text, "lab", "secret").as_deref(), Some("50%"));
        // configparser refuses these. Without interpolation, they are plain text.
        assert_eq!(get(text, "lab", "odd").as_deref(), Some("5%"));
        assert_eq!(get(text, "lab", "missing").as_deref(), Some("%(nothing)s"));
        assert_eq!(get(text, "lab", "loop").as_deref(), Some("%(loop)s"));
        assert_eq!(get(text, "other", "key"), None);
    }

    #[test]
    fn settings_can_be_indented_below_their_heading() {
        let text = "[a]\n  key = k\n  secret = s\n[b]\nkey = other\n";
        assert_eq!(get(text, "a", "secret").as_deref(), Some("s"));
        assert_eq!(get(text, "b", "key").as_deref(), Some("other"));
    }

    #[test]
    fn comments_quotes_and_line_ends_do_not_matter() {
        for ends in ["\n", "\r\n"] {
            let text = ["[a] # the lab", "key = \"k;1\" ; mine", "secret = \u{201c}s#2\u{201d}"].join(ends);
            assert_eq!(get(&text, "a", "key").as_deref(), Some("k;1"), "{ends:?}");
            assert_eq!(get(&text, "a", "secret").as_deref(), Some("s#2"), "{ends:?}");
        }
    }

    #[test]
    fn a_section_is_found_in_both_forms_of_unicode() {
        assert_eq!(get("[Bu\u{308}ro]\nkey = k\n", "B\u{fc}ro", "key").as_deref(), Some("k"));
    }
}
