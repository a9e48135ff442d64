//! Output in Graphviz's language.

use std::fmt::Write;

use super::{BoxColor, Graph, details, title};
use crate::{plan::Plan, steps::Sign};

pub(super) fn dot(plan: &Plan, graph: &Graph) -> String {
    let title = quoted(&title(plan));
    let mut out = format!(
        "digraph plan {{\n  graph [label={title}, labelloc=t, rankdir=TB, fontname=\"Helvetica\", tooltip={title}];\n  \
         node [shape=box, style=\"rounded,filled\", fontname=\"Helvetica\", fontsize=10, color=\"#00000040\"];\n  \
         edge [color=\"#777777\", arrowsize=0.6];\n"
    );
    for (at, step_box) in graph.boxes.iter().enumerate() {
        let _ = writeln!(
            out,
            "  s{at} [label={}, fillcolor=\"{}\", tooltip={}];",
            quoted(&step_box.label.join("\n")),
            fill_color(step_box.color),
            quoted(&details(plan, step_box).join("\n")),
        );
    }
    for link in &graph.links {
        // Dashed: the step only has to finish, successfully or not.
        let style = if link.must_succeed { "" } else { " [style=dashed]" };
        let _ = writeln!(out, "  s{} -> s{}{style};", link.from, link.to);
    }
    out.push_str("}\n");
    out
}

fn fill_color(color: BoxColor) -> &'static str {
    match color {
        BoxColor::Signed(Sign::Add) => "#cfe8cf",
        BoxColor::Signed(Sign::Change) => "#f6dfa8",
        BoxColor::Signed(Sign::Remove) => "#f0bcbc",
        BoxColor::Signed(Sign::Unmanaged) | BoxColor::Plain => "#e6e6e3",
        BoxColor::Node => "#cfdff2",
    }
}

/// Quotes a text for Graphviz.
fn quoted(text: &str) -> String {
    let mut out = String::from("\"");
    for character in text.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            character if character.is_control() => {}
            character => out.push(character),
        }
    }
    out.push('"');
    out
}
