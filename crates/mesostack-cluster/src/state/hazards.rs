//! Properties of offerings and templates with which a machine fails, vanishes or misses its user-data.
//!
//! A list call does not show whether a host has room for the other properties: tags, the processor's speed, a deployment planner, a GPU,
//! the architecture and `requireshvm`. `engine/refusal.rs` explains those after a failed start.

use std::fmt;

use cloudstack::{
    Id,
    resource::{DiskOffering, LeaseAction, ServiceOffering, Template, UserDataPolicy, Zone},
};
use jiff::Timestamp;
use mesostack_messages::counted;

use super::{Obstacle, ResourceRef};

/// The lease of an existing machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MachineLease {
    pub end: Timestamp,
    pub action: LeaseAction,
}

/// The place of new machines. An unknown fact causes no hazard.
#[derive(Clone, Copy, Debug, Default)]
pub struct Site<'a> {
    pub zone: Option<&'a Id>,
    /// The cloud's zones, if they were listed.
    pub zones: &'a [Zone],
    pub hypervisor: Option<&'a str>,
}

impl<'a> Site<'a> {
    /// Returns a site of which only the zone can be known.
    pub fn in_zone(zone: Option<&'a ResourceRef>) -> Self {
        Self { zone: zone.map(|zone| &zone.id), ..Self::default() }
    }

    /// Returns true if an offering for the zones with these ids can be used here. Without ids, it is for all zones.
    pub fn is_among(self, zone_ids: &[String]) -> bool {
        zone_ids.is_empty() || self.zone.is_none_or(|own| zone_ids.iter().any(|id| id == own.as_str()))
    }

    fn lacks_local_storage(self) -> bool {
        self.zones.iter().any(|zone| Some(&zone.id) == self.zone && zone.local_storage_enabled == Some(false))
    }
}

/// The consequence of a hazard for commands that create machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The machines work, so commands only name the hazard.
    Remark,
    /// The machines can work for a while. Only repairs and scaling create them, since a missing node is worse.
    OnlyRepairs,
    /// The cloud refuses the machines, or ends them at once.
    Refused,
}

/// A harmful property of the offering or the template with this name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hazard {
    name: String,
    property: Property,
    pub severity: Severity,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Property {
    Lease {
        days: u64,
        action: LeaseAction,
    },
    Volatile,
    OtherZones,
    LocalStorage,
    Encryption {
        hypervisor: String,
    },
    DeniesUserData,
    AppendsUserData,
    /// CloudStack copies a machine's details to a template of its disk, and from there to new machines.
    InheritedLease {
        end: String,
        /// The file's keys whose offerings replace this lease by their own.
        replaced_by: Vec<String>,
    },
    System,
    Uefi,
}

impl Hazard {
    /// Lists the hazards of a service offering.
    pub fn of_offering(offering: &ServiceOffering, site: Site<'_>) -> Vec<Self> {
        let mut found = Vec::new();
        let mut add =
            |property, severity| found.push(Self { name: offering.name.clone(), property, severity });
        if !site.is_among(&offering.zone_ids) {
            add(Property::OtherZones, Severity::Refused);
        }
        if has_local_storage(offering) && site.lacks_local_storage() {
            add(Property::LocalStorage, Severity::Refused);
        }
        if let Some(hypervisor) = site.hypervisor
            && offering.encrypts_root
            && hypervisor != "KVM"
        {
            add(Property::Encryption { hypervisor: hypervisor.to_owned() }, Severity::Refused);
        }
        if let Some(days @ 1..) = offering.lease_duration {
            let action = offering.lease_expiry_action.clone();
            add(Property::Lease { days: days.unsigned_abs(), action }, Severity::OnlyRepairs);
        }
        if offering.is_volatile {
            add(Property::Volatile, Severity::Remark);
        }
        found
    }

