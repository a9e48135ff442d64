//! Calls in a project: new resources belong to the project, and lists show its resources.

use crate::id::Id;
use crate::parameters::Parameters;

const PARAMETER: &str = "projectid";

/// Sorted names of the commands that accept a project. Other commands find the project by the id of their resource.
const PROJECT_COMMANDS: [&str; 39] = [
    "associateIpAddress",
    "authorizeSecurityGroupIngress",
    "createAffinityGroup",
    "createNetwork",
    "createSSHKeyPair",
    "createSecurityGroup",
    "createTemplate",
    "createVolume",
    "deleteAffinityGroup",
    "deleteSSHKeyPair",
    "deleteSecurityGroup",
    "deployVirtualMachine",
    "listAffinityGroups",
    "listDiskOfferings",
    "listEgressFirewallRules",
    "listEvents",
    "listFirewallRules",
    "listLoadBalancerRules",
    "listNetworkACLLists",
    "listNetworkACLs",
    "listNetworks",
    "listPortForwardingRules",
    "listPublicIpAddresses",
    "listResourceLimits",
    "listSSHKeyPairs",
    "listSecurityGroups",
    "listServiceOfferings",
    "listSnapshotPolicies",
    "listSnapshots",
    "listTags",
    "listTemplates",
    "listVMSnapshot",
    "listVPCs",
    "listVirtualMachines",
    "listVolumes",
    "registerSSHKeyPair",
    "registerTemplate",
    "reserveIpAddress",
    "resetSSHKeyForVirtualMachine",
];

/// Adds the project to the parameters when the command accepts one. Parameters that name a project or an account
/// already are not changed.
pub(crate) fn with_project(project: Option<&Id>, command: &str, parameters: Parameters) -> Parameters {
    let names_owner =
        |name: &str| [PARAMETER, "account"].iter().any(|owner| name.eq_ignore_ascii_case(owner));
    let accepts_project = PROJECT_COMMANDS.binary_search(&command).is_ok();
    match project {
        Some(project) if accepts_project && !parameters.iter().any(|(name, _)| names_owner(name)) => {
            parameters.with(PARAMETER, project.clone())
        }
        _ => parameters,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn project_commands_are_sorted() {
        assert!(PROJECT_COMMANDS.is_sorted());
    }
}
