//! Arithmetic, comparisons and logic. Texts count as the numbers and truth values that they say.

use hcl::{
    Expression, Number, Value,
    expr::{BinaryOp, BinaryOperator, Operation, UnaryOperator},
};

use super::{Computed, Evaluator, no_value};
use crate::functions::number;

impl Evaluator<'_> {
    pub(super) fn operation(&self, operation: &Operation) -> Computed {
        let BinaryOp { lhs_expr: left, operator, rhs_expr: right } = match operation {
            Operation::Binary(binary) => binary,
            Operation::Unary(unary) if unary.operator == UnaryOperator::Not => {
                return Ok(Value::Bool(!self.is_true(&unary.expr)?));
            }
            Operation::Unary(unary) => return Ok(Value::Number(-self.number(&unary.expr)?)),
        };
        let numbers = || Computed::Ok((self.number(left)?, self.number(right)?));
        let order = || numbers().and_then(|(left, right)| left.partial_cmp(&right).ok_or_else(no_value));
        let calculate = |of_whole: fn(i64, i64) -> Option<i64>, of_any: fn(f64, f64) -> f64| -> Computed {
            let (left, right) = numbers()?;
            let whole = || of_whole(left.as_i64()?, right.as_i64()?).map(Number::from);
            let any = || Number::from_f64(of_any(left.as_f64()?, right.as_f64()?));
            let result = whole().or_else(any).map(Value::Number);
            result.ok_or_else(|| "it divides by zero, or has too large a number".to_owned())
        };
        Ok(Value::Bool(match operator {
            BinaryOperator::Eq => self.value(left)? == self.value(right)?,
            BinaryOperator::NotEq => self.value(left)? != self.value(right)?,
            BinaryOperator::And => self.is_true(left)? && self.is_true(right)?,
            BinaryOperator::Or => self.is_true(left)? || self.is_true(right)?,
            BinaryOperator::Less => order()?.is_lt(),
            BinaryOperator::LessEq => order()?.is_le(),
            BinaryOperator::Greater => order()?.is_gt(),
            BinaryOperator::GreaterEq => order()?.is_ge(),
            BinaryOperator::Plus => return calculate(i64::checked_add, |a, b| a + b),
            BinaryOperator::Minus => return calculate(i64::checked_sub, |a, b| a - b),
            BinaryOperator::Mul => return calculate(i64::checked_mul, |a, b| a * b),
            BinaryOperator::Div => return calculate(|_, _| None, |a, b| a / b),
            BinaryOperator::Mod => return calculate(i64::checked_rem, |a, b| a % b),
        }))
    }

    fn number(&self, expression: &Expression) -> Computed<Number> {
        number(&self.value(expression)?).and_then(|value| value.as_number().copied()).ok_or_else(no_value)
    }
}
