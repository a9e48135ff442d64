//! Limits of the account or of the project, and of its domains. `listAccounts`, `listProjects` and `listDomains` return limits and
//! current use in one call; `listResourceLimits` returns the limits alone.

use cloudstack::{Client, Error, Id, resource::*};
use futures::try_join;

use super::list_all;
use crate::state::{Allowance, LimitedResource, Observed, Quota};

/// The name of the top domain, which has no limits.
const ROOT_DOMAIN: &str = "ROOT";
/// The most domains above an account that are read.
const MAX_DOMAINS: usize = 16;

impl Observed {
    /// Reads the limits, unless they were read with the cluster.
    pub async fn read_limits(&mut self, client: &Client) -> Result<(), Error> {
        if self.allowance == Allowance::default() {
            self.allowance = read_allowance(client).await?.0;
        }
        Ok(())
    }
}

/// Reads the limits and, if needed, whether `zone` has a free public address.
///
/// # Errors
/// A call fails for another reason than missing permission.
pub(super) async fn allowance(
    client: &Client,
    zone: Option<&Id>,
    needs_address: bool,
) -> Result<Allowance, Error> {
    let free_address = async {
        let Some(zone) = zone.filter(|_| needs_address) else { return Ok(Ok(None)) };
        let free = ListPublicIpAddresses::new().allocated_only(false).state("Free").zone_id(zone);
        if_permitted(client.has_any(&free).await.map(Some))
    };
    let ((mut allowance, _), free_address) = try_join!(read_allowance(client), free_address)?;
    match free_address {
        Ok(free) => allowance.free_address = free,
        Err(why) => {
            let what = "whether the zone has a free public address is not known";
            allowance.remarks.push(format!("{what}: {why}"));
        }
    }
    Ok(allowance)
}

/// Reads the limits in one call, and in one more for each domain except ROOT. Also returns the account or the project, and then
/// its domains.
///
/// Limits that the caller may not see become remarks: CloudStack itself refuses what exceeds them.
///
/// # Errors
/// A call fails for another reason than missing permission.
pub async fn read_allowance(client: &Client) -> Result<(Allowance, Vec<LimitOwner>), Error> {
    let mut allowance = Allowance { is_project: client.project().is_some(), ..Allowance::default() };
    let listed = match client.project() {
        Some(project) => list_all(client, ListLimitsOfProject::new(project)).await,
        None => list_all(client, ListLimitsOfAccount::new()).await,
    };
    let mut owners = match if_permitted(listed)? {
        Ok(owners) if owners.len() == 1 => owners,
        unknown => {
            // Administrators can be shown several accounts, without a sign which one is their own.
            let why =
                unknown.map_or_else(|why| why, |several| format!("{} accounts are shown", several.len()));
            allowance.remarks.push(format!("the account's limits are not known: {why}"));
            return Ok((allowance, Vec::new()));
        }
    };
    let Account { name, domain, domain_id, .. } = owners[0].account.clone();
    let mut domain = domain;
    let mut id = domain_id;
    while domain != ROOT_DOMAIN && !id.is_empty() && owners.len() <= MAX_DOMAINS {
        let listed = if_permitted(list_all(client, ListLimitsOfDomain::new(&id)).await)?;
        let Some(found) = listed.unwrap_or_default().pop() else {
            let remark = format!(
                "the limits of the domain {domain} are not known: this account may not list the domain"
            );
            allowance.remarks.push(remark);
            break;
        };
        domain = found.parent_domain.clone();
        id = found.parent_domain_id.clone();
        owners.push(found);
    }
    allowance.account = name;
    allowance.quotas = parse_limits(&owners[0].account);
    for quota in owners[1..].iter().flat_map(|domain| parse_limits(&domain.account)) {
        if allowance.quotas.iter().all(|own| own.resource != quota.resource) {
            allowance.quotas.push(Quota { limit: u64::MAX, used: 0, ..quota });
        }
        allowance.quotas.push(quota);
    }
    Ok((allowance, owners))
}

/// Separates missing permission from other errors. CloudStack refuses a command that the role lacks with 432,
/// in some places with 401 as for a wrong signature. Here the keys are known to be valid: other calls beside
/// this one succeed.
fn if_permitted<T>(answer: Result<T, Error>) -> Result<Result<T, String>, Error> {
    match answer {
        Ok(answer) => Ok(Ok(answer)),
        Err(error) if matches!(error.code(), Some(401 | 430 | 431 | 432 | 531)) => Ok(Err(error.to_string())),
        Err(error) => Err(error),
    }
}

fn parse_limits(account: &Account) -> Vec<Quota> {
    let quotas = [
        (LimitedResource::Machines, &account.vm_limit, account.vm_total),
        (LimitedResource::Volumes, &account.volume_limit, account.volume_total),
        (LimitedResource::Processors, &account.cpu_limit, account.cpu_total),
        (LimitedResource::Memory, &account.memory_limit, account.memory_total),
        (LimitedResource::PrimaryStorage, &account.primary_storage_limit, account.primary_storage_total),
        (LimitedResource::Networks, &account.network_limit, account.network_total),
        (LimitedResource::Addresses, &account.ip_limit, account.ip_total),
        (LimitedResource::Templates, &account.template_limit, account.template_total),
    ];
    // `Unlimited`, -1 and an empty text mean no limit.
    let quota = |(resource, limit, used): (_, &String, _)| {
        Some(Quota { resource, limit: limit.trim().parse().ok()?, used })
    };
    quotas.into_iter().filter_map(quota).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlimited_resources_have_no_quota() {
        for (text, limit) in [("20", Some(20)), ("0", Some(0)), ("Unlimited", None), ("-1", None), ("", None)]
        {
            let mut account: Account =
                serde_json::from_str(r#"{"name": "ops", "vmtotal": 3}"#).expect("an account");
            account.vm_limit = text.to_owned();
            let expected = limit.map(|limit| Quota { resource: LimitedResource::Machines, limit, used: 3 });
            assert_eq!(parse_limits(&account), Vec::from_iter(expected), "{text}");
        }
    }
}
