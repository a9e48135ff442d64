//! API commands, one module for each resource. Each module has a table of its commands. Dispatch, parameter checks,
//! roles and `listApis` all use these tables.

mod accepted_job;
mod account;
mod affinity_group;
mod api;
mod api_limit;
mod arguments;
mod async_job;
mod call;
mod capacity;
mod catalogue;
mod configuration;
mod console;
mod definition;
mod disk_properties;
mod domain;
mod egress_firewall_rule;
mod empty_lists;
mod entity;
mod event;
mod event_recorder;
mod event_types;
mod firewall_rule;
mod infrastructure;
mod instance_group;
mod ip_forwarding_rule;
mod iso;
mod key_pair;
mod lease;
mod listing;
mod load_balancer_member;
mod load_balancer_policy;
mod load_balancer_rule;
mod network;
mod network_acl_list;
mod network_acl_rule;
mod network_change;
mod network_domain;
mod network_offering;
mod network_view;
mod offering;
mod parameter;
mod port_forwarding_rule;
mod project;
mod public_ip_address;
mod registered_user_data;
mod resource_details;
mod resource_limit;
mod response_fields;
mod rule_lifecycle;
mod security_group;
mod shared_network;
mod snapshot;
mod snapshot_policy;
mod static_nat;
mod tag;
mod template;
mod template_sharing;
mod tier;
mod user;
mod virtual_machine;
mod volume;
mod vpc;
mod vpc_address;

pub(crate) use self::accepted_job::{AcceptedJob, JobContext, JobKind, OnFault, ReportedInstance, Work};
pub use self::api::apis;
pub(crate) use self::arguments::{Arguments, check};
pub(crate) use self::call::{Call, Caller, View};
pub(crate) use self::definition::{Command, Handler};
pub(crate) use self::entity::Entity;
pub(crate) use self::event::{LOGIN, LOGOUT};
pub(crate) use self::event_recorder::EventRecorder;
pub(crate) use self::event_types::EventType;
pub(crate) use self::key_pair::GeneratedKey;
pub(crate) use self::listing::Listing;
pub(crate) use self::parameter::{CommonParameters, Parameter};
pub(crate) use self::virtual_machine::USER_DATA_GET_LIMIT;

/// Returns all commands.
pub(crate) fn all() -> impl Iterator<Item = &'static Command> {
    [
        account::COMMANDS,
        affinity_group::COMMANDS,
        api::COMMANDS,
        async_job::COMMANDS,
        capacity::COMMANDS,
        catalogue::COMMANDS,
        configuration::COMMANDS,
        console::COMMANDS,
        domain::COMMANDS,
        egress_firewall_rule::COMMANDS,
        event::COMMANDS,
        firewall_rule::COMMANDS,
        key_pair::COMMANDS,
        infrastructure::COMMANDS,
        instance_group::COMMANDS,
        ip_forwarding_rule::COMMANDS,
        iso::COMMANDS,
        load_balancer_member::COMMANDS,
        load_balancer_policy::COMMANDS,
        load_balancer_rule::COMMANDS,
        empty_lists::COMMANDS,
        offering::COMMANDS,
        network::COMMANDS,
        network_acl_list::COMMANDS,
        network_acl_rule::COMMANDS,
        network_change::COMMANDS,
        network_offering::COMMANDS,
        port_forwarding_rule::COMMANDS,
        project::COMMANDS,
        public_ip_address::COMMANDS,
        registered_user_data::COMMANDS,
        resource_details::COMMANDS,
        resource_limit::COMMANDS,
        security_group::COMMANDS,
        security_group::rule::COMMANDS,
        snapshot::COMMANDS,
        snapshot_policy::COMMANDS,
        api_limit::COMMANDS,
        static_nat::COMMANDS,
        tag::COMMANDS,
        template::COMMANDS,
        template_sharing::COMMANDS,
        user::COMMANDS,
        virtual_machine::COMMANDS,
        virtual_machine::deploy::COMMANDS,
        virtual_machine::moving::COMMANDS,
        virtual_machine::nic::COMMANDS,
        volume::COMMANDS,
        vpc::COMMANDS,
    ]
    .into_iter()
    .flatten()
}

/// Finds a command by its exact name.
pub(crate) fn find_command(name: &str) -> Option<&'static Command> {
    all().find(|command| command.name == name)
}

/// Returns true for a command of CloudStack that this zone lacks.
pub(crate) fn is_missing(name: &str) -> bool {
    include_str!("missing.txt").lines().any(|missing| missing == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn command_and_parameter_names_are_unique() {
        let mut names = BTreeSet::new();
        for command in all() {
            assert!(names.insert(command.name), "{} is there twice", command.name);
            assert!(!is_missing(command.name), "{} is in missing.txt", command.name);
            let mut parameters = BTreeSet::new();
            for parameter in command.all_parameters() {
                assert!(parameters.insert(parameter.name), "{} has {} twice", command.name, parameter.name);
                assert_eq!(parameter.name, parameter.name.to_lowercase());
            }
        }
    }
}
