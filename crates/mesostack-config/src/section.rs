//! Reads one section of the file, key by key.
//!
//! Reading continues after a mistake, so that one report lists all mistakes of a file. A value of the wrong type is reported
//! and counts as absent. Keys that no reader asked for are reported at the end of their section.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    ops::{Range, RangeInclusive},
    time::Duration,
};

use toml::{
    Spanned,
    de::{DeArray, DeTable, DeValue},
};

use super::{
    durations::{DURATION_HELP, parse_duration, readable},
    key_type::KeyType,
    mistake::Mistake,
    source::ValueSpans,
    unknown_keys,
};

/// Problems, warnings and spans of values, collected while the sections are read.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) problems: Vec<Mistake>,
    pub(super) warnings: Vec<(Range<usize>, String)>,
    pub(super) spans: ValueSpans,
    /// Every key that was asked for, by path, with its default. `mesostack config` shows them, and tests compare the documents
    /// with them.
    pub(super) defaults: BTreeMap<String, Option<String>>,
    /// The type of every key that was asked for, by path.
    pub(super) types: BTreeMap<String, KeyType>,
}

impl Findings {
    pub(super) fn add_problem(&mut self, problem: Mistake) {
        self.problems.push(problem);
    }

    /// Adds a warning about the value at `path`.
    pub(super) fn warn(&mut self, path: &str, message: impl Into<String>) {
        self.warn_at(self.spans.of(path), message);
    }

    pub(super) fn warn_at(&mut self, span: Range<usize>, message: impl Into<String>) {
        self.warnings.push((span, message.into()));
    }
}

/// A value and its span in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Located<T> {
    pub(super) value: T,
    pub(super) span: Range<usize>,
}

/// A section of the file. An absent section has no keys.
#[derive(Debug)]
pub(super) struct Section<'a, 'f> {
    path: String,
    /// The heading; the heading of the section above if this one is absent.
    span: Range<usize>,
    table: Option<&'a DeTable<'a>>,
    known_keys: BTreeSet<&'static str>,
    pub(super) found: &'f mut Findings,
}

/// Returns what `read` makes of an absent section: the defaults.
pub(super) fn defaults<T>(read: impl FnOnce(Section<'_, '_>) -> T) -> T {
    let found = &mut Findings::default();
    read(Section { path: String::new(), span: 0..0, table: None, known_keys: BTreeSet::new(), found })
}

impl<'a, 'f> Section<'a, 'f> {
    /// The whole file.
    pub(super) fn root(table: &'a DeTable<'a>, found: &'f mut Findings) -> Self {
        Self::inline("", 0..0, table, found)
    }

    /// An inline table, such as an entry of a list.
    pub(super) fn inline(
        path: &str,
        span: Range<usize>,
        table: &'a DeTable<'a>,
        found: &'f mut Findings,
    ) -> Self {
        Self { path: path.to_owned(), span, table: Some(table), known_keys: BTreeSet::new(), found }
    }

    /// Returns the section `name` below this one.
    pub(super) fn section(&mut self, name: &'static str) -> Section<'a, '_> {
        let path = self.path_of(name);
        let value = self.value(name, KeyType::Table);
        let span = value.map_or_else(|| self.span.clone(), Spanned::span);
        let table = match value.map(Spanned::get_ref) {
            None => None,
            Some(DeValue::Table(table)) => Some(table),
            Some(other) => {
                self.found.add_problem(wrong_type(&path, span.clone(), "a section", other));
                None
            }
        };
        Section { path, span, table, known_keys: BTreeSet::new(), found: self.found }
    }

    pub(super) fn span(&self) -> Range<usize> {
        self.span.clone()
    }

    /// Makes the problem for a required key that the section does not have.
    pub(super) fn missing_key(&self, message: &str) -> Mistake {
        let problem = Mistake::new(self.span(), message);
        if self.table.is_some() { problem } else { problem.label(format!("there is no [{}]", self.path)) }
    }

    /// Returns the path of a key in the file, such as `cluster.masters`.
    pub(super) fn path_of(&self, key: &str) -> String {
        join(&self.path, key)
    }

    /// Returns true if the file has this section, even an empty one.
    pub(super) fn exists(&self) -> bool {
        self.table.is_some()
    }

    pub(super) fn contains(&self, key: &str) -> bool {
        self.table.is_some_and(|table| table.contains_key(key))
    }

    /// Reports a problem if this table lacks the key. `kind` names the table: "entry" or "group".
    pub(super) fn require(&mut self, key: &str, kind: &str) {
        if !self.contains(key) {
            self.found.add_problem(Mistake::new(self.span(), format!("this {kind} needs `{key}`")));
        }
    }

