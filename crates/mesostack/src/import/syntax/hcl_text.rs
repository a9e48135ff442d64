//! Parses HCL, of today and of Terraform 0.6.

use hcl::edit::{Span, parser, structure};

use super::{Attribute, Block, Body, Lines, Place};
use crate::import::{error::Error, files::SourceFile};

/// Parses the text of a file.
///
/// # Errors
/// [`Error::Syntax`] with the line.
pub(in crate::import) fn parse_hcl(file: &SourceFile) -> Result<Body, Error> {
    let repaired;
    let (text, body) = match parser::parse_body(&file.text) {
        Ok(body) => (&file.text, body),
        Err(error) => {
            repaired = unescape_interpolations(&file.text);
            let body = parser::parse_body(&repaired).map_err(|_| Error::Syntax {
                place: Place { file: file.name.as_str().into(), line: error.location().line() },
                language: "HCL",
                // The error's own text has the line of the file, which can contain a key.
                message: format!("{} (column {})", error.message(), error.location().column()),
            })?;
            (&repaired, body)
        }
    };
    Ok(convert(body, &Lines::new(&file.name, text)))
}

fn convert(body: structure::Body, lines: &Lines) -> Body {
    let mut converted = Body::default();
    for part in body {
        let place = lines.place(part.span().map_or(0, |span| span.start));
        match part {
            structure::Structure::Attribute(attribute) => converted.attributes.push(Attribute {
                name: attribute.key.as_str().to_owned(),
                expression: attribute.value.into(),
                place,
            }),
            structure::Structure::Block(block) => converted.blocks.push(Block {
                kind: block.ident.as_str().to_owned(),
                labels: block.labels.iter().map(|label| label.as_str().to_owned()).collect(),
                body: convert(block.body, lines),
                place,
            }),
        }
    }
    converted
}

/// Replaces `\"` by `"` within `${…}`. Terraform 0.6 wanted the quotes of an expression escaped; today they must not be.
fn unescape_interpolations(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    let (mut depth, mut rest) = (0_usize, text);
    while let Some(next) = rest.chars().next() {
        let (kept, length) = if rest.starts_with("${") {
            depth += 1;
            ("${", 2)
        } else if depth > 0 && rest.starts_with("\\\"") {
            ("\"", 2)
        } else {
            match next {
                '{' if depth > 0 => depth += 1,
                '}' => depth = depth.saturating_sub(1),
                // No interpolation goes on in the next line, so a brace in a text does no harm there.
                '\n' => depth = 0,
                _ => {}
            }
            (&rest[..next.len_utf8()], next.len_utf8())
        };
        result.push_str(kept);
        rest = &rest[length..];
    }
    result
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn file(text: &str) -> SourceFile {
        SourceFile { name: "a.tf".into(), folder: "".into(), text: text.into() }
    }

    #[test]
    fn quotes_that_old_versions_wanted_escaped_are_read() {
        let text = "# old\nresource \"x\" \"y\" {\n  a = \"${format(\\\"10.0.0.%d\\\", var.n)}\"\n  b = \"\\\"c\\\"\"\n}\nd = 1\n";
        let body = parse_hcl(&file(text)).ok().unwrap();
        let block = &body.blocks[0];
        assert_eq!((block.label(1), block.place.line), ("y", 2));
        let lines = block.body.attributes.iter().map(|attribute| attribute.place.line).collect::<Vec<_>>();
        assert_eq!(lines, [3, 4]);
        assert_eq!(block.body.attributes[1].expression, hcl::Expression::from("\"c\""));
        assert_eq!(body.attributes[0].place.to_string(), "a.tf:6");
    }

    #[test]
    fn an_error_has_the_line_and_not_its_text() {
        let text = "a = 1\nsecret_key = \"QWERTY\" 5\n";
        let error = parse_hcl(&file(text)).err().unwrap().to_string();
        assert!(error.starts_with("a.tf:2: this is not valid HCL: "), "{error}");
        assert!(!error.contains("QWERTY"), "{error}");
    }

    proptest! {
        #[test]
        fn no_text_causes_a_panic(text in "(\\PC|\n|[ab{}\"$=\\\\ \n]){0,80}") {
            let _ = parse_hcl(&file(&text));
        }
    }
}
