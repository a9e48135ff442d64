//! The released ways to ask for a restore, and for a plan without advice on `--surge`. Commands use a [`Request`].

use super::{Desired, MoveOptions, Request, Restore};

impl Desired {
    /// Returns [`Self::restore`] as a mutable reference.
    pub fn restore_mut(&mut self) -> &mut Restore {
        match &mut self.moves.of_desired.request {
            Request::RestoreDisk { restore, .. }
            | Request::RestoreCluster(restore)
            | Request::SetUpRestoredCluster(restore) => restore,
            _ => &mut self.moves.released_restore,
        }
    }
}

impl MoveOptions {
    /// Records that the command has no option `--surge`.
    pub fn omit_surge_advice(&mut self) {
        self.omits_surge_advice = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_model::desired;

    #[test]
    fn a_restore_can_be_changed_beside_any_request() {
        for request in [Request::MatchFileAndRanges, Request::RestoreCluster(Restore::default())] {
            let mut desired = desired(1, 1).with_request(request.clone());
            desired.restore_mut().agent_id = Some("S1".to_owned());
            assert_eq!(desired.restore().agent_id.as_deref(), Some("S1"));
            assert_eq!(std::mem::discriminant(desired.request()), std::mem::discriminant(&request));
        }
    }

    #[test]
    fn a_restore_without_a_request_belongs_to_the_options() {
        let mut restoring = desired(1, 1);
        restoring.restore_mut().agent_id = Some("S1".to_owned());
        assert_eq!(desired(1, 1).with_moves(restoring.moves.clone()).restore(), restoring.restore());
        assert_eq!(*restoring.with_moves(MoveOptions::default()).restore(), Restore::default());
    }

    #[test]
    fn options_can_omit_the_advice_on_surge() {
        let mut options = MoveOptions::default();
        assert!(desired(1, 1).with_moves(options.clone()).has_surge_option());
        options.omit_surge_advice();
        assert!(!desired(1, 1).with_moves(options).has_surge_option());
    }
}
