//! Calculates the values of expressions, in a limited number of steps.
//!
//! The HCL library has an evaluator too. It has no limit, panics when it divides by zero, and lacks `try` and Terraform's
//! conversions of texts to numbers.

mod operators;
mod template;
#[cfg(test)]
mod tests;

use std::{cell::Cell, rc::Rc};

use hcl::{
    Expression, Identifier, Map, ObjectKey, Value,
    expr::{ForExpr, FuncCall, TraversalOperator},
};

use super::functions::{self, ENVIRONMENT, sorted, text, truth, whole};

/// The steps that one expression can take. A step is a part of an expression or of a value.
const MAX_STEPS: usize = 500_000;
/// The steps that all expressions of a configuration can take.
const MAX_STEPS_IN_ALL: usize = 20_000_000;
/// The steps that an attribute, a block or an instance counts as, beside its expressions.
const STEPS_OF_A_RECORD: usize = 50;
/// The longest text that is used. Scripts and templates are longer.
const MAX_TEXT: usize = 1_000;

/// The reason for a value that is not known because of a limit.
pub(super) const TOO_MANY_STEPS: &str = "its evaluation takes too many steps";
/// Variable with the reasons why local values are not known. No file can name it.
pub(super) const FAILED_LOCALS: &str = "failed locals";

/// The variables of a module, and the steps that its configuration has left.
pub(super) struct Context {
    variables: Map<String, Value>,
    steps_left: Rc<Cell<usize>>,
}

impl Context {
    pub(super) fn new() -> Self {
        Self { variables: Map::new(), steps_left: Rc::new(Cell::new(MAX_STEPS_IN_ALL)) }
    }

    /// Returns a context without variables that shares this one's steps.
    pub(super) fn without_variables(&self) -> Self {
        Self { variables: Map::new(), steps_left: Rc::clone(&self.steps_left) }
    }

    pub(super) fn declare_var(&mut self, name: &str, value: Value) {
        self.variables.insert(name.to_owned(), value);
    }

    /// Counts the steps for this many attributes, blocks or instances.
    pub(super) fn count_records(&self, records: usize) {
        self.steps_left.set(self.steps_left.get().saturating_sub(records.saturating_mul(STEPS_OF_A_RECORD)));
    }
}

/// Evaluates an expression, or says why its value is not known. The reason contains no value, since that can be a key.
pub(super) fn evaluate(expression: &Expression, context: &Context) -> Result<Value, String> {
    context.count_records(1);
    let allowed = context.steps_left.get().min(MAX_STEPS);
    let steps_left = Cell::new(allowed);
    let value = Evaluator { context, bound: Vec::new(), steps_left: &steps_left }.value(expression);
    context.steps_left.set(context.steps_left.get() - (allowed - steps_left.get()));
    match value? {
        value if fits(&value) => Ok(sorted(value)),
        _ => Err("it is a long text".to_owned()),
    }
}

fn fits(value: &Value) -> bool {
    match value {
        Value::String(text) => text.len() <= MAX_TEXT,
        Value::Array(list) => list.iter().all(fits),
        Value::Object(object) => object.values().all(fits),
        _ => true,
    }
}

/// Returns the steps that making or copying a value counts as.
fn size(value: &Value) -> usize {
    1 + match value {
        Value::String(text) => text.len() / 8,
        Value::Array(list) => list.iter().map(size).sum(),
        Value::Object(object) => object.iter().map(|(key, value)| key.len() / 8 + size(value)).sum(),
        _ => 0,
    }
}

fn no_value() -> String {
    "its value is known to Terraform and Packer only".to_owned()
}

fn unknown(name: &str) -> String {
    format!("`{name}` is not known here")
}

type Computed<T = Value> = Result<T, String>;

struct Evaluator<'a> {
    context: &'a Context,
    /// Variables of the loops around the expression, the innermost last.
    bound: Vec<(&'a str, &'a Value)>,
    steps_left: &'a Cell<usize>,
}

