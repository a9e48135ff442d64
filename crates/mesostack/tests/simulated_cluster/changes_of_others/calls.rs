//! The calls with which other users can change a cluster's resources, and the provider its offerings and templates.

/// The changes: calls with their parameters, and words that a plan has to contain after the change.
///
/// `;` separates the calls of a change. A word after `$` stands for the id of a resource that the seed chooses, and `$last` for the
/// id in the previous reply. `+` stands for a space. `$stop` and `$start` are the calls that stop and start the chosen machine.
/// The administrator makes a call that starts with `provider`. `$new_offering` deletes the nodes' offering, and creates it anew.
pub(super) const CHANGES: &[(&str, &str)] = &[
    // Virtual machines.
    ("$stop", "it is stopped"),
    ("$stop; startVirtualMachine id=$machine", ""),
    ("rebootVirtualMachine id=$machine", ""),
    ("stopVirtualMachine id=$machine forced=true", "it is stopped"),
    ("destroyVirtualMachine id=$machine", ""),
    ("destroyVirtualMachine id=$machine; expungeVirtualMachine id=$machine", "its machine is gone"),
    ("destroyVirtualMachine id=$machine; recoverVirtualMachine id=$machine", "it is stopped"),
    ("restoreVirtualMachine virtualmachineid=$machine", "reinstalled"),
    ("$stop; restoreVirtualMachine virtualmachineid=$machine; $start", "reinstalled"),
    ("restoreVirtualMachine virtualmachineid=$machine templateid=$other_template", "reinstalled"),
    ("updateVirtualMachine id=$machine displayname=database", ""),
    ("$stop; updateVirtualMachine id=$machine name=database; $start", ""),
    ("$stop; updateVirtualMachine id=$machine name=database displayname=database; $start", ""),
    ("updateVirtualMachine id=$machine deleteprotection=true", ""),
    ("updateVirtualMachine id=$machine group=theirs", ""),
    ("updateVirtualMachine id=$machine userdata=I2Nsb3VkLWNvbmZpZwo=", ""),
    ("$stop; resetPasswordForVirtualMachine id=$machine; $start", ""),
    (
        "createSSHKeyPair name=theirs; $stop; resetSSHKeyForVirtualMachine id=$machine keypair=theirs; $start",
        "theirs",
    ),
    ("$stop; scaleVirtualMachine id=$machine serviceofferingid=$other_offering; $start", "Medium Instance"),
    (
        "$stop; changeServiceForVirtualMachine id=$machine serviceofferingid=$other_offering; $start",
        "Medium Instance",
    ),
    (
        "createAffinityGroup name=theirs type=host+anti-affinity; stopVirtualMachine id=$master; \
         updateVMAffinityGroup id=$master affinitygroupnames=theirs; startVirtualMachine id=$master",
        "not in the affinity group",
    ),
    ("deleteAffinityGroup id=$affinity_group", "not in the affinity group"),
    (
        "registerIso name=theirs displaytext=theirs url=http://images.invalid/a.iso zoneid=$zone bootable=false; $wait; \
         attachIso id=$iso virtualmachineid=$machine; detachIso virtualmachineid=$machine",
        "",
    ),
    (
        "deployVirtualMachine name=theirs zoneid=$zone serviceofferingid=$other_offering templateid=$template networkids=$network",
        "",
    ),
    // Network interfaces.
    ("addIpToNic nicid=$nic ipaddress=10.9.1.222", ""),
    ("addIpToNic nicid=$nic ipaddress=10.9.1.222; removeIpFromNic id=$last", ""),
    (
        "deletePortForwardingRule id=$forward; $stop; updateVmNicIp nicid=$nic ipaddress=10.9.1.222; $start",
        "10.9.1.222",
    ),
    ("addNicToVirtualMachine virtualmachineid=$machine networkid=$other_network", ""),
    (
        "addNicToVirtualMachine virtualmachineid=$machine networkid=$other_network; \
         updateDefaultNicForVirtualMachine virtualmachineid=$machine nicid=$other_nic",
        "its default network is elsewhere",
    ),
    (
        "addNicToVirtualMachine virtualmachineid=$machine networkid=$other_network; deletePortForwardingRule id=$forward; \
         updateDefaultNicForVirtualMachine virtualmachineid=$machine nicid=$other_nic; \
         removeNicFromVirtualMachine virtualmachineid=$machine nicid=$nic",
        "from network office",
    ),
    // Volumes.
    ("detachVolume id=$disk", "attach to"),
    ("detachVolume id=$disk; attachVolume id=$disk virtualmachineid=$master", "is attached to mesos-master-"),
    ("detachVolume id=$disk; deleteVolume id=$disk", "is lost"),
    ("detachVolume id=$disk; destroyVolume id=$disk", "is lost"),
    ("detachVolume id=$disk; destroyVolume id=$disk; recoverVolume id=$disk", "attach to"),
    ("$stop; detachVolume id=$root_disk", "it is stopped"),
    ("resizeVolume id=$disk size=11", "11GB instead of 10GB"),
    ("$stop; resizeVolume id=$root_disk size=50; $start", ""),
    (
        "createVolume name=theirs zoneid=$zone diskofferingid=$disk_offering size=5; attachVolume id=$last virtualmachineid=$machine",
        "",
    ),
    ("createSnapshot volumeid=$disk; $stop_agent; revertSnapshot id=$snapshot; $start_agent", ""),
    // Tags.
    ("deleteTags resourceids=$network resourcetype=Network", "`mesostack repair-tags`"),
    ("deleteTags resourceids=$network resourcetype=Network tags[0].key=$tag", "somebody has deleted"),
    (
        "deleteTags resourceids=$network resourcetype=Network tags[0].key=$host_key_tag",
        "somebody has deleted",
    ),
    ("deleteTags resourceids=$disk resourcetype=Volume", "somebody has deleted"),
    ("deleteTags resourceids=$mesos_rule resourcetype=LoadBalancer", "copy of the network's tags"),
    (
        "deleteTags resourceids=$mesos_rule resourcetype=LoadBalancer; deleteTags resourceids=$network resourcetype=Network",
        "somebody has deleted the cluster's tags",
    ),
    (
        "deleteTags resourceids=$network resourcetype=Network; updateNetwork id=$network displaytext=theirs",
        "`mesostack repair-tags`",
    ),
    (
        "deleteLoadBalancerRule id=$mesos_rule; deleteTags resourceids=$network resourcetype=Network; \
         updateNetwork id=$network displaytext=theirs",
        "somebody has deleted the cluster's tags",
    ),
    ("createTags resourceids=$network resourcetype=Network tags[0].key=owner tags[0].value=us", ""),
    // The network and the VPC.
    ("updateNetwork id=$network name=theirs", "is in network theirs"),
    ("updateNetwork id=$network displaytext=theirs", ""),
    ("updateNetwork id=$network networkdomain=theirs.example", ""),
    ("updateNetwork id=$network guestvmcidr=10.9.1.0/25", ""),
    ("updateNetwork id=$network networkofferingid=$other_network_offering", ""),
    ("restartNetwork id=$network cleanup=true", ""),
    ("deleteNetwork id=$network", ""),
    ("updateVPC id=$vpc name=theirs", ""),
    ("restartVPC id=$vpc cleanup=true", ""),
    ("deleteVPC id=$vpc", ""),
    // Public addresses.
    ("disassociateIpAddress id=$address", "public address"),
    ("releaseIpAddress id=$address", ""),
    ("associateIpAddress networkid=$network", ""),
    (
        "associateIpAddress networkid=$network; enableStaticNat ipaddressid=$other_address virtualmachineid=$machine networkid=$network; \
         createIpForwardingRule ipaddressid=$other_address protocol=tcp startport=80; deleteIpForwardingRule id=$last; \
         disableStaticNat ipaddressid=$other_address",
        "",
    ),
    (
        "associateIpAddress networkid=$network; enableStaticNat ipaddressid=$other_address virtualmachineid=$machine networkid=$network",
        "",
    ),
    (
        "associateIpAddress vpcid=$vpc; enableStaticNat ipaddressid=$other_address virtualmachineid=$machine networkid=$network",
        "",
    ),
    // Firewall rules and ACL lists.
    (
        "createFirewallRule ipaddressid=$address protocol=tcp startport=5050 endport=5050 cidrlist=0.0.0.0/0",
        "not in access.allow",
    ),
    ("deleteFirewallRule id=$firewall_rule", "firewall rule"),
    ("updateFirewallRule id=$firewall_rule", ""),
    ("createEgressFirewallRule networkid=$network protocol=udp startport=53 endport=53", ""),
    ("updateEgressFirewallRule id=$egress_rule", ""),
    ("deleteEgressFirewallRule id=$egress_rule", "egress rule"),
    ("createNetworkACL aclid=$acl_list protocol=all action=deny number=99", ""),
    (
        "updateNetworkACLItem id=$acl_rule number=9; createNetworkACL aclid=$acl_list protocol=all action=deny number=1",
        "SSH",
    ),
    ("updateNetworkACLItem id=$acl_rule action=deny", "SSH"),
    ("updateNetworkACLItem id=$acl_rule startport=80 endport=80", "22"),
    ("updateNetworkACLItem id=$acl_rule cidrlist=203.0.113.0/24", "22"),
    ("deleteNetworkACL id=$acl_rule", "22"),
    ("updateNetworkACLList id=$acl_list name=theirs description=theirs", ""),
    (
        "createNetworkACLList vpcid=$vpc name=empty; replaceNetworkACLList aclid=$last networkid=$network",
        "ACL list",
    ),
    ("deleteNetworkACLList id=$acl_list", ""),
    // Port forwarding rules.
    (
        "createPortForwardingRule ipaddressid=$address protocol=tcp publicport=99 privateport=80 virtualmachineid=$machine networkid=$network",
        "",
    ),
    ("deletePortForwardingRule id=$forward", "port forwarding rule"),
    (
        "updatePortForwardingRule id=$forward privateport=2200 privateendport=2200 virtualmachineid=$machine",
        "another rule uses it",
    ),
    ("updatePortForwardingRule id=$forward cidrlist=203.0.113.0/24", "sources"),
    // Load balancer rules.
    (
        "createLoadBalancerRule name=theirs publicipid=$address publicport=98 privateport=80 algorithm=source networkid=$network",
        "",
    ),
    ("deleteLoadBalancerRule id=$balancer", "load balancer rule"),
    ("deleteLoadBalancerRule id=$mesos_rule", "load balancer rule"),
    ("updateLoadBalancerRule id=$balancer name=theirs", ""),
    ("updateLoadBalancerRule id=$balancer algorithm=source", ""),
    ("updateLoadBalancerRule id=$balancer protocol=tcp-proxy", "another rule uses it"),
    ("updateLoadBalancerRule id=$balancer cidrlist=192.0.2.0/25", "load balancer rule"),
    ("removeFromLoadBalancerRule id=$balancer virtualmachineids=$master", "members"),
    ("assignToLoadBalancerRule id=$balancer virtualmachineids=$agent", "not a master"),
    (
        "createLBStickinessPolicy lbruleid=$balancer name=theirs methodname=SourceBased; updateLBStickinessPolicy id=$last; \
         deleteLBStickinessPolicy id=$last",
        "",
    ),
    (
        "createLBHealthCheckPolicy lbruleid=$balancer; updateLBHealthCheckPolicy id=$last; deleteLBHealthCheckPolicy id=$last",
        "",
    ),
    // The key pair and the image.
    ("deleteSSHKeyPair name=$key_pair", ""),
    ("deleteSSHKeyPair name=$key_pair; createSSHKeyPair name=$key_pair", "does not match"),
    ("updateTemplate id=$template name=theirs", ""),
    ("updateTemplatePermissions id=$template ispublic=true", ""),
    ("deleteTemplate id=$template forced=true", ""),
    // The provider's offerings.
    ("$new_offering cpunumber=1 cpuspeed=500 memory=256", "memory 256MB instead of 512MB"),
    ("$new_offering cpunumber=2 cpuspeed=500 memory=512", "processors 2 instead of 1"),
    ("$new_offering cpunumber=1 cpuspeed=500 memory=512 rootdisksize=1", ""),
    ("$new_offering customized=true", ""),
    ("provider createServiceOffering name=$offering_name cpunumber=1 cpuspeed=500 memory=256", ""),
    ("provider updateServiceOffering id=$offering name=earlier", "there is no service offering called"),
    (
        "provider createServiceOffering name=$offering_name cpunumber=1 cpuspeed=500 memory=256; \
         provider updateServiceOffering id=$offering name=earlier",
        "earlier instead of Small Instance",
    ),
    ("provider updateServiceOffering id=$offering state=Inactive", ""),
    ("provider deleteServiceOffering id=$offering", ""),
    ("provider updateDiskOffering id=$disk_offering name=earlier", ""),
    ("provider deleteDiskOffering id=$disk_offering", ""),
    (
        "detachVolume id=$disk; deleteVolume id=$disk; provider deleteDiskOffering id=$disk_offering",
        "is lost",
    ),
    ("provider updateNetworkOffering id=$network_offering name=earlier", ""),
    ("provider updateNetworkOffering id=$network_offering state=Disabled", ""),
    // The provider's templates. The base has the name of the image.
    (
        "provider registerTemplate name=Debian+12 url=http://images.invalid/a.qcow2 format=QCOW2 hypervisor=KVM zoneid=$zone \
         ispublic=true isfeatured=true; $wait",
        "no changes",
    ),
    ("provider updateTemplate id=$other_template name=earlier", "no changes"),
    ("provider updateTemplatePermissions id=$other_template ispublic=false isfeatured=false", "no changes"),
    ("provider deleteTemplate id=$other_template forced=true", "no changes"),
    ("provider updateTemplate id=$template passwordenabled=true", "no changes"),
];

/// The other commands of the user's API that change something. Each leaves the resources of an existing cluster as they are.
/// Security groups matter only in a shared network, and `shared_network` tests their changes.
pub(super) const OF_OTHER_RESOURCES: &str = "\
    activateProject addAccountToProject archiveEvents copyIso copyTemplate createConsoleEndpoint createInstanceGroup createNetwork \
    createProject createTemplate createVPC deleteAccountFromProject deleteEvents deleteInstanceGroup deleteIso deleteProject \
    deleteSnapshot deleteUserData extractIso extractTemplate linkUserDataToTemplate login logout registerSSHKeyPair registerTemplate \
    registerUserData registerUserKeys reserveIpAddress suspendProject updateInstanceGroup updateIso updateIsoPermissions \
    updateProject updateUser createSnapshotPolicy deleteSnapshotPolicies createSecurityGroup deleteSecurityGroup \
    authorizeSecurityGroupIngress authorizeSecurityGroupEgress revokeSecurityGroupIngress revokeSecurityGroupEgress";
