//! Draws a run: a bar for each step with its jobs, and lines along the critical path.

use std::{fmt::Write, time::Duration};

use mesostack_messages::{
    counted, drawing,
    drawing::{WIDTH, escaped, shortened},
};

use super::{
    layout::{Bar, Layout, Row},
    recorded_run::{RecordedRun, StepEnd},
};

const LABELS: f64 = 250.0;
/// Space for the duration at the right of a bar.
const MARGIN: f64 = 70.0;
const TOP: f64 = 74.0;
const ROW: f64 = 18.0;

/// Styles in addition to those of every drawing.
const STYLE: &str = ".grid{stroke:#ddd;stroke-width:1}\
.odd{fill:#f6f6f4}.bar{fill:#9db8d6}.bar.c{fill:#e0843a}.bar.f{fill:#c43d3d}.bar.u{fill:#bbb}\
.job{fill:#33568a;opacity:.75}g .c~.job{fill:#8c430c}.tick{stroke:#2a7d3f;stroke-width:1.5}\
.path{stroke:#e0843a;stroke-width:1.5;fill:none}.crit{font-weight:600}\
@media (prefers-color-scheme:dark){.grid{stroke:#3a3d42}\
.odd{fill:#212429}.bar{fill:#4f6f95}.job{fill:#b9d0ee}g .c~.job{fill:#ffd9b8}}";

/// Makes the drawing.
pub fn svg(record: &RecordedRun) -> String {
    let picture = Layout::of(record);
    let height = TOP + ROW * picture.rows.len() as f64 + 14.0;
    let mut out = drawing::open_svg(&title(record), height, STYLE);
    let scale = Scale::of(record.duration);
    legend(&mut out, record, &picture);
    axis(&mut out, &scale, record.duration, height);
    for (at, row) in picture.rows.iter().enumerate() {
        draw_row(&mut out, record, &picture, row, at, &scale);
    }
    draw_path(&mut out, &picture, &scale);
    out.push_str("</svg>\n");
    out
}

/// Returns a title such as `apply of mesos in zone devcloud, 2026-11-25 04:10 UTC: done after 12.6 s`.
pub(super) fn title(record: &RecordedRun) -> String {
    let run = &record.run;
    let start =
        record.started_at.map(|start| start.strftime(", %Y-%m-%d %H:%M UTC").to_string()).unwrap_or_default();
    let ended = match record.ended {
        Some(ended) => format!("{:?} after", ended.outcome).to_lowercase(),
        None => "incomplete after".to_owned(),
    };
    format!(
        "{} of {} in zone {}{start}: {ended} {}",
        run.command,
        run.cluster,
        run.zone,
        readable(record.duration)
    )
}

/// Formats a duration for the user.
pub(super) fn readable(duration: Duration) -> String {
    let seconds = duration.as_secs_f64();
    match duration.as_secs() {
        0..60 => format!("{seconds:.1} s"),
        whole @ 60..3600 => format!("{} min {:02} s", whole / 60, whole % 60),
        whole => format!("{} h {:02} min", whole / 3600, whole % 3600 / 60),
    }
}

struct Scale {
    per_second: f64,
    tick: f64,
}

impl Scale {
    fn of(length: Duration) -> Self {
        let seconds = length.as_secs_f64().max(0.001);
        let steps =
            [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 20.0, 30.0, 60.0, 120.0, 300.0, 600.0];
        let tick = steps.into_iter().find(|tick| seconds / tick <= 12.0).unwrap_or(seconds / 10.0);
        Self { per_second: (WIDTH - LABELS - MARGIN) / seconds, tick }
    }

    fn x(&self, at: Duration) -> f64 {
        LABELS + at.as_secs_f64() * self.per_second
    }
}

/// A sample of a bar, with its meaning.
struct LegendEntry {
    class: &'static str,
    label: &'static str,
    /// The space for the label.
    width: f64,
    y: f64,
    height: f64,
}

const LEGEND: [LegendEntry; 4] = [
    LegendEntry { class: "bar c", label: "critical path", width: 112.0, y: 31.0, height: 10.0 },
    LegendEntry { class: "bar", label: "step", width: 56.0, y: 31.0, height: 10.0 },
    LegendEntry { class: "job", label: "job", width: 50.0, y: 38.0, height: 3.0 },
    LegendEntry { class: "bar f", label: "failed", width: 60.0, y: 31.0, height: 10.0 },
];

