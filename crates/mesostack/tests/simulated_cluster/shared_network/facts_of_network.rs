//! Networks and servers that differ from devcloud's usual ones.

use std::sync::Arc;

use async_trait::async_trait;
use cloudstack::{RawReply, SignedRequest, Transport, TransportError, resource::*};
use devcloud::InProcess;
use mesostack_cluster::networks::image_build;

use super::{Filtering, shared_file};
use crate::{rewritten_replies::RewrittenReplies, test_cluster::TestCluster};

impl TestCluster {
    fn client_with_networks(&self, words: (&'static str, &'static str)) -> cloudstack::Client {
        self.client_over(Arc::new(RewrittenReplies {
            zone: InProcess::new(self.zone.clone()),
            command: "listNetworks",
            words,
        }))
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_network_refuses_only_the_plans_that_need_an_address() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    cluster.apply(shared_file(1, 2)).await;
    let client = cluster.client_with_networks((r#""canusefordeploy":true"#, r#""canusefordeploy":false"#));
    let (plan, ..) = cluster.plan(&client, shared_file(1, 3)).await;
    assert!(plan.is_empty(), "{plan}");
    assert_eq!(
        plan.obstacles()[0].message,
        "the shared network shared has no free address for mesos-agent-3"
    );
    cluster.assert_unchanged(&client, &shared_file(1, 2)).await;
    cluster.apply_over(client, shared_file(1, 1)).await.expect("a smaller cluster");
}

#[tokio::test(start_paused = true)]
async fn a_network_without_services_is_refused_for_a_cluster_and_for_a_build() {
    let cluster = TestCluster::shared(Filtering::None, false).await;
    let client = cluster.client_with_networks((r#""service":"#, r#""service":[],"other":"#));
    let (plan, ..) = cluster.plan(&client, shared_file(1, 1)).await;
    assert!(plan.obstacles()[0].message.contains("lacks user-data"), "{plan}");
    let mut spec = cluster.desired(shared_file(1, 1)).spec().clone();
    for network in [None, Some("shared".to_owned())] {
        spec.image.network = network;
        let refusal = image_build::choose(&client, &spec).await.expect("lists").expect_err("no network");
        assert!(refusal.message.contains("lacks user-data"), "{refusal:?}");
    }
}

/// A server that refuses each change of a machine's security groups, as CloudStack 4.20.0 does.
#[derive(Debug)]
struct KeepingGroups(InProcess);

#[async_trait]
impl Transport for KeepingGroups {
    async fn send(&self, request: SignedRequest) -> Result<RawReply, TransportError> {
        if request.command != "updateVirtualMachine" || !request.form.contains("securitygroupids") {
            return self.0.send(request).await;
        }
        let body = r#"{"updatevirtualmachineresponse":{"errorcode":530,"errortext":"Failed to update vm"}}"#;
        Ok(RawReply { status: 530, content_type: Some("application/json".to_owned()), body: body.into() })
    }
}

#[tokio::test(start_paused = true)]
async fn machines_are_destroyed_although_they_cannot_leave_their_group() {
    let cluster = TestCluster::shared(Filtering::SecurityGroups, false).await;
    let client = || cluster.client_over(Arc::new(KeepingGroups(InProcess::new(cluster.zone.clone()))));
    let file = &shared_file(1, 1);
    cluster.apply(file).await;
    cluster.destroy_over(client(), file).await.expect("a destruction");
    assert!(client().list(&ListVirtualMachines::new()).await.expect("a list").is_empty());
    cluster.expunge_destroyed_machines().await;
    cluster.destroy_over(client(), file).await.expect("the deletion of the group");
    cluster.assert_empty().await;
}
