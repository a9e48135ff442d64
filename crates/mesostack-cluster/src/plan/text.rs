//! The text of a plan for people.

use std::fmt;

use mesostack_messages::counted;

use super::{Drift, DriftEntry, Plan};

/// Most further rules of one kind that a plan shows one by one. JSON has all.
const MANY_RULES: usize = 4;

impl Plan {
    /// Writes the drift, with one line for many consecutive rules of one kind that have the same note.
    fn write_drift(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for alike in self.drift.chunk_by(DriftEntry::is_rule_like) {
            match alike {
                [first, others @ ..] if others.len() > MANY_RULES => {
                    let Drift { sign, what, note, .. } = first.shown();
                    writeln!(f, "  {} {what}, and {} others: {note}", sign.as_char(), others.len())?;
                }
                _ => alike.iter().try_for_each(|entry| writeln!(f, "  {}", entry.shown()))?,
            }
        }
        Ok(())
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (sign, line) in self.lines() {
            writeln!(f, "  {} {line}", sign.as_char())?;
        }
        f.write_str(&self.effects())?;
        self.write_drift(f)?;
        for remark in &self.remarks {
            writeln!(f, "  {remark}")?;
        }
        if let Some(resources) = &self.resources {
            writeln!(f, "  {resources}")?;
        }
        for choice in &self.open_choices {
            writeln!(f, "{choice}")?;
        }
        for obstacle in self.obstacles() {
            writeln!(f, "  ✗ {}", obstacle.message)?;
        }
        let left = self.unresolved_drift().count();
        match (self.obstacles.len(), self.is_empty()) {
            (0, true) if self.leaves_differences() => {
                write!(f, "cluster {}: differs from the file", self.cluster)?
            }
            (0, true) => write!(f, "cluster {}: no changes", self.cluster)?,
            (0, false) => write!(f, "cluster {}: {}", self.cluster, self.totals())?,
            (many, _) => {
                return write!(f, "cluster {}: nothing can be changed ({many} in the way)", self.cluster);
            }
        }
        if left > 0 {
            write!(f, ", {left} not corrected by apply")?;
        }
        if !self.open_choices.is_empty() {
            write!(f, ", {}", counted(self.open_choices.len(), "open choice"))?;
        }
        Ok(())
    }
}
