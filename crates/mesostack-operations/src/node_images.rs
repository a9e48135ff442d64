//! The images of the nodes. The cloud reports their templates, and the nodes have their manifests.

use std::collections::BTreeMap;

use cloudstack::Id;
use futures::future::{join_all, select_ok};
use jiff::{Timestamp, tz::TimeZone};
use mesostack_cluster::Observed;
use mesostack_config::{HostName, Node};
use mesostack_image::{
    manifest::Manifest,
    support::{self, EndingSupport},
};
use mesostack_node::{Cause, MAX_IMAGE_DAYS, Problem, SshNodes};
use tokio::time::Instant;

use crate::inventory::Inventory;

/// Number of an image's nodes that are asked for its manifest. The first answer counts.
const ASKED_NODES: usize = 2;

/// An image from which nodes were created.
#[derive(Clone, Debug)]
pub struct NodeImage {
    pub template: Id,
    pub nodes: Vec<String>,
    /// `None` if no node has told the manifest.
    pub manifest: Option<Manifest>,
    pub ending_support: Option<EndingSupport>,
}

impl NodeImage {
    /// Returns the remark on a release whose support has ended, or ends soon.
    pub fn support_problem(&self, now: Timestamp) -> Option<Problem> {
        let EndingSupport { release, last_day } = self.ending_support.clone()?;
        let has_ended = last_day < now.to_zoned_datetime(TimeZone::UTC).date();
        let cause = Cause::SupportEnds {
            release,
            last_day: last_day.to_string(),
            has_ended,
            nodes: self.nodes.clone(),
        };
        Some(Problem { node: None, cause })
    }

    /// Returns the remark on an image that is too old.
    pub fn age_problem(&self, now: Timestamp) -> Option<Problem> {
        let days = now.duration_since(self.manifest.as_ref()?.head.built).as_hours() / 24;
        if days < MAX_IMAGE_DAYS {
            return None;
        }
        Some(Problem { node: None, cause: Cause::OldImage { days, nodes: self.nodes.clone() } })
    }
}

impl Inventory<'_> {
    /// Lists the images of the nodes that mesostack has created. The manifests of the `known` images are not read again.
    pub async fn images(self, ssh: &SshNodes, known: &[NodeImage], deadline: Instant) -> Vec<NodeImage> {
        let mut images = BTreeMap::<&Id, Vec<Node>>::new();
        let absent = self.absent_nodes();
        for node in [self.desired.spec().masters(), self.desired.agents(self.observed)].concat() {
            if let Some(machine) = self.machine(&node).filter(|machine| !self.observed.is_adopted(machine)) {
                images.entry(&machine.template.id).or_default().push(node);
            }
        }
        let images = images.into_iter().map(async |(template, nodes)| {
            let running = nodes.iter().filter(|node| !absent.contains_key(&node.name()));
            let asked =
                running.flat_map(|node| self.endpoint(node.clone())).take(ASKED_NODES).collect::<Vec<_>>();
            let known = known.iter().find(|image| image.template == *template);
            let mut answer =
                known.and_then(|image| Some((image.manifest.clone()?, image.ending_support.clone())));
            if answer.is_none() && !asked.is_empty() {
                let asking = asked
                    .iter()
                    .map(|at| Box::pin(async { support::with_manifest(ssh, at, deadline).await.ok_or(()) }));
                answer = select_ok(asking).await.ok().map(|(first, _)| first);
            }
            let (manifest, support) = answer.unzip();
            let nodes = nodes.iter().map(Node::name).collect();
            NodeImage { template: template.clone(), nodes, manifest, ending_support: support.flatten() }
        });
        join_all(images).await
    }
}

/// Finds out whether the cluster's nodes come from different images. Nodes that others set up do not count.
pub fn image_problem(cluster: &str, observed: &Observed) -> Option<Problem> {
    let mut images = BTreeMap::<String, Vec<String>>::new();
    for machine in observed.machines.iter().filter(|machine| !observed.is_adopted(machine)) {
        let Some(node) = HostName::without_cluster(cluster, &machine.reference.name) else { continue };
        let image = format!("{} ({})", machine.template.name, machine.template.id);
        images.entry(image).or_default().push(node.to_owned());
    }
    if images.len() <= 1 {
        return None;
    }
    Some(Problem { node: None, cause: Cause::DifferentImages(images.into_iter().collect()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_is_remarked_on_after_sixty_days() {
        let manifest = r#"{"mesostack": "", "image": "", "build": "", "built": "2026-01-01T12:00:00Z", "recipe": "", "source": "",
            "base_id": "", "base": "", "system": "", "programs": {}, "packages": {}}"#;
        let image = NodeImage {
            ending_support: None,
            template: "1".into(),
            nodes: vec!["agent-1".to_owned()],
            manifest: Manifest::parse(manifest).ok(),
        };
        let remark = |now: &str| image.age_problem(now.parse().unwrap()).map(|problem| problem.to_string());
        assert_eq!(remark("2026-03-02T11:59:00Z"), None);
        assert_eq!(remark("2026-03-02T12:01:00Z").unwrap(), "the image of agent-1 is 60 days old");
    }
}
