//! Settings of the zone under their CloudStack names. Only settings that have an effect here are listed.

use serde_json::{Value, json};

use super::call::merge_objects;
use super::response_fields::ResponseFields;
use super::virtual_machine::host_name;
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::error::ApiError;
use crate::model::Model;
use crate::zone_core::Settings;

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listConfigurations",
        "Lists the global settings that have an effect in this zone",
        &[
            Parameter::text("name"),
            Parameter::text("category"),
            Parameter::text("group"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list,
    )
    .with_response(&CONFIGURATION)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::change(
        "updateConfiguration",
        "Changes a global setting that can change at run time",
        &[Parameter::text("name").required(), Parameter::text("value").length(4095)],
        update,
    )
    .with_response(&CONFIGURATION)
    .for_root_admin(),
];

const CONFIGURATION: ResponseFields = ResponseFields::of(&[
    &["category", "group", "subgroup", "name", "value", "defaultvalue", "description", "isdynamic:boolean"],
    &["component", "displaytext", "type"],
]);

/// A global setting of CloudStack.
struct ConfigurationKey {
    name: &'static str,
    group: &'static str,
    component: &'static str,
    display_text: &'static str,
    description: &'static str,
    default: &'static str,
    kind: Kind,
    /// Initial value from the zone's configuration. `None` if the zone does not use the setting.
    value: fn(&Settings) -> Option<String>,
}

/// Type of a setting's value, which also decides whether it can change at run time.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Number,
    Boolean,
    /// A boolean that `updateConfiguration` can change.
    Switch,
    /// A word from this list. `updateConfiguration` can change it.
    Choice(&'static [&'static str]),
}

/// Allows users to expunge and recover their machines.
const EXPUNGE_MACHINES: &str = "allow.user.expunge.recover.vm";

/// Allows users to expunge and recover their volumes.
const EXPUNGE_VOLUMES: &str = "allow.user.expunge.recover.volume";

/// Scope in which the host names of machines are unique.
const HOST_NAME_SCOPE: &str = "vm.distinct.hostname.scope";

/// Allows users to make their templates public.
const PUBLIC_TEMPLATES: &str = "allow.public.user.templates";

const fn number(
    name: &'static str,
    group: &'static str,
    description: &'static str,
    default: &'static str,
    value: fn(&Settings) -> Option<String>,
) -> ConfigurationKey {
    let (component, displayed, kind) = ("management-server", description, Kind::Number);
    ConfigurationKey { name, group, component, display_text: displayed, description, default, kind, value }
}

const fn limit(
    name: &'static str,
    description: &'static str,
    default: &'static str,
    value: fn(&Settings) -> Option<String>,
) -> ConfigurationKey {
    number(name, "Account", description, default, value)
}

