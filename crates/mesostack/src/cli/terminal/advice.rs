//! Texts of problems with their next steps.

use std::{collections::BTreeSet, fmt::Write};

use mesostack_node::Problem;

use crate::cli::arguments::Command;

/// Lists problems, each on a line. Those with the same next step are listed together, and the step follows them.
pub(crate) fn advice_text(problems: &[Problem]) -> String {
    let advice =
        problems.iter().map(|problem| (problem.to_string(), problem.next_step())).collect::<Vec<_>>();
    let mut text = String::new();
    let mut shown = BTreeSet::new();
    for (_, next_step) in &advice {
        if shown.insert(next_step) {
            let same = advice.iter().filter(|(_, other)| other == next_step);
            for (problem, _) in same {
                text.push_str(&format!("! {problem}\n"));
            }
            let _ = writeln!(text, "  next: {next_step}");
        }
    }
    text
}

/// Returns the advice that replaces "the same command", for commands whose repetition would not continue an unfinished run.
pub(crate) fn other_continuation(command: &Command) -> Option<&'static str> {
    match command {
        // A repetition would replace the node again, even if the node has its new machine.
        Command::Replace(_) => Some("`mesostack apply` finishes a replacement that has begun"),
        Command::Apply(apply) if apply.plan.is_some() => Some(
            "the first step makes a saved plan outdated: save a new plan, or continue with `mesostack apply`",
        ),
        _ => None,
    }
}
