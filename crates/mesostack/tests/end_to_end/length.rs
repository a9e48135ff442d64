//! The difference between `make test` and `make test-long`.

/// The extent of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Length {
    Short,
    /// A run that also repeats on machines what the tests of simulated clusters cover.
    Long,
}

impl Length {
    pub(crate) fn from_environment() -> Self {
        match std::env::var_os("MESOSTACK_TEST_LONG") {
            Some(_) => Self::Long,
            None => Self::Short,
        }
    }
}
