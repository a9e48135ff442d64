//! The free ports of an agent, by role.

use std::ops::RangeInclusive;

use mesos::{AgentCapacity, ReservationKind};

use super::{Request, UNRESERVED};

#[derive(Clone, Debug)]
pub(super) struct FreePorts<'a>(Vec<PortRange<'a>>);

#[derive(Clone, Copy, Debug)]
struct PortRange<'a> {
    role: &'a str,
    first: u16,
    last: u16,
}

impl<'a> FreePorts<'a> {
    pub(super) fn of(agent: &'a AgentCapacity) -> Self {
        let range =
            |role, ports: &RangeInclusive<u16>| PortRange { role, first: *ports.start(), last: *ports.end() };
        let mut free = Self(agent.ports.iter().map(|ports| range(UNRESERVED, ports)).collect());
        for reserved in &agent.reserved_ports {
            free.remove(&reserved.ports);
            if reserved.kind != ReservationKind::OfVolume {
                free.0.push(range(&reserved.role, &reserved.ports));
            }
        }
        for used in &agent.used_ports {
            free.remove(used);
        }
        free
    }

    pub(super) fn cover(&self, request: &Request<'_>) -> bool {
        let fixed = &request.spec.needs.host_ports;
        let needed = fixed.len() + request.spec.needs.dynamic_ports;
        fixed.iter().all(|port| self.accepted(request).any(|range| range.contains(port)))
            && self.accepted(request).flatten().take(needed).count() == needed
    }

    pub(super) fn take(&mut self, request: &Request<'_>) {
        for &port in &request.spec.needs.host_ports {
            self.remove(&(port..=port));
        }
        for _ in 0..request.spec.needs.dynamic_ports {
            // Marathon chooses at random. Definitions rarely ask for the highest port.
            let Some(port) = self.accepted(request).map(|range| *range.end()).max() else { return };
            self.remove(&(port..=port));
        }
    }

    /// Frees the fixed ports of an instance with volumes.
    pub(super) fn release(&mut self, request: &Request<'_>) {
        for &port in &request.spec.needs.host_ports {
            self.remove(&(port..=port));
            self.0.push(PortRange { role: UNRESERVED, first: port, last: port });
        }
    }

    fn accepted(&self, request: &Request<'_>) -> impl Iterator<Item = RangeInclusive<u16>> {
        self.0.iter().filter(|range| request.accepts(range.role)).map(|range| range.first..=range.last)
    }

    fn remove(&mut self, ports: &RangeInclusive<u16>) {
        let first = *ports.start();
        let last = *ports.end();
        let overlapping = self.0.extract_if(.., |range| range.first <= last && first <= range.last);
        for range in overlapping.collect::<Vec<_>>() {
            if range.first < first {
                self.0.push(PortRange { last: first - 1, ..range });
            }
            if last < range.last {
                self.0.push(PortRange { first: last + 1, ..range });
            }
        }
    }
}