impl Evaluator<'_> {
    fn take_steps(&self, steps: usize) -> Computed<()> {
        self.steps_left.set(self.steps_left.get().saturating_sub(steps));
        if self.steps_left.get() > 0 { Ok(()) } else { Err(TOO_MANY_STEPS.to_owned()) }
    }

    fn counted(&self, value: Value) -> Computed {
        self.take_steps(size(&value)).map(|()| value)
    }

    fn value(&self, expression: &Expression) -> Computed {
        self.take_steps(1)?;
        match expression {
            Expression::Array(list) => list.iter().map(|entry| self.value(entry)).collect(),
            Expression::Object(object) => {
                let entries = object.iter().map(|(key, value)| match key {
                    ObjectKey::Expression(key) => Ok((self.key(key)?, self.value(value)?)),
                    name => Ok((name.to_string(), self.value(value)?)),
                });
                entries.collect::<Computed<_>>().map(Value::Object)
            }
            Expression::TemplateExpr(template) => self.template(template),
            Expression::Variable(name) => self.part(self.variable(name.as_str())?, &[]),
            // A variable is not copied for a part of it.
            Expression::Traversal(path) => match &path.expr {
                Expression::Variable(name) => self
                    .part(self.variable(name.as_str())?, &path.operators)
                    .map_err(|reason| self.failure_of_local(name, &path.operators).unwrap_or(reason)),
                other => self.part(&self.value(other)?, &path.operators),
            },
            Expression::FuncCall(call) => self.call(call),
            Expression::Parenthesis(inner) => self.value(inner),
            Expression::Conditional(choice) => self.value(if self.is_true(&choice.cond_expr)? {
                &choice.true_expr
            } else {
                &choice.false_expr
            }),
            Expression::Operation(operation) => self.operation(operation),
            Expression::ForExpr(each) => self.for_expression(each),
            literal => self.counted(Value::from(literal.clone())),
        }
    }

    fn key(&self, expression: &Expression) -> Computed<String> {
        text(&self.value(expression)?).ok_or_else(no_value)
    }

    fn is_true(&self, expression: &Expression) -> Computed<bool> {
        truth(&self.value(expression)?).and_then(|value| value.as_bool()).ok_or_else(no_value)
    }

    fn variable(&self, name: &str) -> Computed<&Value> {
        let bound = self.bound.iter().rev().find(|(one, _)| *one == name).map(|(_, value)| *value);
        bound.or_else(|| self.context.variables.get(name)).ok_or_else(|| unknown(name))
    }

    /// Returns why a local value is not known, if a variable and a path name such a value.
    fn failure_of_local(&self, variable: &str, path: &[TraversalOperator]) -> Option<String> {
        if variable != "local" {
            return None;
        }
        let [TraversalOperator::GetAttr(name), ..] = path else { return None };
        text(self.context.variables.get(FAILED_LOCALS)?.as_object()?.get(name.as_str())?)
    }

    /// Returns the part of a value that attributes, indexes and splats lead to.
    fn part(&self, mut value: &Value, path: &[TraversalOperator]) -> Computed {
        for (at, operator) in path.iter().enumerate() {
            self.take_steps(1)?;
            value = match operator {
                TraversalOperator::GetAttr(name) => {
                    value.as_object().ok_or_else(no_value)?.get(name.as_str()).ok_or_else(|| unknown(name))?
                }
                TraversalOperator::LegacyIndex(index) => entry(value, &Value::from(*index))?,
                TraversalOperator::Index(index) => entry(value, &self.value(index)?)?,
                TraversalOperator::AttrSplat | TraversalOperator::FullSplat => {
                    // `.*` applies only attributes to each entry, and `[*]` all that follows.
                    let rest = &path[at + 1..];
                    let is_of_list = |next: &TraversalOperator| {
                        *operator == TraversalOperator::AttrSplat
                            && !matches!(next, TraversalOperator::GetAttr(_))
                    };
                    let (of_each, of_list) =
                        rest.split_at(rest.iter().position(is_of_list).unwrap_or(rest.len()));
                    let entries = match value {
                        Value::Array(list) => list.as_slice(),
                        Value::Null => &[],
                        one => std::slice::from_ref(one),
                    };
                    let list: Value =
                        entries.iter().map(|entry| self.part(entry, of_each)).collect::<Computed>()?;
                    return if of_list.is_empty() { Ok(list) } else { self.part(&list, of_list) };
                }
            };
        }
        self.counted(value.clone())
    }

    fn call(&self, call: &FuncCall) -> Computed {
        let name = call.name.to_string();
        if name == "try" {
            let mut outcome = Err(no_value());
            for argument in &call.args {
                outcome = outcome.or_else(|_| self.value(argument));
            }
            return outcome;
        }
        let function =
            functions::named(&name).ok_or_else(|| format!("the function `{name}` is not known here"))?;
        let mut arguments =
            call.args.iter().map(|argument| self.value(argument)).collect::<Computed<Vec<_>>>()?;
        if call.expand_final {
            let Some(Value::Array(last)) = arguments.pop() else { return Err(no_value()) };
            arguments.extend(last);
        }
        if name == "env" {
            arguments.insert(0, self.part(self.variable(ENVIRONMENT).map_err(|_| no_value())?, &[])?);
        }
        let mut sizes = arguments.iter().map(size).collect::<Vec<_>>();
        sizes.sort_unstable();
        // These functions repeat one argument for each part of another.
        let is_quadratic = matches!(name.as_str(), "formatlist" | "join" | "replace" | "trim");
        self.take_steps(if is_quadratic {
            sizes.iter().rev().take(2).product()
        } else {
            sizes.iter().sum()
        })?;
        self.counted(function(&arguments).ok_or_else(|| format!("`{name}` has no result here"))?)
    }

    fn for_expression(&self, each: &ForExpr) -> Computed {
        let mut list = Vec::new();
        let mut object = Map::new();
        self.repeat(each.key_var.as_ref(), &each.value_var, &each.collection_expr, |inner| {
            if !each.cond_expr.as_ref().map_or(Ok(true), |condition| inner.is_true(condition))? {
                return Ok(());
            }
            let value = inner.value(&each.value_expr)?;
            let Some(key) = &each.key_expr else {
                list.push(value);
                return Ok(());
            };
            let key = inner.key(key)?;
            match object.get_mut(&key) {
                Some(Value::Array(group)) if each.grouping => group.push(value),
                Some(_) => return Err(no_value()),
                None => {
                    drop(object.insert(key, if each.grouping { Value::Array(vec![value]) } else { value }))
                }
            }
            Ok(())
        })?;
        Ok(if each.key_expr.is_some() { Value::Object(object) } else { Value::Array(list) })
    }

    /// Calls `visit` for each entry of a list or a map, with the entry's key and value as variables.
    fn repeat(
        &self,
        key_name: Option<&Identifier>,
        value_name: &Identifier,
        collection: &Expression,
        mut visit: impl FnMut(&Evaluator<'_>) -> Computed<()>,
    ) -> Computed<()> {
        let entries: Vec<(Value, Value)> = match sorted(self.value(collection)?) {
            Value::Array(list) => (0_u64..).map(Value::from).zip(list).collect(),
            Value::Object(object) => {
                object.into_iter().map(|(key, value)| (Value::from(key), value)).collect()
            }
            _ => return Err(no_value()),
        };
        for (key, value) in &entries {
            let mut bound = self.bound.clone();
            bound.extend(key_name.map(|name| (name.as_str(), key)));
            bound.push((value_name.as_str(), value));
            visit(&Evaluator { context: self.context, bound, steps_left: self.steps_left })?;
        }
        Ok(())
    }
}

/// Returns the entry of a list or a map. Both accept numbers and texts as index.
fn entry<'a>(collection: &'a Value, index: &Value) -> Computed<&'a Value> {
    let entry = match collection {
        Value::Array(list) => whole(index).and_then(|index| list.get(usize::try_from(index).ok()?)),
        Value::Object(object) => text(index).and_then(|key| object.get(&key)),
        _ => None,
    };
    entry.ok_or_else(no_value)
}
