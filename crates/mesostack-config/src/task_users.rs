//! The key `tasks.users`: users that have the same id on every agent.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use sha2::{Digest, Sha256};

use super::{
    Spec,
    mistake::Mistake,
    section::{Findings, Located, Section},
    tasks::check_user,
};

const MAX_USERS: usize = 200;
/// Ids that the file can name. The system's users and the login have lower ids, and Docker accepts no higher ids.
const IDS: Range<u32> = 1_001..1 << 31;
/// The user of the executors of pods, which no task may have.
pub const POD_USER: &str = "mesostack-pods";
const POD_USER_HELP: &str = "the executors of pods have this user; choose another name";
/// The id of the pods' user. Neither Debian nor systemd gives it to a user, and images have no reason to.
pub const POD_USER_ID: u32 = 65_521;
/// The ids that the file cannot name: that of the pods' user, the id of `nobody`, and an id that systemd-sysusers refuses.
const RESERVED_IDS: [u32; 3] = [POD_USER_ID, 65_534, 65_535];
/// Users of Debian, of Ubuntu and of the packages in an image. systemd-sysusers leaves an existing user as it is.
pub(super) const SYSTEM_USERS: &str = "backup bin daemon dnsmasq games haproxy irc list lp mail man marathon mesos-master messagebus \
                            news nsd polkitd prometheus proxy sshd sync sys syslog systemd-network systemd-resolve \
                            systemd-timesync uucp uuidd www-data zookeeper";
/// The default users of the distributions.
const BASE_LOGINS: &str = "debian ubuntu";
/// System groups without a user. systemd-sysusers puts a new user into the existing group of the same name.
const SYSTEM_GROUPS: &str = "adm admin audio cdrom crontab dialout dip disk docker fax floppy input kmem kvm lxd netdev \
                             nogroup operator plugdev render sasl sgx shadow src ssl-cert staff sudo systemd-journal tape \
                             tty users utmp video voice";

/// Reads the users with their ids. An id follows from the name alone, so that no other change of the list changes the id.
pub(super) fn read(keys: &mut Section<'_, '_>) -> BTreeMap<String, u32> {
    let mut users = BTreeMap::<String, u32>::new();
    for Located { value, span } in keys.texts("users").map(|list| list.value).unwrap_or_default() {
        let (name, id) = value
            .split_once(':')
            .map_or((&*value, Some(id_of(&value))), |(name, id)| (name, id.parse().ok()));
        let other = users.iter().find(|(other, other_id)| *other == name || Some(**other_id) == id);
        let help = match (
            check_user(name),
            id.filter(|id| IDS.contains(id) && !RESERVED_IDS.contains(id)),
            other,
        ) {
            (Err(rule), ..) => rule.to_owned(),
            _ if matches!(name, "root" | "nobody") => "every agent has this user already".to_owned(),
            _ if name == POD_USER => POD_USER_HELP.to_owned(),
            (_, None, _) => {
                format!(
                    "an id after the colon is a number from {} to {}, except {POD_USER_ID}, 65534 and 65535; the agents' own users have the lower ids",
                    IDS.start,
                    IDS.end - 1
                )
            }
            (.., Some((other, _))) if other == name => "the list has this user twice".to_owned(),
            (.., Some((other, _))) => {
                format!("{other} has the same id; give the newer user another id, as in \"{name}:2001\"")
            }
            _ if users.len() == MAX_USERS => format!("the list can have {MAX_USERS} users"),
            (_, Some(id), None) => {
                users.insert(name.to_owned(), id);
                continue;
            }
        };
        keys.found.add_problem(Mistake::new(span, format!("`tasks.users` cannot have `{value}`")).help(help));
        break;
    }
    users
}

/// Returns true for a name that nodes have already, as a login, a user or a group.
pub(super) fn is_name_on_nodes(spec: &Spec, name: &str) -> bool {
    let known = [SYSTEM_USERS, SYSTEM_GROUPS, BASE_LOGINS, POD_USER, "root nobody"];
    name == spec.access.user || known.into_iter().any(|names| is_among(names, name))
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

impl Spec {
    /// Lists the users of tasks that have the name of a login, and so can use sudo, or the name and the rights of a system's group.
    pub fn task_users_with_system_rights(&self) -> Vec<String> {
        let listed = self.tasks.iter().flat_map(|tasks| tasks.users.keys()).map(String::as_str);
        let names =
            listed.chain(self.named_task_user().filter(|user| *user != "root")).collect::<BTreeSet<_>>();
        let has_rights = |name: &&str| {
            *name == self.access.user || is_among(BASE_LOGINS, name) || is_among(SYSTEM_GROUPS, name)
        };
        names.into_iter().filter(has_rights).map(str::to_owned).collect()
    }
}

/// Refuses the user of the pods' executors in the other keys, and warns of users that the agents have already.
pub(super) fn check(spec: &Spec, found: &mut Findings) {
    let has_flag = spec.program_flags.marathon.text("mesos_user").is_some();
    let of_tasks = if has_flag { "marathon.mesos_user" } else { "tasks.user" };
    for (path, user) in [("access.user", Some(spec.access.user.as_str())), (of_tasks, spec.named_task_user())]
    {
        if user == Some(POD_USER) {
            let mistake = Mistake::new(found.spans.of(path), format!("`{path}` cannot have `{POD_USER}`"));
            found.add_problem(mistake.help(POD_USER_HELP));
        }
    }
    let Some(tasks) = &spec.tasks else { return };
    for (name, id) in tasks.users.iter().filter(|(name, _)| is_among(SYSTEM_USERS, name)) {
        let message = format!(
            "`{name}` in `tasks.users` is also the name of a user of the system: that user keeps its id, so a container with the \
             id {id} cannot read the user's secrets. Choose another name"
        );
        found.warn("tasks.users", message);
    }
}

pub(super) fn id_of(name: &str) -> u32 {
    let digest = Sha256::digest(name);
    10_000 + u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]) % 50_000
}
