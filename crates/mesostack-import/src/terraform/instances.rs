//! `count` and `for_each`: how often a resource or a module exists.

use hcl::Value;

use crate::{
    evaluation::{declare_each, repetitions},
    expression::{Context, evaluate},
    functions::{text, whole},
    syntax::Block,
};

/// Of more instances than this, the first ones stand for all.
const MAX_INSTANCES: usize = 300;

/// The values that were made of the instances of a block.
pub(super) struct Instances<T> {
    pub(super) made: Vec<T>,
    /// The number of instances, or the reason why the number is not known: then one instance stands for all.
    pub(super) count: Result<usize, String>,
}

/// Makes something of each instance of a block.
pub(super) fn instances<T>(
    block: &Block,
    context: &mut Context,
    mut make: impl FnMut(&mut Context, Value) -> T,
) -> Instances<T> {
    if let Some(count) = block.body.value("count") {
        let number = evaluate(&count.expression, context).and_then(|value| {
            let number = whole(&value).and_then(|number| usize::try_from(number).ok());
            number.ok_or_else(|| "it is not a number".to_owned())
        });
        let shown = number.as_ref().map_or(1, |number| (*number).min(MAX_INSTANCES));
        context.count_records(shown);
        let made = (0..shown).map(|index| {
            context.declare_var("count", Value::from_iter([("index", index)]));
            make(context, Value::from(index))
        });
        return Instances {
            made: made.collect(),
            count: number.map_err(|reason| format!("count: {reason}")),
        };
    }
    let repetitions = repetitions(&block.body, context);
    let count = repetitions.as_ref().map(Vec::len).map_err(|reason| format!("for_each: {reason}"));
    let repetitions = repetitions.unwrap_or_else(|_| vec![(Value::Null, Value::Null)]);
    let made = repetitions.into_iter().take(MAX_INSTANCES).map(|(key, value)| {
        declare_each(context, "each", key.clone(), value);
        make(context, key)
    });
    Instances { made: made.collect(), count }
}

/// Returns what other blocks see of a block's instances: a list with `count`, a map with `for_each`, or else the only one.
pub(super) fn seen(block: &Block, made: Vec<(Value, Value)>) -> Value {
    if block.body.value("count").is_some() {
        return Value::Array(made.into_iter().map(|(_, value)| value).collect());
    }
    if block.body.value("for_each").is_some() {
        let named = made.into_iter().map(|(key, value)| (text(&key).unwrap_or_default(), value));
        return Value::Object(named.collect());
    }
    made.into_iter().next().map_or(Value::Null, |(_, value)| value)
}
