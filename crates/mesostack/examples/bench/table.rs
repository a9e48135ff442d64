//! A Markdown table with measured values, and something to compare each with.

use std::fmt::Display;

/// Prints the title and the head of a table. `compared` is the heading of the last column.
pub(crate) fn head(title: &str, compared: &str) {
    println!("\n{title}\n");
    println!("| what | measured | {compared} |");
    println!("| --- | --- | --- |");
}

/// Prints a row.
pub(crate) fn row(what: impl Display, measured: impl Display, compared: impl Display) {
    println!("| {what} | {measured} | {compared} |");
}