fn legend(out: &mut String, record: &RecordedRun, picture: &Layout) {
    let critical = crate::critical::path_duration(record, &picture.path);
    let calls = record.ended.map(|ended| format!(", {}", counted(ended.calls, "call"))).unwrap_or_default();
    let text = format!(
        "{}, {}{calls}; critical path {}, {}",
        counted(record.steps.len(), "step"),
        counted(record.jobs(), "job"),
        counted(picture.path.len(), "step"),
        readable(critical)
    );
    let _ = writeln!(out, "<text class=\"faint\" x=\"12\" y=\"40\">{}</text>", escaped(&text));
    let mut x = WIDTH - 352.0;
    for LegendEntry { class, label, width, y, height } in LEGEND {
        let _ = writeln!(
            out,
            "<rect class=\"{class}\" x=\"{x}\" y=\"{y}\" width=\"12\" height=\"{height}\" rx=\"2\"/><text class=\"faint\" x=\"{}\" y=\"40\">{label}</text>",
            x + 16.0
        );
        x += width + 16.0;
    }
}

fn axis(out: &mut String, scale: &Scale, length: Duration, height: f64) {
    let mut at = 0.0;
    while at <= length.as_secs_f64() + 1e-9 {
        let x = LABELS + at * scale.per_second;
        let label = if at >= 60.0 {
            format!("{:.0}:{:02.0}", (at / 60.0).floor(), at % 60.0)
        } else {
            format!("{}", (at * 100.0).round() / 100.0)
        };
        let _ = writeln!(
            out,
            "<line class=\"grid\" x1=\"{x:.1}\" y1=\"{}\" x2=\"{x:.1}\" y2=\"{}\"/><text class=\"faint\" x=\"{x:.1}\" y=\"{}\" text-anchor=\"middle\">{label} s</text>",
            TOP - 8.0,
            height - 8.0,
            TOP - 13.0,
        );
        at += scale.tick;
    }
}

fn draw_row(out: &mut String, record: &RecordedRun, picture: &Layout, row: &Row, at: usize, scale: &Scale) {
    let y = TOP + ROW * at as f64;
    if at % 2 == 1 {
        let _ = writeln!(out, "<rect class=\"odd\" x=\"0\" y=\"{y}\" width=\"{LABELS}\" height=\"{ROW}\"/>");
    }
    let class = if row.critical { " class=\"crit\"" } else { "" };
    let _ = writeln!(
        out,
        "<text{class} x=\"{}\" y=\"{}\" text-anchor=\"end\">{}</text>",
        LABELS - 10.0,
        y + 13.0,
        escaped(&shortened(&row.label, 35))
    );
    for bar in &row.bars {
        draw_bar(out, record, picture, bar, y, scale);
    }
    if let [bar] = &row.bars[..] {
        let took = readable(bar.to.saturating_sub(bar.from));
        let _ = writeln!(
            out,
            "<text class=\"faint\" x=\"{:.1}\" y=\"{}\">{took}</text>",
            scale.x(bar.to) + 6.0,
            y + 13.0
        );
    }
}

fn draw_bar(out: &mut String, record: &RecordedRun, picture: &Layout, bar: &Bar, y: f64, scale: &Scale) {
    let step = &record.steps[bar.step];
    let class = match &step.end {
        StepEnd::Failed(_) => "bar f",
        StepEnd::Unknown => "bar u",
        StepEnd::Done(_) if picture.path.iter().any(|link| link.step == bar.step) => "bar c",
        StepEnd::Done(_) => "bar",
    };
    let x = scale.x(bar.from);
    let wide = (scale.x(bar.to) - x).max(1.5);
    let _ = write!(
        out,
        "<g data-step=\"{}\"><title>{}</title><rect class=\"{class}\" x=\"{x:.1}\" y=\"{}\" width=\"{wide:.1}\" height=\"12\" rx=\"2\"/>",
        bar.step,
        escaped(&details(record, bar.step).join("\n")),
        y + 3.0,
    );
    for job in &step.jobs {
        let from = scale.x(job.from);
        let to = scale.x(job.to);
        let _ = write!(
            out,
            "<rect class=\"job\" x=\"{from:.1}\" y=\"{}\" width=\"{:.1}\" height=\"3\"/>",
            y + 12.0,
            (to - from).max(1.0)
        );
    }
    for (_, at) in &step.ready {
        let x = scale.x(*at);
        let _ = write!(
            out,
            "<line class=\"tick\" x1=\"{x:.1}\" x2=\"{x:.1}\" y1=\"{}\" y2=\"{}\"/>",
            y + 2.0,
            y + 16.0
        );
    }
    out.push_str("</g>\n");
}

