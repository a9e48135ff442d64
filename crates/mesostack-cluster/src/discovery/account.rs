//! Limits of the account or of the project, and of its domains. `listAccounts`, `listProjects` and `listDomains` return limits and
//! current use in one call; `listResourceLimits` returns the limits alone.

use cloudstack::{Client, Error, Id, resource::*};
use futures::try_join;

use super::list_all;
use crate::state::{AccountLimits, Allowance, LimitedResource, Observed, Quota, Reading};

/// The name of the top domain, which has no limits.
const ROOT_DOMAIN: &str = "ROOT";
/// The most domains above an account that are read.
const MAX_DOMAINS: usize = 16;

impl Observed {
    /// Reads the limits, unless they were read with the cluster.
    pub async fn read_limits(&mut self, client: &Client) -> Result<(), Error> {
        if self.allowance.known().is_none() {
            self.allowance = Reading::Known(read_allowance(client).await?.allowance);
        }
        Ok(())
    }
}

/// Reads the limits and, if a zone is given, whether that zone has a free public address.
///
/// # Errors
/// A call fails for another reason than missing permission.
pub(super) async fn allowance(client: &Client, zone_of_new_address: Option<&Id>) -> Result<Allowance, Error> {
    let free_address = async {
        let Some(zone) = zone_of_new_address else { return Ok(Ok(None)) };
        let free = ListPublicIpAddresses::new().allocated_only(false).state("Free").zone_id(zone);
        if_permitted(client.has_any(&free).await.map(Some))
    };
    let (AccountLimits { mut allowance, .. }, free_address) =
        try_join!(read_allowance(client), free_address)?;
    match free_address {
        Ok(free) => allowance.free_address = free,
        Err(refusal) => allowance.remarks.push(AllowanceRemark::FreeAddressUnknown { refusal }.to_string()),
    }
    Ok(allowance)
}

/// Reads the limits in one call, and in one more for each domain except ROOT.
///
/// Limits that the caller may not see become remarks: CloudStack itself refuses what exceeds them.
///
/// # Errors
/// A call fails for another reason than missing permission.
pub async fn read_allowance(client: &Client) -> Result<AccountLimits, Error> {
    let mut allowance = Allowance { is_project: client.project().is_some(), ..Allowance::default() };
    let listed = match client.project() {
        Some(project) => list_all(client, ListLimitsOfProject::new(project)).await,
        None => list_all(client, ListLimitsOfAccount::new()).await,
    };
    let mut owners = match if_permitted(listed)? {
        Ok(owners) if owners.len() == 1 => owners,
        unknown => {
            let remark = match unknown {
                // Administrators can be shown several accounts, without a sign which one is their own.
                Ok(accounts) => AllowanceRemark::AccountAmbiguous { shown: accounts.len() },
                Err(refusal) => AllowanceRemark::AccountRefused { refusal },
            };
            allowance.remarks.push(remark.to_string());
            return Ok(AccountLimits { allowance, owners: Vec::new() });
        }
    };
    let mut domain = owners[0].account.domain.clone();
    let mut id = owners[0].account.domain_id.clone();
    while domain != ROOT_DOMAIN && !id.is_empty() && owners.len() <= MAX_DOMAINS {
        let listed = if_permitted(list_all(client, ListLimitsOfDomain::new(&id)).await)?;
        let Some(owner) = listed.unwrap_or_default().pop() else {
            allowance.remarks.push(AllowanceRemark::DomainRefused { domain }.to_string());
            break;
        };
        domain = owner.parent_domain.clone();
        id = owner.parent_domain_id.clone();
        owners.push(owner);
    }
    allowance.account = owners[0].account.name.clone();
    allowance.quotas = parse_limits(&owners[0].account);
    for quota in owners[1..].iter().flat_map(|domain| parse_limits(&domain.account)) {
        if allowance.quotas.iter().all(|own| own.resource != quota.resource) {
            allowance.quotas.push(Quota { limit: u64::MAX, used: 0, ..quota });
        }
        allowance.quotas.push(quota);
    }
    Ok(AccountLimits { allowance, owners })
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

/// A limit that could not be read. A refusal is the text of the cloud's error.
#[derive(Debug, thiserror::Error)]
enum AllowanceRemark {
    #[error("whether the zone has a free public address is not known: {refusal}")]
    FreeAddressUnknown { refusal: String },
    #[error("the account's limits are not known: {refusal}")]
    AccountRefused { refusal: String },
    #[error("the account's limits are not known: {shown} accounts are shown")]
    AccountAmbiguous { shown: usize },
    #[error("the limits of the domain {domain} are not known: this account may not list the domain")]
    DomainRefused { domain: String },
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
