//! Output as an SVG drawing: layers from top to bottom, links behind the boxes.

use std::fmt::Write;

use mesostack_messages::{
    drawing,
    drawing::{CHARACTER_WIDTH, WIDTH, escaped, shortened},
};

use super::{BoxColor, Graph, StepBox, details, title};
use crate::{plan::Plan, steps::Sign};

/// Maximum number of boxes in a row. A layer with more boxes has several rows.
const BOXES_PER_ROW: usize = 6;
const BOX_WIDTH: f64 = 150.0;
const BOX_HEIGHT: f64 = 34.0;
/// Gaps between the boxes of a row, the rows of a layer, and the layers.
const COLUMN_GAP: f64 = 14.0;
const ROW_GAP: f64 = 8.0;
const LAYER_GAP: f64 = 42.0;
const TOP: f64 = 64.0;
/// Maximum number of characters in a line of a box.
const LINE_LENGTH: usize = ((BOX_WIDTH - 12.0) / CHARACTER_WIDTH) as usize;

/// Styles in addition to the ones that all drawings share.
const STYLE: &str = ".box{stroke:#0004}.add{fill:#cfe8cf}.change{fill:#f6dfa8}.remove{fill:#f0bcbc}.node{fill:#cfdff2}\
.plain{fill:#e6e6e3}.link{stroke:#8a8a8a;stroke-width:1.1;fill:none;opacity:.75}.over{stroke-dasharray:4 3}.tip{fill:#8a8a8a}\
@media (prefers-color-scheme:dark){.box{stroke:#fff3}.add{fill:#2c4f2f}.change{fill:#5f4b17}.remove{fill:#6b2d2d}\
.node{fill:#2a415f}.plain{fill:#3a3d42}}";

const ARROW_TIP: &str = "<defs><marker id=\"tip\" viewBox=\"0 0 6 6\" refX=\"6\" refY=\"3\" markerWidth=\"6\" markerHeight=\"6\" \
                   orient=\"auto\"><path class=\"tip\" d=\"M0 0L6 3L0 6z\"/></marker></defs>\n";

pub(super) fn svg(plan: &Plan, graph: &Graph) -> String {
    let Layout { places, bottom } = layout(graph);
    let mut out = drawing::open_svg(&title(plan), bottom.max(TOP) + 20.0, STYLE);
    out.push_str(ARROW_TIP);
    if graph.boxes.is_empty() {
        out.push_str("<text class=\"faint\" x=\"12\" y=\"46\">nothing to do</text>\n</svg>\n");
        return out;
    }
    legend(&mut out);
    for link in &graph.links {
        let from_x = places[link.from].x + BOX_WIDTH / 2.0;
        let from_y = places[link.from].y + BOX_HEIGHT;
        let x = places[link.to].x + BOX_WIDTH / 2.0;
        let y = places[link.to].y;
        let bend = ((y - from_y) / 2.0).min(40.0);
        let class = if link.must_succeed { "link" } else { "link over" };
        let _ = writeln!(
            out,
            "<path class=\"{class}\" marker-end=\"url(#tip)\" d=\"M{from_x:.0} {from_y:.0}C{from_x:.0} {:.0} {x:.0} {:.0} {x:.0} {y:.0}\"/>",
            from_y + bend,
            y - bend
        );
    }
    for (step_box, place) in graph.boxes.iter().zip(&places) {
        draw(&mut out, plan, step_box, *place);
    }
    out.push_str("</svg>\n");
    out
}

#[derive(Clone, Copy, Default)]
struct Point {
    x: f64,
    y: f64,
}

struct Layout {
    /// The upper left corner of each box.
    places: Vec<Point>,
    /// The lower edge of the last box.
    bottom: f64,
}

