//! The existing images: their content, the machines that use them, and their deletion.

use std::collections::BTreeMap;

use cloudstack::{
    Client, Id, JobLength, is_same_name,
    resource::{DeleteTemplate, ListTemplates, ListVirtualMachines, Template, TemplateFilter},
};
use jiff::Timestamp;
use serde::Serialize;
use tokio::time::Instant;

use super::{
    error::{Error, Result},
    manifest::Label,
};

/// An image built by mesostack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Image {
    /// Id of the template.
    pub id: Id,
    /// Name of the template.
    pub name: String,
    /// Creation time, by the server's clock.
    pub created: Option<Timestamp>,
    /// True if machines can be created from it.
    pub ready: bool,
    /// Content of its tags.
    pub label: Label,
    /// Names of the zone's machines that were created from it.
    pub machines: Vec<String>,
    /// Zone to delete the template from. `None` if it is in no other zone.
    #[serde(skip)]
    pub only_in: Option<Id>,
}

/// Returns true if the template is in the zone with this name or id.
pub(crate) fn is_in_zone(template: &Template, zone: &str) -> bool {
    is_same_name(&template.zone_name, zone) || template.zone_id.as_str() == zone
}

/// Lists the zone's images that have mesostack's tags, newest first. Makes two calls.
///
/// # Errors
/// [`Error::Cloud`] if a call fails.
pub async fn list(client: &Client, zone: &str) -> Result<Vec<Image>> {
    let templates = ListTemplates::new(TemplateFilter::OwnOnly);
    let machines = ListVirtualMachines::new();
    let (templates, machines) = tokio::try_join!(client.list(&templates), client.list(&machines))
        .map_err(Error::cloud("list images"))?;
    let mut zones: BTreeMap<Id, usize> = BTreeMap::new();
    for template in &templates {
        *zones.entry(template.id.clone()).or_default() += 1;
    }
    // Copies in other zones have the same id, and machines of their own.
    let mut users: BTreeMap<(Id, Id), Vec<String>> = BTreeMap::new();
    for machine in machines {
        users.entry((machine.template_id, machine.zone_id)).or_default().push(machine.name);
    }
    let mut images: Vec<Image> = templates
        .into_iter()
        .filter(|template| is_in_zone(template, zone))
        .filter_map(|template| {
            let label = Label::of(&template)?;
            // A tagged template that still has its build's name was never finished.
            if super::build::BuildId::from_name(&template.name).is_some() {
                return None;
            }
            let Template { id, name, created, is_ready: ready, zone_id, .. } = template;
            let machines = users.remove(&(id.clone(), zone_id.clone())).unwrap_or_default();
            let only_in = (zones.get(&id) > Some(&1)).then_some(zone_id);
            Some(Image { id, name, created, ready, label, machines, only_in })
        })
        .collect();
    images.sort_by(|one, other| other.created.cmp(&one.created).then_with(|| one.id.cmp(&other.id)));
    Ok(images)
}

/// Returns what the tags of the account's images say. Makes one call.
///
/// # Errors
/// [`Error::Cloud`] if the call fails.
pub async fn labels(client: &Client) -> Result<BTreeMap<Id, Label>> {
    let templates = client.list(&ListTemplates::new(TemplateFilter::OwnOnly)).await;
    let templates = templates.map_err(Error::cloud("list images"))?;
    Ok(templates.iter().filter_map(|template| Some((template.id.clone(), Label::of(template)?))).collect())
}

/// Finds an image by its id or by a unique name.
///
/// # Errors
/// [`Error::NoSuchImage`] if there is none, [`Error::Ambiguous`] if several have the name.
pub fn find_image<'a>(images: &'a [Image], wanted: &str, zone: &str) -> Result<&'a Image> {
    if let Some(image) = images.iter().find(|image| image.id.as_str() == wanted) {
        return Ok(image);
    }
    let called: Vec<&Image> = images.iter().filter(|image| is_same_name(&image.name, wanted)).collect();
    match called[..] {
        [image] => Ok(image),
        [] => Err(Error::NoSuchImage { image: wanted.to_owned(), zone: zone.to_owned() }),
        _ => Err(Error::Ambiguous {
            image: wanted.to_owned(),
            ids: called.iter().map(|image| image.id.to_string()).collect(),
        }),
    }
}

/// Deletes an image that no machine uses.
///
/// # Errors
/// [`Error::InUse`] with the names of the machines that use it. [`Error::Cloud`] if the server refuses, for
/// example because of machines of other accounts or destroyed machines that are not expunged.
pub async fn delete(client: &Client, image: &Image, deadline: Instant) -> Result<()> {
    if !image.machines.is_empty() {
        return Err(Error::InUse { image: image.name.clone(), machines: image.machines.clone() });
    }
    let mut command = DeleteTemplate::new(&image.id);
    command.zone_id.clone_from(&image.only_in);
    let doing = format!("delete image {}", image.name);
    client.run(&command, JobLength::Short, deadline).await.map(drop).map_err(Error::cloud(&doing))
}

