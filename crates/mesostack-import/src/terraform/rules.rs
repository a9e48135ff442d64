//! Port forwarding rules: the SSH ports of the nodes.

use mesostack_config::Role;

use super::{
    addresses::target,
    machines::{Machines, remark_gaps},
    module::Evaluated,
};
use crate::{
    evaluation::{Record, Setting},
    explain::explain_missing,
    proposal::Proposal,
    syntax::Place,
};

/// The ports of the user interfaces.
pub(super) const INTERFACES: [i64; 2] = [5050, 8080];
/// Ports of SSH where no port forwarding rule says them: the first ones of masters and agents.
const USUAL_SSH: [i64; 2] = [1222, 2222];

/// A rule that forwards a public port to the SSH port of a node.
struct SshRule {
    role: Role,
    port: i64,
    place: Place,
}

/// Proposes the first SSH ports, and returns all of them. Says which ports are not opened any more.
pub(super) fn propose(evaluated: &Evaluated, machines: &Machines<'_>, proposal: &mut Proposal) -> Vec<i64> {
    let forwards = evaluated.records_of("cloudstack_port_forward");
    let mut ssh = Vec::new();
    let mut has_other_22 = false;
    for forward in forwards.flat_map(|record| record.all_blocks("forward")) {
        let role = target(forward).and_then(|machine| machines.role_of(&machine));
        let port = |name: &str| forward.setting(&[name]).and_then(Setting::whole);
        let Some((private, public)) = port("private_port").zip(port("public_port")) else {
            explain_unknown(forward, role, proposal);
            continue;
        };
        has_other_22 |= public == 22 && role.is_none();
        match role {
            Some(role) if private == 22 => {
                ssh.push(SshRule { role, port: public, place: forward.place.clone() })
            }
            _ if INTERFACES.contains(&private) && private == public => {}
            _ if INTERFACES.contains(&private) => {
                let text = format!("port {public}: this user interface is at port {private} now");
                proposal.remark(Some(&forward.place), text);
            }
            None if private == 22 && target(forward).is_none() => {
                let text = format!(
                    "port {public}: the machine of this rule is not known; --set access.first_master_port=… sets the first SSH port"
                );
                proposal.remark(Some(&forward.place), text);
            }
            _ => remark_closed(&public.to_string(), &forward.place, proposal),
        }
    }
    for role in Role::ALL {
        propose_first_port(role, &ssh, proposal);
    }
    let mut ssh = ssh.iter().map(|rule| rule.port).collect::<Vec<_>>();
    if ssh.is_empty() {
        ssh.extend(USUAL_SSH);
    }
    // People open it for SSH, also if the rules for the machines have other ports.
    if !has_other_22 {
        ssh.push(22);
    }
    ssh
}

/// Says which port of a rule is not known.
fn explain_unknown(forward: &Record, role: Option<Role>, proposal: &mut Proposal) {
    for name in ["private_port", "public_port"] {
        let Some(setting) = forward.setting(&[name]) else { continue };
        match (&setting.value, role) {
            (Err(reason), Some(role)) => {
                explain_missing(setting, &format!("access.first_{}_port", role.name()), reason, proposal);
            }
            (Err(reason), None) => {
                proposal.remark(Some(&setting.place), format!("{name}: {reason}, so this rule is not read"));
            }
            (Ok(_), _) => {}
        }
    }
}

fn propose_first_port(role: Role, ssh: &[SshRule], proposal: &mut Proposal) {
    let mut ports = ssh.iter().filter(|rule| rule.role == role).collect::<Vec<_>>();
    ports.sort_by_key(|rule| rule.port);
    let Some(SshRule { port: first, place, .. }) = ports.first() else { return };
    proposal.add(&format!("access.first_{}_port", role.name()), *first, place);
    let numbers = ports.iter().filter_map(|rule| u32::try_from(rule.port).ok()).collect::<Vec<_>>();
    remark_gaps(&numbers, &format!("the SSH ports of the {}s", role.name()), place, proposal);
}

pub(super) fn remark_closed(ports: &str, place: &Place, proposal: &mut Proposal) {
    let text = format!(
        "port {ports}: not opened; only SSH, Mesos (5050) and Marathon (8080) can be reached from outside"
    );
    proposal.remark(Some(place), text);
}
