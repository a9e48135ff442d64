//! The parts of a change that all commands share.

mod consent;

pub(super) use self::consent::Consent;