    /// Returns the hazard because of which the cloud refuses data disks of a disk offering.
    pub(crate) fn of_disk_offering(offering: &DiskOffering, site: Site<'_>) -> Option<Self> {
        let property = if is_local_disk(offering) && site.lacks_local_storage() {
            Property::LocalStorage
        } else {
            // devcloud's machines have the hypervisor LXC, and take encrypted disks so that users can rehearse with them.
            let hypervisor =
                site.hypervisor.filter(|name| offering.encrypt && !["KVM", "LXC"].contains(name))?;
            Property::Encryption { hypervisor: hypervisor.to_owned() }
        };
        Some(Self { name: offering.name.clone(), property, severity: Severity::Refused })
    }

    /// Lists the hazards of a template.
    pub(crate) fn of_template(template: &Template) -> Vec<Self> {
        let mut found = Vec::new();
        let mut add =
            |property, severity| found.push(Self { name: template.name.clone(), property, severity });
        if template.template_type == "SYSTEM" {
            add(Property::System, Severity::Refused);
        }
        match template.user_data_policy {
            UserDataPolicy::DenyOverride => add(Property::DeniesUserData, Severity::Refused),
            UserDataPolicy::Append => add(Property::AppendsUserData, Severity::OnlyRepairs),
            _ => {}
        }
        if let Some(end) = template.details.get("leaseexpirydate")
            && template.details.get("leaseactionexecution").is_some_and(|state| state == "PENDING")
        {
            add(
                Property::InheritedLease { end: end.clone(), replaced_by: Vec::new() },
                Severity::OnlyRepairs,
            );
        }
        if template.details.contains_key("UEFI") {
            add(Property::Uefi, Severity::Remark);
        }
        found
    }

    /// Lists the hazards of an image's base.
    ///
    /// CloudStack joins two cloud-configs as texts, which is no valid YAML with ours. It keeps a linked script apart, and users may
    /// not read which kind is linked. So appended user-data is accepted if the account has a template that was made from this base.
    pub fn of_base(base: &Template, templates: &[Template]) -> Vec<Self> {
        // Only the owner sees a template's status.
        let is_built =
            |image: &Template| image.status.is_some() && image.source_template_id.as_ref() == Some(&base.id);
        if templates.iter().any(is_built) { Self::of_used_template(base) } else { Self::of_template(base) }
    }

    /// Lists the hazards of a template whose machines have read their user-data before.
    pub(crate) fn of_used_template(template: &Template) -> Vec<Self> {
        let mut found = Self::of_template(template);
        for hazard in &mut found {
            if hazard.property == Property::AppendsUserData {
                hazard.severity = Severity::Remark;
            }
        }
        found
    }

    /// Refuses a template's lease that has ended, except for offerings with their own lease. Each offering has its key in the file.
    #[must_use]
    pub fn at_time(mut self, now: Timestamp, offerings: &[(String, &ServiceOffering)]) -> Self {
        if let Property::InheritedLease { end, replaced_by } = &mut self.property {
            let leased =
                offerings.iter().filter(|(_, offering)| matches!(offering.lease_duration, Some(1..)));
            *replaced_by = leased.map(|(key, _)| key.clone()).collect();
            let has_ended = format!("{end}Z").parse().is_ok_and(|end: Timestamp| end <= now);
            if has_ended && replaced_by.len() < offerings.len() {
                self.severity = Severity::Refused;
            }
        }
        self
    }

    /// Returns the severity for a machine whose offering has this key in the file.
    pub(crate) fn severity_for(&self, offering_key: &str) -> Severity {
        match &self.property {
            Property::InheritedLease { replaced_by, .. }
                if replaced_by.iter().any(|key| key == offering_key) =>
            {
                self.severity.min(Severity::OnlyRepairs)
            }
            _ => self.severity,
        }
    }

    pub(crate) fn is_inherited_lease(&self) -> bool {
        matches!(self.property, Property::InheritedLease { .. })
    }

    /// Returns true for a lease that leaves a new machine some time.
    pub fn is_running_lease(&self) -> bool {
        matches!(self.property, Property::Lease { .. } | Property::InheritedLease { .. })
            && self.severity != Severity::Refused
    }

    /// Returns true if neither a new cluster nor an image may be made with the resource.
    pub fn is_unusable(&self) -> bool {
        self.severity > Severity::Remark
    }

