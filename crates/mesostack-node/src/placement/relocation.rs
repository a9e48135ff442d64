//! The agents for the instances of an application with volumes, when Marathon has to reserve their resources again.

use mesos::{AgentCapacity, RunSpec};

use super::{Request, Room};
use crate::data::volume_placement::ClosedAgents;

/// The instances with volumes of one application or pod.
#[derive(Clone, Copy, Debug)]
pub struct Relocation<'a> {
    /// The definition whose reservations end.
    pub present: &'a RunSpec,
    /// The definition that gets new reservations. It has no instances.
    pub next: &'a RunSpec,
    /// The host name of each instance's agent.
    pub hosts: &'a [&'a str],
    /// The host names of the agents that no instance may stay on or move to.
    pub leaving: &'a [String],
    /// The other definitions in Marathon's queue. Each wants as many instances as wait.
    pub waiting: &'a [RunSpec],
}

/// The reason why an instance would find no agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoPlace {
    NoRoom,
    Quota,
    /// An instance of another definition waits, and can take the room between the old reservation and the new one.
    Competitor,
}

impl<'a> Relocation<'a> {
    /// Returns true if the agents of all instances meet the next constraints.
    pub fn meets_constraints(&self, room: &Room<'a>) -> bool {
        let mut request = room.request(self.next);
        self.hosts.iter().all(|host| room.keep(host, &mut request))
    }

    /// Returns the next agent of each instance, and takes the room there. An instance stays on its agent if it fits.
    ///
    /// # Errors
    /// An instance fits on no agent. The room is then unchanged.
    pub fn places(&self, room: &mut Room<'a>) -> Result<Vec<&'a str>, NoPlace> {
        let mut freed = room.clone();
        let present = room.request(self.present);
        for host in self.hosts {
            freed.release(host, &present);
        }
        let mut contested = freed.clone();
        // An instance that fits now waits for something else, such as the end of its delay.
        for other in self.waiting.iter().filter(|other| !room.fits(&room.request(other))) {
            let mut request = room.request(other);
            let _ = (0..other.wanted).all(|_| contested.place(&mut request));
        }
        match self.place_all(&mut contested) {
            Ok(places) => {
                *room = contested;
                Ok(places)
            }
            Err(_) => self.place_all(&mut freed).and(Err(NoPlace::Competitor)),
        }
    }

    fn place_all(&self, room: &mut Room<'a>) -> Result<Vec<&'a str>, NoPlace> {
        let is_leaving = |host: &str| self.leaving.iter().any(|leaving| leaving == host);
        let of_new_volume = room.request(self.next);
        // A volume may stay on the root disk that it has.
        let mut request = Request { closed_agents: ClosedAgents::default(), ..of_new_volume.clone() };
        let mut stays = |host: &'a str| {
            (!is_leaving(host) && room.place_among(&mut request, |agent| agent.agent.hostname == host))
                .then_some(host)
        };
        let staying = Vec::from_iter(self.hosts.iter().copied().map(&mut stays));
        request.closed_agents = of_new_volume.closed_agents;
        let mut places = Vec::new();
        for own in staying {
            let other = |agent: &AgentCapacity| !is_leaving(&agent.agent.hostname);
            match own.or_else(|| Some(&room.choose_among(&mut request, other)?.agent.hostname)) {
                Some(host) => places.push(host),
                None if room.exceeds_quota(&request) => return Err(NoPlace::Quota),
                None => return Err(NoPlace::NoRoom),
            }
        }
        Ok(places)
    }
}
