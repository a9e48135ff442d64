//! Formats tables.

use console::{Alignment, measure_text_width, pad_str};

/// Formats a heading and rows in columns, with two spaces between them.
pub(crate) fn table<const N: usize>(heading: [&str; N], rows: &[[String; N]]) -> String {
    let mut widths = heading.map(measure_text_width);
    for row in rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(measure_text_width(cell));
        }
    }
    let line = |cells: [&str; N]| {
        let padded =
            cells.iter().zip(widths).map(|(cell, width)| pad_str(cell, width, Alignment::Left, None));
        padded.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    let mut lines = vec![line(heading)];
    lines.extend(rows.iter().map(|row| line(row.each_ref().map(String::as_str))));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_fit_their_widest_cell() {
        let rows =
            [["a".to_owned(), "größer".to_owned(), "x".to_owned()], ["longer".into(), "b".into(), "".into()]];
        assert_eq!(table(["N", "WHAT", "END"], &rows), "N       WHAT    END\na       größer  x\nlonger  b");
        assert_eq!(table(["ONLY"], &[]), "ONLY");
        let wide = [["u\u{308}".to_owned(), "x".to_owned()], ["日本".to_owned(), "x".to_owned()]];
        assert_eq!(table(["N", ""], &wide), "N\nu\u{308}     x\n日本  x");
    }
}
