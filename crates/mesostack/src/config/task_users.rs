//! The key `tasks.users`: users that have the same id on every agent.

use std::{collections::BTreeMap, ops::Range};

use sha2::{Digest, Sha256};

use super::{
    mistake::Mistake,
    section::{Located, Section},
    tasks::check_user,
};

const MAX_USERS: usize = 200;
/// Ids that the file can name. The users of an image have lower ones.
const IDS: Range<u32> = 2_000..60_000;

/// Reads the users with their ids. An id follows from the name alone, so that no other change of the list changes the id.
pub(super) fn read(keys: &mut Section<'_, '_>) -> BTreeMap<String, u32> {
    let mut users = BTreeMap::<String, u32>::new();
    for Located { value, span } in keys.texts("users").map(|list| list.value).unwrap_or_default() {
        let (name, id) = value
            .split_once(':')
            .map_or((&*value, Some(id_of(&value))), |(name, id)| (name, id.parse().ok()));
        let other = users.iter().find(|(other, other_id)| *other == name || Some(**other_id) == id);
        let help = match (check_user(name), id.filter(|id| IDS.contains(id)), other) {
            (Err(rule), ..) => rule.to_owned(),
            _ if matches!(name, "root" | "nobody") => "every agent has this user already".to_owned(),
            (_, None, _) => {
                format!("an id after the colon is a number from {} to {}", IDS.start, IDS.end - 1)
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

fn id_of(name: &str) -> u32 {
    let digest = Sha256::digest(name);
    10_000 + u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]) % 50_000
}
