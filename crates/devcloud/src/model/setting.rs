//! Settings that were changed while the zone was running.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Model, entity};
use crate::{config::Storage, driver::ETHERNET_MTU};

/// Changed setting with its current value. Unchanged settings have no row.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Setting {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    /// Name of the setting in CloudStack.
    pub(crate) name: String,
    pub(crate) value: String,
}

entity!(Setting, "setting");

/// Name of devcloud's own setting that stores the clock's offset, in nanoseconds.
const CLOCK_AHEAD: &str = "devcloud.clock.ahead";

impl Model {
    /// Name of the setting with which KVM takes snapshots of running machines' volumes.
    pub(crate) const KVM_SNAPSHOTS: &str = "kvm.snapshot.enabled";

    /// Returns true if KVM takes snapshots of running machines' volumes.
    pub(crate) fn takes_kvm_snapshots(&self) -> bool {
        !self.settings.iter().any(|setting| setting.name == Self::KVM_SNAPSHOTS && setting.value == "false")
    }

    /// Name of the setting with which snapshots are copied to secondary storage.
    pub(crate) const BACKUP_TO_SECONDARY: &str = "snapshot.backup.to.secondary";

    /// Returns true if snapshots are copied to secondary storage.
    pub(crate) fn backs_up_snapshots(&self, storage: &Storage) -> bool {
        let changed = self.settings.iter().find(|setting| setting.name == Self::BACKUP_TO_SECONDARY);
        changed.map_or(storage.backup_to_secondary, |setting| setting.value == "true")
    }

    /// Name of the setting with which routers hand out only the zone's name server.
    pub(crate) const EXTERNAL_DNS: &str = "use.external.dns";

    /// Returns true if routers hand out only the zone's name server.
    pub(crate) fn uses_external_dns(&self) -> bool {
        self.settings.iter().any(|setting| setting.name == Self::EXTERNAL_DNS && setting.value == "true")
    }

    /// Name of the setting with which machines can have leases.
    pub(crate) const LEASES: &str = "instance.lease.enabled";

    /// Returns true if machines can have leases.
    pub(crate) fn has_leases(&self) -> bool {
        self.settings.iter().any(|setting| setting.name == Self::LEASES && setting.value == "true")
    }

    /// Name of devcloud's own setting that stores the zone's `localstorageenabled`.
    pub(crate) const LOCAL_STORAGE: &str = "devcloud.local.storage";

    /// Returns true if the zone accepts offerings with local storage.
    pub(crate) fn has_local_storage(&self) -> bool {
        self.settings.iter().any(|setting| setting.name == Self::LOCAL_STORAGE && setting.value == "true")
    }

    /// Name of the setting with the MTU of guest networks.
    pub(crate) const GUEST_MTU: &str = "vr.private.interface.max.mtu";

    /// Returns the MTU of guest networks, if it is below Ethernet's.
    pub(crate) fn small_guest_mtu(&self) -> Option<u32> {
        let setting = self.settings.iter().find(|setting| setting.name == Self::GUEST_MTU)?;
        setting.value.parse().ok().filter(|mtu| *mtu < ETHERNET_MTU)
    }

    /// Returns the MTU of new guest networks.
    pub(crate) fn guest_mtu(&self) -> u32 {
        self.small_guest_mtu().unwrap_or(ETHERNET_MTU)
    }

    /// Returns the offset of the zone's clock.
    pub(crate) fn clock_ahead(&self) -> Duration {
        let kept = self.settings.iter().find(|setting| setting.name == CLOCK_AHEAD);
        kept.and_then(|kept| kept.value.parse().ok()).map_or(Duration::ZERO, Duration::from_nanos)
    }

    pub(crate) fn set_clock_ahead(&mut self, ahead: Duration) {
        self.set_setting(CLOCK_AHEAD, u64::try_from(ahead.as_nanos()).unwrap_or(u64::MAX).to_string());
    }

    /// Sets the value of a setting.
    pub(crate) fn set_setting(&mut self, name: &str, value: String) {
        let before = self.settings.iter().find(|setting| setting.name == name).map(|setting| setting.id);
        match before.and_then(|id| self.settings.edit(id)) {
            Some(setting) => setting.value = value,
            None => {
                let (number, id) = (self.next_number(), self.next_id());
                self.settings.insert(Setting { number, id, name: name.to_owned(), value });
            }
        }
    }
}
