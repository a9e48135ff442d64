//! The result of an import: values for `mesostack.toml`, remarks, and API keys.

use std::{
    collections::{BTreeMap, HashSet},
    fmt,
};

use secrecy::{ExposeSecret, SecretString};
use toml::Value;

use super::syntax::Place;

/// A value for a key of `mesostack.toml`.
#[derive(Clone, Debug, PartialEq)]
pub struct ProposedValue {
    /// The value.
    pub value: Value,
    /// The line that it comes from.
    pub origin: Option<Place>,
    /// Other values that are possible, for a comment.
    pub others: Vec<String>,
}

/// A note about something that is not carried over, or not as it was.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Remark {
    /// The line that it is about.
    pub place: Option<Place>,
    /// Text of the note.
    pub text: String,
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Some(place) => write!(f, "{place}: {}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

/// API keys that a file has.
#[derive(Clone, Debug)]
pub struct ApiKeys {
    /// API key.
    pub api_key: SecretString,
    /// Secret key.
    pub secret_key: SecretString,
}

/// Values for `mesostack.toml`, by key, such as `cluster.masters`, with remarks.
#[derive(Clone, Debug, Default)]
pub struct Proposal {
    values: BTreeMap<String, ProposedValue>,
    remarks: Vec<Remark>,
    /// Remarks about values that the files do not have, by key.
    missing: BTreeMap<String, Remark>,
    /// API keys of the files. They are never written to `mesostack.toml`.
    pub api_keys: Option<ApiKeys>,
    /// Texts that must not appear anywhere.
    secrets: Vec<SecretString>,
}

impl Proposal {
    /// Returns the value for a key.
    pub fn get(&self, key: &str) -> Option<&ProposedValue> {
        self.values.get(key)
    }

    /// Returns the text for a key.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.get(key)?.value.as_str()
    }

    /// Lists all values by key.
    pub fn values(&self) -> impl Iterator<Item = (&str, &ProposedValue)> {
        self.values.iter().map(|(key, value)| (key.as_str(), value))
    }

    /// Sets a value. An earlier one is replaced.
    pub fn set(&mut self, key: &str, value: impl Into<Value>) {
        self.set_with_others(key, value, Vec::new());
    }

    /// Sets a value, with the other possible ones for a comment.
    pub fn set_with_others(&mut self, key: &str, value: impl Into<Value>, others: Vec<String>) {
        self.values.insert(key.to_owned(), ProposedValue { value: value.into(), origin: None, others });
    }

    /// Removes and returns a value.
    pub fn remove(&mut self, key: &str) -> Option<ProposedValue> {
        self.values.remove(key)
    }

    /// Adds a value from a file. The first one counts; another one later gives a remark.
    pub(super) fn add(&mut self, key: &str, value: impl Into<Value>, place: &Place) {
        let value = ProposedValue { value: value.into(), origin: Some(place.clone()), others: Vec::new() };
        self.add_value(key, value);
    }

    pub(super) fn add_value(&mut self, key: &str, value: ProposedValue) {
        let Some(first) = self.values.get(key) else {
            self.values.insert(key.to_owned(), value);
            return;
        };
        if !is_same(&first.value, &value.value) {
            let from = first.origin.as_ref().map(|place| format!(" of {place}")).unwrap_or_default();
            let text = format!("{} is not used: `{key}` has the value {}{from}", value.value, first.value);
            self.remark(value.origin.as_ref(), text);
        }
    }

    /// Lists the remarks, by file and line. A missing value that another line has needs none.
    pub fn remarks(&self) -> Vec<&Remark> {
        let is_missing = |key: &String| self.get(key).is_none_or(|value| value.origin.is_none());
        let missing = self.missing.iter().filter(|(key, _)| is_missing(key));
        let mut remarks = self.remarks.iter().chain(missing.map(|(_, remark)| remark)).collect::<Vec<_>>();
        let mut listed = HashSet::new();
        remarks.retain(|remark| listed.insert(*remark));
        remarks.sort_by_key(|remark| remark.place.as_ref().map(|place| (place.file.clone(), place.line)));
        remarks
    }

    /// Removes the remark about a missing value, which is not needed or which the user gave.
    pub fn forget_missing(&mut self, key: &str) {
        self.missing.remove(key);
    }

    /// Sets the other possible values of a key, for a comment.
    pub fn set_others(&mut self, key: &str, others: Vec<String>) {
        if let Some(proposed) = self.values.get_mut(key) {
            proposed.others = others;
        }
    }

    /// Adds a remark that counts only as long as a key has no value.
    pub(super) fn remark_missing(&mut self, key: &str, place: &Place, text: impl Into<String>) {
        let remark = Remark { place: Some(place.clone()), text: text.into() };
        self.missing.entry(key.to_owned()).or_insert(remark);
    }

    /// Adds a remark. Equal remarks are listed once.
    pub(super) fn remark(&mut self, place: Option<&Place>, text: impl Into<String>) {
        self.remarks.push(Remark { place: place.cloned(), text: text.into() });
    }

    /// Remembers a text that must not appear anywhere.
    pub(super) fn hide(&mut self, secret: &str) {
        // Shorter texts are no keys, and could be a part of any word.
        if secret.len() >= 8 {
            self.secrets.push(secret.into());
        }
    }

    /// Adds what another file has. Values that are there already count.
    pub(super) fn merge(&mut self, other: Self) {
        self.remarks.extend(other.remarks);
        for (key, remark) in other.missing {
            self.missing.entry(key).or_insert(remark);
        }
        self.secrets.extend(other.secrets);
        self.api_keys = self.api_keys.take().or(other.api_keys);
        for (key, value) in other.values {
            self.add_value(&key, value);
        }
    }

    /// Takes over the values of another proposal whose key is `wanted`.
    pub(super) fn take(&mut self, other: &mut Self, wanted: impl Fn(&str) -> bool) {
        let (taken, left) = std::mem::take(&mut other.values).into_iter().partition(|(key, _)| wanted(key));
        other.values = left;
        for (key, value) in BTreeMap::into_iter(taken) {
            self.add_value(&key, value);
        }
    }

    /// Replaces a value, and keeps where it comes from.
    pub(super) fn change(&mut self, key: &str, value: impl Into<Value>) {
        if let Some(proposed) = self.values.get_mut(key) {
            proposed.value = value.into();
        }
    }

    /// Makes the login name of the build that of the nodes too, unless they have another one.
    pub(super) fn share_login(&mut self) {
        let Some(build) = self.values.remove("image.user") else { return };
        let nodes = self.values.entry("access.user".to_owned()).or_insert_with(|| build.clone());
        if nodes.value != build.value {
            self.values.insert("image.user".to_owned(), build);
        }
    }

    /// Removes secrets that a file has in a place for other texts.
    pub(super) fn remove_secrets(&mut self) {
        let secrets = std::mem::take(&mut self.secrets);
        for secret in secrets.iter().map(ExposeSecret::expose_secret) {
            self.values.retain(|_, value| !value.value.to_string().contains(secret));
            for remark in self.remarks.iter_mut().chain(self.missing.values_mut()) {
                remark.text = remark.text.replace(secret, "…");
            }
        }
    }
}

/// Returns whether two values are the same. CloudStack ignores the case of names.
fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::String(one), Value::String(other)) => one.eq_ignore_ascii_case(other),
        _ => one == other,
    }
}
