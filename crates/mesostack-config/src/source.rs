//! The text of a file, and the span of each value in it.
//!
//! A [`Spec`](super::Spec) holds values only, so that two files with the same values are equal. Problems that are found
//! later, such as an offering that the zone does not have, point at a line with the help of these spans.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use miette::NamedSource;

use super::{
    misplaced_secrets::hide_secrets,
    mistake::{Error, Invalid, Mistake, Warning},
    section::Findings,
};

/// Spans of values, by path, such as `cluster.masters`.
#[derive(Clone, Debug, Default)]
pub(super) struct ValueSpans(BTreeMap<String, Range<usize>>);

impl ValueSpans {
    pub(super) fn insert(&mut self, path: String, span: Range<usize>) {
        self.0.insert(path, span);
    }

    /// Returns the span of the value at `path`. For a default: the heading of its section, or the start of the file.
    pub(super) fn of(&self, path: &str) -> Range<usize> {
        let mut path = path;
        loop {
            if let Some(span) = self.0.get(path) {
                return span.clone();
            }
            match path.rfind('.') {
                Some(end) => path = &path[..end],
                None => return 0..0,
            }
        }
    }

    /// Returns the span of the first of these values that the file has.
    pub(super) fn first_written(&self, paths: &[&str]) -> Option<Range<usize>> {
        paths.iter().find_map(|path| self.0.get(*path)).cloned()
    }
}

/// A file's name and text, and the spans of its values.
#[derive(Clone, Debug)]
pub struct Source {
    name: String,
    text: Arc<str>,
    spans: ValueSpans,
    /// Every key that can be written, by path, with its default.
    defaults: Arc<BTreeMap<String, Option<String>>>,
}

impl Source {
    pub(super) fn new(name: &str, text: &str, found: Findings) -> Self {
        let defaults = Arc::new(found.defaults);
        Self { name: name.to_owned(), text: Arc::from(text), spans: found.spans, defaults }
    }

    /// Lists the paths of all keys: those that the file has, and those that it could have.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let flags = self.spans.0.keys().filter(|name| !self.defaults.contains_key(*name));
        self.defaults.keys().chain(flags).map(String::as_str)
    }

    /// Returns the default of the value at `path`.
    pub(super) fn default_of(&self, path: &str) -> Option<&str> {
        self.defaults.get(path)?.as_deref()
    }

    /// Returns the text of the value at `path`, if the file has it.
    pub(super) fn written(&self, path: &str) -> Option<&str> {
        self.text.get(self.spans.first_written(&[path])?)
    }

    /// Returns the name and line of the file where the value at `path` is, such as `mesostack.toml:3`. Returns `None` for a
    /// default.
    pub fn place(&self, path: &str) -> Option<String> {
        let span = self.spans.first_written(&[path])?;
        Some(format!("{}:{}", self.name, self.line(span.start)))
    }

    /// Returns the file's name, as the user gave it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the span of the value at `path`, such as `cluster.masters`. For a default: the heading of its section, or the
    /// start of the file.
    pub fn span_of(&self, path: &str) -> Range<usize> {
        self.spans.of(path)
    }

    /// Makes a problem with the value at `path`.
    pub fn problem(&self, path: &str, message: impl Into<String>) -> Mistake {
        let problem = Mistake::new(self.span_of(path), message);
        let is_written = self.spans.first_written(&[path]).is_some();
        if is_written { problem } else { problem.label(format!("the file has no `{path}`")) }
    }

    /// Makes a warning about the value at `path`.
    pub(super) fn warning(&self, path: &str, message: String) -> Warning {
        Warning { message, location: (self.name.clone(), self.line(self.span_of(path).start)) }
    }

    /// Returns the line of a byte, from 1.
    pub(super) fn line(&self, byte: usize) -> usize {
        1 + self.text.bytes().take(byte).filter(|byte| *byte == b'\n').count()
    }

    /// Makes an error of `problems`, sorted by line. The error has none of the file's secrets.
    pub fn report(&self, mut problems: Vec<Mistake>) -> Error {
        problems.sort_by_key(|problem| problem.span.offset());
        Error::Invalid(Box::new(Invalid {
            name: self.name.clone(),
            source: NamedSource::new(&self.name, hide_secrets(&self.text, &mut problems))
                .with_language("toml"),
            problems,
        }))
    }
}
