//! The driver: runs each operation on a blocking thread, one at a time for each machine, network and volume.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    net::Ipv4Addr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
};

use async_trait::async_trait;
use tokio::sync::{OwnedMutexGuard, Semaphore};
use uuid::Uuid;

use super::{
    cgroup::Hierarchies,
    config::MachinesConfig,
    disk::Disks,
    error::{HostError, Result},
    files,
    host::Host,
    machine::Runtime,
    metadata, process,
    qemu::KERNEL_LAYER,
    uplink::{self, Uplink},
};
use crate::driver::{
    BaseTemplate, CapturedLayer, DataDisk, Driver, DriverError, Filters, LayerId, Machine, Network,
    Recovered, Stop, Stored,
};

/// Maximum number of concurrent operations on the host. More would only wait for each other in the kernel.
const MAX_OPERATIONS: usize = 8;

/// Maximum size of a shown console log, in bytes.
const CONSOLE_BYTES: u64 = 64 << 10;

/// Driver for real machines. Dropping it stops only the metadata services.
#[derive(Debug)]
pub struct Machines {
    host: Arc<Host>,
    metadata: Mutex<HashMap<Uuid, metadata::Service>>,
    /// Locks that allow one operation at a time on a machine, network or volume.
    locks: Mutex<HashMap<Uuid, Arc<tokio::sync::Mutex<()>>>>,
    operations: Semaphore,
}

impl Machines {
    /// Creates the driver. Changes nothing on the host yet.
    ///
    /// # Errors
    /// Returns an error if the host has no unified control groups, or if its routes cannot be read.
    pub fn new(config: MachinesConfig) -> Result<Self, HostError> {
        let group = Hierarchies::find()?.zone(&config.zone);
        let uplink = Uplink {
            zone: config.zone.clone(),
            range: config.public_range,
            reachable: config.reachable.clone(),
            host_ports: config.host_ports.clone(),
        };
        let host = Host {
            group,
            uplink,
            disks: Disks::new(&config.state),
            mtu: uplink::host_mtu()?,
            small_mtu: AtomicU32::new(0),
            network_mtus: Mutex::default(),
            shared_gateways: Mutex::default(),
            external_dns: AtomicBool::new(false),
            link_lock: Mutex::new(()),
            config,
        };
        Ok(Self {
            host: Arc::new(host),
            metadata: Mutex::default(),
            locks: Mutex::default(),
            operations: Semaphore::new(MAX_OPERATIONS),
        })
    }

    async fn lock(&self, of: Uuid) -> OwnedMutexGuard<()> {
        let turn =
            Arc::clone(self.locks.lock().unwrap_or_else(PoisonError::into_inner).entry(of).or_default());
        turn.lock_owned().await
    }

    /// Locks these disks, always in the same order to avoid a deadlock.
    async fn lock_disks(&self, disks: &[DataDisk]) -> Vec<OwnedMutexGuard<()>> {
        let volumes: BTreeSet<Uuid> = disks.iter().map(|disk| disk.volume).collect();
        let mut turns = Vec::with_capacity(volumes.len());
        for volume in volumes {
            turns.push(self.lock(volume).await);
        }
        turns
    }

    /// Removes the lock of a removed item, unless another operation waits for it.
    fn remove_lock(&self, of: Uuid) {
        let mut turns = self.locks.lock().unwrap_or_else(PoisonError::into_inner);
        if turns.get(&of).is_some_and(|turn| Arc::strong_count(turn) <= 2) {
            turns.remove(&of);
        }
    }

    /// Runs a blocking operation.
    async fn on_host<T: Send + 'static>(
        &self,
        act: impl FnOnce(&Host) -> Result<T> + Send + 'static,
    ) -> Result<T, DriverError> {
        let failed =
            |error: &dyn std::fmt::Display| DriverError::Failed(format!("the zone is being closed: {error}"));
        let _permit = self.operations.acquire().await.map_err(|error| failed(&error))?;
        let host = Arc::clone(&self.host);
        tokio::task::spawn_blocking(move || act(&host))
            .await
            .map_err(|error| failed(&error))?
            .map_err(Into::into)
    }

    async fn start(&self, machine: &Machine, runtime: Runtime) -> Result<(), DriverError> {
        let _turn = self.lock(machine.id).await;
        let _disks = self.lock_disks(&machine.disks).await;
        let machine = machine.clone();
        self.on_host(move |host| host.start(&machine, runtime)).await
    }

    /// Starts the network's metadata service, or updates its guests.
    async fn update_metadata(&self, network: &Network) -> Result<(), DriverError> {
        {
            let services = self.metadata.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(service) = services.get(&network.id) {
                service.set_guests(network);
                return Ok(());
            }
        }
        let wanted = network.clone();
        let service = self
            .on_host(move |host| {
                metadata::Service::start(&wanted, &host.router(wanted.id).namespace(), host.taken_passwords())
            })
            .await?;
        self.metadata.lock().unwrap_or_else(PoisonError::into_inner).insert(network.id, service);
        Ok(())
    }
}

