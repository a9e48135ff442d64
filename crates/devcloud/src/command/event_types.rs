//! Event types and texts of every command that changes something. A command without a row in the table does not
//! compile. The texts for the life cycle of machines, for root volumes and for VPCs follow CloudStack 4.22. The others
//! follow 4.23, which words many of them differently.

use uuid::Uuid;

/// Type and texts of the events that a command creates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EventType {
    command: &'static str,
    /// Name of the event type, such as `VM.START`. Empty for a command without events.
    pub(crate) kind: &'static str,
    /// Resource type for synchronous commands. Jobs state their own.
    pub(crate) resource_kind: Option<&'static str>,
    /// Description of the `Scheduled` event. `{}` stands for the id of the resource.
    scheduled: &'static str,
    /// Operation in the `Created` event, such as `creating volume`. `None` if the command creates nothing before the
    /// job runs.
    created_text: Option<&'static str>,
    /// Operation in the other events, such as `starting Vm`.
    operation: &'static str,
    /// Text after the operation, such as `Vm Id: {}`.
    details: &'static str,
    /// Enables the `Started` event, which only some jobs have.
    pub(crate) reports_start: bool,
}

impl EventType {
    /// Events of a job. [`EventType::reporting_start`] and [`EventType::with_details`] add to them.
    const fn job(
        command: &'static str,
        kind: &'static str,
        scheduled: &'static str,
        doing: &'static str,
    ) -> Self {
        Self {
            command,
            kind,
            resource_kind: None,
            scheduled,
            created_text: None,
            operation: doing,
            details: "",
            reports_start: false,
        }
    }

    /// Event of a synchronous command.
    const fn synchronous(
        command: &'static str,
        kind: &'static str,
        about: &'static str,
        doing: &'static str,
    ) -> Self {
        Self { resource_kind: Some(about), ..Self::job(command, kind, "", doing) }
    }

    /// A command without events.
    const fn without_events(command: &'static str) -> Self {
        Self::job(command, "", "", "")
    }

    /// Event of a login or logout, which are not in the table.
    pub(super) const fn session(kind: &'static str) -> Self {
        Self::synchronous("", kind, "User", "")
    }

    const fn reporting_start(self) -> Self {
        Self { reports_start: true, ..self }
    }

    const fn with_created_text(self, made: &'static str) -> Self {
        Self { created_text: Some(made), ..self }
    }

    const fn with_details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    /// Finds the row of a command. It runs at compile time where commands are declared, so a missing row is a compile
    /// error.
    pub(super) const fn of(command: &'static str) -> &'static Self {
        let mut row = 0;
        while row < EVENT_TYPES.len() {
            if equal_texts(EVENT_TYPES[row].command, command) {
                return &EVENT_TYPES[row];
            }
            row += 1;
        }
        panic!("a command that changes something has no row in EVENT_TYPES")
    }

    /// Description of the `Scheduled` event.
    pub(crate) fn scheduled(&self, id: Option<Uuid>) -> String {
        fill(self.scheduled, id)
    }

    /// Description of the `Created` event.
    pub(crate) fn created(&self, id: Option<Uuid>) -> Option<String> {
        Some(format!("Successfully created entity for {}", self.text_with_details(self.created_text?, id)))
    }

    /// Description of the `Started` event.
    pub(crate) fn started(&self, id: Option<Uuid>) -> String {
        let text = self.text_with_details(self.operation, id);
        let mut letters = text.chars();
        letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
    }

    /// Description of the `Completed` event.
    pub(crate) fn ended(&self, id: Option<Uuid>, well: bool) -> String {
        let how = if well { "Successfully completed" } else { "Error while" };
        format!("{how} {}", self.text_with_details(self.operation, id))
    }

    fn text_with_details(&self, doing: &str, id: Option<Uuid>) -> String {
        match id {
            Some(_) if !self.details.is_empty() => format!("{doing}. {}", fill(self.details, id)),
            _ => doing.to_owned(),
        }
    }
}

/// Names of all event types that commands create.
pub(super) fn kinds() -> impl Iterator<Item = &'static str> {
    EVENT_TYPES.iter().map(|row| row.kind).filter(|kind| !kind.is_empty())
}

