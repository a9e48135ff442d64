//! Width of texts on a terminal.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Removes control characters from a line of a machine. Line breaks become spaces.
pub(super) fn printable(line: &str) -> impl Iterator<Item = char> {
    line.chars()
        .map(|character| if matches!(character, '\n' | '\t') { ' ' } else { character })
        .filter(|character| !character.is_control())
}

/// Returns the number of columns of a text.
pub(super) fn columns(text: &str) -> usize {
    text.width()
}

/// Shortens a text to at most `most` columns.
pub(super) fn cut(text: &str, most: usize) -> String {
    let clean: String = printable(text).collect();
    if columns(&clean) <= most {
        return clean;
    }
    let mut left = most.saturating_sub(1);
    let mut short = String::new();
    for character in clean.chars() {
        let wide = character.width().unwrap_or(0);
        if wide > left {
            break;
        }
        left -= wide;
        short.push(character);
    }
    if most > 0 {
        short.push('…');
    }
    short
}

/// Formats a line with a name, a state and a time. If it is too long, the state is shortened first, then the name.
pub(super) fn fit_columns(name: &str, says: &str, time: &str, width: usize) -> String {
    let name = cut(name, width.saturating_sub(columns(time) + 2));
    let space = width.saturating_sub(columns(&name) + columns(time) + 4);
    let line = match cut(says, space) {
        says if says.is_empty() || space < 6 => format!("{name}  {time}"),
        says => format!("{name}  {says}  {time}"),
    };
    cut(&line, width)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_time_is_shortened_last() {
        assert_eq!(
            fit_columns("start agent-1", "waits for a job", "3.0 s", 40),
            "start agent-1  waits for a job  3.0 s"
        );
        assert_eq!(
            fit_columns("start agent-1", "waits for a job", "3.0 s", 30),
            "start agent-1  waits f…  3.0 s"
        );
        assert_eq!(fit_columns("start agent-1", "waits for a job", "3.0 s", 20), "start agent-1  3.0 s");
        assert_eq!(fit_columns("start agent-1", "waits for a job", "3.0 s", 12), "star…  3.0 s");
        assert_eq!(cut("日本語の名前", 5), "日本…");
    }

    proptest! {
        #[test]
        fn no_line_is_too_wide(name in ".*", says in ".*", width in 0usize..60) {
            prop_assert!(columns(&fit_columns(&name, &says, "12.0 s", width)) <= width);
        }
    }
}
