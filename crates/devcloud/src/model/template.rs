//! Templates for root disks.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entity;
use crate::driver::LayerId;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Template {
    pub(crate) number: u64,
    pub(crate) id: Uuid,
    /// Account that created it; `None` for a template of the zone.
    pub(crate) account: Option<Uuid>,
    pub(crate) name: String,
    pub(crate) display_text: String,
    pub(crate) kind: TemplateKind,
    pub(crate) created: Timestamp,
    pub(crate) os_type: Uuid,
    /// Layers, lowest first; empty until the template is ready.
    pub(crate) layers: Vec<LayerId>,
    /// Size in bytes of a root disk that is made from the template.
    pub(crate) bytes: u64,
    /// Size of the layers in bytes.
    pub(crate) physical_bytes: u64,
    pub(crate) ready: bool,
    pub(crate) public: bool,
    pub(crate) featured: bool,
    pub(crate) password_enabled: bool,
    pub(crate) dynamically_scalable: bool,
    pub(crate) details: BTreeMap<String, String>,
    /// Template of the machine that this one was made from.
    pub(crate) source: Option<Uuid>,
    #[serde(default)]
    pub(crate) format: Format,
    /// URL it was downloaded from.
    #[serde(default)]
    pub(crate) url: Option<String>,
    #[serde(default)]
    pub(crate) checksum: Option<String>,
    #[serde(default)]
    pub(crate) extractable: bool,
    /// True if a machine can boot from the ISO.
    #[serde(default)]
    pub(crate) bootable: bool,
    #[serde(default = "yes")]
    pub(crate) requires_hvm: bool,
    #[serde(default)]
    pub(crate) sort_key: i64,
    /// Accounts that may use the template although it is not public.
    #[serde(default)]
    pub(crate) shared_with: Vec<Uuid>,
    /// Id of the user-data for machines made from the template, and the policy for their own user-data.
    #[serde(default)]
    pub(crate) user_data: Option<(Uuid, String)>,
    /// True if the template was registered for VMware, or was made from such a template.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) for_vmware: bool,
    /// True if machines get the hardware that the template for VMware describes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) deploy_as_is: bool,
    /// Reason why the download failed.
    #[serde(default)]
    pub(crate) failure: Option<String>,
    /// Volume that is being captured, and the name of the new layer. `None` once the template is ready.
    pub(crate) capture: Option<(Uuid, LayerId)>,
}

fn yes() -> bool {
    true
}

/// Format of a template.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Format {
    #[default]
    Qcow2,
    Raw,
    Vhd,
    Vmdk,
    Ova,
    Tar,
    /// Disc image that can be attached to machines.
    Iso,
}

impl Template {
    /// Name of the detail with the controller of a root disk under VMware.
    pub(crate) const ROOT_DISK_CONTROLLER: &str = "rootDiskController";

    /// Returns the controller of the root disks, if the template is for VMware. CloudStack's default is IDE.
    pub(crate) fn root_disk_controller(&self) -> Option<&str> {
        self.for_vmware.then(|| self.details.get(Self::ROOT_DISK_CONTROLLER).map_or("ide", String::as_str))
    }

    /// Returns the layers of a root disk made from the template. There are none if the machine boots from an
    /// ISO.
    pub(crate) fn disk_layers(&self) -> Vec<LayerId> {
        match self.format {
            Format::Iso => Vec::new(),
            _ => self.layers.clone(),
        }
    }
}

impl Format {
    pub(crate) const ALL: [Self; 7] =
        [Self::Qcow2, Self::Raw, Self::Vhd, Self::Vmdk, Self::Ova, Self::Tar, Self::Iso];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Qcow2 => "QCOW2",
            Self::Raw => "RAW",
            Self::Vhd => "VHD",
            Self::Vmdk => "VMDK",
            Self::Ova => "OVA",
            Self::Tar => "TAR",
            Self::Iso => "ISO",
        }
    }
}

/// Origin of a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TemplateKind {
    /// The zone provides it.
    Builtin,
    /// An account created it.
    User,
}

impl TemplateKind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Builtin => "BUILTIN",
            Self::User => "USER",
        }
    }
}

entity!(Template, "template");

impl Template {
    /// Start of the status of a template whose download has failed. The reason follows.
    pub(crate) const DOWNLOAD_FAILED: &str = "Failed to download: ";

    /// Returns the name of the template's own layer.
    pub(crate) fn own_layer(id: Uuid) -> LayerId {
        LayerId(format!("template-{id}"))
    }

    /// Returns true if the template uses a layer, or will use it once it is ready.
    pub(crate) fn uses_layer(&self, layer: &LayerId) -> bool {
        self.layers.contains(layer) || (!self.ready && *layer == Self::own_layer(self.id))
    }

    /// Returns true if an account may deploy machines from the template.
    pub(crate) fn usable_by(&self, account: Uuid) -> bool {
        self.public || self.account == Some(account) || self.shared_with.contains(&account)
    }
}
