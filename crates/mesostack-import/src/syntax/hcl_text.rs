//! Parses HCL, of today and of Terraform before 0.12.

use hcl::edit::{Span, parser, structure};

use super::{Attribute, Block, Body, Lines, Place, hcl_1_text::parse_hcl_1};
use crate::{error::Error, files::SourceFile};

/// Parses the text of a file.
///
/// # Errors
/// [`Error::Syntax`] with the line.
pub(crate) fn parse_hcl(file: &SourceFile) -> Result<Body, Error> {
    let lines = Lines::new(&file.name, &file.text);
    let error = match parser::parse_body(&file.text) {
        Ok(body) => return Ok(convert(body, &lines)),
        Err(error) => error,
    };
    parse_hcl_1(&file.text, &lines).map_err(|offset| {
        // The file is in the version that reads more of it.
        let (place, message) = match (lines.place(offset), error.location()) {
            (old, new) if old.line > new.line() => {
                (old, "no version of Terraform can read this line".to_owned())
            }
            // The error's own text has the line of the file, which can contain a key.
            (old, new) => {
                (Place { line: new.line(), ..old }, format!("{} (column {})", error.message(), new.column()))
            }
        };
        Error::Syntax { place, language: "HCL", message }
    })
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::expression::{Context, evaluate};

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
    fn files_before_version_0_12_mean_the_same_as_those_of_today() {
        let values = |text: &str| {
            let body = parse_hcl(&file(text)).unwrap_or_else(|error| panic!("{error}: {text}"));
            evaluate(&body.to_object(), &Context::new()).expect(text)
        };
        for (old, today) in [
            ("r { on = [\"a\"]\n on = [\"b\"] }", "r = { on = [\"b\"] }"),
            ("a =\n{ b = 1 }\nc\n{\n}", "a = { b = 1 }\nc = {}"),
            (
                "a { b { c = 1, d = true } e = -1.5 }, f = [{ g = 1 },]",
                "a = { b = { c = 1, d = true }, e = -1.5 }\nf = [{ g = 1 }]",
            ),
            ("m { \"a b\" = 0x1f c.d-e = 010 } // x\n/* y */ # z", "m = { \"a b\" = 31, \"c.d-e\" = 8 }"),
            ("a = \"${upper(\\\"b\\\")}%{\\u00e4\\\"${\n lower(\"C\") }\",", "a = \"B%%{ä\\\"c\""),
            ("a = [<<END\n${1 + 1}\n  END\n\"b\"]", "a = [\"2\\n\", \"b\"]"),
        ] {
            assert_eq!(values(old), values(today), "{old}");
        }
    }

    #[test]
    fn an_error_in_an_old_file_has_its_own_line() {
        let error = parse_hcl(&file("a = 1\na = 2\nb = ]\n")).err().unwrap().to_string();
        assert!(error.starts_with("a.tf:3: "), "{error}");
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
        fn no_text_causes_a_panic(text in "(\\PC|\n|[ab0{}\"$=\\\\ \n]|a=|<<|\\[|\\]|/\\*){0,80}") {
            let _ = parse_hcl(&file(&text));
        }
    }
}
