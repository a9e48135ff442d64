//! Functions for ranges of addresses.

use std::net::Ipv4Addr;

use hcl::Value;
use ipnet::Ipv4Net;

use super::{text, whole};

/// Returns the part of a range with a number, after the prefix has grown by some bits.
pub(super) fn cidrsubnet(values: &[Value]) -> Option<Value> {
    let range: Ipv4Net = text(values.first()?)?.parse().ok()?;
    let bits = u8::try_from(whole(values.get(1)?)?).ok()?;
    let prefix = range.prefix_len().checked_add(bits).filter(|prefix| *prefix <= 32)?;
    let number = whole(values.get(2)?)?;
    (0..1_i64 << bits).contains(&number).then_some(())?;
    let start = i64::from(u32::from(range.network())) + (number << (32 - prefix));
    let part = Ipv4Net::new(Ipv4Addr::from(u32::try_from(start).ok()?), prefix).ok()?;
    Some(Value::from(part.to_string()))
}

/// Returns the address at an offset from the start or, if it is negative, from the end of a range.
pub(super) fn cidrhost(values: &[Value]) -> Option<Value> {
    let range: Ipv4Net = text(values.first()?)?.parse().ok()?;
    let offset = whole(values.get(1)?)?;
    let start = if offset < 0 {
        i64::from(u32::from(range.broadcast())) + 1
    } else {
        i64::from(u32::from(range.network()))
    };
    let address = Ipv4Addr::from(u32::try_from(start.checked_add(offset)?).ok()?);
    range.contains(&address).then(|| Value::from(address.to_string()))
}
