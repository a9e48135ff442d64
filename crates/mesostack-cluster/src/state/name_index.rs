//! A list that finds items by name without a search.
//!
//! A plan looks up each of up to ten thousand machines several times; searching the list would take minutes.
//! The index is built by the first lookup and dropped by every change.

use std::{
    borrow::Cow,
    collections::HashMap,
    ops::{Deref, DerefMut},
    sync::OnceLock,
};

/// An item with a name. Names are compared without regard to case, as in CloudStack.
pub trait HasName {
    fn name(&self) -> &str;
}

/// Items in order, with an index of their names. It dereferences to a slice.
#[derive(Clone, Debug)]
pub struct NameIndex<T> {
    items: Vec<T>,
    positions: OnceLock<HashMap<String, usize>>,
}

impl<T> Default for NameIndex<T> {
    fn default() -> Self {
        Self { items: Vec::new(), positions: OnceLock::new() }
    }
}

impl<T: HasName> NameIndex<T> {
    /// Returns the first item with that name.
    pub(crate) fn find_by_name(&self, name: &str) -> Option<&T> {
        let places = self.positions.get_or_init(|| {
            let mut places = HashMap::with_capacity(self.items.len());
            for (at, item) in self.items.iter().enumerate() {
                places.entry(lower_case(item.name()).into_owned()).or_insert(at);
            }
            places
        });
        self.items.get(*places.get(&*lower_case(name))?)
    }
}

impl<T> NameIndex<T> {
    /// Appends an item.
    pub fn push(&mut self, item: T) {
        self.clear_positions().push(item);
    }

    /// Removes the items for which `keep` returns false.
    pub fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        self.clear_positions().retain(keep);
    }

    fn clear_positions(&mut self) -> &mut Vec<T> {
        self.positions = OnceLock::new();
        &mut self.items
    }
}

fn lower_case(name: &str) -> Cow<'_, str> {
    if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
        name.to_ascii_lowercase().into()
    } else {
        name.into()
    }
}

impl<T> Deref for NameIndex<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T> DerefMut for NameIndex<T> {
    fn deref_mut(&mut self) -> &mut [T] {
        self.clear_positions()
    }
}

impl<T> FromIterator<T> for NameIndex<T> {
    fn from_iter<I: IntoIterator<Item = T>>(all: I) -> Self {
        Self { items: all.into_iter().collect(), positions: OnceLock::new() }
    }
}

impl<'a, T> IntoIterator for &'a NameIndex<T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.iter()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    impl HasName for (String, u8) {
        fn name(&self) -> &str {
            &self.0
        }
    }

    proptest! {
        #[test]
        fn lookup_finds_the_first_item_after_any_change(
            names in prop::collection::vec("[aAbB]{1,2}", 0..12),
            then in prop::collection::vec((0u8..3, "[aAbB]{1,2}"), 0..12),
            asked in prop::collection::vec("[aAbB]{1,2}", 1..6),
        ) {
            let mut roster: NameIndex<_> = names.into_iter().map(|name| (name, 0)).collect();
            for (number, (what, name)) in then.into_iter().enumerate() {
                let _ = roster.find_by_name(&name);
                match what {
                    0 => roster.push((name, number as u8)),
                    1 => roster.retain(|item| item.0 != name),
                    _ => roster.iter_mut().take(1).for_each(|item| item.0.clone_from(&name)),
                }
                for name in &asked {
                    let found = roster.iter().find(|item| item.0.eq_ignore_ascii_case(name));
                    prop_assert_eq!(roster.find_by_name(name), found);
                }
            }
        }
    }
}
