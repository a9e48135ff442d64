//! Override files: they change blocks that other files declare.

use crate::syntax::{Block, Body};

/// Returns whether Terraform reads a file after the others, as changes to them.
pub(super) fn is_override(name: &str) -> bool {
    let name = name.strip_suffix(".json").unwrap_or(name);
    let name = name.strip_suffix(".tf").unwrap_or(name);
    name == "override" || name.ends_with("_override")
}

/// Changes the blocks with the same kind and labels. Blocks that no other file has are added.
pub(super) fn apply(body: &mut Body, changes: Body) {
    for change in changes.blocks {
        let is_same = |block: &&mut Block| block.kind == change.kind && block.labels == change.labels;
        match body.blocks.iter_mut().find(is_same) {
            Some(block) => replace(&mut block.body, change.body),
            None => body.blocks.push(change),
        }
    }
}

/// Replaces the attributes and inner blocks that `change` has.
fn replace(body: &mut Body, change: Body) {
    let has = |name: &str| {
        change.attributes.iter().any(|attribute| attribute.name == name)
            || change.blocks.iter().any(|block| block.kind == name)
    };
    body.attributes.retain(|attribute| !has(&attribute.name));
    body.blocks.retain(|block| !has(&block.kind));
    body.extend(change);
}
