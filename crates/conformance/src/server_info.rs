//! The zone, offerings and template that the suite uses. They are read once, before the first check.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::caller::Caller;
use crate::finding::{Verdict, differs, text};
use crate::settings::Preferences;

/// The resources of the server that the suite uses, and the rights of its account.
#[derive(Clone, Debug)]
pub(crate) struct ServerInfo {
    pub(crate) zone: String,
    pub(crate) zone_name: String,
    /// Set if the user has chosen the zone.
    pub(crate) is_zone_named: bool,
    pub(crate) offering: String,
    /// A second service offering, if the server has one.
    pub(crate) other_offering: Option<String>,
    pub(crate) template: String,
    pub(crate) network_offering: String,
    pub(crate) network_offering_name: String,
    /// The commands that the account may call.
    pub(crate) commands: BTreeSet<String>,
    pub(crate) account: String,
    pub(crate) root_admin: bool,
    pub(crate) version: String,
    /// Set if users may expunge and recover virtual machines (`allow.user.expunge.recover.vm`).
    pub(crate) users_expunge: bool,
    /// Set if users see destroyed virtual machines (`allow.user.view.destroyed.vm`).
    pub(crate) users_see_destroyed: bool,
}

const DEFAULT_NETWORK_OFFERING: &str = "DefaultIsolatedNetworkOfferingWithSourceNatService";

impl ServerInfo {
    pub(crate) async fn discover(caller: &Caller, preferences: &Preferences) -> Verdict<Self> {
        let commands = caller.list("listApis", "api", &[]).await?;
        let commands = commands.iter().filter_map(|api| api["name"].as_str().map(str::to_owned)).collect();
        let account = choose(caller.list("listAccounts", "account", &[]).await?, "account", None, |_| 0)?;
        let capabilities = caller.call("listCapabilities", &[]).await?["capability"].clone();
        let zones = caller.list("listZones", "zone", &[]).await?;
        // Root admins also see disabled zones. Most behaviours need isolated networks, so a zone with security groups
        // is used only on request.
        let usable = |zone: &Value| {
            zone["networktype"] == "Advanced"
                && (zone["securitygroupsenabled"] != true || preferences.zone.is_some())
                && zone["allocationstate"] != "Disabled"
        };
        let zones = zones.into_iter().filter(usable).collect();
        let zone = choose(zones, "Advanced zone", preferences.zone.as_deref(), |_| 0)?;
        let zone_id = text(&zone, "id")?.to_owned();
        let in_zone = [("zoneid", zone_id.as_str())];
        let offerings = caller.list("listServiceOfferings", "serviceoffering", &in_zone).await?;
        let fixed: Vec<Value> =
            offerings.into_iter().filter(|offering| offering["memory"].is_u64()).collect();
        // The smallest offering needs the least capacity.
        let size = |offering: &Value| {
            offering["memory"].as_u64().unwrap_or(u64::MAX).saturating_mul(1000)
                + offering["cpunumber"].as_u64().unwrap_or_default()
        };
        let offering = choose(fixed.clone(), "service offering", preferences.offering.as_deref(), size)?;
        let others = fixed.into_iter().filter(|other| other["id"] != offering["id"]).collect();
        let other_offering = choose(others, "service offering", None, size)
            .ok()
            .and_then(|o| Some(o["id"].as_str()?.to_owned()));
        let templates = caller
            .list(
                "listTemplates",
                "template",
                &[("templatefilter", "executable"), ("zoneid", zone_id.as_str())],
            )
            .await?;
        let templates = templates.into_iter().filter(|template| template["isready"] == true).collect();
        let template = choose(templates, "ready template", preferences.template.as_deref(), |template| {
            u64::from(template["isfeatured"] != true)
        })?;
        let networks = caller
            .list(
                "listNetworkOfferings",
                "networkoffering",
                &[("zoneid", zone_id.as_str()), ("state", "Enabled"), ("guestiptype", "Isolated")],
            )
            .await?;
        let networks = networks.into_iter().filter(|offering| offering["forvpc"] != true).collect();
        let network =
            choose(networks, "isolated network offering", preferences.network_offering.as_deref(), |o| {
                u64::from(o["name"] != DEFAULT_NETWORK_OFFERING)
            })?;
        let flag = |name: &str| capabilities[name] == true;
        Ok(Self {
            zone: zone_id,
            zone_name: text(&zone, "name")?.to_owned(),
            is_zone_named: preferences.zone.is_some(),
            offering: text(&offering, "id")?.to_owned(),
            other_offering,
            template: text(&template, "id")?.to_owned(),
            network_offering: text(&network, "id")?.to_owned(),
            network_offering_name: text(&network, "name")?.to_owned(),
            commands,
            account: text(&account, "name")?.to_owned(),
            root_admin: account["accounttype"] == 1,
            version: capabilities["cloudstackversion"].as_str().unwrap_or_default().to_owned(),
            users_expunge: flag("allowuserexpungerecovervm"),
            users_see_destroyed: flag("allowuserviewdestroyedvm"),
        })
    }

    pub(crate) fn may_expunge(&self) -> bool {
        self.root_admin || self.users_expunge
    }
}

/// The resource with the requested name or id; without a request, the first one with the lowest rank.
fn choose(
    resources: Vec<Value>,
    what: &str,
    requested: Option<&str>,
    rank: impl Fn(&Value) -> u64,
) -> Verdict<Value> {
    let chosen = match requested {
        Some(requested) => resources
            .into_iter()
            .find(|resource| resource["id"] == requested || resource["name"] == requested),
        None => resources.into_iter().min_by_key(|resource| rank(resource)),
    };
    chosen.ok_or_else(|| match requested {
        Some(requested) => differs(format!("a {what} called {requested}"), "none"),
        None => differs(format!("at least one {what}"), "none"),
    })
}
