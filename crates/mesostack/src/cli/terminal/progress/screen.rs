//! Draws the tree at the end of the terminal's text, below the lines that stay.
//!
//! The cursor stays at the start of the line below the tree, and no terminal mode is changed. So nothing has to be restored
//! after a panic or a kill, and other output starts on a new line.
//!
//! Enter moves the cursor down, so the next drawing cannot remove the first line. That is why the tree starts with an empty line.

use std::io::{self, Write};

use super::width::columns;

/// The part of the terminal with the tree.
#[derive(Debug)]
pub(super) struct Screen<W> {
    terminal: W,
    /// Width of each line of the current tree.
    drawn: Vec<usize>,
}

impl<W: Write> Screen<W> {
    pub(super) fn new(terminal: W) -> Self {
        Self { terminal, drawn: Vec::new() }
    }

    /// Replaces the tree with the lines that stay and a new tree.
    ///
    /// A single write avoids flicker and keeps other output from getting in between.
    pub(super) fn draw(&mut self, stay: &[String], tree: &[String], width: usize) -> io::Result<()> {
        if stay.is_empty() && tree.is_empty() && self.drawn.is_empty() {
            return Ok(());
        }
        // A narrower terminal has wrapped the lines of the tree.
        let rows: usize = self.drawn.iter().map(|columns| columns.div_ceil(width.max(1)).max(1)).sum();
        let mut text = String::from("\r");
        if rows > 0 {
            text.push_str(&format!("\u{1b}[{rows}A"));
        }
        text.push_str("\u{1b}[J");
        let gap = (!tree.is_empty()).then(String::new);
        for line in stay.iter().chain(&gap).chain(tree) {
            text.push_str(line);
            text.push_str("\r\n");
        }
        self.drawn = gap.iter().chain(tree).map(|line| columns(line)).collect();
        self.terminal.write_all(text.as_bytes())?;
        self.terminal.flush()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A simple terminal: it wraps lines at its width, and wraps them again when the width changes.
    #[derive(Clone, Debug)]
    struct Terminal {
        width: usize,
        /// Rows, and whether the next row continues the line.
        rows: Vec<(String, bool)>,
        row: usize,
    }

    impl Terminal {
        fn new(width: usize) -> Self {
            Self { width, rows: vec![(String::new(), false)], row: 0 }
        }

        fn text(&self) -> Vec<String> {
            let mut lines = vec![String::new()];
            for (row, goes_on) in &self.rows {
                lines.last_mut().unwrap().push_str(row);
                if !goes_on {
                    lines.push(String::new());
                }
            }
            while lines.last().is_some_and(String::is_empty) {
                lines.pop();
            }
            lines
        }

        fn resize(&mut self, width: usize) {
            // In this test, the cursor is always in the last row when the width changes.
            assert_eq!(self.row + 1, self.rows.len());
            let lines = self.text();
            *self = Self::new(width);
            for line in lines {
                self.take(&format!("{line}\r\n"));
            }
        }

        fn take(&mut self, text: &str) {
            let mut rest = text.chars();
            while let Some(character) = rest.next() {
                match character {
                    '\r' => {}
                    '\n' => self.down(false),
                    '\u{1b}' => {
                        assert_eq!(rest.next(), Some('['));
                        let code: String = rest.by_ref().take_while(char::is_ascii_digit).collect();
                        // `take_while` has consumed the letter.
                        if code.is_empty() {
                            self.rows.truncate(self.row + 1);
                            self.rows[self.row] = (String::new(), false);
                        } else {
                            let up: usize = code.parse().unwrap();
                            assert!(up <= self.row, "above the text");
                            self.row -= up;
                        }
                    }
                    character => {
                        if self.rows[self.row].0.chars().count() == self.width {
                            self.down(true);
                        }
                        self.rows[self.row].0.push(character);
                    }
                }
            }
        }

        fn down(&mut self, goes_on: bool) {
            self.rows[self.row].1 = goes_on;
            self.row += 1;
            if self.row == self.rows.len() {
                self.rows.push((String::new(), false));
            }
        }
    }

    fn lines(text: &'static str, most: usize, longest: usize) -> impl Strategy<Value = Vec<String>> {
        prop::collection::vec((1..=longest).prop_map(move |many| text.repeat(many)), 0..most)
    }

    proptest! {
        #[test]
        fn the_text_is_right_after_any_change_of_the_width(
            draws in prop::collection::vec((5usize..40, lines("s", 4, 90), lines("t", 6, 40)), 1..12),
        ) {
            let mut terminal = Terminal::new(20);
            let mut screen = Screen::new(Vec::new());
            let mut expected = Vec::new();
            let mut last = Vec::new();
            for (width, stay, tree) in draws {
                let tree: Vec<String> =
                    tree.into_iter().map(|line| line.chars().take(width - 1).collect()).collect();
                terminal.resize(width);
                screen.draw(&stay, &tree, width).unwrap();
                terminal.take(std::str::from_utf8(&screen.terminal).unwrap());
                screen.terminal.clear();
                expected.extend(stay);
                last = tree;
            }
            expected.extend((!last.is_empty()).then(String::new));
            expected.extend(last);
            prop_assert_eq!(terminal.text(), expected);
            prop_assert_eq!(terminal.rows[terminal.row].0.len(), 0, "other output starts on a new line");
        }
    }

    #[test]
    fn enter_leaves_no_line_of_an_old_tree() {
        let mut screen = Screen::new(Vec::new());
        screen.draw(&[], &["old".into()], 20).unwrap();
        screen.terminal.extend_from_slice(b"\r\n");
        screen.draw(&[], &["new".into()], 20).unwrap();
        let mut terminal = Terminal::new(20);
        terminal.take(std::str::from_utf8(&screen.terminal).unwrap());
        assert_eq!(terminal.text(), ["", "", "new"]);
    }

    #[test]
    fn no_terminal_mode_is_changed() {
        let mut screen = Screen::new(Vec::new());
        screen.draw(&["stays".into()], &["tree".into()], 20).unwrap();
        screen.draw(&[], &["tree".into(), "two".into()], 20).unwrap();
        screen.draw(&[], &[], 20).unwrap();
        let text = String::from_utf8(screen.terminal).unwrap();
        assert_eq!(
            text,
            "\r\u{1b}[Jstays\r\n\r\ntree\r\n\r\u{1b}[2A\u{1b}[J\r\ntree\r\ntwo\r\n\r\u{1b}[3A\u{1b}[J"
        );
    }
}
