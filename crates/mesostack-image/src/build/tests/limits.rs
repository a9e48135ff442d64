//! Builds against each limit of the account.

use cloudstack::{Effect, resource::ListAccounts};

use super::*;

/// The limits, by name and number, with what a build of 8 GiB on 2 processors and 1 GiB of memory needs.
const NEEDS: [(&str, u8, u32); 9] = [
    ("user_vm", 0, 2),
    ("public_ip", 1, 1),
    ("volume", 2, 2),
    ("template", 4, 1),
    ("network", 6, 1),
    ("cpu", 8, 4),
    ("memory", 9, 2048),
    ("primary_storage", 10, 16),
    ("secondary_storage", 11, 8),
];

#[tokio::test(start_paused = true)]
async fn a_build_is_refused_before_its_first_change_exactly_if_a_limit_is_too_low() {
    let spec = spec();
    let recipe = recipe().await;
    for cloud in [SimulatedCloud::start().await, SimulatedCloud::without_user_expunge().await] {
        let domain = cloud.client.list(&ListAccounts::new()).await.unwrap().remove(0).domain_id;
        let set = async |number: u8, limit: u32| {
            let number = number.to_string();
            let limit = limit.to_string();
            let wanted = [
                ("resourcetype", &*number),
                ("max", &limit),
                ("account", "mesostack"),
                ("domainid", domain.as_str()),
            ];
            cloud.admin.raw("updateResourceLimit", Effect::Write, &wanted).await.unwrap();
        };
        let build = async || cloud.builder(&FakeMachines::default()).build(&spec, &recipe, &options()).await;
        for (name, number, needed) in NEEDS {
            set(number, needed - 1).await;
            let earlier = cloud.transport.calls().len();
            let said = build().await.unwrap_err().to_string();
            assert!(said.contains(&format!("raise the limit {name} to {needed},")), "{said}");
            assert!(cloud.transport.calls()[earlier..].iter().all(|call| call.starts_with("list")));
            set(number, needed).await;
        }
        build().await.unwrap();
    }
}
