//! Security groups: the traffic that the hosts let through to the virtual machines of a shared network.

use super::firewall_rule::Protocol;
use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::reply_struct;
use crate::parameters::{TagList, UserSecurityGroupList};

/// Resource type of a security group, in the commands for tags.
pub const SECURITY_GROUP_RESOURCE_TYPE: &str = "SecurityGroup";
/// Name of the service of a network whose traffic security groups filter.
pub const SECURITY_GROUP_SERVICE: &str = "SecurityGroup";
/// Name of the group that a virtual machine gets when it names none. That group cannot be deleted.
pub const DEFAULT_SECURITY_GROUP: &str = "default";

reply_struct! {
    /// A security group. In the description of a virtual machine, it has no rules, tags or members.
    SecurityGroup {
        /// Id of the group.
        "id" id: Id,
        /// Name of the group, unique in the account.
        "name" name: String,
        /// Description of the group.
        "description" description: Option<String>,
        /// Name of the account; empty for a project's group.
        "account" account: String,
        /// Id of the project.
        "projectid" project_id: Option<Id>,
        /// Name of the project.
        "project" project: Option<String>,
        /// Id of the domain.
        "domainid" domain_id: Id,
        /// Rules for incoming traffic. Without a rule, the members accept none.
        "ingressrule" ingress_rules: Vec<SecurityGroupRule>,
        /// Rules for outgoing traffic. Without a rule, the members may send any.
        "egressrule" egress_rules: Vec<SecurityGroupRule>,
        /// Tags of the group.
        "tags" tags: Vec<Tag>,
        /// Number of members.
        "virtualmachinecount" virtual_machine_count: Option<u32>,
        /// Ids of the members.
        "virtualmachineids" virtual_machine_ids: Vec<Id>,
    }
}

reply_struct! {
    /// A rule of a security group. It has either a range, or a group with its account.
    SecurityGroupRule {
        /// Id of the rule.
        "ruleid" id: Id,
        /// Protocol.
        "protocol" protocol: Protocol,
        /// First port; absent with ICMP, and 0 with all protocols.
        "startport" start_port: Option<u16>,
        /// Last port.
        "endport" end_port: Option<u16>,
        /// ICMP type; -1 means any.
        "icmptype" icmp_type: Option<i32>,
        /// ICMP code; -1 means any.
        "icmpcode" icmp_code: Option<i32>,
        /// Range that the rule admits, of IPv4 or IPv6.
        "cidr" cidr: Option<String>,
        /// Name of the group whose running members the rule admits.
        "securitygroupname" security_group_name: Option<String>,
        /// Name of that group's account.
        "account" account: Option<String>,
        /// Tags of the rule.
        "tags" tags: Vec<Tag>,
    }
}

command! {
    /// Creates a security group without rules. A second group with the same name is refused (431).
    CreateSecurityGroup("createSecurityGroup") changes SecurityGroup;
    required {
        /// Name of the new group.
        name: String,
    }
    optional {
        /// A description.
        description: String,
    }
}

command! {
    /// Lists security groups. The list takes minutes for a group that has both many rules and many tags.
    ListSecurityGroups("listSecurityGroups") lists SecurityGroup;
    optional {
        /// The group with this id.
        id: Id,
        /// The group with exactly this name.
        security_group_name: String,
        /// Only groups whose name or description contains this text.
        keyword: String,
        /// The groups of this virtual machine. The server then ignores the other filters.
        virtual_machine_id: Id,
    }
    maps {
        /// Only groups with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Deletes a security group. The call fails with code 536 while a rule names the group, its own rules included,
    /// and until every member is expunged.
    DeleteSecurityGroup("deleteSecurityGroup") changes Success;
    required {
        /// Id of the group.
        id: Id,
    }
}

command! {
    /// Adds a rule for incoming traffic for each range and each group. The result has only the new rules. The job
    /// fails with code 530 when all of the rules exist already.
    AuthorizeSecurityGroupIngress("authorizeSecurityGroupIngress") starts SecurityGroup;
    required {
        /// Id of the group.
        security_group_id: Id,
        /// Protocol.
        protocol: Protocol,
    }
    optional {
        /// First port; required with TCP and UDP.
        start_port: u16,
        /// Last port; required with TCP and UDP.
        end_port: u16,
        /// ICMP type, or -1 for any; required with ICMP.
        icmp_type: i32,
        /// ICMP code, or -1 for any; required with ICMP.
        icmp_code: i32,
    }
    lists {
        /// Source ranges.
        cidr_list: String,
    }
    maps {
        /// Groups whose running members are admitted.
        user_security_group_list: UserSecurityGroupList,
    }
}

command! {
    /// Removes a rule for incoming traffic.
    RevokeSecurityGroupIngress("revokeSecurityGroupIngress") starts Success;
    required {
        /// Id of the rule.
        id: Id,
    }
}
