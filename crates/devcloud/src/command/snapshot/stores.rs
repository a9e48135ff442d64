//! Rows of `listSnapshots`. CloudStack has a row for each store that holds a snapshot, and a row has the zone of its store.

use serde_json::{Value, json};

use crate::command::Call;
use crate::command::call::without_fields;
use crate::config::ImageStore;
use crate::error::ApiError;
use crate::model::{Snapshot, SnapshotLocation, SnapshotProgress};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StoreRole {
    Primary,
    Image,
}

/// Snapshot in one store.
pub(super) struct Row<'a> {
    pub(super) snapshot: &'a Snapshot,
    /// Role of the store; `None` before the copy begins.
    role: Option<StoreRole>,
    has_zone: bool,
}

/// Rows that a call asks for.
pub(super) enum StoreFilter {
    /// A row for each snapshot, from a version that does not list stores.
    WithoutStores,
    /// The first row of each snapshot.
    Unique { needs_zone: bool },
    /// All rows, or the rows of one role.
    EachStore { needs_zone: bool, role: Option<StoreRole>, root_admin: bool },
}

fn all_rows(snapshot: &Snapshot) -> Vec<Row<'_>> {
    let primary = Row { snapshot, role: Some(StoreRole::Primary), has_zone: true };
    let image = |store| Row { snapshot, role: Some(StoreRole::Image), has_zone: store == ImageStore::Zone };
    match snapshot.location {
        _ if !snapshot.ready && snapshot.progress == SnapshotProgress::Allocated => {
            vec![Row { snapshot, role: None, has_zone: false }]
        }
        SnapshotLocation::Primary => vec![primary],
        SnapshotLocation::Secondary(store) if snapshot.ready => vec![image(store)],
        SnapshotLocation::Secondary(store) | SnapshotLocation::Both(store) => vec![image(store), primary],
    }
}

impl StoreFilter {
    pub(super) fn of(call: &Call<'_>) -> Result<Self, ApiError> {
        if !call.settings.differences().lists_snapshot_stores {
            return Ok(Self::WithoutStores);
        }
        let needs_zone = call.arguments.id("zoneid").is_some();
        if call.arguments.boolean("showunique") != Some(false) {
            return Ok(Self::Unique { needs_zone });
        }
        let role =
            call.arguments.text("locationtype").map(|name| match name.trim().to_lowercase().as_str() {
                "primary" => Ok(StoreRole::Primary),
                "secondary" => Ok(StoreRole::Image),
                _ => Err(ApiError::invalid(format!("Invalid locationtype specified, {name}"))),
            });
        Ok(Self::EachStore { needs_zone, role: role.transpose()?, root_admin: call.caller.root_admin })
    }

    pub(super) fn rows<'a>(&self, snapshot: &'a Snapshot) -> Vec<Row<'a>> {
        let rows = all_rows(snapshot).into_iter();
        match *self {
            Self::WithoutStores => vec![Row { snapshot, role: None, has_zone: true }],
            Self::Unique { needs_zone } => rows.filter(|row| row.has_zone || !needs_zone).take(1).collect(),
            Self::EachStore { needs_zone, role, .. } => rows
                .filter(|row| (row.has_zone || !needs_zone) && (role.is_none() || row.role == role))
                .collect(),
        }
    }

    /// Turns the response of a snapshot into the response of one row.
    pub(super) fn view(&self, row: &Row<'_>, mut shown: Value) -> Value {
        if !row.has_zone || matches!(self, Self::EachStore { .. }) {
            shown["physicalsize"] = json!(0);
            shown["revertable"] = json!(false);
        }
        if let Self::EachStore { root_admin, .. } = *self {
            let state = if row.snapshot.ready {
                "Ready"
            } else if row.snapshot.has_failed() {
                "Failed"
            } else {
                "Creating"
            };
            shown["status"] = json!(row.snapshot.state_name());
            shown["downloaddetails"] = json!({ "downloadPercent": "0", "downloadState": "" });
            if let Some(role) = row.role {
                shown["datastorestate"] = json!(state);
                if root_admin {
                    shown["datastoretype"] =
                        json!(if role == StoreRole::Primary { "Primary" } else { "Image" });
                }
            }
        }
        if row.has_zone { shown } else { without_fields(shown, &["zoneid", "zonename"]) }
    }
}