#[async_trait]
impl Driver for Machines {
    fn hypervisor(&self) -> &'static str {
        "LXC"
    }

    fn base_templates(&self) -> Vec<BaseTemplate> {
        self.host.config.base_templates.clone()
    }

    async fn recover(&self, machines: &[Machine], raised: &[Network]) -> Result<Recovered, DriverError> {
        let machines = machines.to_vec();
        let wanted: BTreeSet<_> = raised.iter().map(|network| network.id).collect();
        let running = self
            .on_host(move |host| {
                host.prepare()?;
                let known = machines.iter().map(|machine| machine.id).collect();
                let running = host.remove_unmanaged(&known, &wanted)?;
                host.recover_disks(machines.iter().filter(|machine| running.contains(&machine.id)))?;
                host.disks.remove_unfinished()?;
                files::remove_unfinished(&host.config.state.join("machines"))?;
                files::remove_unfinished(&host.config.state.join("passwords"))?;
                let routers = host.config.state.join("routers");
                files::remove_unfinished(&routers)?;
                for router in files::names(&routers)? {
                    files::remove_unfinished(&routers.join(router))?;
                }
                Ok(running)
            })
            .await?;
        let routers =
            futures::future::join_all(raised.iter().map(|network| self.raise_network(network))).await;
        let mut found = Recovered { running, raised: Vec::new() };
        for (network, outcome) in raised.iter().zip(routers) {
            match outcome {
                Ok(()) => found.raised.push(network.id),
                // A broken network must not keep the zone from opening. It can be restarted separately.
                Err(error) => {
                    tracing::error!(network = %network.id, %error, "a router could not be restarted")
                }
            }
        }
        Ok(found)
    }

    async fn raise_network(&self, network: &Network) -> Result<(), DriverError> {
        let _turn = self.lock(network.id).await;
        let wanted = network.clone();
        let stood = self
            .on_host(move |host| {
                let stood = host.router(wanted.id).exists();
                host.raise(&wanted)?;
                Ok(stood)
            })
            .await?;
        if !stood {
            // An old service listens in a namespace that no longer exists.
            self.metadata.lock().unwrap_or_else(PoisonError::into_inner).remove(&network.id);
        }
        self.update_metadata(network).await
    }

    async fn program_network(&self, network: &Network) -> Result<(), DriverError> {
        let _turn = self.lock(network.id).await;
        // A machine asks for its metadata as soon as it has a lease, so the metadata service is updated
        // first.
        self.update_metadata(network).await?;
        let wanted = network.clone();
        self.on_host(move |host| {
            host.router(wanted.id).program(&wanted, &host.uplink, host.guest_mtu(wanted.id))
        })
        .await
    }

    fn use_external_dns(&self, enabled: bool) {
        self.host.external_dns.store(enabled, Ordering::Relaxed);
    }

    fn use_network_mtus(&self, mtus: BTreeMap<Uuid, u32>) {
        *self.host.network_mtus.lock().unwrap_or_else(PoisonError::into_inner) = mtus;
    }

    fn use_small_mtu(&self, mtu: Option<u32>) {
        self.host.small_mtu.store(mtu.unwrap_or_default(), Ordering::Relaxed);
    }

    fn use_shared_gateways(&self, gateways: BTreeMap<Uuid, Ipv4Addr>) {
        *self.host.shared_gateways.lock().unwrap_or_else(PoisonError::into_inner) = gateways;
    }

    async fn filter_network(&self, network: Uuid, filters: &Filters) -> Result<(), DriverError> {
        let _turn = self.lock(network).await;
        let filters = filters.clone();
        self.on_host(move |host| host.router(network).filter(&filters)).await
    }

    async fn stop_router_services(&self, network: Uuid) -> Result<(), DriverError> {
        let _turn = self.lock(network).await;
        self.on_host(move |host| host.router(network).stop_daemons()).await
    }

    async fn lower_network(&self, network: Uuid) -> Result<(), DriverError> {
        let turn = self.lock(network).await;
        self.metadata.lock().unwrap_or_else(PoisonError::into_inner).remove(&network);
        self.on_host(move |host| host.router(network).lower()).await?;
        drop(turn);
        self.remove_lock(network);
        Ok(())
    }

    async fn start_machine(&self, machine: &Machine) -> Result<(), DriverError> {
        let has_ipv6 = machine.interfaces.iter().any(|it| self.host.shared_gateway(it.network).is_some());
        self.start(machine, Runtime::Nspawn { has_ipv6 }).await
    }

    async fn start_qemu_machine(&self, machine: &Machine, root_bytes: u64) -> Result<(), DriverError> {
        self.start(machine, Runtime::Qemu { root_bytes }).await
    }

    async fn stop_machine(&self, machine: Uuid, how: Stop) -> Result<(), DriverError> {
        let _turn = self.lock(machine).await;
        self.on_host(move |host| host.host_machine(machine).stop(how, host.config.stop_grace)).await
    }

    async fn remove_machine(&self, machine: Uuid) -> Result<(), DriverError> {
        let turn = self.lock(machine).await;
        self.on_host(move |host| {
            host.host_machine(machine).remove_files()?;
            host.taken_passwords().forget(machine)
        })
        .await?;
        drop(turn);
        self.remove_lock(machine);
        Ok(())
    }

    async fn equip_machine(&self, machine: &Machine) -> Result<(), DriverError> {
        let _turn = self.lock(machine.id).await;
        let _disks = self.lock_disks(&machine.disks).await;
        let machine = machine.clone();
        self.on_host(move |host| host.host_machine(machine.id).update_disks(&machine, &host.disks)).await
    }

    async fn randomize_disk(&self, disk: &DataDisk) -> Result<(), DriverError> {
        let _turn = self.lock(disk.volume).await;
        let disk = disk.clone();
        self.on_host(move |host| host.disks.provide_random(&disk).map(drop)).await
    }

    async fn remove_volume(&self, volume: Uuid) -> Result<(), DriverError> {
        let turn = self.lock(volume).await;
        self.on_host(move |host| host.disks.remove(volume)).await?;
        drop(turn);
        self.remove_lock(volume);
        Ok(())
    }

    async fn capture_volume(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        let _turn = self.lock(volume).await;
        let layer = layer.clone();
        self.on_host(move |host| host.disks.capture(volume, &layer)).await
    }

    async fn fetch_layer(
        &self,
        url: &str,
        disc: bool,
        layer: &LayerId,
    ) -> Result<CapturedLayer, DriverError> {
        let path = url.split(['?', '#']).next().unwrap_or_default().to_lowercase();
        let ending = path.rsplit('.').take(2).find(|ending| ["tar", "qcow2", "raw", "img"].contains(ending));
        let is_archive = ending == Some("tar");
        if disc || ending.is_none() {
            return Err(DriverError::Failed(
                "this zone needs a QCOW2 or RAW disk image, or a root file system as a TAR archive: register one, or \
                 create a template from a machine"
                    .to_owned(),
            ));
        }
        let (url, layer) = (url.to_owned(), layer.clone());
        self.on_host(move |host| match is_archive {
            true => host.disks.fetch(&url, &layer),
            false => host.disks.fetch_image(&url, &layer),
        })
        .await
    }

    async fn disk_image_bytes(&self, layers: &[LayerId]) -> Result<Option<u64>, DriverError> {
        let layers = layers.to_vec();
        self.on_host(move |host| host.disks.whole_disk_bytes(&layers)).await
    }

    async fn copy_volume(&self, volume: Uuid, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        let _turn = self.lock(volume).await;
        let layer = layer.clone();
        self.on_host(move |host| host.disks.copy(volume, &layer)).await
    }

    async fn copy_disk(&self, disk: &DataDisk, layer: &LayerId) -> Result<CapturedLayer, DriverError> {
        let _turn = self.lock(disk.volume).await;
        let (disk, layer) = (disk.clone(), layer.clone());
        self.on_host(move |host| host.copy_disk(&disk, &layer)).await
    }

    async fn remove_layer(&self, layer: &LayerId) -> Result<(), DriverError> {
        let layer = layer.clone();
        self.on_host(move |host| host.disks.remove_layer(&layer)).await
    }

    async fn stored(&self) -> Result<Stored, DriverError> {
        self.on_host(|host| {
            let ids = |directory: &str| -> Result<BTreeSet<Uuid>> {
                let names = files::names(&host.config.state.join(directory))?;
                Ok(names.iter().filter_map(|name| Uuid::try_parse(name).ok()).collect())
            };
            let built_in = host.config.base_templates.iter().flat_map(|template| &template.layers);
            let built_in: BTreeSet<&LayerId> = built_in.collect();
            let mut layers = host.disks.finished_layers()?;
            // The kernel has no record, also while it is being copied into the zone.
            layers.retain(|layer| !layer.0.starts_with(KERNEL_LAYER));
            Ok(Stored {
                layers: layers.into_iter().filter(|layer| !built_in.contains(layer)).collect(),
                volumes: ids("volumes")?.into_iter().collect(),
                machines: ids("machines")?.union(&ids("passwords")?).copied().collect(),
            })
        })
        .await
    }

    async fn running(&self) -> Result<Vec<Uuid>, DriverError> {
        self.on_host(|host| {
            let running = host.running();
            host.refresh_memory(&running);
            Ok(running)
        })
        .await
    }

    async fn console(&self, machine: Uuid) -> Result<Option<String>, DriverError> {
        self.on_host(move |host| {
            let path = host.host_machine(machine).console();
            if path.exists() { process::tail(&path, CONSOLE_BYTES).map(Some) } else { Ok(None) }
        })
        .await
    }
}
