//! The protection of a build's machines against their neighbours in a shared network.
//!
//! A base template may lack nftables. So the machines get routing rules that discard the replies of their servers at once, and a
//! firewall as soon as they have `nft`. If the network has security groups, the machines are also in a temporary group that admits only SSH.

use cloudstack::{
    Id, JobLength,
    resource::{AuthorizeSecurityGroupIngress, CreateSecurityGroup, Protocol},
};
use ipnet::Ipv4Net;
use mesostack_cluster::networks::shared::members_of;
use mesostack_node::{SSH_PORT, quote};

use super::{
    run::Run,
    temporary::{BuildId, Purpose},
};
use crate::{
    error::{Error, Result},
    leftover::description_with_time,
};

/// Returns the command that leaves a machine only SSH from these sources. It runs at each boot, before sshd starts.
pub(super) fn closing_command(ssh_sources: &[Ipv4Net]) -> String {
    let loading =
        format!("until echo {} | nft -f - 2>/dev/null; do sleep 1; done", quote(&firewall(ssh_sources)));
    format!(
        "{}; systemd-run --quiet --no-block --unit mesostack-neighbours sh -c {}",
        routing_rules(ssh_sources),
        quote(&loading)
    )
}

/// Returns the commands for the routing rules. They cannot tell a client from a server at a port from 32768 on.
///
/// Clients have such ports, except those of DHCP and NTP. systemd-networkd removes all rules but those of the kernel.
fn routing_rules(ssh_sources: &[Ipv4Net]) -> String {
    let sources = ssh_sources.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    format!(
        "rule() {{ ip \"$1\" rule add protocol kernel iif lo $2; }}; \
         for to in {sources}; do rule -4 \"pref 10 to $to ipproto tcp sport {SSH_PORT} table main\"; done; \
         for family in -4 -6; do \
         for port in 68 123 546; do rule $family \"pref 10 ipproto udp sport $port table main\"; done; \
         for kind in tcp udp; do rule $family \"pref 11 ipproto $kind sport 1-32767 blackhole\"; done; done"
    )
}

/// Returns the input of `nft`. It drops only the first packet of a TCP connection, since it is loaded while downloads may run.
fn firewall(ssh_sources: &[Ipv4Net]) -> String {
    let ssh = ssh_sources.iter().map(|source| format!("ip saddr {source} tcp dport {SSH_PORT} accept; "));
    format!(
        "table inet mesostack-build {{ chain incoming {{ type filter hook prerouting priority mangle; \
         iif lo accept; meta iifkind \"bridge\" accept; {}tcp flags & (syn | ack) == syn drop; \
         udp dport != {{ 68, 546 }} ct state new drop; }}; }}",
        ssh.collect::<String>()
    )
}

/// Creates the build's security group. It admits SSH from `allow`, and from the machine that copies kept packages from another.
pub(super) async fn create_group(
    run: &Run<'_>,
    build: &BuildId,
    purpose: &Purpose,
    allow: &[Ipv4Net],
) -> Result<Id> {
    let doing = "make the temporary security group";
    let description = description_with_time(purpose, run.client.now());
    let group = run.call(doing, &CreateSecurityGroup::new(build.name()).description(description)).await?;
    let members = members_of(run.client, &group).await.map_err(Error::cloud(doing))?;
    let rules = AuthorizeSecurityGroupIngress::new(&group.id, Protocol::Tcp)
        .start_port(SSH_PORT)
        .end_port(SSH_PORT)
        .cidr_list(allow.iter().map(ToString::to_string))
        .user_security_group_list(members);
    run.run_job("open SSH to the operator's networks", &rules, JobLength::Short).await?;
    Ok(group.id)
}
