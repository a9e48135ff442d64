//! The section `[clients]`: who else may connect to an application or a group.

use std::ops::Range;

use toml::de::DeValue;

use super::Team;
use crate::{
    key_type::KeyType,
    mistake::Mistake,
    section::{Findings, Located, Section, text_of, wrong_type},
};

const MAX_IDS: usize = 200;
const ALL_TEAMS: &str = "all teams";
const OTHERS: &str = "outside of teams";

/// Gives each team the ids that concern it.
pub(crate) fn read(mut section: Section<'_, '_>, teams: &mut [Team]) {
    section.set_type(KeyType::named(KeyType::list_of(KeyType::Text)));
    let entries = section.entries();
    if entries.len() > MAX_IDS {
        let message = format!("[clients] can have {MAX_IDS} ids");
        return section.found.add_problem(Mistake::new(section.span(), message).help("name whole groups"));
    }
    for (Located { value: id, span }, value) in entries {
        let path = section.path_of(&id);
        let found = &mut *section.found;
        found.spans.insert(path.clone(), span.clone());
        let DeValue::Array(names) = value.get_ref() else {
            found.add_problem(wrong_type(&path, value.span(), "a list such as [\"shop\"]", value.get_ref()));
            continue;
        };
        if !is_id(&id) {
            let message = format!("`{}` is not the id of an application or a group", id.escape_debug());
            found.add_problem(
                Mistake::new(span, message).help("write an id in quotes, such as \"/bank/api\""),
            );
            continue;
        }
        for name in names {
            if let Some(Located { value: name, span }) = text_of(found, &path, name) {
                add_client(teams, &id, &name, span, found);
            }
        }
    }
}

fn is_id(text: &str) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    let names = text.strip_prefix('/').unwrap_or_default();
    names.split(['/', '.']).all(|name| !name.is_empty() && name.chars().all(is_allowed))
}

fn add_client(teams: &mut [Team], id: &str, name: &str, span: Range<usize>, found: &mut Findings) {
    if ![ALL_TEAMS, OTHERS].contains(&name) && teams.iter().all(|team| team.name != name) {
        let help = format!("write the name of a section [teams.NAME], \"{ALL_TEAMS}\" or \"{OTHERS}\"");
        return found.add_problem(Mistake::new(span, format!("the file has no team `{name}`")).help(help));
    }
    for team in teams {
        let is_own = id.split('/').nth(1) == Some(&team.name);
        if is_own && name == OTHERS {
            team.open_to_others.insert(id.to_owned());
        } else if !is_own && (name == ALL_TEAMS || name == team.name) {
            team.reaches.insert(id.to_owned());
        }
    }
}
