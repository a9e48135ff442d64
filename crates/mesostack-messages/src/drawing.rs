//! Common parts of the SVG drawings of plans and runs: header, style, text.
//!
//! A drawing is one SVG file that loads nothing else.

/// Width of a drawing in pixels.
pub const WIDTH: f64 = 1000.0;
/// Largest width of a character in pixels.
pub const CHARACTER_WIDTH: f64 = 6.7;

/// Styles of every drawing.
const STYLE: &str = "text{font:11px ui-monospace,'DejaVu Sans Mono',Menlo,Consolas,monospace;fill:#333}\
.bg{fill:#fff}.title{font-size:14px;font-weight:600}.faint{fill:#777}\
@media (prefers-color-scheme:dark){text{fill:#ddd}.bg{fill:#1b1d20}.faint{fill:#999}}";

/// Starts a drawing with a title and additional styles. The caller adds the closing `</svg>`.
pub fn open_svg(title: &str, height: f64, style: &str) -> String {
    let title = escaped(title);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" width=\"{WIDTH}\" height=\"{height}\" \
         role=\"img\" aria-label=\"{title}\">\n<style>{STYLE}{style}</style>\n\
         <rect class=\"bg\" width=\"100%\" height=\"100%\"/>\n\
         <text class=\"title\" x=\"12\" y=\"22\">{title}</text>\n"
    )
}

/// Shortens a text to at most `most` characters.
pub fn shortened(text: &str, most: usize) -> String {
    if text.chars().count() <= most {
        return text.to_owned();
    }
    text.chars().take(most.saturating_sub(1)).chain(['…']).collect()
}

/// Escapes text for XML. Control characters, which XML does not allow, are removed.
pub fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\n' => out.push_str("&#10;"),
            character if character.is_control() => {}
            character => out.push(character),
        }
    }
    out
}