    /// Lists all written keys with their values, in the order of the file.
    pub(super) fn entries(&self) -> Vec<(Located<String>, &'a Spanned<DeValue<'a>>)> {
        let entries = self.table.into_iter().flatten();
        let entries = entries
            .map(|(key, value)| (Located { value: key.get_ref().to_string(), span: key.span() }, value));
        let mut entries = entries.collect::<Vec<_>>();
        entries.sort_by_key(|(key, _)| key.span.start);
        entries
    }

    /// Records the default of a key. The methods that take a default do this themselves.
    pub(super) fn set_default(&mut self, key: &'static str, default: impl Display) {
        self.found.defaults.insert(self.path_of(key), Some(default.to_string()));
    }

    /// Records the type of this section, if its keys are not asked for one by one.
    pub(super) fn set_type(&mut self, table: KeyType) {
        self.found.types.insert(self.path.clone(), table);
    }

    /// Returns the value of `key`, which the caller checks. Records the type `expected`, unless an earlier call has recorded one.
    pub(super) fn value(&mut self, key: &'static str, expected: KeyType) -> Option<&'a Spanned<DeValue<'a>>> {
        let path = self.path_of(key);
        self.known_keys.insert(key);
        self.found.defaults.entry(path.clone()).or_insert(None);
        self.found.types.entry(path.clone()).or_insert(expected);
        let value = self.table?.get(key)?;
        self.found.spans.insert(path, value.span());
        Some(value)
    }

    /// Reads a text. Empty text and control characters are reported.
    pub(super) fn optional_text(&mut self, key: &'static str) -> Option<Located<String>> {
        let path = self.path_of(key);
        let value = self.value(key, KeyType::Text)?;
        let text = text_of(self.found, &path, value)?;
        if text.value.contains(['\u{a0}', '\u{202f}']) {
            let message = format!(
                "`{path}` has a no-break space, as text from a web page; a space is another character"
            );
            self.found.warn_at(text.span.clone(), message);
        }
        Some(text)
    }

    /// Reads a text with a default.
    pub(super) fn text(&mut self, key: &'static str, default: &str) -> String {
        self.set_default(key, default);
        self.optional_text(key).map_or_else(|| default.to_owned(), |text| text.value)
    }

    /// Reads a list. `expected` describes the list in the problem about a value of another type.
    pub(super) fn list(
        &mut self,
        key: &'static str,
        entry: KeyType,
        expected: &str,
    ) -> Option<Located<&'a DeArray<'a>>> {
        let path = self.path_of(key);
        let value = self.value(key, KeyType::list_of(entry))?;
        let DeValue::Array(entries) = value.get_ref() else {
            self.found.add_problem(wrong_type(&path, value.span(), expected, value.get_ref()));
            return None;
        };
        Some(Located { value: entries, span: value.span() })
    }

    /// Reads a list of texts.
    pub(super) fn texts(&mut self, key: &'static str) -> Option<Located<Vec<Located<String>>>> {
        let path = self.path_of(key);
        let entries = self.list(key, KeyType::Text, "a list of texts, such as [\"…\"]")?;
        let texts = entries.value.iter().filter_map(|entry| text_of(self.found, &path, entry)).collect();
        Some(Located { value: texts, span: entries.span })
    }

