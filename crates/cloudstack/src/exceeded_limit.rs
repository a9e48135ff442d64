//! The limit that a refusal names. CloudStack reports its numbers only in the error's text.

use crate::error::Error;

/// A resource limit that has stopped a call.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExceededLimit {
    /// Name of the resource type, such as `user_vm` or `primary_storage`.
    pub resource: String,
    /// Kind of the limit's owner: `account`, `project` or `domain`.
    pub owner: &'static str,
    /// The limit; storage in GiB, memory in MiB.
    pub limit: u64,
    /// The amount in use, with the reservations of other calls; storage in GiB, rounded up. A refused deployment can leave
    /// a reservation behind, which no list shows.
    pub used: u64,
}

impl Error {
    /// Returns the limit that the server's text names. A job can report a limit with the code of an internal error.
    #[must_use]
    pub fn exceeded_limit(&self) -> Option<ExceededLimit> {
        let (subject, numbers) = self.text()?.rsplit_once(" is exceeded: ")?;
        let (_, subject) = subject.split_once(" of Type ")?;
        let resource = subject.split('\'').nth(1)?.split(' ').next()?;
        let mut numbers = numbers.split(", ").map(|part| part.rsplit(' ').next()?.parse::<u64>().ok());
        let (limit, used) = (numbers.next()??, numbers.next()??);
        // A destruction in progress reserves a negative amount, which does not count here.
        let reserved = numbers
            .next()
            .flatten()
            .filter(|_| self.text().is_some_and(|text| text.contains(" Reservation = ")));
        let used = used.saturating_add(reserved.unwrap_or_default());
        let unit = if resource.ends_with("_storage") { 1 << 30 } else { 1 };
        let owner = [(" for Account Name = ", "account"), (" for Project Name = ", "project")]
            .into_iter()
            .find_map(|(words, owner)| subject.contains(words).then_some(owner));
        Some(ExceededLimit {
            resource: resource.to_owned(),
            owner: owner.unwrap_or("domain"),
            limit: limit / unit,
            used: used.div_ceil(unit),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_refusal_gives_owner_limit_and_use() {
        let of_project = "Maximum amount of resources of Type = 'user_vm', tag = 'null' for Project Name = it's, lab in Domain \
            Id = 2 is exceeded: Account Resource Limit = 3, Current Account Resource Amount = 2, Current Account Resource \
            Reservation = 1, Requested Resource Amount = 1.";
        let of_restore = "Failed to restore VM 7 due to Maximum domain resource limits of Type 'primary_storage (tag: ssd)' for \
            Domain Id = 9 is exceeded: Domain Resource Limit = (2.00 GB) 2147483648, Current Domain Resource Amount = (1.50 GB) \
            1610612736, Current Resource Reservation = (0 bytes) 0, Requested Resource Amount = (1.00 GB) 1073741824.";
        for (text, expected) in [
            (of_project, Some(("user_vm", "project", 3, 3))),
            (of_restore, Some(("primary_storage", "domain", 2, 2))),
            ("Internal error", None),
        ] {
            let error =
                Error::Job { command: String::new(), code: 530, text: text.to_owned(), job: "j".into() };
            let found = error.exceeded_limit();
            assert_eq!(
                found.as_ref().map(|it| (it.resource.as_str(), it.owner, it.limit, it.used)),
                expected
            );
            assert_eq!(error.is_limit(), expected.is_some());
        }
    }
}