fn fill(text: &str, id: Option<Uuid>) -> String {
    text.replace("{}", &id.map_or_else(|| "null".to_owned(), |id| id.to_string()))
}

const fn equal_texts(one: &str, other: &str) -> bool {
    let (one, other) = (one.as_bytes(), other.as_bytes());
    if one.len() != other.len() {
        return false;
    }
    let mut at = 0;
    while at < one.len() {
        if one[at] != other[at] {
            return false;
        }
        at += 1;
    }
    true
}

const VM: &str = "VirtualMachine";
const INSTANCE: &str = "Vm Id: {}";
const VOLUME: &str = "Volume ID: {}";
const RULE: &str = "Rule ID: {}";
const LOAD_BALANCER: &str = "Load balancer ID: {}";

#[rustfmt::skip] // A row a line, as far as it goes: it is read as a table.
const EVENT_TYPES: &[EventType] = &[
    // Virtual machines.
    EventType::job("deployVirtualMachine", "VM.CREATE", "starting Vm. Vm Id: {}", "deploying Vm").reporting_start().with_details(INSTANCE),
    EventType::job("startVirtualMachine", "VM.START", "starting user vm: {}", "starting Vm").reporting_start().with_details(INSTANCE),
    EventType::job("stopVirtualMachine", "VM.STOP", "stopping user vm: {}", "stopping Vm").reporting_start().with_details(INSTANCE),
    EventType::job("rebootVirtualMachine", "VM.REBOOT", "rebooting user vm: {}", "rebooting Vm").reporting_start().with_details(INSTANCE),
    EventType::job("destroyVirtualMachine", "VM.DESTROY", "destroying vm: {}", "destroying Vm").reporting_start().with_details(INSTANCE),
    EventType::job("expungeVirtualMachine", "VM.EXPUNGE", "Expunging Instance with ID: {}", "expunging Vm").reporting_start().with_details(INSTANCE),
    EventType::synchronous("recoverVirtualMachine", "VM.RECOVER", VM, "recovering Vm").with_details(INSTANCE),
    EventType::job("restoreVirtualMachine", "VM.RESTORE", "Restore a VM to original template or specific snapshot", "restoring Vm").reporting_start().with_details(INSTANCE),
    EventType::synchronous("updateVirtualMachine", "VM.UPDATE", VM, "updating Vm").with_details(INSTANCE),
    EventType::synchronous("changeServiceForVirtualMachine", "VM.UPGRADE", VM, "upgrading Vm").with_details(INSTANCE),
    EventType::job("scaleVirtualMachine", "VM.UPGRADE", "Upgrading Instance with ID: {}", "scaling Vm").reporting_start().with_details(INSTANCE),
    EventType::synchronous("resetUserDataForVirtualMachine", "VM.RESETUSERDATA", VM, "resetting Vm userdata").with_details(INSTANCE),
    EventType::job("resetSSHKeyForVirtualMachine", "VM.RESETSSHKEY", "Resetting SSH key for Instance with ID: {}", "resetting Vm SSHKey").reporting_start().with_details(INSTANCE),
    EventType::job("resetPasswordForVirtualMachine", "VM.RESETPASSWORD", "Resetting password for Instance with ID: {}", "resetting Vm password").reporting_start().with_details(INSTANCE),
    EventType::synchronous("assignVirtualMachine", "VM.MOVE", VM, "move VM to another user").with_details(INSTANCE),
    EventType::job("migrateVirtualMachine", "VM.MIGRATE", "Attempting to migrate Instance with ID: {}", "migrating VM").reporting_start().with_details(INSTANCE),
    EventType::job("addNicToVirtualMachine", "NIC.CREATE", "Adding a NIC to Instance with ID: {}", "Creating Nic").reporting_start().with_details(INSTANCE),
    EventType::job("removeNicFromVirtualMachine", "NIC.DELETE", "Removing a NIC from Instance with ID: {}", "Removing Nic").reporting_start().with_details(INSTANCE),
    EventType::job("updateDefaultNicForVirtualMachine", "NIC.UPDATE", "Updating the default NIC of Instance with ID: {}", "Creating Nic").reporting_start().with_details(INSTANCE),
    EventType::job("addIpToNic", "NIC.SECONDARY.IP.ASSIGN", "Associating IP to NIC with ID: {}", "assigning secondary ip to nic").with_created_text("assigning secondary ip to nic"),
    EventType::job("removeIpFromNic", "NIC.SECONDARY.IP.UNASSIGN", "Disassociating IP address with ID: {}", "Removing secondary ip from nic").reporting_start(),
    EventType::job("updateVmNicIp", "NIC.SECONDARY.IP.CONFIGURE", "Configuring IP of NIC with ID: {}", "Configuring IP of nic").reporting_start(),
    EventType::job("createAffinityGroup", "AG.CREATE", "Creating Affinity Group", "Creating Affinity Group").with_created_text("Creating Affinity Group"),
    EventType::job("deleteAffinityGroup", "AG.DELETE", "Deleting Affinity Group with ID: null", "Deleting affinity group"),
    EventType::job("updateVMAffinityGroup", "VM.AG.UPDATE", "Updating Affinity Groups of Instance with ID: {}", "updating VM affinity groups").with_details(INSTANCE),
    // Security groups.
    EventType::synchronous("createSecurityGroup", "SG.CREATE", "SecurityGroup", "creating security group"),
    EventType::synchronous("deleteSecurityGroup", "SG.DELETE", "SecurityGroup", "deleting security group"),
    EventType::job("authorizeSecurityGroupIngress", "SG.AUTH.INGRESS", "authorizing ingress to group: {}", "Adding Ingress Rule ").reporting_start(),
    EventType::job("authorizeSecurityGroupEgress", "SG.AUTH.EGRESS", "authorizing egress to group: {}", "Adding Egress Rule ").reporting_start(),
    EventType::job("revokeSecurityGroupIngress", "SG.REVOKE.INGRESS", "revoking an ingress rule of group: {}", "Revoking Ingress Rule ").reporting_start(),
    EventType::job("revokeSecurityGroupEgress", "SG.REVOKE.EGRESS", "revoking an egress rule of group: {}", "Revoking Egress Rule ").reporting_start(),
    EventType::without_events("createInstanceGroup"),
    EventType::without_events("updateInstanceGroup"),
    EventType::without_events("deleteInstanceGroup"),
    EventType::synchronous("createSSHKeyPair", "REGISTER.SSH.KEYPAIR", "SSHKeyPair", "creating ssh keypair"),
    EventType::synchronous("registerSSHKeyPair", "REGISTER.SSH.KEYPAIR", "SSHKeyPair", "registering ssh keypair"),
    EventType::without_events("deleteSSHKeyPair"),
    EventType::synchronous("registerUserData", "REGISTER.USER.DATA", "UserData", "registering userdata"),
    EventType::without_events("deleteUserData"),
    // Networks, addresses and rules.
    EventType::synchronous("createNetwork", "NETWORK.CREATE", "Network", "creating network").with_details("Network ID: {}"),
    EventType::job("updateNetwork", "NETWORK.UPDATE", "Updating Network: {}", "updating network").reporting_start(),
    EventType::job("restartNetwork", "NETWORK.RESTART", "Restarting Network: {}", "restarting network").reporting_start(),
    EventType::job("deleteNetwork", "NETWORK.DELETE", "Deleting Network: {}", "deleting network").reporting_start(),
    EventType::job("associateIpAddress", "NET.IPASSIGN", "Associating IP with ID: {}", "associating Ip").with_created_text("allocating Ip").reporting_start().with_details("IP ID: {}"),
    EventType::job("disassociateIpAddress", "NET.IPRELEASE", "Disassociating IP address with ID: {}", "disassociating Ip").reporting_start().with_details("IP ID: {}"),
    EventType::synchronous("reserveIpAddress", "NET.IPRESERVE", "IpAddress", "reserving Ip"),
    EventType::synchronous("releaseIpAddress", "NET.IPRELEASE", "IpAddress", "releasing Reserved Ip"),
    EventType::synchronous("enableStaticNat", "STATICNAT.ENABLE", "VirtualMachine", "enabling static nat"),
    EventType::job("disableStaticNat", "STATICNAT.DISABLE", "Disabling static NAT", "disabling static nat").reporting_start(),
    EventType::job("createPortForwardingRule", "NET.RULEADD", "Applying port forwarding rule with ID: {}", "applying port forwarding rule").with_created_text("creating port forwarding rule").reporting_start().with_details(RULE),
    EventType::job("updatePortForwardingRule", "NET.RULEMODIFY", "Updating port forwarding rule with ID: {}", "updating forwarding rule").reporting_start().with_details(RULE),
    EventType::job("deletePortForwardingRule", "NET.RULEDELETE", "Deleting port forwarding rule with ID: {}", "revoking forwarding rule").reporting_start().with_details(RULE),
    EventType::job("createIpForwardingRule", "NET.RULEADD", "Applying an IP forwarding 1:1 NAT rule with ID: {}", "applying static nat rule").with_created_text("creating static nat rule").reporting_start().with_details(RULE),
    EventType::job("deleteIpForwardingRule", "NET.RULEDELETE", "Deleting an IP forwarding 1:1 NAT rule with ID: {}", "revoking forwarding rule").reporting_start().with_details(RULE),
    EventType::job("createFirewallRule", "FIREWALL.OPEN", "Creating firewall rule with ID: {}", "creating firewall rule").with_created_text("creating firewall rule").reporting_start().with_details(RULE),
    EventType::job("updateFirewallRule", "FIREWALL.UPDATE", "Updating firewall rule with ID: {}", "updating firewall rule").reporting_start().with_details(RULE),
    EventType::job("deleteFirewallRule", "FIREWALL.CLOSE", "Deleting firewall rule with ID: {}", "revoking firewall rule").reporting_start().with_details(RULE),
    EventType::job("createEgressFirewallRule", "FIREWALL.EGRESS.OPEN", "Creating firewall rule with ID: {}", "creating egress firewall rule").with_created_text("creating egress firewall rule for network").reporting_start().with_details(RULE),
    EventType::job("updateEgressFirewallRule", "FIREWALL.EGRESS.UPDATE", "Updating egress firewall rule with ID: {}", "updating egress firewall rule").reporting_start().with_details(RULE),
    EventType::job("deleteEgressFirewallRule", "FIREWALL.EGRESS.CLOSE", "Deleting egress firewall rule with ID: {}", "revoking egress firewall rule").reporting_start().with_details(RULE),
    EventType::job("createLoadBalancerRule", "LB.CREATE", "Creating load balancer with ID: {}", "creating load balancer").with_details(LOAD_BALANCER),
    EventType::job("updateLoadBalancerRule", "LB.UPDATE", "Updating load balancer rule", "updating load balancer").reporting_start().with_details(LOAD_BALANCER),
    EventType::job("deleteLoadBalancerRule", "LB.DELETE", "Deleting load balancer with ID: {}", "deleting load balancer").reporting_start().with_details(LOAD_BALANCER),
    EventType::job("assignToLoadBalancerRule", "LB.ASSIGN.TO.RULE", "Applying Instances for load balancer with ID: {}", "assigning to load balancer").reporting_start().with_details(LOAD_BALANCER),
    EventType::job("removeFromLoadBalancerRule", "LB.REMOVE.FROM.RULE", "Removing Instances from load balancer with ID: {}", "removing from load balancer").reporting_start().with_details(LOAD_BALANCER),
    EventType::job("createLBStickinessPolicy", "LB.STICKINESSPOLICY.CREATE", "Creating a load balancer stickiness policy with ID: {}", "Apply Stickinesspolicy to load balancer").with_created_text("create lb stickinesspolicy to load balancer").reporting_start(),
    EventType::job("updateLBStickinessPolicy", "LB.STICKINESSPOLICY.UPDATE", "Updating load balancer stickiness policy", "updating lb stickinesspolicy").reporting_start(),
    EventType::job("deleteLBStickinessPolicy", "LB.STICKINESSPOLICY.DELETE", "Deleting load balancer stickiness policy with ID: {}", "revoking LB Stickiness policy").reporting_start(),
    EventType::job("createLBHealthCheckPolicy", "LB.HEALTHCHECKPOLICY.CREATE", "Creating a load balancer health check policy with ID: {}", "Apply HealthCheckPolicy to load balancer").reporting_start(),
    EventType::job("updateLBHealthCheckPolicy", "LB.HEALTHCHECKPOLICY.UPDATE", "Updating load balancer health check policy", "updating lb healthcheckpolicy").reporting_start(),
    EventType::job("deleteLBHealthCheckPolicy", "LB.HEALTHCHECKPOLICY.DELETE", "Deleting load balancer health check policy with ID: {}", "revoking LB HealthCheck policy").reporting_start(),
    // VPCs and ACL lists.
    EventType::job("createVPC", "VPC.CREATE", "creating VPC. Id: {}", "creating vpc").with_created_text("creating vpc").reporting_start(),
    EventType::job("updateVPC", "VPC.UPDATE", "updating VPC id={}", "updating vpc"),
    EventType::job("restartVPC", "VPC.RESTART", "restarting VPC id={}", "restarting vpc"),
    EventType::job("deleteVPC", "VPC.DELETE", "Deleting VPC id={}", "deleting VPC"),
    EventType::job("createNetworkACLList", "NETWORK.ACL.CREATE", "Creating Network ACL with ID: {}", "creating network acl list").reporting_start(),
    EventType::job("updateNetworkACLList", "NETWORK.ACL.UPDATE", "Updating network ACL list ID={}", "Updating Network ACL").reporting_start(),
    EventType::job("replaceNetworkACLList", "NETWORK.ACL.REPLACE", "Associating network ACL with network", "replacing network ACL"),
    EventType::job("deleteNetworkACLList", "NETWORK.ACL.DELETE", "Deleting network ACL ID={}", "Deleting Network ACL List").reporting_start(),
    EventType::job("createNetworkACL", "NETWORK.ACL.ITEM.CREATE", "Creating Network ACL Item", "Applying Network ACL Item").with_created_text("creating network ACL Item").reporting_start().with_details(RULE),
    EventType::job("updateNetworkACLItem", "NETWORK.ACL.ITEM.UPDATE", "Updating network ACL item", "Updating network ACL item"),
    EventType::job("deleteNetworkACL", "NETWORK.ACL.ITEM.DELETE", "Deleting Network ACL ID={}", "Deleting Network ACL Item").reporting_start(),
    // Templates.
    EventType::job("createTemplate", "TEMPLATE.CREATE", "Creating Template with ID: {}", "creating template").with_created_text("creating template").reporting_start(),
    EventType::synchronous("registerTemplate", "TEMPLATE.CREATE", "Template", "creating template"),
    EventType::synchronous("updateTemplate", "TEMPLATE.UPDATE", "Template", "updating template"),
    EventType::job("deleteTemplate", "TEMPLATE.DELETE", "Deleting Template with ID: {}", "deleting template").reporting_start().with_details("Template ID: {}"),
    EventType::synchronous("updateTemplatePermissions", "TEMPLATE.UPDATE", "Template", "updating template permissions"),
    EventType::job("copyTemplate", "TEMPLATE.COPY", "Copying Template with ID: {}", "copying template").reporting_start(),
    EventType::job("extractTemplate", "TEMPLATE.EXTRACT", "Extracting Template with ID: {}", "extracting template").reporting_start(),
    EventType::synchronous("linkUserDataToTemplate", "TEMPLATE.UPDATE", "Template", "linking userdata to template"),
    EventType::synchronous("registerIso", "ISO.CREATE", "Iso", "creating iso"),
    EventType::synchronous("updateIso", "ISO.UPDATE", "Iso", "updating iso"),
    EventType::job("deleteIso", "ISO.DELETE", "Deleting ISO with ID: {}", "deleting iso").reporting_start().with_details("ISO ID: {}"),
    EventType::synchronous("updateIsoPermissions", "ISO.UPDATE", "Iso", "updating iso permissions"),
    EventType::job("copyIso", "ISO.COPY", "Copying ISO with ID: {}", "copying iso").reporting_start(),
    EventType::job("extractIso", "ISO.EXTRACT", "Extracting ISO with ID: {}", "extracting iso").reporting_start(),
    EventType::job("attachIso", "ISO.ATTACH", "Attaching ISO to Instance with ID: {}", "attaching iso").reporting_start().with_details(INSTANCE),
    EventType::job("detachIso", "ISO.DETACH", "Detaching ISO from Instance with ID: {}", "detaching iso").reporting_start().with_details(INSTANCE),
    // Volumes.
    EventType::job("createVolume", "VOLUME.CREATE", "Creating volume with ID: {}", "creating volume").with_created_text("creating volume").reporting_start().with_details(VOLUME),
    EventType::job("attachVolume", "VOLUME.ATTACH", "Attaching volume with ID: {}", "attaching volume").reporting_start().with_details(VOLUME),
    EventType::job("detachVolume", "VOLUME.DETACH", "Detaching volume with ID: {}", "detaching volume").reporting_start().with_details(VOLUME),
    EventType::job("resizeVolume", "VOLUME.RESIZE", "Resizing volume with ID: {}", "resizing volume").reporting_start().with_details(VOLUME),
    EventType::job("updateVolume", "VOLUME.UPDATE", "Updating volume with ID: {}", "updating volume").reporting_start().with_details(VOLUME),
    EventType::synchronous("deleteVolume", "VOLUME.DELETE", "Volume", "deleting volume").with_details(VOLUME),
    EventType::job("destroyVolume", "VOLUME.DESTROY", "Destroying volume with ID: {}", "destroying a volume").with_details(VOLUME),
    EventType::synchronous("recoverVolume", "VOLUME.RECOVER", "Volume", "recovering a volume in Destroy state").with_details(VOLUME),
    EventType::job("createSnapshot", "SNAPSHOT.CREATE", "Creating snapshot with ID: {}", "creating snapshot").with_created_text("allocating snapshot").reporting_start(),
    EventType::job("revertSnapshot", "SNAPSHOT.REVERT", "Reverting snapshot with ID: {}", "reverting snapshot").reporting_start(),
    EventType::job("deleteSnapshot", "SNAPSHOT.DELETE", "Deleting snapshot with ID: {}", "deleting snapshot").reporting_start(),
    EventType::synchronous("createSnapshotPolicy", "SNAPSHOTPOLICY.CREATE", "None", "creating snapshot policy"),
    EventType::without_events("deleteSnapshotPolicies"),
    // Tags and details.
    EventType::job("createTags", "CREATE_TAGS", "Creating tags", "creating resource tags"),
    EventType::job("deleteTags", "DELETE_TAGS", "Deleting tags", "deleting resource tags"),
    EventType::job("addResourceDetail", "CREATE_RESOURCE_DETAILS", "Adding Resource details", "creating resource meta data"),
    EventType::job("removeResourceDetail", "DELETE_RESOURCE_DETAILS", "Removing Resource details", "deleting resource meta data"),
    EventType::without_events("archiveEvents"),
    EventType::without_events("deleteEvents"),
    // Accounts, users, domains and projects.
    EventType::synchronous("createAccount", "ACCOUNT.CREATE", "Account", "creating Account"),
    EventType::synchronous("updateAccount", "ACCOUNT.UPDATE", "Account", "updating account"),
    EventType::synchronous("enableAccount", "ACCOUNT.ENABLE", "Account", "enabling account"),
    EventType::synchronous("lockAccount", "ACCOUNT.DISABLE", "Account", "locking account"),
    EventType::job("disableAccount", "ACCOUNT.DISABLE", "Disabling Account with ID: {}", "disabling account").reporting_start(),
    EventType::job("deleteAccount", "ACCOUNT.DELETE", "Deleting Account with ID: {}", "deleting account").reporting_start(),
    EventType::synchronous("createUser", "USER.CREATE", "User", "creating User"),
    EventType::synchronous("updateUser", "USER.UPDATE", "User", "Updating User"),
    EventType::synchronous("deleteUser", "USER.DELETE", "User", "deleting User"),
    EventType::synchronous("enableUser", "USER.ENABLE", "User", "enabling User"),
    EventType::synchronous("lockUser", "USER.LOCK", "User", "locking User"),
    EventType::job("disableUser", "USER.DISABLE", "Disabling User with ID: {}", "disabling User").reporting_start(),
    EventType::synchronous("registerUserKeys", "REGISTER.USER.KEY", "User", "register for the developer API keys"),
    EventType::synchronous("createDomain", "DOMAIN.CREATE", "Domain", "creating Domain"),
    EventType::synchronous("updateDomain", "DOMAIN.UPDATE", "Domain", "updating Domain"),
    EventType::job("deleteDomain", "DOMAIN.DELETE", "Deleting domain with ID: {}", "deleting Domain").reporting_start(),
    EventType::job("createProject", "PROJECT.CREATE", "Creating project with ID: {}", "creating project").with_created_text("creating project").reporting_start(),
    EventType::job("updateProject", "PROJECT.UPDATE", "Updating project with ID: {}", "updating project").reporting_start(),
    EventType::job("activateProject", "PROJECT.ACTIVATE", "Activating project with ID: {}", "activating project").reporting_start(),
    EventType::job("suspendProject", "PROJECT.SUSPEND", "Suspending project with ID: {}", "suspending project").reporting_start(),
    EventType::job("deleteProject", "PROJECT.DELETE", "Deleting project with ID: {}", "deleting project").reporting_start(),
    EventType::job("addAccountToProject", "PROJECT.ACCOUNT.ADD", "Adding Account to project with ID: {}", "adding account to project").reporting_start(),
    EventType::job("deleteAccountFromProject", "PROJECT.ACCOUNT.REMOVE", "Removing Account from project with ID: {}", "removing account from project").reporting_start(),
    EventType::synchronous("updateResourceLimit", "RESOURCE.LIMIT.UPDATE", "Account", "updating resource limits"),
    EventType::without_events("updateResourceCount"),
    // Settings and offerings.
    EventType::synchronous("updateConfiguration", "CONFIGURATION.VALUE.EDIT", "None", "updating configuration"),
    EventType::synchronous("updateZone", "ZONE.EDIT", "Zone", "editing zone"),
    EventType::synchronous("createServiceOffering", "SERVICE.OFFERING.CREATE", "ServiceOffering", "creating service offering"),
    EventType::synchronous("updateServiceOffering", "SERVICE.OFFERING.EDIT", "ServiceOffering", "updating service offering"),
    EventType::synchronous("deleteServiceOffering", "SERVICE.OFFERING.DELETE", "ServiceOffering", "deleting service offering"),
    EventType::synchronous("createDiskOffering", "DISK.OFFERING.CREATE", "DiskOffering", "creating disk offering"),
    EventType::synchronous("updateDiskOffering", "DISK.OFFERING.EDIT", "DiskOffering", "updating disk offering"),
    EventType::synchronous("deleteDiskOffering", "DISK.OFFERING.DELETE", "DiskOffering", "deleting disk offering"),
    EventType::synchronous("createNetworkOffering", "NETWORK.OFFERING.CREATE", "NetworkOffering", "creating network offering"),
    EventType::synchronous("updateNetworkOffering", "NETWORK.OFFERING.EDIT", "NetworkOffering", "updating network offering"),
    EventType::synchronous("deleteNetworkOffering", "NETWORK.OFFERING.DELETE", "NetworkOffering", "deleting network offering"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_texts_match_those_of_cloudstack() {
        let id = Some(Uuid::nil());
        let starting = EventType::of("startVirtualMachine");
        assert_eq!(starting.scheduled(id), "starting user vm: 00000000-0000-0000-0000-000000000000");
        assert_eq!(starting.started(id), "Starting Vm. Vm Id: 00000000-0000-0000-0000-000000000000");
        assert_eq!(
            starting.ended(id, true),
            "Successfully completed starting Vm. Vm Id: 00000000-0000-0000-0000-000000000000"
        );
        let deleting = EventType::of("deleteAffinityGroup");
        assert_eq!(deleting.scheduled(id), "Deleting Affinity Group with ID: null");
        assert_eq!(deleting.ended(id, false), "Error while Deleting affinity group");
    }

    #[test]
    fn each_row_names_an_existing_command_once() {
        for (at, row) in EVENT_TYPES.iter().enumerate() {
            assert!(super::super::find_command(row.command).is_some(), "{} is no command", row.command);
            assert!(
                EVENT_TYPES[..at].iter().all(|earlier| earlier.command != row.command),
                "{}",
                row.command
            );
        }
    }
}