    /// Reads one of a few words. The first one is the default.
    pub(super) fn choice<T: Copy, const N: usize>(
        &mut self,
        key: &'static str,
        choices: [(&'static str, T); N],
    ) -> T {
        let (default, first) = choices[0];
        self.set_default(key, default);
        self.found.types.insert(self.path_of(key), KeyType::Choice(choices.map(|(name, _)| name).into()));
        let Some(word) = self.optional_text(key) else { return first };
        if let Some((_, choice)) = choices.iter().find(|(name, _)| *name == word.value) {
            return *choice;
        }
        let names = choices.map(|(name, _)| format!("\"{name}\"")).join(", ");
        let message = format!("`{}` must be one of {names}", self.path_of(key));
        self.found.add_problem(Mistake::new(word.span, message));
        first
    }

    /// Reads a whole number within `range`, with a default.
    pub(super) fn number<T>(&mut self, key: &'static str, range: RangeInclusive<T>, default: T) -> T
    where
        T: TryFrom<i128> + Into<u32> + Copy + PartialOrd + Display,
    {
        self.set_default(key, default);
        self.optional_number(key, range).unwrap_or(default)
    }

    /// Reads a whole number within `range`.
    pub(super) fn optional_number<T>(&mut self, key: &'static str, range: RangeInclusive<T>) -> Option<T>
    where
        T: TryFrom<i128> + Into<u32> + Copy + PartialOrd + Display,
    {
        let path = self.path_of(key);
        let low = (*range.start()).into();
        let high = (*range.end()).into();
        let value = self.value(key, KeyType::WholeNumber { low, high })?;
        let DeValue::Integer(integer) = value.get_ref() else {
            self.found.add_problem(wrong_type(&path, value.span(), "a whole number", value.get_ref()));
            return None;
        };
        let number = i128::from_str_radix(integer.as_str(), integer.radix()).ok();
        let number =
            number.and_then(|number| T::try_from(number).ok()).filter(|number| range.contains(number));
        if number.is_none() {
            let message = format!("`{path}` must be a whole number from {low} to {high}, not {integer}");
            self.found.add_problem(Mistake::new(value.span(), message));
        }
        number
    }

    /// Reads `true` or `false`, with a default.
    pub(super) fn boolean(&mut self, key: &'static str, default: bool) -> bool {
        self.set_default(key, default);
        self.optional_boolean(key).unwrap_or(default)
    }

    /// Reads `true` or `false`, if the file has the key.
    pub(super) fn optional_boolean(&mut self, key: &'static str) -> Option<bool> {
        let path = self.path_of(key);
        let value = self.value(key, KeyType::Boolean)?;
        let boolean = value.get_ref().as_bool();
        if boolean.is_none() {
            self.found.add_problem(wrong_type(&path, value.span(), "true or false", value.get_ref()));
        }
        boolean
    }

    /// Reads a duration such as `"1h30m"`, from a second to `longest`, with a default.
    pub(super) fn duration(&mut self, key: &'static str, longest: Duration, default: Duration) -> Duration {
        self.set_default(key, readable(default));
        self.optional_duration(key, longest).unwrap_or(default)
    }

    /// Reads a duration from a second to `longest`, if the key has one.
    pub(super) fn optional_duration(&mut self, key: &'static str, longest: Duration) -> Option<Duration> {
        if let Some(value) = self.value(key, KeyType::Text).filter(|value| value.get_ref().as_str().is_none())
        {
            let problem =
                wrong_type(&self.path_of(key), value.span(), "a duration in quotes", value.get_ref());
            self.found.add_problem(problem.help(DURATION_HELP));
            return None;
        }
        let text = self.optional_text(key)?;
        let problem = match parse_duration(&text.value) {
            Some(duration) if (Duration::from_secs(1)..=longest).contains(&duration) => {
                return Some(duration);
            }
            Some(_) => {
                let path = self.path_of(key);
                let longest = readable(longest);
                Mistake::new(text.span, format!("`{path}` must be from 1s to {longest}, not {}", text.value))
            }
            None => {
                let message = format!("`{}` is not a duration: {}", self.path_of(key), text.value);
                Mistake::new(text.span, message).help(DURATION_HELP)
            }
        };
        self.found.add_problem(problem);
        None
    }

    /// Reports every key that no reader asked for, with the key that may be meant.
    pub(super) fn reject_unknown_keys(self) {
        for (key, _) in self.table.into_iter().flatten() {
            let name = key.get_ref().as_ref();
            if self.known_keys.contains(name) {
                continue;
            }
            let message = format!("`{}` is not a key of this file", join(&self.path, name));
            let known = self.known_keys.iter().copied().collect::<Vec<_>>();
            let help = unknown_keys::advice(&self.path, name, &known);
            self.found.add_problem(Mistake::new(key.span(), message).label("unknown key").help(help));
        }
    }
}

pub(super) fn join(path: &str, key: &str) -> String {
    if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") }
}

pub(super) fn text_of(
    found: &mut Findings,
    path: &str,
    value: &Spanned<DeValue<'_>>,
) -> Option<Located<String>> {
    let Some(text) = value.get_ref().as_str() else {
        found.add_problem(wrong_type(path, value.span(), "a text in quotes", value.get_ref()));
        return None;
    };
    if text.trim().is_empty() || text.chars().any(char::is_control) {
        let message = format!("`{path}` must not be empty or contain control characters");
        found.add_problem(Mistake::new(value.span(), message).help("remove the key to use its default"));
        return None;
    }
    Some(Located { value: text.to_owned(), span: value.span() })
}

pub(super) fn wrong_type(path: &str, span: Range<usize>, expected: &str, actual: &DeValue<'_>) -> Mistake {
    let actual = match actual {
        DeValue::String(_) => "a text",
        DeValue::Integer(_) => "a whole number",
        DeValue::Float(_) => "a fraction",
        DeValue::Boolean(_) => "true or false",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "a list",
        DeValue::Table(_) => "a section",
    };
    Mistake::new(span, format!("`{path}` must be {expected}, not {actual}")).label("wrong type")
}
