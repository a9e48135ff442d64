//! Scripts that programs written for earlier releases use. mesostack itself uses [`ZooKeeperData`](super::ZooKeeperData).

use mesostack_config::Node;

use super::{Script, ZOOKEEPER_CLASSES, ports::ZOOKEEPER_PORT, secret_part::ZOOKEEPER_URL_FILE};
use crate::protection::DataAccess;

/// Script that changes the access rights of all data of Mesos and Marathon. Needs root, and ZooKeeper 3.5 or later.
#[deprecated = "use `ZooKeeperData::change_access`"]
pub fn access_script(master: &Node, access: DataAccess) -> String {
    let [mesos, marathon] = match access {
        DataAccess::Owner => ["world:anyone:r,auth::cdrwa", "auth::cdrwa"],
        DataAccess::Everyone => ["world:anyone:cdrwa"; 2],
    };
    script(master, &[&format!("setAcl -R /mesos {mesos}"), &format!("setAcl -R /marathon {marathon}")])
}

/// Script that lets only masters take part in their election. Needs root.
#[deprecated = "use `ZooKeeperData::protect_election`"]
pub fn protect_election_script(master: &Node) -> String {
    script(master, &["setAcl /mesos world:anyone:r,auth::cdrwa"])
}

fn script(master: &Node, requests: &[&str]) -> String {
    Script::default()
        .variables(&[("CLASSES", ZOOKEEPER_CLASSES), ("URL_FILE", ZOOKEEPER_URL_FILE)])
        .variable("SERVER", format!("{}:{ZOOKEEPER_PORT}", master.address))
        .array("REQUESTS", requests)
        .text(include_str!("scripts/set-zookeeper-access.sh"))
        .into_text()
}
