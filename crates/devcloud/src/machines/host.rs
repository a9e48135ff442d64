//! Operations on the host that involve several parts of a zone. They block, so they run on blocking threads.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    net::Ipv4Addr,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use uuid::Uuid;

use super::{
    cgroup::Group,
    config::MachinesConfig,
    disk::Disks,
    dnsmasq,
    error::{HostError, Result},
    files, loops,
    machine::{self, HostMachine, Runtime},
    names::Owner,
    namespace,
    password::TakenPasswords,
    router::Router,
    uplink::{self, Uplink},
};
use crate::driver::{ETHERNET_MTU, Machine, Network, Stop};

/// Data for operations on the host, which run on blocking threads.
#[derive(Debug)]
pub(super) struct Host {
    pub(super) config: MachinesConfig,
    pub(super) group: Group,
    pub(super) disks: Disks,
    pub(super) uplink: Uplink,
    /// The MTU of the host's default route.
    pub(super) mtu: u32,
    /// The value of the setting `vr.private.interface.max.mtu`; 0 while the setting has its default.
    pub(super) small_mtu: AtomicU32,
    /// The MTUs of the networks that do not follow that setting.
    pub(super) network_mtus: Mutex<BTreeMap<Uuid, u32>>,
    /// The gateways of the shared networks.
    pub(super) shared_gateways: Mutex<BTreeMap<Uuid, Ipv4Addr>>,
    /// The value of the setting `use.external.dns`.
    pub(super) external_dns: AtomicBool,
    /// Held while links are created, since a router's repair and a starting machine may create the same one.
    pub(super) link_lock: Mutex<()>,
}

