//! Parses HCL 1, the language of Terraform before 0.12. It ignores line ends, and has expressions only within texts.

use hcl::{Expression, Number, expr::TemplateExpr};

use super::{Attribute, Block, Body, Lines};

/// The deepest nesting of blocks and lists.
const MAX_DEPTH: usize = 32;

/// Parses a text. Returns the offset of the first mistake if it is not valid.
pub(super) fn parse_hcl_1(text: &str, lines: &Lines) -> Result<Body, usize> {
    let mut parser = Parser { text, rest: text, lines };
    parser.body(0).ok_or_else(|| parser.offset())
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
    lines: &'a Lines,
}

impl<'a> Parser<'a> {
    fn offset(&self) -> usize {
        self.text.len() - self.rest.len()
    }

    /// Skips spaces and comments.
    fn skip(&mut self) {
        loop {
            self.rest = self.rest.trim_start();
            let is_line_comment = self.rest.starts_with('#') || self.rest.starts_with("//");
            self.rest = match self.rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
                Some((_, after)) => after,
                None if is_line_comment => self.rest.split_once('\n').map_or("", |(_, after)| after),
                None => return,
            };
        }
    }

    /// Takes a token if it is next.
    fn take(&mut self, token: &str) -> bool {
        self.skip();
        self.rest.strip_prefix(token).map(|after| self.rest = after).is_some()
    }

    /// Takes a name or a number.
    fn word(&mut self) -> &'a str {
        let end = self.rest.find(|c: char| !c.is_alphanumeric() && !"_-+.".contains(c));
        let (word, after) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = after;
        word
    }

    /// Reads up to the closing brace, or to the end of the file at depth 0.
    fn body(&mut self, depth: usize) -> Option<Body> {
        let mut body = (depth < MAX_DEPTH).then(Body::default)?;
        loop {
            self.skip();
            if depth == 0 && self.rest.is_empty() || depth > 0 && self.take("}") {
                return Some(body);
            }
            let place = self.lines.place(self.offset());
            let name = self.key()?;
            // `name = { … }` is a block too.
            let is_assigned = self.take("=");
            let mut labels = Vec::new();
            loop {
                if self.take("{") {
                    body.blocks.push(Block { kind: name, labels, body: self.body(depth + 1)?, place });
                } else if is_assigned {
                    // Of several attributes with one name, the last one counts.
                    body.attributes.retain(|attribute| attribute.name != name);
                    body.attributes.push(Attribute { name, expression: self.value(depth)?, place });
                } else {
                    labels.push(self.key()?);
                    continue;
                }
                break;
            }
            self.take(",");
        }
    }

    fn key(&mut self) -> Option<String> {
        if self.take("\"") {
            return self.quoted();
        }
        self.rest.starts_with(|c: char| c.is_alphabetic() || c == '_').then(|| self.word().to_owned())
    }

    fn value(&mut self, depth: usize) -> Option<Expression> {
        if self.take("\"") {
            return self.quoted().map(template);
        }
        if self.take("<<") {
            return self.heredoc().map(template);
        }
        if self.take("{") {
            return Some(self.body(depth + 1)?.to_object());
        }
        if depth < MAX_DEPTH && self.take("[") {
            let mut list = Vec::new();
            while !self.take("]") {
                list.push(self.value(depth + 1)?);
                self.take(",");
            }
            return Some(Expression::Array(list));
        }
        let word = self.word();
        let whole = match (word.strip_prefix("0x"), word.strip_prefix('0')) {
            (Some(digits), _) => i64::from_str_radix(digits, 16),
            (_, Some(digits)) => i64::from_str_radix(digits, 8),
            _ => word.parse(),
        };
        let number = whole.ok().map(Number::from).or_else(|| Number::from_f64(word.parse().ok()?));
        number.map(Expression::Number).or_else(|| word.parse().ok().map(Expression::Bool))
    }

    /// Reads the rest of a text in quotes. An interpolation can have line ends, and quotes with or without a backslash.
    fn quoted(&mut self) -> Option<String> {
        let mut text = String::new();
        let mut depth = 0_usize;
        let mut letters = self.rest.chars();
        loop {
            match letters.next()? {
                '"' if depth == 0 => break,
                '\n' if depth == 0 => return None,
                '\\' => match letters.next()? {
                    '"' => text.push('"'),
                    other if depth > 0 => text.extend(['\\', other]),
                    'u' => {
                        let digits = letters.by_ref().take(4).collect::<String>();
                        text.push(char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?);
                    }
                    'n' => text.push('\n'),
                    't' => text.push('\t'),
                    other => text.push(other),
                },
                letter => {
                    depth += usize::from(letter == '{' && (depth > 0 || text.ends_with('$')));
                    depth = depth.saturating_sub(usize::from(letter == '}'));
                    text.push(letter);
                }
            }
        }
        self.rest = letters.as_str();
        Some(text)
    }

    /// Reads the lines up to the delimiter that follows `<<`.
    fn heredoc(&mut self) -> Option<String> {
        let (delimiter, after) = self.rest.split_once('\n')?;
        let delimiter = delimiter.trim().trim_start_matches('-');
        let mut length = 0;
        for line in after.split_inclusive('\n') {
            if line.trim() == delimiter {
                self.rest = &after[length + line.len()..];
                return Some(after[..length].to_owned());
            }
            length += line.len();
        }
        None
    }
}

/// Makes a template of a text with interpolations. `%{` had no meaning yet.
fn template(text: String) -> Expression {
    if text.contains("${") {
        Expression::from(TemplateExpr::from(text.replace("%{", "%%{")))
    } else {
        Expression::String(text)
    }
}
