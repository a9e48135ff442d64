//! Records in memory, which end with the process. Tests keep them as the disk of a crashed zone.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use super::{Records, RecordsError, Row, StoredRow};

/// Rows in memory. Clones share the rows, so that a second zone can be opened with the records of a first
/// one.
#[derive(Clone, Debug, Default)]
pub struct MemoryRecords {
    rows: Arc<Mutex<BTreeMap<(String, u64), String>>>,
}

impl MemoryRecords {
    /// Copies the records of a file. A zone on a paused clock cannot use the file, since the clock would jump during each write.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read or has a newer format.
    #[doc(hidden)]
    pub fn from_file(path: &Path) -> Result<Self, RecordsError> {
        let rows = Records::file(path)?.load()?.into_iter().map(|row| ((row.kind, row.number), row.json));
        Ok(Self { rows: Arc::new(Mutex::new(rows.collect())) })
    }

    /// Returns a copy that later changes do not affect.
    #[must_use]
    pub fn snapshot(&self) -> Self {
        let rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Self { rows: Arc::new(Mutex::new(rows)) }
    }

    pub(super) fn load(&self) -> Vec<StoredRow> {
        let rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        rows.iter()
            .map(|((kind, number), json)| StoredRow {
                kind: kind.clone(),
                number: *number,
                json: json.clone(),
            })
            .collect()
    }

    pub(super) fn apply(&self, changes: Vec<Row>) {
        let mut rows = self.rows.lock().unwrap_or_else(PoisonError::into_inner);
        for Row { kind, number, json } in changes {
            match json {
                Some(json) => rows.insert((kind.to_owned(), number), json),
                None => rows.remove(&(kind.to_owned(), number)),
            };
        }
    }
}