    /// Describes the hazard as a problem of the key that names the resource.
    pub fn obstacle(&self, key: &str) -> Obstacle {
        Obstacle::new(key, self.to_string()).with_help(self.help())
    }

    /// Returns the next step.
    pub fn help(&self) -> &'static str {
        match self.property {
            Property::Lease { .. } => {
                "choose an offering without a lease, or ask the cloud's administrator for one"
            }
            Property::Volatile => {
                "choose another offering, or restart nodes only from within, or by a stop and a start"
            }
            Property::OtherZones => "choose an offering of this zone",
            Property::LocalStorage => "choose an offering with shared storage",
            Property::Encryption { .. } => "choose an offering without encryption",
            Property::DeniesUserData | Property::AppendsUserData => {
                "choose another template, or let its owner remove the link: `linkUserDataToTemplate` without `userdataid`"
            }
            Property::InheritedLease { .. } => {
                "choose another template, or let its owner remove the template's three settings that begin with `lease`"
            }
            Property::System => "choose another template",
            Property::Uefi => "if the zone has too few such hosts, choose a base without the setting `UEFI`",
        }
    }
}

/// Returns true if the offering's root disks are on the hosts' own storage.
pub fn has_local_storage(offering: &ServiceOffering) -> bool {
    offering.storage_type == "local"
}

/// Returns true if the offering's data disks are on the hosts' own storage.
pub(crate) fn is_local_disk(offering: &DiskOffering) -> bool {
    offering.storage_type == "local"
}

