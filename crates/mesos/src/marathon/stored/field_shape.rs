//! The type and the default of one field of a definition.

use serde_json::Value;

use super::schema::SCHEMA;
use crate::DefinitionKind;

/// A place in the schema of definitions, or a place that the schema lacks.
#[derive(Debug, Clone, Copy)]
pub struct FieldShape(Option<&'static Value>);

/// The type of a single value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScalarType {
    /// A JSON string.
    Text,
    /// A JSON number.
    Number,
    /// `true` or `false`.
    Boolean,
}

impl FieldShape {
    /// Returns the shape of a whole definition.
    pub fn of(kind: DefinitionKind) -> Self {
        Self(SCHEMA.get(kind.name()))
    }

    /// Returns the shape of a field of this object.
    #[must_use]
    pub fn field(self, name: &str) -> Self {
        match self.0 {
            Some(Value::Null) => self,
            Some(Value::Object(known)) if known.is_empty() => Self(Some(&Value::Null)),
            shape => Self::resolved(shape.and_then(|shape| shape.get(name))),
        }
    }

    /// Returns the shape of the entries of this list.
    #[must_use]
    pub fn entry(self) -> Self {
        match self.0 {
            Some(Value::Null) => self,
            shape => Self::resolved(shape.and_then(|shape| shape.get(0))),
        }
    }

    /// Returns `None` for a list, an object, and a field of an unknown type.
    pub fn scalar_type(self) -> Option<ScalarType> {
        match self.0? {
            Value::Number(_) => Some(ScalarType::Number),
            Value::Bool(_) => Some(ScalarType::Boolean),
            Value::String(name) if name == "#number" => Some(ScalarType::Number),
            Value::String(name) if name == "#boolean" => Some(ScalarType::Boolean),
            Value::String(name) if name == "#any" => None,
            Value::String(_) | Value::Null => Some(ScalarType::Text),
            Value::Array(_) | Value::Object(_) => None,
        }
    }

    /// Returns true for a list and for an object.
    pub fn is_collection(self) -> bool {
        matches!(self.0, Some(Value::Array(_) | Value::Object(_)))
    }

    /// Returns true for a list.
    pub fn is_list(self) -> bool {
        self.0.is_some_and(Value::is_array)
    }

    /// Lists the fields of an object. A map, whose keys the user chooses, has none.
    pub fn field_names(self) -> impl Iterator<Item = &'static str> {
        self.0.and_then(Value::as_object).into_iter().flatten().map(|(name, _)| name.as_str())
    }

    /// Lists the words of a choice, which Marathon reads in upper or lower case. Other fields have none.
    pub fn choices(self) -> impl Iterator<Item = &'static str> {
        let words = self.0.and_then(Value::as_str).filter(|words| words.contains('|'));
        words.unwrap_or_default().split('|').filter(|word| !word.is_empty())
    }

    /// Returns the value that Marathon takes for an omitted text, number or boolean.
    pub fn default_value(self) -> Option<Value> {
        match self.0? {
            Value::String(name) if name.starts_with('#') => None,
            Value::String(words) => words.split('|').next().filter(|word| !word.is_empty()).map(Value::from),
            value @ (Value::Number(_) | Value::Bool(_)) => Some(value.clone()),
            Value::Null | Value::Array(_) | Value::Object(_) => None,
        }
    }

    /// Returns true for the field's default, and for an empty list or map.
    pub(super) fn has_default(self, value: &Value) -> bool {
        match (self.0, value) {
            (Some(Value::Number(default)), _) => default.as_f64() == value.as_f64(),
            (Some(Value::String(choices)), _) => choices.split('|').next() == value.as_str(),
            (Some(Value::Array(_)), Value::Array(entries)) => entries.is_empty(),
            (default, _) => default == Some(value),
        }
    }

    fn resolved(shape: Option<&'static Value>) -> Self {
        let named = shape.and_then(|shape| SCHEMA.get(shape.as_str()?.strip_prefix('#')?));
        Self(named.or(shape))
    }
}
