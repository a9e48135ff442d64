//! Short lists for messages.

use std::fmt;

use mesostack_messages::first_few;

/// Joins the first few texts, and says how many more there are.
pub(crate) fn join_first_few<T: fmt::Display>(all: impl IntoIterator<Item = T>) -> String {
    const FEW: usize = 5;
    first_few(&all.into_iter().map(|item| item.to_string()).collect::<Vec<_>>(), FEW)
}
