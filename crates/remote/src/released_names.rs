//! Previous names of public items, kept as deprecated aliases.

use crate::{Error, Output};

impl Output {
    /// Alias of [`Output::last_lines`].
    #[deprecated(note = "renamed to `last_lines`")]
    pub fn last_words(&self) -> String {
        self.last_lines()
    }
}

impl Error {
    /// Alias of [`Error::may_succeed_later`].
    #[deprecated(note = "renamed to `may_succeed_later`")]
    pub fn may_pass(&self) -> bool {
        self.may_succeed_later()
    }

    /// Alias of [`Error::is_key_refused`].
    #[deprecated(note = "renamed to `is_key_refused`")]
    pub fn refuses_the_key(&self) -> bool {
        self.is_key_refused()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ExitStatus;

    #[test]
    #[expect(deprecated, reason = "the old names have to work")]
    fn previous_names_still_work() {
        let output =
            Output { status: ExitStatus::Code(1), stdout: Vec::new(), stderr: b"disk full\n".to_vec() };
        assert_eq!(output.last_words(), "disk full");
        let refused = Error::Authentication { target: "a@b:22".to_owned(), identity: "SHA256:x".to_owned() };
        assert!(refused.refuses_the_key() && !refused.may_pass());
    }
}
