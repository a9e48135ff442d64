//! Finds the hazards of the offerings and the image that nodes are created from.

use cloudstack::{
    Client, Command as _, Effect,
    resource::{ListCapabilities, ListZones, ServiceOffering, Template},
};
use mesostack_config::Spec;

use super::{Error, TemplatesAndOfferings, list_all};
use crate::state::{Hazard, Observed, Severity, Site, hazards::has_local_storage};

impl Hazard {
    /// Makes a template's lease a remark if the cloud has leases turned off. Makes one call, and only for such a lease.
    ///
    /// CloudStack then ends no lease, although the template's lease stays pending.
    ///
    /// # Errors
    /// The cloud's capabilities cannot be read.
    pub async fn with_lease_setting(
        client: &Client,
        mut hazards: Vec<Self>,
    ) -> Result<Vec<Self>, cloudstack::Error> {
        let Some(lease) = hazards.iter().position(Self::is_inherited_lease) else { return Ok(hazards) };
        let reply = Box::pin(client.raw(ListCapabilities::NAME, Effect::Read, &[])).await?;
        if reply["capability"]["instanceleaseenabled"].as_bool() != Some(true) {
            hazards[lease].severity = Severity::Remark;
        }
        Ok(hazards)
    }
}

impl Observed {
    /// Notes the hazards of what was looked up. Lists the zones only for an offering with local storage.
    pub(super) async fn read_hazards(
        &mut self,
        client: &Client,
        spec: &Spec,
        made_from: &TemplatesAndOfferings,
    ) -> Result<(), Error> {
        let offerings = self.node_offerings(spec, &made_from.offerings);
        let needs_zones = offerings.iter().any(|(_, offering)| has_local_storage(offering));
        let zones = if needs_zones { list_all(client, ListZones::new()).await? } else { Vec::new() };
        let image = self.image_among(&made_from.templates);
        let zone = self.catalogue.zone.as_ref().map(|zone| zone.id.clone());
        let hypervisor = self.hypervisor(spec, &made_from.templates);
        let site = Site { zone: zone.as_ref(), zones: &zones, hypervisor };
        for (key, offering) in &offerings {
            self.add_hazards(key, Hazard::of_offering(offering, site));
        }
        if let Some(image) = image {
            let is_used = self.machines.iter().any(|machine| machine.template.id == image.id);
            let hazards = if is_used { Hazard::of_used_template(image) } else { Hazard::of_template(image) };
            let hazards =
                hazards.into_iter().map(|hazard| hazard.at_time(client.now(), &offerings)).collect();
            let hazards = Hazard::with_lease_setting(client, hazards).await?;
            self.add_hazards("image.name", hazards);
        }
        Ok(())
    }

    /// Returns the hypervisor of new nodes: that of their image, or that of its base until the image is built.
    pub(super) fn hypervisor<'a>(&self, spec: &Spec, templates: &'a [Template]) -> Option<&'a str> {
        let template = self
            .image_among(templates)
            .or_else(|| self.catalogue.base_among(&spec.image.base, templates).ok())?;
        Some(template.hypervisor.as_str())
    }

    /// Finds the image of new nodes.
    fn image_among<'a>(&self, templates: &'a [Template]) -> Option<&'a Template> {
        let image = self.catalogue.template.as_ref()?;
        templates.iter().find(|template| template.id == image.id)
    }

    pub(super) fn add_hazards(&mut self, key: &str, hazards: Vec<Hazard>) {
        self.hazards.extend(hazards.into_iter().map(|hazard| (key.to_owned(), hazard)));
    }

    /// Lists the offerings of nodes that were found, each with its key in the file.
    fn node_offerings<'a>(
        &self,
        spec: &Spec,
        all: &'a [ServiceOffering],
    ) -> Vec<(String, &'a ServiceOffering)> {
        let find = |key: &str, wanted: &str| {
            let id = &self.catalogue.offerings.get(wanted)?.id;
            Some((key.to_owned(), all.iter().find(|offering| offering.id == *id)?))
        };
        let mut found = Vec::from_iter(find("cluster.master_offering", &spec.cluster.master_offering));
        for (key, wanted) in spec.cluster.agent_offerings() {
            found.extend(find(&key, wanted));
        }
        found
    }
}
