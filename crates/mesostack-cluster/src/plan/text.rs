//! The text of a plan for people.

use std::fmt;

use super::{Drift, Plan, Subjects};

/// Most further rules of one kind that a plan shows one by one. JSON has all.
const MANY_RULES: usize = 4;

impl Plan {
    /// Returns the text for people. `subjects` are those that the planner has returned with this plan.
    pub fn text(&self, subjects: &Subjects) -> String {
        PlanText { plan: self, subjects }.to_string()
    }
}

struct PlanText<'a> {
    plan: &'a Plan,
    subjects: &'a Subjects,
}

impl PlanText<'_> {
    /// Writes the drift, with one line for many consecutive rules of one kind that have the same note.
    fn write_drift(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries = self.plan.drift.iter().enumerate().collect::<Vec<_>>();
        let groups = entries.chunk_by(|(index, drift), (next_index, next)| {
            self.subjects.are_rules_of_one_kind(*index, *next_index)
                && drift.sign == next.sign
                && drift.note == next.note
        });
        for alike in groups {
            match alike {
                [(_, Drift { sign, what, note, .. }), others @ ..] if others.len() > MANY_RULES => {
                    writeln!(f, "  {} {what}, and {} others: {note}", sign.as_char(), others.len())?;
                }
                _ => alike.iter().try_for_each(|(_, drift)| writeln!(f, "  {drift}"))?,
            }
        }
        Ok(())
    }
}

impl fmt::Display for PlanText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plan = self.plan;
        for (sign, line) in plan.lines() {
            writeln!(f, "  {} {line}", sign.as_char())?;
        }
        f.write_str(&plan.effects())?;
        self.write_drift(f)?;
        for remark in &plan.remarks {
            writeln!(f, "  {remark}")?;
        }
        if let Some(resources) = &plan.resources {
            writeln!(f, "  {resources}")?;
        }
        for obstacle in &plan.obstacles {
            writeln!(f, "  ✗ {}", obstacle.message)?;
        }
        let left = plan.unresolved_drift().count();
        match (plan.obstacles.len(), plan.is_empty()) {
            (0, true) if left > 0 => write!(f, "cluster {}: differs from the file", plan.cluster)?,
            (0, true) => write!(f, "cluster {}: no changes", plan.cluster)?,
            (0, false) => write!(f, "cluster {}: {}", plan.cluster, plan.totals())?,
            (many, _) => {
                return write!(f, "cluster {}: nothing can be changed ({many} in the way)", plan.cluster);
            }
        }
        if left > 0 { write!(f, ", {left} not corrected by apply") } else { Ok(()) }
    }
}
