//! Manual changes to a cluster.

use std::time::Duration;

use cloudstack::{
    Id, JobLength,
    resource::{
        AssignToLoadBalancerRule, DeleteNetwork, DestroyVirtualMachine, ExpungeVirtualMachine,
        ListLoadBalancerRules, ListNetworks, ListVirtualMachines, VirtualMachineState,
    },
};
use tokio::time::Instant;

use crate::test_cluster::TestCluster;

pub(crate) fn soon() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

impl TestCluster {
    /// Destroys and expunges a virtual machine, as the root admin.
    pub(crate) async fn destroy_machine(&self, host_name: &str) {
        let destroy = DestroyVirtualMachine::new(&self.machine(host_name).await).expunge(true);
        self.client_for_account("admin").run(&destroy, JobLength::Long, soon()).await.expect("destroyed");
    }

    /// Destroys a virtual machine without expunging it, as its user.
    pub(crate) async fn destroy_without_expunge(&self, id: &Id) {
        self.client().run(&DestroyVirtualMachine::new(id), JobLength::Long, soon()).await.expect("destroyed");
    }

    /// Expunges the destroyed virtual machines, as the cloud does after a day.
    pub(crate) async fn expunge_destroyed_machines(&self) {
        let admin = self.client_for_account("admin");
        let destroyed = ListVirtualMachines::new().list_all(true).state(VirtualMachineState::Destroyed);
        for machine in admin.list(&destroyed).await.expect("a list") {
            admin
                .run(&ExpungeVirtualMachine::new(&machine.id), JobLength::Long, soon())
                .await
                .expect("expunged");
        }
    }

    /// Deletes the networks that destructions have left, if users may not expunge.
    pub(crate) async fn delete_left_networks(&self) {
        let client = self.client();
        for network in client.list(&ListNetworks::new()).await.expect("a list") {
            if !self.zone.config().users_may_expunge
                && network.display_text.starts_with("Left by the destroyed")
            {
                client.run(&DeleteNetwork::new(&network.id), JobLength::Long, soon()).await.expect("deleted");
            }
        }
    }

    /// Assigns a virtual machine to all load balancer rules.
    pub(crate) async fn add_to_load_balancers(&self, host_name: &str) {
        let machine = self.machine(host_name).await;
        let client = self.client();
        for rule in client.list(&ListLoadBalancerRules::new()).await.expect("a list") {
            let assign = AssignToLoadBalancerRule::new(&rule.id, vec![machine.clone()]);
            client.run(&assign, JobLength::Short, soon()).await.expect("assigned");
        }
    }
}
