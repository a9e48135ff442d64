//! Templates: images for the root disks of virtual machines.

use std::collections::BTreeMap;

use super::success::Success;
use super::tag::Tag;
use crate::command::command;
use crate::id::Id;
use crate::lenient::{reply_struct, word_enum};
use crate::parameters::{Details, TagList};

word_enum! {
    /// Selection of the templates to list.
    TemplateFilter {
        /// Templates of the caller's account.
        OwnOnly = "self",
        /// Templates of the caller's account that can be deployed.
        SelfExecutable = "selfexecutable",
        /// Featured templates.
        Featured = "featured",
        /// Public templates that are not featured.
        Community = "community",
        /// Templates shared with the caller.
        Shared = "shared",
        /// Templates shared with the caller that can be deployed.
        SharedExecutable = "sharedexecutable",
        /// Templates that the caller can deploy: own, public, featured and shared ones, ready or not.
        Executable = "executable",
        /// All templates; for administrators.
        All = "all",
    }
}

word_enum! {
    /// Treatment of a deployment's user-data by a template with linked user-data.
    UserDataPolicy {
        /// The deployment's user-data replaces the template's.
        AllowOverride = "ALLOWOVERRIDE",
        /// The deployment's user-data is appended to the template's.
        Append = "APPEND",
        /// A deployment with user-data is refused.
        DenyOverride = "DENYOVERRIDE",
    }
}

reply_struct! {
    /// A template in a zone. A template in several zones is listed once for each zone.
    Template {
        /// Id of the template.
        "id" id: Id,
        /// Name of the template; not unique.
        "name" name: String,
        /// Description of the template.
        "displaytext" display_text: String,
        /// True when virtual machines can be deployed from the template.
        "isready" is_ready: bool,
        /// Status text of the server, such as `Download Complete` or `42% Downloaded`; visible only to the owner.
        "status" status: Option<String>,
        /// True when every account may use the template.
        "ispublic" is_public: bool,
        /// True when the cloud lists it as featured.
        "isfeatured" is_featured: bool,
        /// True when the template can be downloaded.
        "isextractable" is_extractable: bool,
        /// True when its virtual machines get a password from the cloud.
        "passwordenabled" password_enabled: bool,
        /// `QCOW2`, `RAW`, `VHD`, `OVA`, …
        "format" format: String,
        /// Hypervisor that the template is for.
        "hypervisor" hypervisor: String,
        /// True when virtual machines under VMware get exactly the hardware that the template describes.
        "deployasis" deploy_as_is: bool,
        /// Id of the operating system type.
        "ostypeid" os_type_id: Id,
        /// Name of the operating system type.
        "ostypename" os_type_name: String,
        /// Size in bytes.
        "size" size: Option<u64>,
        /// Size on secondary storage in bytes.
        "physicalsize" physical_size: Option<u64>,
        /// `USER`, `BUILTIN`, `SYSTEM`, …
        "templatetype" template_type: String,
        /// `x86_64` or `aarch64`.
        "arch" arch: Option<String>,
        /// Id of the zone.
        "zoneid" zone_id: Id,
        /// Name of the zone.
        "zonename" zone_name: String,
        /// Name of the account.
        "account" account: String,
        /// Id of the domain.
        "domainid" domain_id: Id,
        /// Details: free fields with a name and a value.
        "details" details: BTreeMap<String, String>,
        /// Id of the source template, when the template was created from the disk of a virtual machine.
        "sourcetemplateid" source_template_id: Option<Id>,
        /// Policy of the linked user-data; empty without such user-data.
        "userdatapolicy" user_data_policy: UserDataPolicy,
        /// Checksum.
        "checksum" checksum: Option<String>,
        /// Tags of the template.
        "tags" tags: Vec<Tag>,
        /// Time of creation.
        "created" created: Option<jiff::Timestamp>,
    }
}

