//! The parsing of JSON with comments and trailing commas.

use jsonc_parser::{CollectOptions, ParseOptions, ast::Value, common::Ranged, parse_to_ast};

use super::{
    Mistake,
    tree::{Content, Field, Node, Style, check_depth},
};

const SYNTAX: ParseOptions = ParseOptions {
    allow_comments: true,
    allow_trailing_commas: true,
    allow_loose_object_property_names: false,
    allow_missing_commas: false,
    allow_single_quoted_strings: false,
    allow_hexadecimal_numbers: false,
    allow_unary_plus_numbers: false,
    allow_bare_decimal_point_numbers: false,
    allow_non_finite_numbers: false,
    allow_extended_string_escapes: false,
};

pub(super) fn parse(text: &str) -> Result<Vec<Node>, Mistake> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &SYNTAX).map_err(|error| {
        let help = "JSON needs double quotes, a comma between two values, and // before a comment";
        Mistake::new(
            error.range().start..error.range().end,
            format!("this is not JSON: {}", error.kind()),
            help,
        )
    })?;
    parsed.value.into_iter().map(|value| node(value, text, 0)).collect()
}

fn node(value: Value<'_>, text: &str, depth: usize) -> Result<Node, Mistake> {
    let span = value.start()..value.end();
    check_depth(depth, &span)?;
    let content = match value {
        Value::StringLit(literal) => Content::Scalar(literal.value.into_owned(), Style::Quoted),
        Value::NumberLit(_) | Value::BooleanLit(_) | Value::NullKeyword(_) => {
            Content::Scalar(text[span.clone()].to_owned(), Style::JsonLiteral)
        }
        Value::Array(list) => {
            let entries = list.elements.into_iter().map(|entry| node(entry, text, depth + 1));
            Content::List(entries.collect::<Result<_, _>>()?)
        }
        Value::Object(object) => {
            let fields = object.properties.into_iter().map(|one| {
                let name_span = one.name.start()..one.name.end();
                Ok(Field {
                    name: one.name.into_string(),
                    name_span,
                    value: node(one.value, text, depth + 1)?,
                })
            });
            Content::Object(fields.collect::<Result<_, Mistake>>()?)
        }
    };
    Ok(Node::new(span, content))
}