/// Places the boxes. Within a layer, boxes are below the boxes that they depend on, as far as there is room.
fn layout(graph: &Graph) -> Layout {
    let mut places = vec![Point::default(); graph.boxes.len()];
    let mut top = TOP;
    let mut begin = 0;
    while begin < graph.boxes.len() {
        let layer = graph.boxes[begin].layer;
        let end = begin + graph.boxes[begin..].iter().take_while(|step_box| step_box.layer == layer).count();
        let middle = |at: usize| -> f64 {
            let before = graph
                .links
                .iter()
                .filter(|link| link.to == at)
                .map(|link| places[link.from].x)
                .collect::<Vec<_>>();
            if before.is_empty() { 0.0 } else { before.iter().sum::<f64>() / before.len() as f64 }
        };
        let mut order = (begin..end).map(|at| (middle(at), at)).collect::<Vec<_>>();
        order.sort_by(|(x, at), (other_x, other_at)| x.total_cmp(other_x).then(at.cmp(other_at)));
        for row in order.chunks(BOXES_PER_ROW) {
            let width = row.len() as f64 * (BOX_WIDTH + COLUMN_GAP) - COLUMN_GAP;
            for (column, (_, at)) in row.iter().enumerate() {
                places[*at] =
                    Point { x: (WIDTH - width) / 2.0 + column as f64 * (BOX_WIDTH + COLUMN_GAP), y: top };
            }
            top += BOX_HEIGHT + ROW_GAP;
        }
        top += LAYER_GAP - ROW_GAP;
        begin = end;
    }
    Layout { places, bottom: top - LAYER_GAP }
}

fn draw(out: &mut String, plan: &Plan, step_box: &StepBox, corner: Point) {
    let Point { x, y } = corner;
    let _ = write!(
        out,
        "<g class=\"step\"><title>{}</title><rect class=\"box {}\" x=\"{x:.0}\" y=\"{y:.0}\" width=\"{BOX_WIDTH}\" height=\"{BOX_HEIGHT}\" rx=\"5\"/>",
        escaped(&details(plan, step_box).join("\n")),
        class(step_box.color),
    );
    let lines = lines(&step_box.label);
    let first = y + BOX_HEIGHT / 2.0 + 4.0 - 6.5 * (lines.len() as f64 - 1.0);
    for (at, line) in lines.iter().enumerate() {
        let _ = write!(
            out,
            "<text x=\"{:.0}\" y=\"{:.0}\" text-anchor=\"middle\">{}</text>",
            x + BOX_WIDTH / 2.0,
            first + 13.0 * at as f64,
            escaped(line)
        );
    }
    out.push_str("</g>\n");
}

/// Splits a label into at most two lines, between words.
fn lines(label: &[String]) -> Vec<String> {
    let [text] = label else {
        return label.iter().take(2).map(|line| shortened(line, LINE_LENGTH)).collect();
    };
    if text.chars().count() <= LINE_LENGTH {
        return vec![text.clone()];
    }
    let mut first = String::new();
    let mut words = text.split(' ').peekable();
    while let Some(word) = words.peek() {
        let width = first.chars().count() + word.chars().count() + usize::from(!first.is_empty());
        if width > LINE_LENGTH {
            break;
        }
        if !first.is_empty() {
            first.push(' ');
        }
        first.push_str(word);
        words.next();
    }
    let rest = words.collect::<Vec<_>>().join(" ");
    if first.is_empty() {
        vec![shortened(&rest, LINE_LENGTH)]
    } else {
        vec![first, shortened(&rest, LINE_LENGTH)]
    }
}

fn class(color: BoxColor) -> &'static str {
    match color {
        BoxColor::Signed(Sign::Add) => "add",
        BoxColor::Signed(Sign::Change) => "change",
        BoxColor::Signed(Sign::Remove) => "remove",
        BoxColor::Signed(Sign::Unmanaged) | BoxColor::Plain => "plain",
        BoxColor::Node => "node",
    }
}

fn legend(out: &mut String) {
    let mut x = 12.0;
    for (color, text) in [
        (BoxColor::Signed(Sign::Add), "added"),
        (BoxColor::Signed(Sign::Change), "changed"),
        (BoxColor::Signed(Sign::Remove), "removed"),
        (BoxColor::Node, "on a node"),
        (BoxColor::Plain, "other"),
    ] {
        let class = class(color);
        let _ = writeln!(
            out,
            "<rect class=\"box {class}\" x=\"{x:.0}\" y=\"33\" width=\"12\" height=\"12\" rx=\"3\"/><text class=\"faint\" x=\"{:.0}\" y=\"43\">{text}</text>",
            x + 18.0
        );
        x += 40.0 + CHARACTER_WIDTH * text.len() as f64;
    }
    let _ = writeln!(
        out,
        "<path class=\"link over\" d=\"M{x:.0} 39h26\"/><text class=\"faint\" x=\"{:.0}\" y=\"43\">after it, even if it failed</text>",
        x + 32.0
    );
}
