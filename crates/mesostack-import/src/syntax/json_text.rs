//! Parses JSON as people write it: with comments and trailing commas.

use hcl::{Expression, Number, expr::TemplateExpr};
use jsonc_parser::{ast::Value, common::Ranged, parse_to_ast};

use super::{Attribute, Block, Body, Lines, Place};
use crate::{error::Error, files::SourceFile};

/// The meaning of texts in a JSON file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JsonText {
    /// Just text.
    Plain,
    /// Templates with `${…}`, as in Terraform's files.
    Template,
}

/// Parses the text of a file. Objects, and lists of objects, become blocks.
///
/// # Errors
/// [`Error::Syntax`] with the line.
pub(crate) fn parse_json(file: &SourceFile, texts: JsonText) -> Result<Body, Error> {
    let wrong = |line, message: String| Error::Syntax {
        place: Place { file: file.name.as_str().into(), line },
        language: "JSON",
        message,
    };
    let parsed = parse_to_ast(&file.text, &Default::default(), &Default::default());
    let parsed = parsed.map_err(|error| wrong(error.line_display(), error.kind().to_string()))?;
    let reader = JsonReader { lines: Lines::new(&file.name, &file.text), texts };
    match parsed.value {
        Some(Value::Object(object)) => Ok(reader.body(object)),
        _ => Err(wrong(1, "expected an object, `{ … }`".to_owned())),
    }
}

struct JsonReader {
    lines: Lines,
    texts: JsonText,
}

impl JsonReader {
    fn body(&self, object: jsonc_parser::ast::Object<'_>) -> Body {
        let mut body = Body::default();
        for property in object.properties {
            let place = self.lines.place(property.start());
            let name = property.name.into_string();
            // Terraform ignores it: it stands for a comment.
            if name == "//" {
                continue;
            }
            match property.value {
                Value::Object(object) => body.blocks.push(self.block(name, object, place)),
                Value::Array(list) if is_blocks(&list.elements) => {
                    for element in list.elements {
                        let place = self.lines.place(element.range().start);
                        if let Value::Object(object) = element {
                            body.blocks.push(self.block(name.clone(), object, place));
                        }
                    }
                }
                value => {
                    let expression = self.expression(value);
                    body.attributes.push(Attribute { name, expression, place });
                }
            }
        }
        body
    }

    fn block(&self, kind: String, object: jsonc_parser::ast::Object<'_>, place: Place) -> Block {
        Block { kind, labels: Vec::new(), body: self.body(object), place }
    }

    fn expression(&self, value: Value<'_>) -> Expression {
        match value {
            Value::StringLit(text) => match self.texts {
                JsonText::Template if text.value.contains(['$', '%']) => {
                    Expression::from(TemplateExpr::from(text.value.into_owned()))
                }
                _ => Expression::String(text.value.into_owned()),
            },
            Value::NumberLit(number) => {
                let whole = number.value.parse::<i64>().ok().map(Number::from);
                let number = whole.or_else(|| Number::from_f64(number.value.parse().ok()?));
                number.map_or(Expression::Null, Expression::Number)
            }
            Value::BooleanLit(value) => Expression::Bool(value.value),
            Value::NullKeyword(_) => Expression::Null,
            Value::Array(list) => {
                Expression::Array(list.elements.into_iter().map(|value| self.expression(value)).collect())
            }
            Value::Object(object) => self.body(object).to_object(),
        }
    }
}

fn is_blocks(elements: &[Value<'_>]) -> bool {
    !elements.is_empty() && elements.iter().all(|element| matches!(element, Value::Object(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Body, Error> {
        let file = SourceFile { name: "a.json".into(), folder: "".into(), text: text.into() };
        parse_json(&file, JsonText::Plain)
    }

    #[test]
    fn comments_and_trailing_commas_are_accepted() {
        let body = parse(
            "{\n // who\n \"//\": 1, \"builders\": [\n  { \"type\": \"cloudstack\", },\n ],\n \"n\": 3,\n}\n",
        )
        .ok()
        .unwrap();
        assert_eq!((body.blocks[0].kind.as_str(), body.blocks[0].place.line), ("builders", 4));
        assert_eq!((body.attributes[0].name.as_str(), body.attributes[0].place.line), ("n", 6));
    }

    #[test]
    fn an_error_has_the_line_and_not_its_text() {
        for text in [
            "{\n \"secret_key\": \"QWERTY\" : 1\n}",
            "{\n \"secret_key\": QWERTY\n}",
            "{\n \"a\": \"QWERTY\n",
        ] {
            let error = parse(text).err().unwrap().to_string();
            assert!(error.starts_with("a.json:2: this is not valid JSON: "), "{error}");
            assert!(!error.contains("QWERTY"), "{error}");
        }
        assert!(parse("").is_err() && parse("[1]").is_err());
    }
}
