//! The causes of CloudStack's refusals, and what users can do about them. docs/reference/refusals.md has those that users have to plan for.

use cloudstack::Error;

/// The next steps after rejected API keys. CloudStack gives the same answer for all these causes.
pub const KEYS_ADVICE: &str = "compare the keys with your user page in the cloud, and check the clock of this machine. If both are \
    right, ask the cloud's administrator whether API-key access is turned off for the user, the account or the domain \
    (`api.key.access`), whether the user or the account is disabled or locked, whether the keys have expired, and whether \
    `api.allowed.source.cidr.list` admits this machine";

/// Returns the cause of a refusal with the next step. Returns `None` for other errors, and where the cloud's text is all that is
/// known.
pub fn refusal_advice(error: &Error) -> Option<String> {
    if let Some(cloudstack::ExceededLimit { resource, owner, limit, used, .. }) = error.exceeded_limit() {
        return Some(format!(
            "the {owner}'s limit {resource} is too low ({limit} allowed, {used} in use): ask an administrator to raise the limit, \
             or remove what the {owner} no longer needs"
        ));
    }
    let advice = match (error.command(), error.code()?) {
        (_, 532) => {
            "the limit public_ip of the account, the project or a domain is too low: ask an administrator to raise the limit"
        }
        _ if error.is_limit() => {
            "a limit of the account or of its domain is too low: ask an administrator to raise the limit"
        }
        _ if error.is_command_denied() => {
            "the cloud forbids the call: `mesostack doctor` checks the account's role. From CloudStack 4.23 on, API keys can also \
             have rules of their own, such as only to list: use keys that may send this command"
        }
        _ if error.is_unauthorized() => KEYS_ADVICE,
        _ if error.is_without_host() => {
            "the zone has no host or no storage with enough room: lower the number of agents, choose a smaller offering, remove \
             other machines, or ask the cloud's administrator for room. Only hosts count that have the tags, the GPU, the \
             architecture and the boot type of the offering and the template. The cloud gives the same answer if the \
             network's router has failed"
        }
        _ if error.is_forbidden() => {
            "the cloud forbids the call: `mesostack doctor` checks the account's role. An administrator may also have disabled \
             the account or the zone, or suspended the project"
        }
        ("associateIpAddress", 533) => {
            "the zone has no free public address: release an address, or ask the cloud's administrator for more"
        }
        (_, 533 | 534) => {
            "the zone has no host or no storage with enough room, or the network's router does not answer: choose a smaller \
             offering, or ask the cloud's administrator"
        }
        ("createNetwork", 530) => {
            "CloudStack hides this cause from users. In a VPC, the usual cause is the limit of tiers (`vpc.max.networks`, 3 by \
             default): delete a tier, choose another VPC, or ask the cloud's administrator to raise the limit"
        }
        (_, 530) if matches!(error, Error::Api(_)) => {
            "CloudStack hides this cause from users: the cloud's administrator finds it in the management server's log"
        }
        _ => return None,
    };
    Some(advice.to_owned())
}

#[cfg(test)]
mod tests {
    use cloudstack::ApiError;

    use super::*;

    #[test]
    fn keys_that_lack_a_command_are_not_called_wrong() {
        let text =
            "The given command 'createAffinityGroup' either does not exist, is not available for user.";
        for code in [401, 432] {
            let error = Error::Api(ApiError {
                command: "createAffinityGroup".to_owned(),
                code,
                cs_code: None,
                text: text.to_owned(),
                http_status: code,
                ids: Vec::new(),
            });
            assert!(refusal_advice(&error).unwrap().contains("only to list"));
            assert!(!error.to_string().contains("wrong key"), "{error}");
        }
    }
}
