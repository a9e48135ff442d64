//! Files of Packer and Terraform as blocks and attributes, with their lines. HCL and JSON become the same.

mod hcl_1_text;
mod hcl_text;
mod json_text;

use std::{fmt, sync::Arc};

use hcl::{Expression, Identifier, ObjectKey};

pub(super) use self::{
    hcl_text::parse_hcl,
    json_text::{JsonText, parse_json},
};

/// A line of a file.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Place {
    /// Path of the file, as the user gave it.
    pub file: Arc<str>,
    /// Number of the line, from 1.
    pub line: usize,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// `name = expression`
#[derive(Clone)]
pub(super) struct Attribute {
    pub(super) name: String,
    pub(super) expression: Expression,
    pub(super) place: Place,
}

/// `kind "label" "label" { … }`
#[derive(Clone)]
pub(super) struct Block {
    pub(super) kind: String,
    pub(super) labels: Vec<String>,
    pub(super) body: Body,
    pub(super) place: Place,
}

impl Block {
    /// Returns a label, or "".
    pub(super) fn label(&self, index: usize) -> &str {
        self.labels.get(index).map(String::as_str).unwrap_or_default()
    }

    /// Turns this many levels of nested blocks into labels. JSON writes `resource "a" "b" { … }` as objects in objects.
    pub(super) fn lift_labels(self, levels: usize) -> Vec<Self> {
        if levels == 0 {
            return vec![self];
        }
        let inner = self.body.blocks.into_iter().flat_map(|block| {
            let name = block.kind.clone();
            block.lift_labels(levels - 1).into_iter().map(move |block| (name.clone(), block))
        });
        let named = inner.map(|(name, block)| Self {
            kind: self.kind.clone(),
            labels: std::iter::once(name).chain(block.labels).collect(),
            ..block
        });
        named.collect()
    }

    fn to_attribute(&self) -> Attribute {
        Attribute { name: self.kind.clone(), expression: self.body.to_object(), place: self.place.clone() }
    }
}

/// The contents of a file or a block.
#[derive(Clone, Default)]
pub(super) struct Body {
    pub(super) attributes: Vec<Attribute>,
    pub(super) blocks: Vec<Block>,
}

impl Body {
    /// Turns nested blocks into labels. `levels` returns the number of labels that a kind of block has.
    pub(super) fn lift_labels(self, levels: impl Fn(&str) -> usize) -> Self {
        let blocks = self.blocks.into_iter().flat_map(|block| {
            let levels = levels(&block.kind);
            block.lift_labels(levels)
        });
        Self { attributes: self.attributes, blocks: blocks.collect() }
    }

    /// Lists the blocks of a kind.
    pub(super) fn blocks<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Block> {
        self.blocks.iter().filter(move |block| block.kind == kind)
    }

    /// Returns the value of an attribute. A block counts as an object, as in the files of old versions and in JSON.
    pub(super) fn value(&self, name: &str) -> Option<Attribute> {
        let attribute = self.attributes.iter().find(|attribute| attribute.name == name);
        attribute.cloned().or_else(|| self.blocks(name).next().map(Block::to_attribute))
    }

    /// Lists all attributes, and all blocks as objects.
    pub(super) fn values(&self) -> impl Iterator<Item = Attribute> {
        self.attributes.iter().cloned().chain(self.blocks.iter().map(Block::to_attribute))
    }

    /// Adds the contents of another file.
    pub(super) fn extend(&mut self, other: Self) {
        self.attributes.extend(other.attributes);
        self.blocks.extend(other.blocks);
    }

    fn to_object(&self) -> Expression {
        let key = |name: String| match Identifier::new(name.as_str()) {
            Ok(name) => ObjectKey::Identifier(name),
            Err(_) => ObjectKey::Expression(Expression::String(name)),
        };
        Expression::Object(self.values().map(|value| (key(value.name), value.expression)).collect())
    }
}

/// Finds the lines of bytes of a text.
struct Lines {
    file: Arc<str>,
    ends: Vec<usize>,
}

impl Lines {
    fn new(file: &str, text: &str) -> Self {
        Self { file: Arc::from(file), ends: text.match_indices('\n').map(|(end, _)| end).collect() }
    }

    fn place(&self, byte: usize) -> Place {
        Place { file: self.file.clone(), line: 1 + self.ends.partition_point(|end| *end < byte) }
    }
}