const SETTINGS: &[ConfigurationKey] = &[
    ConfigurationKey {
        name: EXPUNGE_MACHINES,
        group: "Compute",
        component: "UserVmManager",
        display_text: "Allow user expunge recover vm",
        description: "Allows users to expunge and recover their machines",
        default: "false",
        kind: Kind::Switch,
        value: |settings| Some(settings.config.users_may_expunge.to_string()),
    },
    ConfigurationKey {
        name: EXPUNGE_VOLUMES,
        group: "Storage",
        component: "VolumeApiService",
        display_text: "Allow user expunge recover volume",
        description: "Allows users to expunge and recover their volumes",
        default: "true",
        kind: Kind::Switch,
        value: |_| Some("true".to_owned()),
    },
    ConfigurationKey {
        name: PUBLIC_TEMPLATES,
        group: "Miscellaneous",
        component: "TemplateManager",
        display_text: "Allow public user templates",
        description: "Allows users to make their templates public",
        default: "true",
        kind: Kind::Switch,
        value: |_| Some("true".to_owned()),
    },
    ConfigurationKey {
        name: "api.throttling.enabled",
        group: "API",
        component: "management-server",
        display_text: "API throttling",
        description: "Limits the number of API calls per account",
        default: "false",
        kind: Kind::Boolean,
        value: |settings| Some(settings.config.throttle.is_some().to_string()),
    },
    number("api.throttling.interval", "API", "Interval of the API limit in seconds", "1", |settings| {
        Some(settings.config.throttle?.window.as_secs().to_string())
    }),
    number("api.throttling.max", "API", "Calls that an account may send in the interval", "25", |settings| {
        Some(settings.config.throttle?.calls.to_string())
    }),
    number(
        "default.page.size",
        "Miscellaneous",
        "Default and maximum number of items on a page",
        "500",
        |_| Some(super::listing::PAGE_SIZE.to_string()),
    ),
    number(
        "expunge.delay",
        "Compute",
        "Seconds after which a destroyed machine is expunged",
        "86400",
        |settings| Some(settings.config.expunge_delay.as_secs().to_string()),
    ),
    ConfigurationKey {
        name: Model::LEASES,
        group: "Compute",
        component: "VMLeaseManager",
        display_text: "Instance lease enabled",
        description: "Allows leases, at whose end machines are stopped or destroyed",
        default: "false",
        kind: Kind::Switch,
        value: |_| Some("false".to_owned()),
    },
    number(
        "job.expire.minutes",
        "Miscellaneous",
        "Minutes for which the result of a job is stored",
        "1440",
        |settings| Some((settings.config.job_retention.as_secs() / 60).to_string()),
    ),
    ConfigurationKey {
        name: Model::KVM_SNAPSHOTS,
        group: "Storage",
        component: "SnapshotManager",
        display_text: "KVM snapshot enabled",
        description: "Allows snapshots of the volumes of running machines on KVM",
        default: "true",
        kind: Kind::Switch,
        value: |_| Some("true".to_owned()),
    },
    limit("max.account.cpus", "Maximum number of processors per account", "40", |settings| {
        Some(settings.config.limits.processors.to_string())
    }),
    limit("max.account.memory", "Maximum memory per account, in MiB", "40960", |settings| {
        Some(settings.config.limits.memory_mib.to_string())
    }),
    limit("max.account.networks", "Maximum number of networks per account", "20", |settings| {
        Some(settings.config.limits.networks.to_string())
    }),
    limit(
        "max.account.primary.storage",
        "Maximum size of all volumes per account, in GiB",
        "200",
        |settings| Some(settings.config.limits.primary_storage_gib.to_string()),
    ),
    limit("max.account.projects", "Maximum number of projects per account", "10", |settings| {
        Some(settings.config.limits.projects.to_string())
    }),
    limit("max.account.public.ips", "Maximum number of public addresses per account", "20", |settings| {
        Some(settings.config.limits.public_addresses.to_string())
    }),
    limit(
        "max.account.secondary.storage",
        "Maximum size of all templates and snapshots per account, in GiB",
        "400",
        |settings| Some(settings.config.limits.secondary_storage_gib.to_string()),
    ),
    limit("max.account.snapshots", "Maximum number of snapshots per account", "20", |settings| {
        Some(settings.config.limits.snapshots.to_string())
    }),
    limit("max.account.templates", "Maximum number of templates per account", "20", |settings| {
        Some(settings.config.limits.templates.to_string())
    }),
    limit("max.account.user.vms", "Maximum number of machines per account", "20", |settings| {
        Some(settings.config.limits.machines.to_string())
    }),
    limit("max.account.volumes", "Maximum number of volumes per account", "20", |settings| {
        Some(settings.config.limits.volumes.to_string())
    }),
    number(
        "network.gc.wait",
        "Network",
        "Seconds after which an unused network is shut down",
        "600",
        |settings| Some(settings.config.network_gc?.as_secs().to_string()),
    ),
    number(
        "network.guest.cidr.limit",
        "Network",
        "Shortest allowed prefix of a guest network",
        "22",
        |settings| Some(settings.config.shortest_guest_prefix.to_string()),
    ),
    ConfigurationKey {
        name: Model::BACKUP_TO_SECONDARY,
        group: "Storage",
        component: "SnapshotManager",
        display_text: "Snapshot backup to secondary",
        description: "Copies snapshots to secondary storage; other snapshots end with their volume",
        default: "true",
        kind: Kind::Switch,
        value: |settings| Some(settings.storage.backup_to_secondary.to_string()),
    },
    ConfigurationKey {
        name: Model::EXTERNAL_DNS,
        group: "Network",
        component: "NetworkOrchestrationService",
        display_text: "Use external DNS",
        description: "Makes routers hand out only the zone's name server",
        default: "false",
        kind: Kind::Switch,
        value: |_| Some("false".to_owned()),
    },
    ConfigurationKey {
        name: HOST_NAME_SCOPE,
        group: "Compute",
        component: "UserVmManager",
        display_text: "VM distinct hostname scope",
        description: "Scope in which the host names of machines are unique",
        default: "network",
        kind: Kind::Choice(&["global", "domain", "subdomain", "account", "network"]),
        value: |settings| {
            settings.config.cloudstack.differences().host_name_scopes.then(|| "network".to_owned())
        },
    },
    ConfigurationKey {
        name: Model::GUEST_MTU,
        group: "Network",
        component: "NetworkService",
        display_text: "VR private interface max MTU",
        description: "MTU of new guest networks; below 1500, larger packets are dropped without a message",
        default: "1500",
        kind: Kind::Choice(&["1500", "1450", "1400", "1280"]),
        value: |_| Some("1500".to_owned()),
    },
    number(
        "vm.userdata.max.length",
        "Compute",
        "Maximum length of user-data in base64",
        "32768",
        |settings| Some(settings.config.user_data_limit.to_string()),
    ),
];

