//! The lines of the live tree: phases with their running steps. If they do not fit, steps of the same kind share a line.

use std::{collections::BTreeMap, time::Duration};

use mesostack_messages::counted;
use mesostack_timeline::RoughDuration;

use super::{
    readable,
    run_state::{Phase, RunState, Running},
    title::title,
    width::{cut, fit_columns},
};

impl RunState {
    /// Draws the tree at the time `now`, with at most `height` lines of at most `width` columns.
    pub(super) fn tree_lines(&mut self, now: Duration, width: usize, height: usize) -> Vec<String> {
        if self.phases.is_empty() || height == 0 {
            return Vec::new();
        }
        let mut lines: Vec<String> = self.header(now).into_iter().map(|line| cut(&line, width)).collect();
        let first = lines.len();
        for phase in &self.phases {
            lines.push(phase.line(now, width));
            lines.extend(tree_branches(self.running_in(phase).map(|one| one.line(now)).collect(), width));
        }
        if lines.len() > height {
            lines.truncate(first);
            for phase in &self.phases {
                lines.push(phase.line(now, width));
                lines.extend(tree_branches(lines_by_kind(self.running_in(phase), now), width));
            }
        }
        if lines.len() > height {
            let hidden = lines.len() + 1 - height;
            lines.truncate(height - 1);
            lines.push(cut(&format!("   … and {hidden} more"), width));
        }
        lines
    }

    /// Returns a line about the whole run: finished steps, elapsed and remaining time.
    fn header(&mut self, now: Duration) -> Option<String> {
        let (done, all) = self.counts()?;
        let elapsed = readable(self.elapsed(now));
        let left = match self.time_left(now) {
            _ if self.stopping => ", stopping; press Ctrl-C again to stop at once".to_owned(),
            Some(_) if self.is_overdue(now) => ", slower than estimated".to_owned(),
            Some(left) => format!(", about {} left", RoughDuration(left)),
            None => String::new(),
        };
        let command = if self.command.is_empty() { String::new() } else { format!("{}: ", self.command) };
        Some(format!("{command}{done} of {}, {elapsed}{left}", counted(all, "step")))
    }

    /// Returns a line about the run and its longest running step, for logs.
    pub(super) fn one_line(&mut self, now: Duration) -> Option<String> {
        let longest = self.running.iter().min_by_key(|one| one.since)?;
        let (name, says, time) = longest.line(now);
        let says = if says.is_empty() { String::new() } else { format!(", {says}") };
        let more = match self.running.len() {
            1 => String::new(),
            many => format!("; {} more running", many - 1),
        };
        let text = format!("{name} has been running for {time}{says}{more}");
        Some(self.header(now).map_or_else(|| text.clone(), |head| format!("{head}: {text}")))
    }

    fn running_in<'a>(&'a self, phase: &'a Phase) -> impl Iterator<Item = &'a Running> {
        self.running.iter().filter(|running| running.phase == phase.name)
    }
}

impl Phase {
    fn line(&self, now: Duration, width: usize) -> String {
        let mut counts =
            if self.steps > 0 { format!("{} of {}", self.done, self.steps) } else { String::new() };
        if self.failed > 0 {
            counts.push_str(&format!(", {} failed", self.failed));
        }
        fit_columns(&self.name, &counts, &readable(now.saturating_sub(self.since)), width)
    }
}

/// Name, state and duration of a step.
type Line = (String, String, String);

impl Running {
    fn line(&self, now: Duration) -> Line {
        let elapsed = readable(now.saturating_sub(self.since));
        (title(&self.work), self.status().unwrap_or_default(), elapsed)
    }
}

fn tree_branches(lines: Vec<Line>, width: usize) -> Vec<String> {
    let last = lines.len().saturating_sub(1);
    let branch = |(at, (name, says, time)): (usize, Line)| {
        let branch = if at == last { "└─" } else { "├─" };
        fit_columns(&format!("{branch} {name}"), &says, &time, width)
    };
    lines.into_iter().enumerate().map(branch).collect()
}

/// Makes a line for each kind: the number of running steps, and the state of the longest running one.
fn lines_by_kind<'a>(running: impl Iterator<Item = &'a Running>, now: Duration) -> Vec<Line> {
    let mut kinds: BTreeMap<&str, Vec<&Running>> = BTreeMap::new();
    for one in running {
        kinds.entry(&one.kind).or_default().push(one);
    }
    let groups = kinds.into_iter().flat_map(|(kind, mut all)| {
        all.sort_by_key(|one| one.since);
        match all.as_slice() {
            // Without a graph, the kinds are unknown.
            [first, _, ..] if !kind.is_empty() => {
                let (name, says, time) = first.line(now);
                vec![(format!("{} × {}", all.len(), kind.replace('_', " ")), format!("{name} {says}"), time)]
            }
            _ => all.iter().map(|one| one.line(now)).collect(),
        }
    });
    groups.collect()
}

#[cfg(test)]
mod tests {
    use mesostack_messages::events::{Event, Work};

    use super::*;
    use crate::cli::terminal::progress::{
        run_state::tests::{SECOND, ended, run_of, started},
        width::columns,
    };

    #[test]
    fn the_tree_shows_running_steps_and_the_remaining_time() {
        let mut run = run_of(3);
        run.on_event(started("start agent-1"), SECOND);
        run.on_event(started("start agent-2"), SECOND);
        let work = Work::new("start agent-2");
        let waits_for = "the router".into();
        run.on_event(Event::Waiting { work, node: None, waits_for }, SECOND * 2);
        run.on_event(started("start agent-3"), SECOND);
        run.on_event(ended("start agent-3", SECOND * 2), SECOND * 3);
        assert_eq!(
            run.tree_lines(SECOND * 4, 80, 20),
            [
                "1 of 3 steps, 4.0 s, about 25 s left",
                "infrastructure  1 of 3  4.0 s",
                "├─ start agent-1  3.0 s",
                "└─ start agent-2  waits for the router  3.0 s",
            ]
        );
        assert_eq!(
            run.one_line(SECOND * 4).unwrap(),
            "1 of 3 steps, 4.0 s, about 25 s left: start agent-1 has been running for 3.0 s; 1 more running"
        );
        run.stopping = true;
        assert!(run.tree_lines(SECOND * 4, 80, 20)[0].contains("stopping"));
    }

    #[test]
    fn many_running_steps_share_a_line() {
        let mut run = run_of(500);
        for at in 1..=300 {
            run.on_event(started(&format!("start agent-{at}")), SECOND + Duration::from_millis(at));
        }
        assert_eq!(
            run.tree_lines(SECOND * 4, 80, 12),
            [
                "0 of 500 steps, 4.0 s, about 30 s left",
                "infrastructure  0 of 500  4.0 s",
                "└─ 300 × start  start agent-1   3.0 s",
            ]
        );
    }

    #[test]
    fn the_tree_fits_any_terminal() {
        let mut run = run_of(90);
        for at in 1..=20 {
            run.on_event(started(&format!("start agent-{at}")), SECOND);
            run.on_event(started(&format!("unforeseen-{at}")), SECOND);
        }
        for width in 0..60 {
            for height in 0..30 {
                let picture = run.tree_lines(SECOND * 2, width, height);
                assert!(picture.len() <= height, "{width} {height}");
                assert!(picture.iter().all(|line| columns(line) <= width), "{width} {height}");
            }
        }
    }
}