command! {
    /// Lists templates.
    ListTemplates("listTemplates") lists Template;
    required {
        /// Selection of the templates to list.
        template_filter: TemplateFilter,
    }
    optional {
        /// The template with this id. The server refuses private templates of other accounts (531).
        id: Id,
        /// Only templates with exactly this name.
        name: String,
        /// Only templates in this zone.
        zone_id: Id,
        /// Only templates for this hypervisor.
        hypervisor: String,
        /// Only templates whose name contains this text.
        keyword: String,
        /// `true` lists a template once, not once for each zone.
        show_unique: bool,
    }
    maps {
        /// Only templates with one of these tags.
        tags: TagList,
    }
}

command! {
    /// Creates a template from a volume or a snapshot. The virtual machine with the volume must be stopped.
    ///
    /// Names are not unique: list the templates before you repeat a call whose outcome is unknown.
    CreateTemplate("createTemplate") starts Template;
    required {
        /// Name of the new template.
        name: String,
        /// Id of the operating system type.
        os_type_id: Id,
    }
    optional {
        /// Id of the volume; not with `snapshot_id`.
        volume_id: Id,
        /// Id of the snapshot; not with `volume_id`.
        snapshot_id: Id,
        /// Description; the name when left out.
        display_text: String,
        /// True when every account may use the template.
        is_public: bool,
        /// Lists the template as featured; for administrators.
        is_featured: bool,
        /// True when its virtual machines get a password from the cloud.
        password_enabled: bool,
        /// True when it needs hardware virtualisation.
        requires_hvm: bool,
        /// True when processors and memory can be added to running virtual machines.
        is_dynamically_scalable: bool,
    }
    maps {
        /// Details: free fields with a name and a value.
        details: Details,
    }
}

command! {
    /// Lets the cloud download a template from a URL.
    RegisterTemplate("registerTemplate") changes Vec<Template>;
    required {
        /// Name of the new template.
        name: String,
        /// Image format. The URL must end with the matching file extension.
        format: String,
        /// Hypervisor that the template is for.
        hypervisor: String,
        /// URL of the image.
        url: String,
        /// Id of the operating system type.
        os_type_id: Id,
        /// Id of the zone; `-1` means all zones.
        zone_id: Id,
    }
    optional {
        /// Description; the name when left out.
        display_text: String,
        /// Checksum, such as `{SHA-256}…`.
        checksum: String,
        /// True when every account may use the template.
        is_public: bool,
        /// True when the template can be downloaded.
        is_extractable: bool,
        /// True when its virtual machines get a password from the cloud.
        password_enabled: bool,
        /// True when it needs hardware virtualisation.
        requires_hvm: bool,
    }
    maps {
        /// Details: free fields with a name and a value.
        details: Details,
    }
}

command! {
    /// Changes the description of a template.
    UpdateTemplate("updateTemplate") changes Template;
    required {
        /// Id of the template.
        id: Id,
    }
    optional {
        /// The new name.
        name: String,
        /// The new description.
        display_text: String,
        /// The new operating system type.
        os_type_id: Id,
        /// True when its virtual machines get a password from the cloud.
        password_enabled: bool,
    }
    maps {
        /// New details. They replace the existing ones.
        details: Details,
    }
}

command! {
    /// Changes the permissions of a template.
    UpdateTemplatePermissions("updateTemplatePermissions") changes Success;
    required {
        /// Id of the template.
        id: Id,
    }
    optional {
        /// Allows every account to use the template.
        is_public: bool,
        /// Lists the template as featured; for administrators.
        is_featured: bool,
        /// True when the template can be downloaded.
        is_extractable: bool,
        /// `add`, `remove` or `reset` of `accounts`.
        op: String,
    }
    lists {
        /// Names of the accounts to add or remove.
        accounts: String,
    }
}

command! {
    /// Copies a template to other zones.
    CopyTemplate("copyTemplate") starts Template;
    required {
        /// Id of the template.
        id: Id,
        /// Id of the zone to copy from.
        source_zone_id: Id,
        /// Ids of the zones to copy to.
        dest_zone_ids: Vec<Id>,
    }
}

command! {
    /// Deletes a template. The job fails with code 431 while virtual machines use it, unless `forced` is `true`.
    DeleteTemplate("deleteTemplate") starts Success;
    required {
        /// Id of the template.
        id: Id,
    }
    optional {
        /// Deletes the template in this zone only.
        zone_id: Id,
        /// Deletes the template also while virtual machines use it.
        forced: bool,
    }
}