impl ConfigurationKey {
    /// Current value: the changed one, or the initial one.
    fn current(&self, model: &Model, settings: &Settings) -> Option<String> {
        let initial = (self.value)(settings);
        if self.is_choice() && initial.is_none() {
            return None;
        }
        let changed = model.settings.iter().find(|setting| setting.name == self.name);
        changed.map(|setting| setting.value.clone()).or(initial)
    }

    fn is_choice(&self) -> bool {
        matches!(self.kind, Kind::Choice(_))
    }

    fn view(&self, value: &str) -> Value {
        merge_objects([json!({
            "category": "Advanced",
            "group": self.group,
            "subgroup": "Others",
            "name": self.name,
            "value": value,
            "defaultvalue": self.default,
            "description": self.description,
            "isdynamic": matches!(self.kind, Kind::Switch | Kind::Choice(_)),
            "component": self.component,
            "displaytext": self.display_text,
            "type": match self.kind {
                Kind::Number => "Number",
                Kind::Boolean | Kind::Switch => "Boolean",
                Kind::Choice(_) => "Select",
            },
        })])
    }
}

impl Call<'_> {
    fn setting(&self, name: &str) -> Option<String> {
        SETTINGS.iter().find(|known| known.name == name)?.current(self.model, self.settings)
    }

    fn is_enabled(&self, name: &str) -> bool {
        self.setting(name).is_some_and(|value| value == "true")
    }

    /// Scope in which the host name of a machine has to be unique.
    pub(super) fn host_name_scope(&self) -> host_name::Scope {
        host_name::Scope::named(self.setting(HOST_NAME_SCOPE).as_deref().unwrap_or_default())
    }

    /// Returns whether the caller may expunge and recover machines. Domain admins always may.
    pub(super) fn may_expunge_machines(&self) -> bool {
        let admin = self.caller.root_admin || self.caller.domain_admin.is_some();
        admin || self.users_may_expunge_machines()
    }

    /// Returns whether the caller may expunge and recover volumes.
    pub(super) fn may_expunge_volumes(&self) -> bool {
        self.caller.root_admin || self.users_may_expunge_volumes()
    }

    /// Returns whether normal users may make their templates public.
    pub(super) fn users_may_publish_templates(&self) -> bool {
        self.is_enabled(PUBLIC_TEMPLATES)
    }

    /// Returns whether normal users may expunge and recover machines.
    pub(super) fn users_may_expunge_machines(&self) -> bool {
        self.is_enabled(EXPUNGE_MACHINES)
    }

    /// Returns whether normal users may expunge and recover volumes.
    pub(super) fn users_may_expunge_volumes(&self) -> bool {
        self.is_enabled(EXPUNGE_VOLUMES)
    }
}

fn list(call: &Call<'_>) -> Result<Listing, ApiError> {
    let found = SETTINGS.iter().filter_map(|known| {
        let value = known.current(call.model, call.settings)?;
        let wanted = call.name_matches(known.name)
            && call.text_matches("category", "Advanced")
            && call.text_matches("group", known.group)
            && call.keyword_matches(&[known.name]);
        wanted.then_some((known, value))
    });
    Listing::of("configuration", call.arguments, found, |(known, value)| known.view(&value))
}

fn update(call: &mut Call<'_>) -> Result<Value, ApiError> {
    let name = call.arguments.required_text("name")?;
    let settings = call.settings;
    let there = |known: &&ConfigurationKey| {
        known.name == name && !(known.is_choice() && (known.value)(settings).is_none())
    };
    let known = SETTINGS.iter().find(there);
    let known =
        known.ok_or_else(|| ApiError::invalid(format!("Config parameter with name {name} doesn't exist")))?;
    let wanted = call.arguments.text("value").map(str::to_lowercase);
    let choices: &[&str] = match known.kind {
        Kind::Switch => &["true", "false"],
        Kind::Choice(choices) => choices,
        Kind::Number | Kind::Boolean => &[],
    };
    if choices.is_empty() {
        return Err(ApiError::invalid(format!(
            "{name} is part of the zone's configuration and can't change at run time"
        )));
    }
    let Some(value) = wanted.filter(|wanted| choices.contains(&wanted.as_str())) else {
        return Err(ApiError::invalid(format!("Please enter one of '{}' for {name}", choices.join("', '"))));
    };
    let answer = json!({ "configuration": known.view(&value) });
    call.model.set_setting(name, value);
    Ok(answer)
}
