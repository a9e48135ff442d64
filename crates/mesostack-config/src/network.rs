//! The section `[network]`: the network of the cluster.

use std::{net::Ipv4Addr, str::FromStr};

use ipnet::Ipv4Net;

use super::{
    Spec,
    ingress::certificate_name,
    mistake::Mistake,
    section::{Findings, Located, Section, defaults},
};

/// The default of `network.range`.
pub const DEFAULT_RANGE: &str = "172.16.0.0/24";

/// The shortest prefix that an ordinary account of a stock CloudStack can use (`network.guest.cidr.limit`). Root admins and
/// other clouds can have wider networks.
const STOCK_SHORTEST_PREFIX: u8 = 22;
/// The shortest prefix. Its network has an address for every agent that can be numbered.
pub(super) const SHORTEST_PREFIX: u8 = 16;
/// The longest prefix. Its network has addresses for a router, a master and an agent.
const LONGEST_PREFIX: u8 = 29;

/// The ranges that CloudStack accepts for guest networks: RFC 1918 and RFC 6598.
const PRIVATE: [(Ipv4Addr, u8); 4] = [
    (Ipv4Addr::new(10, 0, 0, 0), 8),
    (Ipv4Addr::new(172, 16, 0, 0), 12),
    (Ipv4Addr::new(192, 168, 0, 0), 16),
    (Ipv4Addr::new(100, 64, 0, 0), 10),
];

/// The network of the cluster: an isolated network, a tier of a VPC, or a shared network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Network {
    /// Name of the network. An existing network can be named by its id too.
    pub name: String,
    /// True if the user has the network already, and keeps it.
    pub existing: bool,
    /// Name or id of the VPC of which the network is a tier.
    pub vpc: Option<String>,
    /// Range of the nodes' addresses. The first address belongs to the virtual router.
    pub range: Ipv4Net,
    /// Name or id of the network offering.
    pub offering: String,
    /// The cluster's public address; `None` for any free one.
    pub public_address: Option<Ipv4Addr>,
}

impl Network {
    pub(super) fn read(mut keys: Section<'_, '_>) -> Self {
        let name = keys.text("name", "subnet01");
        let existing = keys.boolean("existing", false);
        let vpc = keys.optional_text("vpc").map(|vpc| vpc.value);
        let network = Self {
            name,
            existing,
            range: read_range(&mut keys, existing),
            offering: keys.text("offering", Self::default_offering(vpc.is_some())),
            vpc,
            public_address: read_public_address(&mut keys),
        };
        keys.reject_unknown_keys();
        network
    }

    /// Returns the name of CloudStack's own offering for a tier, or for an isolated network.
    pub fn default_offering(is_tier: bool) -> &'static str {
        if is_tier {
            "DefaultIsolatedNetworkOfferingForVpcNetworks"
        } else {
            "DefaultIsolatedNetworkOfferingWithSourceNatService"
        }
    }

    pub(super) fn has_valid_range(&self) -> bool {
        check_range(self.range).is_ok()
    }
}

impl Default for Network {
    fn default() -> Self {
        defaults(Self::read)
    }
}

fn read_public_address(keys: &mut Section<'_, '_>) -> Option<Ipv4Addr> {
    let text = keys.optional_text("public_address")?;
    let address = text.value.trim().parse().ok();
    if address.is_none() {
        let problem = Mistake::new(text.span, format!("`{}` is not an IPv4 address", text.value));
        keys.found.add_problem(
            problem.help("write one address of the zone's public range, such as \"203.0.113.7\""),
        );
    }
    address
}

/// Reads `public_names`. An entry is a host name or an IPv4 address.
pub(super) fn read_public_names(keys: &mut Section<'_, '_>) -> Vec<String> {
    let entries = keys.texts("public_names").map(|entries| entries.value).unwrap_or_default();
    let mut names = Vec::new();
    for Located { value, span } in entries {
        let name = match value.parse::<Ipv4Addr>() {
            Ok(address) => Some(address.to_string()),
            Err(_) => {
                certificate_name(&value).filter(|name| !name.starts_with('*')).map(|name| name.to_lowercase())
            }
        };
        match name {
            Some(name) => names.push(name),
            None => {
                let problem =
                    Mistake::new(span, format!("`{value}` is neither a host name nor an IPv4 address"));
                keys.found.add_problem(
                    problem.help("write it without a scheme or a port, like \"mesos.example.org\""),
                );
            }
        }
    }
    names
}

