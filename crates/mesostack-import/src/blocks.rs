//! Inner blocks: single ones, those that `dynamic` repeats, and those that files write as attributes.

use hcl::{Expression, Value};

use super::{
    evaluation::{Record, Setting, declare_each, repetitions},
    expression::{Context, evaluate},
    syntax::{Attribute, Block, Body},
};

/// Blocks that old files have as attributes.
const AS_ATTRIBUTES: [&str; 2] = ["forward", "rule"];

/// The evaluated blocks of a body.
pub(super) struct InnerBlocks {
    pub(super) blocks: Vec<Record>,
    /// The reasons why other blocks cannot be read, by their kind.
    pub(super) unread: Vec<Setting>,
}

/// Evaluates the blocks of a body.
pub(super) fn evaluate_blocks(body: &Body, context: &mut Context) -> InnerBlocks {
    let mut blocks = Vec::new();
    let mut unread = Vec::new();
    for attribute in body.attributes.iter().filter(|one| AS_ATTRIBUTES.contains(&one.name.as_str())) {
        let name = attribute.name.clone();
        let place = attribute.place.clone();
        match bodies(attribute, context) {
            Ok(bodies) => {
                blocks.extend(bodies.iter().map(|body| Record::of(&name, &[], &place, body, context)));
            }
            Err(reason) => unread.push(Setting { name, value: Err(reason), place }),
        }
    }
    for block in &body.blocks {
        if block.kind != "dynamic" {
            blocks.push(Record::of(&block.kind, &block.labels, &block.place, &block.body, context));
            continue;
        }
        // JSON has the label as the name of an inner object.
        let parts = block.clone().lift_labels(usize::from(block.labels.is_empty()));
        for part in parts {
            match repeat(&part, context) {
                Ok(repeated) => blocks.extend(repeated),
                Err(reason) => {
                    let name = part.label(0).to_owned();
                    let value = Err(format!("for_each: {reason}"));
                    unread.push(Setting { name, value, place: part.place });
                }
            }
        }
    }
    InnerBlocks { blocks, unread }
}

/// Evaluates the contents of a `dynamic` block for each of its values.
fn repeat(block: &Block, context: &mut Context) -> Result<Vec<Record>, String> {
    let name = block.label(0);
    let iterator = block.body.value("iterator").map(|iterator| iterator.expression.to_string());
    let iterator = iterator.as_deref().map_or(name, |iterator| iterator.trim_matches('"'));
    let values = repetitions(&block.body, context)?;
    let is_list = is_list(&block.body, &values);
    let mut blocks = Vec::new();
    for (index, (key, value)) in values.into_iter().enumerate() {
        declare_each(context, iterator, if is_list { Value::from(index) } else { key }, value);
        for content in block.body.blocks("content") {
            blocks.push(Record::of(name, &[], &content.place, &content.body, context));
        }
    }
    Ok(blocks)
}

/// Returns whether `for_each` has a list, whose keys are numbers. A set has its values as keys.
fn is_list(body: &Body, values: &[(Value, Value)]) -> bool {
    let each = body.value("for_each").map(|each| each.expression);
    let is_set = each
        .is_some_and(|each| each.to_string().trim_start_matches(['"', '$', '{', ' ']).starts_with("toset"));
    !is_set && values.iter().all(|(key, value)| key == value)
}

/// Returns the contents of the blocks that an attribute stands for.
fn bodies(attribute: &Attribute, context: &Context) -> Result<Vec<Body>, String> {
    let known = |expression: &Expression| match expression {
        Expression::Object(_) => Ok(expression.clone()),
        other => evaluate(other, context).map(Expression::from),
    };
    let list = match &attribute.expression {
        Expression::Array(list) => list.iter().map(known).collect::<Result<Vec<_>, _>>()?,
        other => match known(other)? {
            Expression::Array(list) => list,
            one => vec![one],
        },
    };
    let bodies = list.into_iter().filter_map(|entry| {
        let Expression::Object(object) = entry else { return None };
        let attributes = object.into_iter().map(|(name, expression)| Attribute {
            name: name.to_string().trim_matches('"').to_owned(),
            expression,
            place: attribute.place.clone(),
        });
        Some(Body { attributes: attributes.collect(), blocks: Vec::new() })
    });
    Ok(bodies.collect())
}
