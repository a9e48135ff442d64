//! Changes of the network's tags by steps that run at the same time. While one change is written, others collect, and the
//! next call writes all of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use tokio::sync::Mutex as AsyncMutex;

use super::{Tag, Tags};

/// The changes that are not written yet.
#[derive(Debug, Default)]
pub(super) struct TagQueue {
    waiting: Mutex<Vec<Arc<TagChange>>>,
    /// Held while tags are written.
    writing: AsyncMutex<()>,
}

/// Tags to write and keys of tags to remove.
#[derive(Debug)]
pub(super) struct TagChange {
    set: Tags,
    drop: Vec<String>,
    written: AtomicBool,
}

impl TagQueue {
    /// Adds a change, which any later write includes.
    pub(super) fn add(&self, set: &[Tag], drop: &[String]) -> Arc<TagChange> {
        let written = AtomicBool::new(false);
        let change = Arc::new(TagChange { set: set.iter().cloned().collect(), drop: drop.to_vec(), written });
        self.waiting().push(Arc::clone(&change));
        change
    }

    /// Writes all changes that wait, unless another step has written this one. After an error the others wait again.
    pub(super) async fn write<E>(
        &self,
        own: Arc<TagChange>,
        write: impl AsyncFn(&Tags, &[String]) -> Result<(), E>,
    ) -> Result<(), E> {
        let _lock = self.writing.lock().await;
        if own.written.load(Ordering::Relaxed) {
            return Ok(());
        }
        let mut changes = std::mem::take(&mut *self.waiting());
        // A step that was abandoned may have taken it along.
        if !changes.iter().any(|change| Arc::ptr_eq(change, &own)) {
            changes.push(Arc::clone(&own));
        }
        let merged = merge(&changes);
        let result = write(&merged.set, &merged.drop).await;
        match &result {
            Ok(()) => {
                for change in &changes {
                    change.written.store(true, Ordering::Relaxed);
                }
            }
            Err(_) => {
                changes.retain(|change| !Arc::ptr_eq(change, &own));
                self.waiting().splice(0..0, changes);
            }
        }
        result
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Arc<TagChange>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Merges changes in their order: the last one decides about a tag.
fn merge(changes: &[Arc<TagChange>]) -> TagChange {
    let mut set = BTreeMap::new();
    let mut drop = BTreeSet::new();
    for change in changes {
        for key in change.drop.iter().filter(|key| !change.set.contains_key(*key)) {
            set.remove(key);
            drop.insert(key.clone());
        }
        for (key, value) in &change.set {
            drop.remove(key);
            set.insert(key.clone(), value.clone());
        }
    }
    TagChange { set, drop: drop.into_iter().collect(), written: AtomicBool::new(false) }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, time::Duration};

    use super::*;

    fn set(key: &str) -> Tags {
        [(key.to_owned(), "value".to_owned())].into()
    }

    #[tokio::test(start_paused = true)]
    async fn changes_during_a_write_are_written_together() {
        let queue = TagQueue::default();
        let calls = RefCell::new(Vec::new());
        let write = async |set: &Tags, _: &[String]| {
            calls.borrow_mut().push(set.keys().cloned().collect::<String>());
            tokio::time::sleep(Duration::from_secs(1)).await;
            // The first call fails, and its error reaches only the step that made it.
            if calls.borrow().len() == 1 { Err(()) } else { Ok(()) }
        };
        let update = async |key: &str| queue.write(queue.add(&Vec::from_iter(set(key)), &[]), write).await;
        let results = tokio::join!(update("a"), update("b"), update("c"));
        assert_eq!(results, (Err(()), Ok(()), Ok(())));
        assert_eq!(*calls.borrow(), ["a", "bc"]);
    }

    #[test]
    fn the_last_change_decides_about_a_tag() {
        let change = |set: Tags, drop: &[&str]| {
            let drop = drop.iter().map(|key| (*key).to_owned()).collect();
            Arc::new(TagChange { set, drop, written: AtomicBool::new(false) })
        };
        let changes = [change(set("a"), &["b"]), change(set("b"), &["a"])];
        let merged = merge(&changes);
        assert_eq!(merged.set, set("b"));
        assert_eq!(merged.drop, ["a"]);
    }
}
