//! Functions that make texts.

use hcl::Value;

use super::{text, whole};

/// Formats like Go's `Sprintf`, with `%s`, `%d`, `%v`, `%q`, `%%` and widths such as `%02d`.
pub(super) fn format(pattern: &str, values: &[Value]) -> Option<String> {
    let mut result = String::new();
    let mut values = values.iter();
    let mut rest = pattern;
    while let Some((before, after)) = rest.split_once('%') {
        result.push_str(before);
        let end = after.find(|c: char| !c.is_ascii_digit())?;
        let width = after[..end].parse().unwrap_or(0_usize).min(64);
        let zeros = after.starts_with('0');
        let verb = after[end..].chars().next()?;
        rest = &after[end + verb.len_utf8()..];
        let value = match verb {
            '%' => "%".to_owned(),
            's' | 'v' => text(values.next()?)?,
            'd' => whole(values.next()?)?.to_string(),
            'q' => format!("\"{}\"", text(values.next()?)?),
            _ => return None,
        };
        let missing = width.saturating_sub(value.chars().count());
        result.push_str(&if zeros { "0" } else { " " }.repeat(missing));
        result.push_str(&value);
    }
    result.push_str(rest);
    Some(result)
}

/// Formats once for each entry of the lists. Other values stay the same.
pub(super) fn formatlist(values: &[Value]) -> Option<Value> {
    let (pattern, arguments) = values.split_first()?;
    let pattern = text(pattern)?;
    let lengths = arguments.iter().filter_map(Value::as_array).map(Vec::len).collect::<Vec<_>>();
    let length = lengths.first().copied().unwrap_or(1);
    if lengths.iter().any(|one| *one != length) {
        return None;
    }
    let line = |index: usize| {
        let values = arguments.iter().map(|value| value.as_array().map_or(value, |list| &list[index]));
        format(&pattern, &values.cloned().collect::<Vec<_>>()).map(Value::from)
    };
    (0..length).map(line).collect::<Option<Vec<_>>>().map(Value::Array)
}

/// Returns a part of a text. An offset below zero counts from the end; the length -1 stands for the rest.
pub(super) fn substr(values: &[Value]) -> Option<Value> {
    let [value, offset, length] = values else { return None };
    let characters = text(value)?.chars().collect::<Vec<_>>();
    let offset = whole(offset)?;
    let length = whole(length)?;
    let all = i64::try_from(characters.len()).ok()?;
    let start =
        usize::try_from(if offset < 0 { all.checked_add(offset)?.max(0) } else { offset.min(all) }).ok()?;
    let length = if length < 0 { characters.len() } else { usize::try_from(length).ok()? };
    Some(Value::from(characters.into_iter().skip(start).take(length).collect::<String>()))
}

/// Makes the first letter of each word a capital.
pub(super) fn title(text: &str) -> String {
    let mut before = ' ';
    let letters = text.chars().flat_map(|letter| {
        let starts = !(before.is_alphanumeric() || before == '_' || before == '\'');
        before = letter;
        if starts { letter.to_uppercase().collect::<Vec<_>>() } else { vec![letter] }
    });
    letters.collect()
}
