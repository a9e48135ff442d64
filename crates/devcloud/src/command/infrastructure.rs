//! Infrastructure of the zone, for root admins: one pod with one cluster and one storage pool, hosts, and virtual
//! routers.

use serde_json::{Value, json};

use super::call::{View, format_time, merge_objects};
use super::response_fields::{OWNER_FIELDS, ResponseFields, ZONE_FIELDS};
use super::{Call, Command, CommonParameters, Entity, Listing, Parameter};
use crate::catalogue::ROUTER_OFFERING;
use crate::error::ApiError;
use crate::model::{Network, NetworkState};

/// Names of the only pod, cluster, storage pool and image store.
pub(super) const POD: &str = "pod-1";
pub(super) const CLUSTER: &str = "cluster-1";
pub(super) const STORAGE: &str = "primary";
pub(super) const IMAGES: &str = "secondary";

pub(super) const COMMANDS: &[Command] = &[
    Command::list(
        "listPods",
        "Lists pods; this zone has one",
        &[
            Parameter::id("id", Entity::Infrastructure),
            Parameter::text("name"),
            Parameter::text("allocationstate"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_pods,
    )
    .with_response(&POD_ANSWER)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listClusters",
        "Lists clusters; this zone has one",
        &[
            Parameter::id("id", Entity::Infrastructure),
            Parameter::text("name"),
            Parameter::text("allocationstate"),
            Parameter::text("hypervisor"),
            Parameter::text("clustertype"),
            Parameter::text("managedstate"),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_clusters,
    )
    .with_response(&CLUSTER_ANSWER)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listStoragePools",
        "Lists storage pools; this zone has one for all volumes",
        &[
            Parameter::id("id", Entity::Infrastructure),
            Parameter::text("name"),
            Parameter::text("scope"),
            Parameter::text("status"),
            Parameter::id("clusterid", Entity::Infrastructure),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_storage_pools,
    )
    .with_response(&STORAGE_POOL)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listImageStores",
        "Lists image stores; this zone has one for all templates",
        &[
            Parameter::id("id", Entity::Infrastructure),
            Parameter::text("name"),
            Parameter::text("protocol"),
            Parameter::text("provider"),
            Parameter::boolean("readonly"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_image_stores,
    )
    .with_response(&IMAGE_STORE)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listHosts",
        "Lists hosts",
        &[
            Parameter::id("id", Entity::Infrastructure),
            Parameter::text("name"),
            Parameter::text("type"),
            Parameter::text("state"),
            Parameter::text("resourcestate"),
            Parameter::text("hypervisor"),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("clusterid", Entity::Infrastructure),
            Parameter::id("virtualmachineid", Entity::VirtualMachine)
                .with_description("excludes the current host of this machine"),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_hosts,
    )
    .with_response(&HOST)
    .with_common_parameters(CommonParameters::Paged)
    .for_root_admin(),
    Command::list(
        "listRouters",
        "Lists virtual routers",
        &[
            Parameter::id("id", Entity::Network),
            Parameter::text("name"),
            Parameter::id("networkid", Entity::Network),
            Parameter::text("state"),
            Parameter::text("version"),
            Parameter::id("hostid", Entity::Infrastructure)
                .with_description("matches nothing: routers have no host"),
            Parameter::id("podid", Entity::Infrastructure),
            Parameter::id("clusterid", Entity::Infrastructure),
            Parameter::boolean("forvpc"),
            Parameter::id("vpcid", Entity::Vpc),
            Parameter::id("zoneid", Entity::Zone),
        ],
        list_routers,
    )
    .with_response(&ROUTER)
    .with_common_parameters(CommonParameters::AccountOrProject)
    .for_root_admin(),
];

const POD_ANSWER: ResponseFields =
    ResponseFields::of(&[ZONE_FIELDS, &["id", "name", "allocationstate", "hasannotations"]]);

const CLUSTER_ANSWER: ResponseFields = ResponseFields::of(&[
    ZONE_FIELDS,
    &["id", "name", "podid", "podname", "hypervisortype", "clustertype", "allocationstate", "managedstate"],
    &["cpuovercommitratio", "memoryovercommitratio", "hasannotations"],
]);

const STORAGE_POOL: ResponseFields = ResponseFields::of(&[
    ZONE_FIELDS,
    &["id", "name", "type", "created", "state:storagepoolstatus", "scope", "hypervisor", "provider:string"],
    &["disksizeallocated", "managed", "istagarule", "hasannotations", "overprovisionfactor:string"],
    &["storagecapabilities", "details"],
]);

const IMAGE_STORE: ResponseFields =
    ResponseFields::of(&[ZONE_FIELDS, &["id", "name", "scope:scopetype", "readonly", "hasannotations"]]);

const HOST: ResponseFields = ResponseFields::of(&[
    ZONE_FIELDS,
    &["id", "name", "state:status", "resourcestate", "type:type", "hypervisor", "hypervisorversion"],
    &["podid", "podname", "clusterid", "clustername", "clustertype", "version", "created", "arch"],
    &["managementserverid", "managementservername", "islocalstorageactive", "hahost", "ueficapability"],
    &["cpuallocatedvalue", "memoryallocated", "memoryallocatedbytes", "hostha", "outofbandmanagement"],
    &["hasannotations"],
]);

const ROUTER: ResponseFields = ResponseFields::of(&[
    OWNER_FIELDS,
    ZONE_FIELDS,
    &["id", "name", "state:state", "created", "networkdomain", "gateway", "publicip", "guestipaddress"],
    &[
        "guestnetmask",
        "guestnetworkid",
        "guestnetworkname",
        "hypervisor",
        "isredundantrouter",
        "dns1",
        "publicnetmask",
        "podid",
        "podname",
        "hasannotations",
        "role",
        "version",
        "requiresupgrade",
        "redundantstate",
        "healthchecksfailed",
        "publicnetworkid",
        "serviceofferingid",
        "serviceofferingname",
        "arch",
    ],
]);

fn list_pods(call: &Call<'_>) -> Result<Listing, ApiError> {
    let id = call.catalogue().built_in_id("pod", "1");
    let found = call.id_matches(id)
        && call.name_matches(POD)
        && call.keyword_matches(&[POD])
        && call.text_matches("allocationstate", "Enabled");
    Listing::of("pod", call.arguments, found.then_some(()), |()| {
        merge_objects([
            json!({ "id": id, "name": POD, "allocationstate": "Enabled", "hasannotations": false }),
            call.view().zone(),
        ])
    })
}

fn list_clusters(call: &Call<'_>) -> Result<Listing, ApiError> {
    let catalogue = call.catalogue();
    let (id, pod) = (catalogue.built_in_id("cluster", "1"), catalogue.built_in_id("pod", "1"));
    let found = call.id_matches(id)
        && call.arguments.id("podid").is_none_or(|wanted| wanted == pod)
        && call.name_matches(CLUSTER)
        && call.keyword_matches(&[CLUSTER])
        && call.text_matches("hypervisor", catalogue.hypervisor)
        && call.text_matches("clustertype", "CloudManaged")
        && call.text_matches("managedstate", "Managed")
        && call.text_matches("allocationstate", "Enabled");
    Listing::of("cluster", call.arguments, found.then_some(()), |()| {
        merge_objects([
            json!({
                "id": id,
                "name": CLUSTER,
                "podid": pod,
                "podname": POD,
                "hypervisortype": catalogue.hypervisor,
                "clustertype": "CloudManaged",
                "allocationstate": "Enabled",
                "managedstate": "Managed",
                "cpuovercommitratio": "1.0",
                "memoryovercommitratio": "1.0",
                "hasannotations": false,
            }),
            call.view().zone(),
        ])
    })
}

/// Lists the storage pool. It reports the allocated size only, because the total size is known only to the driver.
fn list_storage_pools(call: &Call<'_>) -> Result<Listing, ApiError> {
    let catalogue = call.catalogue();
    let id = catalogue.built_in_id("storage pool", "1");
    // The storage pool belongs to the zone, not to a pod or cluster.
    let of_zone = call.arguments.id("podid").is_none() && call.arguments.id("clusterid").is_none();
    let found = of_zone
        && call.id_matches(id)
        && call.name_matches(STORAGE)
        && call.keyword_matches(&[STORAGE])
        && call.text_matches("scope", "ZONE")
        && call.text_matches("status", "Up");
    Listing::of("storagepool", call.arguments, found.then_some(()), |()| {
        let allocated: u64 = call.model.volumes.iter().map(|volume| volume.bytes).sum();
        merge_objects([
            json!({
                "id": id,
                "name": STORAGE,
                "type": "Filesystem",
                "created": format_time(catalogue.created),
                "state": "Up",
                "scope": "ZONE",
                "hypervisor": catalogue.hypervisor,
                "provider": "DefaultPrimary",
                "disksizeallocated": allocated,
                "managed": false,
                "overprovisionfactor": "1.0",
                "storagecapabilities": { "VOLUME_SNAPSHOT_QUIESCEVM": "false" },
                "details": {},
                "istagarule": false,
                "hasannotations": false,
            }),
            call.view().zone(),
        ])
    })
}

/// Lists the image store, a directory of the driver without address and protocol.
fn list_image_stores(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let id = call.catalogue().built_in_id("image store", "1");
    let found = call.id_matches(id)
        && call.name_matches(IMAGES)
        && call.keyword_matches(&[IMAGES])
        && arguments.text("protocol").is_none()
        && arguments.text("provider").is_none()
        && arguments.boolean("readonly") != Some(true);
    Listing::of("imagestore", arguments, found.then_some(()), |()| {
        merge_objects([
            json!({ "id": id, "name": IMAGES, "scope": "ZONE", "readonly": false, "hasannotations": false }),
            call.view().zone(),
        ])
    })
}

/// Returns whether a parameter is absent or names the only pod, cluster or storage pool.
pub(super) fn matches_only_instance(call: &Call<'_>, parameter: &str, kind: &str) -> bool {
    call.arguments.id(parameter).is_none_or(|wanted| wanted == call.catalogue().built_in_id(kind, "1"))
}

fn list_hosts(call: &Call<'_>) -> Result<Listing, ApiError> {
    let arguments = call.arguments;
    let catalogue = call.catalogue();
    let machine = arguments.id("virtualmachineid").and_then(|id| call.model.virtual_machines.get(id));
    let taken = machine.and_then(|machine| machine.host);
    let found = (0..call.settings.config.hosts).filter(|host| {
        call.id_matches(catalogue.host_id(*host))
            && taken != Some(*host)
            && call.text_matches("hypervisor", catalogue.hypervisor)
            && call.text_matches("resourcestate", "Enabled")
            && matches_only_instance(call, "podid", "pod")
            && matches_only_instance(call, "clusterid", "cluster")
            && call.name_matches(&catalogue.host_name(*host))
            && call.keyword_matches(&[&catalogue.host_name(*host)])
            && call.text_matches("type", "Routing")
            && call.text_matches("state", "Up")
    });
    Listing::of("host", arguments, found, |host| {
        // Only allocated resources are reported. All hosts are names for one computer, so they have no capacity of
        // their own.
        let here = call.model.virtual_machines.iter().filter(|machine| machine.host == Some(host));
        let (megahertz, bytes) = here.map(|machine| call.model.size_of(machine)).fold((0, 0), |sum, size| {
            let speed = u64::from(size.processors) * u64::from(size.speed_mhz);
            (sum.0 + speed, sum.1 + (size.memory_mib << 20))
        });
        merge_objects([
            json!({
                "id": catalogue.host_id(host),
                "name": catalogue.host_name(host),
                "state": "Up",
                "resourcestate": "Enabled",
                "type": "Routing",
                "hypervisor": catalogue.hypervisor,
                "hypervisorversion": call.settings.differences().release,
                "podid": catalogue.built_in_id("pod", "1"),
                "podname": POD,
                "clusterid": catalogue.built_in_id("cluster", "1"),
                "clustername": CLUSTER,
                "clustertype": "CloudManaged",
                "version": call.settings.differences().release,
                "created": format_time(catalogue.created),
                "arch": "x86_64",
                "managementserverid": catalogue.management_server,
                "managementservername": "localhost",
                "islocalstorageactive": false,
                "hahost": false,
                "ueficapability": false,
                "cpuallocatedvalue": megahertz,
                "memoryallocated": bytes,
                "memoryallocatedbytes": bytes,
                "hostha": { "haenable": false, "hastate": "Disabled" },
                "outofbandmanagement": { "enabled": false, "powerstate": "Disabled" },
                "hasannotations": false,
            }),
            call.view().zone(),
        ])
    })
}

fn list_routers(call: &Call<'_>) -> Result<Listing, ApiError> {
    let scope = call.scope()?;
    let arguments = call.arguments;
    let found = call.model.networks.iter().filter(|network| {
        network.state != NetworkState::Allocated
            && scope.includes(network.account)
            && call.id_matches(network.id)
            && call.name_matches(&router_name(network))
            && call.keyword_matches(&[&router_name(network)])
            && arguments.id("networkid").is_none_or(|wanted| wanted == network.id)
            && arguments.id("hostid").is_none()
            && matches_only_instance(call, "podid", "pod")
            && matches_only_instance(call, "clusterid", "cluster")
            && arguments.boolean("forvpc").is_none_or(|wanted| wanted == network.vpc.is_some())
            && arguments.id("vpcid").is_none_or(|vpc| network.vpc == Some(vpc))
            && call.text_matches("version", call.settings.differences().release)
            && call.text_matches("state", state(network))
    });
    Listing::of("router", arguments, found, |network| router(call.view(), network))
}

fn state(network: &Network) -> &'static str {
    match network.state {
        NetworkState::Implementing => "Starting",
        NetworkState::Implemented => "Running",
        NetworkState::Shutdown => "Stopping",
        NetworkState::Allocated => "Stopped",
    }
}

fn router_name(network: &Network) -> String {
    format!("r-{}-VM", network.number)
}

/// Renders a virtual router. It has no record of its own, and uses the id of its network.
fn router(view: View<'_>, network: &Network) -> Value {
    let public = view.model.source_nat_of(network.id).map(|address| address.address.to_string());
    merge_objects([
        json!({
            "id": network.id,
            "name": router_name(network),
            "state": state(network),
            "created": format_time(network.created),
            "networkdomain": network.domain,
            "gateway": view.settings.config.public.gateway.to_string(),
            "publicip": public,
            "guestipaddress": network.router_address().to_string(),
            "guestnetmask": network.range.netmask().to_string(),
            "guestnetworkid": network.id,
            "guestnetworkname": network.name,
            "hypervisor": view.settings.catalogue.hypervisor,
            "isredundantrouter": false,
            "role": "VIRTUAL_ROUTER",
            "version": view.settings.differences().release,
            "requiresupgrade": false,
            "redundantstate": "UNKNOWN",
            "healthchecksfailed": false,
            "publicnetworkid": view.settings.catalogue.public_network,
            "serviceofferingid": view.settings.catalogue.router_offering,
            "serviceofferingname": ROUTER_OFFERING,
            "arch": "x86_64",
            "dns1": view.settings.config.dns.to_string(),
            "publicnetmask": view.settings.config.public.range.netmask().to_string(),
            "podid": view.settings.catalogue.built_in_id("pod", "1"),
            "podname": POD,
            "hasannotations": false,
        }),
        view.zone(),
        view.ownership(network.account),
    ])
}
