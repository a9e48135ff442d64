//! Commands of the API that the role of an account must allow.

use cloudstack::{Command, resource::*};

/// Commands for a cluster in any network.
pub const CLUSTER: &[&str] = &[
    CreateAffinityGroup::NAME,
    CreateTags::NAME,
    DeleteAffinityGroup::NAME,
    DeleteSshKeyPair::NAME,
    DeleteTags::NAME,
    DeployVirtualMachine::NAME,
    DestroyVirtualMachine::NAME,
    GetVirtualMachineUserData::NAME,
    ListAccounts::NAME,
    ListAffinityGroups::NAME,
    ListAsyncJobs::NAME,
    ListCapabilities::NAME,
    ListLoadBalancerRules::NAME,
    ListNetworkOfferings::NAME,
    ListNetworks::NAME,
    ListPublicIpAddresses::NAME,
    ListServiceOfferings::NAME,
    ListSshKeyPairs::NAME,
    ListTags::NAME,
    ListTemplates::NAME,
    ListVirtualMachines::NAME,
    ListVolumes::NAME,
    ListZones::NAME,
    QueryAsyncJobResult::NAME,
    RegisterSshKeyPair::NAME,
    RestoreVirtualMachine::NAME,
    StartVirtualMachine::NAME,
    StopVirtualMachine::NAME,
    UpdateVirtualMachine::NAME,
    UpdateVmNicIp::NAME,
];

/// Further commands for a cluster in an isolated network or in a VPC.
pub const ROUTER: &[&str] = &[
    AssignToLoadBalancerRule::NAME,
    AssociateIpAddress::NAME,
    CreateEgressFirewallRule::NAME,
    CreateFirewallRule::NAME,
    CreateLoadBalancerRule::NAME,
    CreateNetwork::NAME,
    CreatePortForwardingRule::NAME,
    DeleteEgressFirewallRule::NAME,
    DeleteFirewallRule::NAME,
    DeleteLoadBalancerRule::NAME,
    DeleteNetwork::NAME,
    DeletePortForwardingRule::NAME,
    DisassociateIpAddress::NAME,
    ListEgressFirewallRules::NAME,
    ListFirewallRules::NAME,
    ListLoadBalancerRuleInstances::NAME,
    ListPortForwardingRules::NAME,
    RemoveFromLoadBalancerRule::NAME,
    UpdateNetwork::NAME,
];

/// Further commands for building images.
pub const IMAGE: &[&str] = &[CreateTemplate::NAME, DeleteTemplate::NAME, UpdateTemplate::NAME];

/// Further commands for agents with data disks.
pub const DATA_DISKS: &[&str] = &[
    AttachVolume::NAME,
    CreateVolume::NAME,
    DeleteVolume::NAME,
    DetachVolume::NAME,
    ListDiskOfferings::NAME,
    ListSnapshots::NAME,
];

/// Further commands for snapshots of data disks.
pub const SNAPSHOTS: &[&str] = &[
    CreateSnapshot::NAME,
    CreateSnapshotPolicy::NAME,
    DeleteSnapshot::NAME,
    DeleteSnapshotPolicies::NAME,
    ListSnapshotPolicies::NAME,
];

/// Further commands for a cluster in a VPC.
pub const VPC: &[&str] = &[
    CreateNetworkAcl::NAME,
    CreateNetworkAclList::NAME,
    DeleteNetworkAcl::NAME,
    DeleteNetworkAclList::NAME,
    ListNetworkAclLists::NAME,
    ListNetworkAcls::NAME,
    ListVpcs::NAME,
    ReplaceNetworkAclList::NAME,
];

/// Further commands for a cluster in a shared network.
pub const SHARED_NETWORK: &[&str] = &[
    AuthorizeSecurityGroupIngress::NAME,
    CreateSecurityGroup::NAME,
    DeleteSecurityGroup::NAME,
    ListSecurityGroups::NAME,
    RevokeSecurityGroupIngress::NAME,
];

/// Further commands for a given public address.
pub const GIVEN_ADDRESS: &[&str] = &[ReleaseIpAddress::NAME, ReserveIpAddress::NAME];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{FakeMachines, SimulatedCloud, options, recipe, spec};

    #[tokio::test(start_paused = true)]
    async fn an_image_build_needs_no_other_commands() {
        let cloud = SimulatedCloud::start().await;
        let machines = FakeMachines::default();
        let spec = spec();
        let recipe = recipe().await;
        cloud.builder(&machines).build(&spec, &recipe, &options()).await.expect("an image");
        for call in cloud.transport.calls() {
            assert!([CLUSTER, ROUTER, IMAGE].concat().contains(&call.as_str()), "{call}");
        }
    }
}
