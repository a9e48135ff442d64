//! Texts with `${…}`, `%{ if … }` and `%{ for … }`. Their expressions become literals here; the library then joins the parts.

use hcl::{
    Expression, Value,
    eval::Evaluate,
    expr::TemplateExpr,
    template::{Directive, Element, ForDirective, Interpolation, Template},
};

use super::{Computed, Evaluator, no_value};
use crate::functions::text;

impl Evaluator<'_> {
    pub(super) fn template(&self, expression: &TemplateExpr) -> Computed {
        let length = match expression {
            TemplateExpr::QuotedString(text) => text.len(),
            TemplateExpr::Heredoc(heredoc) => heredoc.template.len(),
        };
        self.take_steps(length)?;
        let template = Template::from_expr(expression).map_err(|_| no_value())?;
        match template.elements() {
            [Element::Interpolation(only)] => self.value(&only.expr),
            _ => joined(&self.with_literals(&template, length)?).map(Value::from),
        }
    }

    /// `length` is that of the whole text, which each repetition of a loop copies at most.
    fn with_literals(&self, template: &Template, length: usize) -> Computed<Template> {
        let mut template = template.clone();
        for element in template.elements_mut() {
            match element {
                Element::Literal(_) => {}
                Element::Interpolation(part) => {
                    part.expr = Expression::String(text(&self.value(&part.expr)?).ok_or_else(no_value)?);
                }
                Element::Directive(directive) => match &mut **directive {
                    Directive::If(choice) => {
                        let is_true = self.is_true(&choice.cond_expr)?;
                        choice.cond_expr = Expression::Bool(is_true);
                        let chosen = if is_true {
                            Some(&mut choice.true_template)
                        } else {
                            choice.false_template.as_mut()
                        };
                        if let Some(chosen) = chosen {
                            *chosen = self.with_literals(chosen, length)?;
                        }
                    }
                    Directive::For(each) => *each = self.unrolled(each, length)?,
                },
            }
        }
        Ok(template)
    }

    /// Returns a loop with one repetition, which has the text of all repetitions of `each`.
    fn unrolled(&self, each: &ForDirective, length: usize) -> Computed<ForDirective> {
        let once = |template: Template| ForDirective {
            collection_expr: Expression::Array(vec![Expression::Null]),
            template,
            ..each.clone()
        };
        let mut all = String::new();
        self.repeat(each.key_var.as_ref(), &each.value_var, &each.collection_expr, |inner| {
            inner.take_steps(length)?;
            all +=
                &joined(&Template::new().add_directive(once(inner.with_literals(&each.template, length)?)))?;
            Ok(())
        })?;
        Ok(once(Template::new().add_interpolation(Interpolation::new(all))))
    }
}

fn joined(template: &Template) -> Computed<String> {
    template.evaluate(&hcl::eval::Context::new()).map_err(|_| no_value())
}
