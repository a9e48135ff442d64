//! The types of keys, which the readers of the sections record for the JSON Schema.

use mesos::flags::Program;

/// The values that a key can have. The key's reader can refuse more, such as a text that is no address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum KeyType {
    Text,
    Boolean,
    /// A whole number or a fraction.
    Number,
    WholeNumber {
        low: u32,
        high: u32,
    },
    Choice(Vec<&'static str>),
    /// A table with the keys that are recorded below the key's path.
    Table,
    /// A table whose keys are names that the user chooses, with the type of its values.
    Named(Box<Self>),
    /// A table whose keys are flags.
    Flags(Program),
    List(Box<Self>),
    AnyOf(Vec<Self>),
}

impl KeyType {
    pub(super) const PORT: Self = Self::WholeNumber { low: 1, high: u16::MAX as u32 };

    pub(super) fn list_of(entry: Self) -> Self {
        Self::List(Box::new(entry))
    }

    pub(super) fn named(value: Self) -> Self {
        Self::Named(Box::new(value))
    }
}