/// Images that no machine uses and that a newer, ready image of the same name replaces.
pub fn outdated(images: &[Image]) -> Vec<&Image> {
    let newest = |name: &str| images.iter().find(|image| image.ready && is_same_name(&image.name, name));
    images
        .iter()
        .filter(|image| image.machines.is_empty())
        .filter(|image| {
            newest(&image.name).is_some_and(|newest| newest.id != image.id && newest.created > image.created)
        })
        .collect()
}

/// Lists the [outdated] images of this name, except for the newest `keep` images that are ready.
pub fn surplus<'a>(images: &'a [Image], name: &str, keep: usize) -> Vec<&'a Image> {
    let is_named = |image: &&Image| is_same_name(&image.name, name);
    let kept = images.iter().filter(is_named).filter(|image| image.ready).take(keep).collect::<Vec<_>>();
    outdated(images).into_iter().filter(is_named).filter(|image| !kept.contains(image)).collect()
}

/// Orders the [surplus] images for their deletion.
///
/// The oldest image is first, since the cloud refuses an image whose destroyed machines are not expunged yet.
pub fn deletion_order<'a>(surplus: &[&'a Image]) -> Vec<&'a Image> {
    surplus.iter().rev().copied().collect()
}

#[cfg(test)]
mod tests {
    use std::{
        sync::{Arc, Mutex},
        time::Duration,
    };

    use async_trait::async_trait;
    use cloudstack::{Credentials, RawReply, SignedRequest, Transport, TransportError};
    use mesostack_cluster::templates::task_features;
    use mesostack_config::TaskFeatures;
    use serde_json::json;

    use super::*;
    use crate::manifest::{Head, tests::head};

    /// A cloud with an image in two zones, and a machine from it in the second one. It records deletions.
    #[derive(Debug, Default)]
    struct TwoZones {
        deletions: Mutex<Vec<String>>,
    }

    #[async_trait]
    impl Transport for TwoZones {
        async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
            let image = |zone: &str| {
                let tags = Label::from_head(head()).tags().into_iter();
                let tags = tags.map(|(key, value)| json!({ "key": key, "value": value }));
                let tags = tags.collect::<Vec<_>>();
                json!({ "id": "t", "name": "mesos", "isready": true, "zoneid": zone, "zonename": zone, "tags": tags })
            };
            let answer = match request.command.as_str() {
                "listTemplates" => json!({ "count": 2, "template": [image("one"), image("two")] }),
                "listVirtualMachines" => {
                    let machine = json!({ "id": "m", "name": "worker", "templateid": "t", "zoneid": "two" });
                    json!({ "count": 1, "virtualmachine": [machine] })
                }
                "deleteTemplate" => {
                    self.deletions.lock().unwrap().push(request.form.to_string());
                    json!({ "jobid": "j" })
                }
                _ => json!({ "jobid": "j", "jobstatus": 1, "jobresult": { "success": true } }),
            };
            let body = json!({ format!("{}response", request.command.to_lowercase()): answer }).to_string();
            let content_type = Some("application/json".to_owned());
            Ok(RawReply { status: 200, content_type, body: body.into_bytes() })
        }
    }

    #[test]
    fn a_cluster_reads_an_images_limits_and_docker_from_the_tags_that_a_build_writes() {
        let features = |source: &str, omitted: &str| {
            let head = Head { source: source.to_owned(), tasks: vec!["docker".to_owned()], ..head() };
            let tags = Label::from_head(head).tags().into_iter().filter(|(key, _)| key != omitted);
            let tags = tags.map(|(key, value)| json!({ "key": key, "value": value })).collect::<Vec<_>>();
            task_features(
                &serde_json::from_value(json!({ "id": "t", "name": "mesos", "tags": tags })).unwrap(),
            )
        };
        assert_eq!(features("clusterd", ""), Some(TaskFeatures { limits: false, docker: true }));
        assert_eq!(features("clusterd", "mesostack.tasks"), Some(TaskFeatures::default()));
        assert_eq!(features("clusterd", "mesostack.recipe"), None);
        assert_eq!(features("standin", ""), None);
    }

    #[tokio::test(start_paused = true)]
    async fn an_image_is_deleted_in_its_zone_only_whatever_uses_its_copy_elsewhere() {
        let cloud = Arc::new(TwoZones::default());
        let credentials = Credentials::new("key", "secret");
        let client = Client::builder("http://zone.invalid/client/api".parse().unwrap(), credentials)
            .transport(cloud.clone())
            .build()
            .unwrap();
        let deadline = Instant::now() + Duration::from_secs(60);
        let there = list(&client, "two").await.unwrap();
        assert_eq!(there[0].machines, ["worker"]);
        assert!(matches!(delete(&client, &there[0], deadline).await, Err(Error::InUse { .. })));

        let here = list(&client, "one").await.unwrap();
        delete(&client, &here[0], deadline).await.unwrap();
        let deletions = cloud.deletions.lock().unwrap();
        assert!(deletions.len() == 1 && deletions[0].contains("zoneid=one"), "{deletions:?}");
    }
}
