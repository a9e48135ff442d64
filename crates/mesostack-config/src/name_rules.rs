//! Rules for host names and login names.

/// The longest host name: a label of the domain name system.
pub(super) const MAX_HOST_NAME_LENGTH: usize = 63;

/// Checks a label of a host name by the rules of CloudStack's `deployVirtualMachine`: lower-case letters, digits and hyphens;
/// a letter first; no hyphen at the end.
pub(super) fn check_host_label(name: &str) -> Result<(), String> {
    let bad = name.chars().find(|c| !(c.is_ascii_lowercase() || c.is_ascii_digit() || *c == '-'));
    match (bad, name.chars().next()) {
        (_, None) => Err("a host name cannot be empty".to_owned()),
        (Some(bad), _) => {
            Err(format!("a host name has only lower-case letters, digits and hyphens, not `{bad}`"))
        }
        (None, Some(first)) if !first.is_ascii_lowercase() => {
            Err(format!("a host name starts with a letter, not with `{first}`"))
        }
        (None, Some(_)) if name.ends_with('-') => Err("a host name cannot end with a hyphen".to_owned()),
        (None, Some(_)) if name.len() > MAX_HOST_NAME_LENGTH => Err(format!(
            "a host name has at most {MAX_HOST_NAME_LENGTH} characters, and this one has {}",
            name.len()
        )),
        _ => Ok(()),
    }
}

/// Checks a login name by the rules of Debian's `adduser`.
pub(super) fn check_login(name: &str) -> Result<(), String> {
    let mut characters = name.chars();
    let first = characters.next().is_some_and(|c| c.is_ascii_lowercase() || c == '_');
    let rest = characters.all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_' || c == '-');
    if first && rest && name.len() <= 32 {
        Ok(())
    } else {
        Err("a login name has up to 32 lower-case letters, digits, `-` and `_`, and starts with a letter or `_`"
            .to_owned())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_that_cloudstack_rejects_are_rejected() {
        for name in ["", "Mesos", "1mesos", "-mesos", "mesos-", "me_sos", "me.sos", "mésos", &"m".repeat(64)]
        {
            assert!(check_host_label(name).is_err(), "{name}");
        }
        for name in ["m", "mesos", "m-1", &"m".repeat(63)] {
            assert_eq!(check_host_label(name), Ok(()), "{name}");
        }
    }

    proptest! {
        #[test]
        fn rfc_1123_labels_that_start_with_a_letter_are_accepted(name in "[a-z]([a-z0-9-]{0,61}[a-z0-9])?") {
            prop_assert_eq!(check_host_label(&name), Ok(()));
        }

        #[test]
        fn accepted_names_are_labels(name in "\\PC{0,70}") {
            if check_host_label(&name).is_ok() {
                prop_assert!((1..=63).contains(&name.len()));
                prop_assert!(name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-'));
                prop_assert!(!name.starts_with('-') && !name.ends_with('-'));
            }
        }
    }
}