impl Host {
    pub(super) fn router(&self, network: Uuid) -> Router<'_> {
        let external_dns = self.external_dns.load(Ordering::Relaxed);
        Router {
            zone: &self.config.zone,
            network,
            group: &self.group,
            state: &self.config.state,
            external_dns,
            has_small_mtu: self.small_mtu_of(network).is_some(),
            shared_gateway: self.shared_gateway(network),
        }
    }

    /// Returns the gateway of a network, if the network is shared.
    pub(super) fn shared_gateway(&self, network: Uuid) -> Option<Ipv4Addr> {
        self.shared_gateways.lock().unwrap_or_else(PoisonError::into_inner).get(&network).copied()
    }

    /// Returns the MTU of a network, if that MTU is below Ethernet's.
    fn small_mtu_of(&self, network: Uuid) -> Option<u32> {
        let own = self.network_mtus.lock().unwrap_or_else(PoisonError::into_inner).get(&network).copied();
        let mtu = own.unwrap_or_else(|| self.small_mtu.load(Ordering::Relaxed));
        (1..ETHERNET_MTU).contains(&mtu).then_some(mtu)
    }

    pub(super) fn guest_mtu(&self, network: Uuid) -> u32 {
        self.small_mtu_of(network).unwrap_or(self.mtu)
    }

    pub(super) fn host_machine(&self, machine: Uuid) -> HostMachine<'_> {
        HostMachine { zone: &self.config.zone, machine, group: &self.group, state: &self.config.state }
    }

    pub(super) fn taken_passwords(&self) -> TakenPasswords {
        TakenPasswords::new(self.config.state.join("passwords"))
    }

    /// Creates the zone's directories, its public range and the resolver for its routers.
    pub(super) fn prepare(&self) -> Result<()> {
        let directories = ["layers", "volumes", "machines", "routers", "uplink", "passwords"];
        for path in directories.map(|name| self.config.state.join(name)) {
            fs::create_dir_all(&path).map_err(|source| HostError::Path { action: "make", path, source })?;
        }
        self.uplink.raise(self.mtu)?;
        let (bridge, address) = (self.config.zone.public_bridge(), self.uplink.host_address());
        dnsmasq::serve_host(
            &bridge,
            address,
            &self.config.state.join("uplink"),
            &self.group.child("resolver"),
        )
    }

    pub(super) fn raise(&self, network: &Network) -> Result<()> {
        if !uplink::link_exists(&self.config.zone.public_bridge()) {
            self.prepare()?;
        }
        let _wiring = self.link_lock.lock().unwrap_or_else(PoisonError::into_inner);
        self.router(network.id).raise(network, &self.uplink, self.guest_mtu(network.id))
    }

    pub(super) fn start(&self, machine: &Machine, runtime: Runtime) -> Result<()> {
        // QEMU gets one upper limit for all interfaces. DHCP tells the guest the MTU of each network.
        let mtus = machine.interfaces.iter().map(|interface| self.guest_mtu(interface.network));
        let mtu = mtus.max().unwrap_or(self.mtu);
        self.host_machine(machine.id).start(machine, runtime, &self.disks, mtu, |namespace| {
            let _wiring = self.link_lock.lock().unwrap_or_else(PoisonError::into_inner);
            for (number, interface) in machine.interfaces.iter().enumerate() {
                let name = format!("eth{number}");
                self.router(interface.network).connect(
                    namespace,
                    &name,
                    interface.address,
                    &interface.mac,
                    self.guest_mtu(interface.network),
                )?;
            }
            Ok(())
        })
    }

    /// Returns the running machines.
    pub(super) fn running(&self) -> Vec<Uuid> {
        let groups = self.group.children();
        groups
            .iter()
            .filter(|group| group.populated())
            .filter_map(|group| machine::machine_of_group(group.name()))
            .collect()
    }

    /// Updates the memory use that running machines see.
    pub(super) fn refresh_memory(&self, running: &[Uuid]) {
        for machine in running {
            if let Err(error) = self.host_machine(*machine).refresh_memory() {
                tracing::debug!(%machine, %error, "the memory use that a machine sees could not be updated");
            }
        }
    }

    /// Gives running machines their data disks, and detaches all other block devices of the zone.
    pub(super) fn recover_disks<'a>(&self, running: impl Iterator<Item = &'a Machine>) -> Result<()> {
        let mut held = Vec::new();
        for machine in running {
            let place = self.host_machine(machine.id);
            place.end_pause()?;
            // A broken disk must not keep the zone from opening. The machine keeps the disks that it has.
            if let Err(error) = place.update_disks(machine, &self.disks) {
                tracing::error!(machine = %machine.id, %error, "the data disks of a machine could not be restored");
            }
            held.extend(place.volumes()?.into_iter().map(|volume| self.disks.image(volume)));
        }
        loops::release_below(&self.config.state, &held)
    }

    /// Stops machines and removes routers that are not in these sets, and removes what stopped machines have
    /// left. Returns the machines that keep running.
    pub(super) fn remove_unmanaged(
        &self,
        machines: &BTreeSet<Uuid>,
        raised: &BTreeSet<Uuid>,
    ) -> Result<Vec<Uuid>> {
        let (running, unknown): (Vec<_>, Vec<_>) =
            self.running().into_iter().partition(|id| machines.contains(id));
        let left = namespace::all()?.into_iter().filter_map(|name| self.config.zone.owner(&name));
        let (mut stopped, mut routers) = (BTreeSet::from_iter(unknown), BTreeSet::new());
        for owner in left {
            match owner {
                Owner::Machine(id) if !running.contains(&id) => drop(stopped.insert(id)),
                Owner::Router(id) if !raised.contains(&id) => drop(routers.insert(id)),
                Owner::Machine(_) | Owner::Router(_) => {}
            }
        }
        for id in stopped {
            self.host_machine(id).stop(Stop::Forced, Duration::ZERO)?;
        }
        let directories = files::names(&self.config.state.join("routers"))?;
        let made = directories.iter().filter_map(|name| Uuid::try_parse(name).ok());
        routers.extend(made.filter(|id| !raised.contains(id)));
        for id in routers {
            self.router(id).lower()?;
        }
        Ok(running)
    }
}