/// Draws lines from each step of the critical path to the next one.
fn draw_path(out: &mut String, picture: &Layout, scale: &Scale) {
    let place = |step: usize| {
        let rows = picture.rows.iter().enumerate();
        let mut bars = rows.flat_map(|(at, row)| row.bars.iter().map(move |bar| (at, bar)));
        bars.find(|(_, bar)| bar.step == step).map(|(at, bar)| (TOP + ROW * at as f64 + 9.0, *bar))
    };
    for pair in picture.path.windows(2) {
        let Some((from_y, from)) = place(pair[0].step) else { continue };
        let Some((to_y, to)) = place(pair[1].step) else { continue };
        let x = scale.x(from.to);
        let next = scale.x(to.from);
        let _ = writeln!(out, "<path class=\"path\" d=\"M{x:.1} {from_y}V{to_y}H{next:.1}\"/>");
    }
}

/// Describes a step in several lines.
pub(super) fn details(record: &RecordedRun, at: usize) -> Vec<String> {
    let step = &record.steps[at];
    let start = step.started.unwrap_or_default();
    let end = record.end_of(step);
    let mut lines = vec![
        step.name.clone(),
        format!("{} to {}: {}", readable(start), readable(end), readable(end.saturating_sub(start))),
    ];
    lines.extend(step.node.as_ref().map(|node| format!("node {node}")));
    match &step.end {
        StepEnd::Done(Some(detail)) => lines.push(detail.clone()),
        StepEnd::Done(None) => {}
        StepEnd::Failed(error) => lines.push(format!("failed: {error}")),
        StepEnd::Unknown => lines.push("end unknown".to_owned()),
    }
    for job in &step.jobs {
        let error = job.error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
        lines.push(format!("job {} {}{error}", job.command, readable(job.to.saturating_sub(job.from))));
    }
    let mut waits: Vec<_> = step.waits.iter().map(|wait| (wait.to.saturating_sub(wait.from), wait)).collect();
    waits.sort_by_key(|(took, _)| std::cmp::Reverse(*took));
    for (took, wait) in waits.into_iter().take(8) {
        let node = wait.node.as_ref().map(|node| format!("{node}: ")).unwrap_or_default();
        lines.push(format!("waited {} for {node}{}", readable(took), wait.waits_for));
    }
    let ready = step.ready.iter().take(12);
    lines.extend(ready.map(|(node, at)| format!("{node} ready at {}", readable(*at))));
    lines
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::critical::tests::{any_record, record, step};

    #[test]
    fn names_are_escaped() {
        let record = record(vec![step("</text><script>alert(1)</script>\u{1b}", None, &[], 0, Some(5))]);
        let drawing = svg(&record);
        assert!(!drawing.contains("<script") && !drawing.contains('\u{1b}'), "{drawing}");
    }

    #[test]
    fn the_critical_path_is_highlighted() {
        let record = record(vec![
            step("a", None, &[], 0, Some(10)),
            step("b", None, &[0], 10, Some(30)),
            step("aside", None, &[], 0, Some(5)),
        ]);
        let drawing = svg(&record);
        assert_eq!(drawing.matches("class=\"bar c\" x").count(), 3, "two, and the legend");
        assert_eq!(drawing.matches("class=\"path\"").count(), 1);
        assert_eq!(drawing.matches("data-step").count(), 3);
    }

    proptest! {
        #[test]
        fn any_run_can_be_drawn(record in any_record()) {
            let drawing = svg(&record);
            prop_assert!(!drawing.contains("NaN") && !drawing.contains("inf"));
            let started = record.steps.iter().filter(|step| step.started.is_some()).count();
            prop_assert_eq!(drawing.matches("data-step").count(), started);
        }
    }
}
