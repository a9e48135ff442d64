//! The choice whether the ingress' load balancer rules pass the clients' addresses on.

use mesostack_config::Ingress;

use super::Desired;
use crate::state::Observed;

impl Desired {
    /// Gives `ingress.client_addresses` a value if the file has none, and gives the ingress' rules their private ports.
    ///
    /// An ingress keeps the form of its first rule, which is that of the port 80. A new ingress gets the clients' addresses
    /// if the network's load balancer can pass them on.
    pub(super) fn choose_client_addresses(&mut self, observed: &Observed) {
        let Some(ingress) = &mut self.spec.ingress else { return };
        let address = observed.public_address().map(|address| &address.id);
        let rule_at = |port: u16| {
            let mut rules = observed.load_balancer_rules.iter();
            rules.find(|rule| Some(&rule.address) == address && rule.public_port == port)
        };
        let default = match ingress.public_ports().find_map(rule_at) {
            Some(rule) => Ingress::PROXY_PORTS.contains(&rule.private_port),
            None => !observed.surroundings.lacks_tcp_proxy,
        };
        let is_on = *ingress.client_addresses.get_or_insert(default);
        for rule in self.load_balancer_rules.iter_mut().filter(|rule| !rule.leads_to_gateway()) {
            rule.private_port = Ingress::private_port(rule.public_port, is_on);
        }
    }
}
