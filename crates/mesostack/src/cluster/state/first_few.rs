//! Short lists for messages.

use std::fmt;

/// Joins the first few texts, and says how many more there are.
pub(in crate::cluster) fn join_first_few<T: fmt::Display>(all: impl IntoIterator<Item = T>) -> String {
    const FEW: usize = 5;
    let all = all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>();
    let few = all.iter().take(FEW).cloned().collect::<Vec<_>>().join(", ");
    match all.len().saturating_sub(FEW) {
        0 => few,
        more => format!("{few} and {more} more"),
    }
}