fn read_range(keys: &mut Section<'_, '_>, is_existing: bool) -> Ipv4Net {
    let text = keys.text("range", DEFAULT_RANGE);
    let span = keys.found.spans.of("network.range");
    let Ok(range) = Ipv4Net::from_str(&text) else {
        let help = format!("write it like \"{DEFAULT_RANGE}\"");
        keys.found.add_problem(Mistake::new(span, format!("`{text}` is not an IPv4 range")).help(help));
        return Ipv4Net::default();
    };
    match check_range(range) {
        Err(message) if is_existing => {
            let help = "for a shared network, remove the key: mesostack reads that range from the cloud";
            keys.found.add_problem(Mistake::new(span, message).help(help));
        }
        Err(message) => keys.found.add_problem(Mistake::new(span, message)),
        Ok(()) if range.prefix_len() < STOCK_SHORTEST_PREFIX => {
            let message = format!(
                "a stock CloudStack allows ordinary accounts networks up to /{STOCK_SHORTEST_PREFIX}; a wider one needs \
                 another `network.guest.cidr.limit`, or the keys of a root admin"
            );
            keys.found.warn_at(span, message);
        }
        Ok(()) => {}
    }
    range
}

fn check_range(range: Ipv4Net) -> Result<(), String> {
    if range.trunc() != range {
        return Err(format!("{range} is an address within a range; write the range: {}", range.trunc()));
    }
    if !(SHORTEST_PREFIX..=LONGEST_PREFIX).contains(&range.prefix_len()) {
        return Err(format!(
            "a network of /{} is not possible; the prefix must be from /{SHORTEST_PREFIX} to /{LONGEST_PREFIX}",
            range.prefix_len()
        ));
    }
    let private = PRIVATE
        .iter()
        .filter_map(|(address, prefix)| Ipv4Net::new(*address, *prefix).ok())
        .any(|private| private.contains(&range));
    if private {
        return Ok(());
    }
    Err(format!(
        "{range} is not private: CloudStack accepts guest networks in 10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16 and \
         100.64.0.0/10 only"
    ))
}

/// Reports more sources than a load balancer rule in a VPC can have. The router writes them into one line for HAProxy.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    const MAX_SOURCES: usize = 60;
    let of_ingress = spec.ingress.iter().map(|ingress| ("ingress.allow", &ingress.allow));
    for (key, allow) in of_ingress.chain([("access.allow", &spec.access.allow)]) {
        if spec.network.vpc.is_some() && Ipv4Net::aggregate(allow).len() > MAX_SOURCES {
            let message =
                format!("`{key}` has more than {MAX_SOURCES} ranges, which the router of a VPC cannot load");
            found.add_problem(
                Mistake::new(found.spans.of(key), message).help("join neighbouring ranges into larger ones"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_names_are_host_names_or_addresses() {
        let read = |names: &str| {
            let text =
                format!("cloud.zone = 'z'\naccess.allow = ['192.0.2.1']\nnetwork.public_names = {names}");
            Spec::parse(&text, "mesostack.toml", std::path::Path::new("/"))
                .ok()
                .map(|(spec, _)| spec.public_names)
        };
        assert_eq!(
            read("['Mesos.Example.org', '192.0.2.9']").expect("names"),
            ["mesos.example.org", "192.0.2.9"]
        );
        for name in ["https://mesos.example.org", "mesos.example.org:5050", "*.example.org", "a b", "a,b", ""]
        {
            assert_eq!(read(&format!("['{name}']")), None, "{name}");
        }
    }

    #[test]
    fn ranges_that_cloudstack_rejects_are_rejected() {
        let check = |range: &str| check_range(range.parse().expect("a range"));
        for range in ["172.16.0.0/24", "100.64.4.0/22", "10.0.0.0/16", "10.0.0.0/29"] {
            assert_eq!(check(range), Ok(()), "{range}");
        }
        for (range, message) in [
            ("8.8.8.0/24", "not private"),
            ("172.32.0.0/24", "not private"),
            ("10.0.0.0/15", "a network of /15 is not possible"),
            ("10.0.0.0/30", "a network of /30 is not possible"),
            ("10.0.0.9/24", "write the range: 10.0.0.0/24"),
        ] {
            let error = check(range).expect_err(range);
            assert!(error.contains(message), "{error}");
        }
    }
}
