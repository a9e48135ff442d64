//! The Rust items that releases of mesostack have offered, under their released paths.
//!
//! This library has no code of its own, and does not know the command line. The items are defined in the crates `mesostack-*`,
//! which are internal. The program uses those crates directly.

mod released_names;

pub use self::released_names::*;
