//! The room for instances on all agents together.

use std::{collections::HashMap, sync::Arc};

use mesos::{AgentCapacity, Amounts, Instance, RunSpec};

use super::{Offer, Request, Rules, quotas::Quotas};

/// The agents and the quotas, with the resources that planned instances leave. Clones share the agents that they do not change.
#[derive(Clone, Debug)]
pub struct Room<'a> {
    rules: Rules<'a>,
    /// All listed agents before any planned instance, by their ids.
    listed: Arc<HashMap<&'a str, Arc<Offer<'a>>>>,
    /// The agents that take instances.
    open: Vec<Arc<Offer<'a>>>,
    quotas: Quotas<'a>,
}

impl<'a> Room<'a> {
    /// Returns the room on the open agents. The other agents count for constraints and for quotas.
    pub fn new(
        agents: &'a [AgentCapacity],
        rules: Rules<'a>,
        is_open: impl Fn(&AgentCapacity) -> bool,
    ) -> Self {
        let mut offers = Vec::from_iter(agents.iter().map(|agent| Arc::new(Offer::new(agent))));
        let mut quotas = Quotas::new(rules.quotas, offers.iter().map(|offer| offer.all_unreserved()).sum());
        for team in rules.lifted {
            quotas.lift(&team.name);
        }
        let listed = offers.iter().map(|offer| (offer.agent.agent.id.as_str(), Arc::clone(offer))).collect();
        offers.retain(|offer| is_open(offer.agent));
        Self { rules, listed: Arc::new(listed), open: offers, quotas }
    }

    /// Returns the room without these agents.
    #[must_use]
    pub fn without(&self, is_closed: impl Fn(&AgentCapacity) -> bool) -> Self {
        let mut room = self.clone();
        room.open.retain(|offer| !is_closed(offer.agent));
        room
    }

    /// Returns the conditions for another instance beside the existing instances.
    pub fn request(&self, spec: &'a RunSpec) -> Request<'a> {
        let mut request = Request::new(spec, &self.rules);
        for instance in &spec.instances {
            if let Some(offer) = self.counted_on(instance, &request) {
                request.add_instance(offer);
            }
        }
        request
    }

    /// Takes room for one instance. Returns false if no agent has room.
    pub fn place(&mut self, request: &mut Request<'a>) -> bool {
        self.place_among(request, |_| true)
    }

    /// Takes room for one instance on one of the chosen agents. Returns false if none of these agents has room.
    pub fn place_among(
        &mut self,
        request: &mut Request<'a>,
        is_chosen: impl Fn(&AgentCapacity) -> bool,
    ) -> bool {
        self.choose_among(request, is_chosen).is_some()
    }

    /// Does the same, and returns the agent.
    pub(super) fn choose_among(
        &mut self,
        request: &mut Request<'a>,
        is_chosen: impl Fn(&AgentCapacity) -> bool,
    ) -> Option<&'a AgentCapacity> {
        let allowance = self.quotas.allowance(request.role, Amounts::default());
        let offer =
            self.open.iter_mut().find(|offer| offer.fits(request, allowance) && is_chosen(offer.agent))?;
        self.quotas.consume(request.role, Arc::make_mut(offer).take(request));
        request.add_new_instance(offer);
        Some(offer.agent)
    }

    /// Returns true if an agent has room for one instance.
    pub fn fits(&self, request: &Request<'_>) -> bool {
        let allowance = self.quotas.allowance(request.role, Amounts::default());
        self.open.iter().any(|offer| offer.fits(request, allowance))
    }

    /// Returns true if one instance would fit on this further agent.
    pub fn would_fit_on(&self, offer: &Offer<'_>, request: &Request<'_>) -> bool {
        offer.fits(request, self.quotas.allowance(request.role, offer.all_unreserved()))
    }

    /// Returns true if one instance would fit on this further agent, once enough agents meet the guarantees of other roles.
    pub fn would_fit_beyond_guarantees(&self, offer: &Offer<'_>, request: &Request<'_>) -> bool {
        self.would_fit_on(offer, request)
            || self.has_quotas() && offer.fits(request, self.quotas.below_limit(request.role))
    }

    /// Counts the further agents like `offer` that one instance needs. Returns `None` if `most` agents are too few.
    ///
    /// Mesos first holds back the guarantees of other roles, which can take several agents.
    pub fn agents_needed(&self, offer: &Offer<'_>, request: &Request<'_>, most: usize) -> Option<usize> {
        if !self.would_fit_beyond_guarantees(offer, request) {
            return None;
        }
        let mut added = Amounts::default();
        (1..=most).find(|_| {
            added = added + offer.all_unreserved();
            offer.fits(request, self.quotas.allowance(request.role, added))
        })
    }

    /// Adds an agent that takes instances.
    pub fn add(&mut self, offer: Offer<'a>) {
        self.quotas.add_unreserved(offer.all_unreserved());
        self.open.push(Arc::new(offer));
    }

    /// Returns true if the limit of the role's quota leaves too little for one instance.
    pub fn exceeds_quota(&self, request: &Request<'_>) -> bool {
        let amounts = request.amounts + request.volumes.iter().map(|volume| volume.size()).sum();
        request.accepts_unreserved && !self.quotas.below_limit(request.role).covers(amounts)
    }

    /// Returns true if any role has a quota.
    pub fn has_quotas(&self) -> bool {
        !self.quotas.is_empty()
    }

    /// Returns true if Mesos can meet the guarantees of all quotas without these agents, whose tasks move to the other agents.
    pub fn meets_guarantees_without<'i>(&self, ids: impl Iterator<Item = &'i str>) -> bool {
        let leaving = ids.filter_map(|id| self.listed.get(id));
        self.quotas
            .meets_guarantees_without(leaving.map(|offer| offer.all_unreserved() + offer.agent.used).sum())
    }

    /// Ends an instance on an agent that is not open. The instance no longer counts for constraints and for quotas.
    pub fn end(&mut self, instance: &Instance, request: &mut Request<'a>) {
        if request.accepts_unreserved {
            let offer = self.listed.get(instance.agent_id.as_str());
            self.quotas
                .release(request.role, offer.map_or(request.amounts, |offer| offer.unreserved_part(request)));
        }
        if let Some(offer) = self.counted_on(instance, request) {
            request.remove_instance(offer);
        }
    }

    /// Frees the reservation of an instance with volumes on the agent with this host name.
    pub(super) fn release(&mut self, host: &str, request: &Request<'a>) {
        self.quotas.release(request.role, request.amounts);
        if let Some(offer) = self.open.iter_mut().find(|offer| offer.agent.agent.hostname == host) {
            Arc::make_mut(offer).release(request);
        }
    }

    /// Counts an instance on the agent with this host name for the constraints. Returns false if the agent does not meet them.
    pub(super) fn keep(&self, host: &str, request: &mut Request<'a>) -> bool {
        let own = self.open.iter().find(|offer| offer.agent.agent.hostname == host);
        let meeting = own.filter(|offer| offer.meets_constraints(request));
        meeting.inspect(|offer| request.add_new_instance(offer)).is_some()
    }

    fn counted_on(&self, instance: &Instance, request: &Request<'_>) -> Option<&Arc<Offer<'a>>> {
        if request.counts(instance) { self.listed.get(instance.agent_id.as_str()) } else { None }
    }
}