impl fmt::Display for Hazard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match &self.property {
            Property::Lease { days, action } => {
                let verb = if *action == LeaseAction::Stop { "stops" } else { "destroys" };
                let days = counted(days, "day");
                write!(f, "the offering {name} has a lease: the cloud {verb} each machine after {days}")
            }
            Property::Volatile => {
                write!(
                    f,
                    "the offering {name} is volatile: a reboot in CloudStack erases a machine's root disk"
                )
            }
            Property::OtherZones => write!(f, "the offering {name} is only for other zones"),
            Property::LocalStorage => {
                write!(f, "the offering {name} needs local storage, which the zone has turned off")
            }
            Property::Encryption { hypervisor } => {
                write!(
                    f,
                    "the offering {name} encrypts its disks, which needs KVM, and the image is for {hypervisor}"
                )
            }
            Property::DeniesUserData => write!(
                f,
                "the template {name} has linked user-data with the policy DENYOVERRIDE: the cloud refuses the user-data with a \
                 machine's keys"
            ),
            Property::AppendsUserData => write!(
                f,
                "the template {name} has linked user-data with the policy APPEND: if that is a cloud-config, a machine cannot read \
                 the user-data with its keys"
            ),
            Property::InheritedLease { end, .. } if self.severity == Severity::Remark => write!(
                f,
                "the template {name} was made from a machine with a lease until {end} UTC: new machines get that lease, which has \
                 no effect while the cloud has leases turned off"
            ),
            Property::InheritedLease { end, .. } => {
                let ends = if self.severity == Severity::Refused { "has ended" } else { "ends" };
                write!(
                    f,
                    "the template {name} was made from a machine with a lease: each new machine without its own lease gets \
                     that lease, which {ends} at {end} UTC"
                )
            }
            Property::System => write!(f, "the template {name} is only for the cloud's system VMs"),
            Property::Uefi => {
                write!(f, "the template {name} boots with UEFI: its machines start only on hosts with UEFI")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::{Severity::*, *};

    fn severities(hazards: &[Hazard]) -> Vec<Severity> {
        hazards.iter().map(|hazard| hazard.severity).collect()
    }

    #[test]
    fn an_offering_is_judged_for_its_zone_and_hypervisor() {
        let zones: Vec<Zone> = from_value(json!([
            { "id": "a", "localstorageenabled": false },
            { "id": "b", "localstorageenabled": true },
        ]))
        .unwrap();
        let a = Site { zone: Some(&zones[0].id), zones: &zones, hypervisor: Some("VMware") };
        let b = Site { zone: Some(&zones[1].id), zones: &zones, hypervisor: Some("KVM") };
        for (fields, in_a, elsewhere) in [
            (
                json!({ "leaseduration": 7, "leaseexpiryaction": "STOP" }),
                Some(OnlyRepairs),
                Some(OnlyRepairs),
            ),
            (json!({ "leaseduration": -1, "storagetype": "shared", "zoneid": "" }), None, None),
            (json!({ "isvolatile": true }), Some(Remark), Some(Remark)),
            (json!({ "zoneid": "c,b" }), Some(Refused), None),
            (json!({ "storagetype": "local" }), Some(Refused), None),
            (json!({ "encryptroot": true }), Some(Refused), None),
        ] {
            let offering = from_value(fields.clone()).unwrap();
            for (site, expected) in [(a, in_a), (b, elsewhere), (Site::default(), elsewhere)] {
                assert_eq!(
                    severities(&Hazard::of_offering(&offering, site)),
                    expected.as_slice(),
                    "{fields}"
                );
            }
        }
    }

    #[test]
    fn a_template_is_judged_by_its_user_data_type_and_details() {
        let leased = |state| json!({ "details": { "leaseexpirydate": "2027-01-09 12:00:00", "leaseactionexecution": state } });
        for (fields, expected) in [
            (json!({ "userdatapolicy": "ALLOWOVERRIDE", "templatetype": "USER" }), None),
            (json!({ "userdatapolicy": "APPEND" }), Some(OnlyRepairs)),
            (json!({ "userdatapolicy": "DENYOVERRIDE" }), Some(Refused)),
            (json!({ "templatetype": "SYSTEM" }), Some(Refused)),
            (json!({ "details": { "UEFI": "SECURE" } }), Some(Remark)),
            (leased("PENDING"), Some(OnlyRepairs)),
            (leased("DISABLED"), None),
        ] {
            let template = from_value(fields.clone()).unwrap();
            assert_eq!(severities(&Hazard::of_template(&template)), expected.as_slice(), "{fields}");
        }
    }

    #[test]
    fn other_zones_system_templates_and_uefi_are_named() {
        let zone = Id::from("a");
        let site = Site { zone: Some(&zone), ..Site::default() };
        let offering: ServiceOffering = from_value(json!({ "zoneid": "b" })).unwrap();
        assert!(Hazard::of_offering(&offering, site)[0].to_string().contains("only for other zones"));
        let template: Template =
            from_value(json!({ "templatetype": "SYSTEM", "details": { "UEFI": "SECURE" } })).unwrap();
        let hazards = Hazard::of_template(&template);
        assert!(hazards[0].to_string().contains("only for the cloud's system VMs"));
        assert!(hazards[1].to_string().contains("start only on hosts with UEFI"));
    }

    #[test]
    fn a_base_that_appends_is_accepted_after_a_build_of_the_account() {
        let templates: Vec<Template> = from_value(json!([
            { "id": "base", "userdatapolicy": "APPEND" },
            { "id": "of others", "sourcetemplateid": "base" },
            { "id": "own", "sourcetemplateid": "base", "status": "Download Complete" },
        ]))
        .unwrap();
        assert_eq!(severities(&Hazard::of_base(&templates[0], &templates[..2])), [OnlyRepairs]);
        assert_eq!(severities(&Hazard::of_base(&templates[0], &templates)), [Remark]);
    }

    #[test]
    fn an_ended_lease_of_a_template_is_refused_unless_the_offering_replaces_it() {
        let details = json!({ "leaseexpirydate": "2027-01-09 12:00:00", "leaseactionexecution": "PENDING" });
        let template = from_value(json!({ "details": details })).unwrap();
        for (now, lease_duration, expected) in [
            ("2027-01-09T11:59Z", None, OnlyRepairs),
            ("2027-01-09T12:01Z", None, Refused),
            ("2027-01-09T12:01Z", Some(7), OnlyRepairs),
        ] {
            let offering = ServiceOffering { lease_duration, ..ServiceOffering::default() };
            let offerings = [("image.offering".to_owned(), &offering)];
            let hazard = Hazard::of_template(&template).remove(0).at_time(now.parse().unwrap(), &offerings);
            assert_eq!(hazard.severity, expected, "{hazard}");
        }
    }
}
