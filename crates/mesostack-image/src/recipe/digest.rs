//! Digest of a recipe: different recipes have different digests.

use sha2::{Digest, Sha256};

use super::{File, Step};

/// SHA-256 over the steps, the files and `texts`, the scripts that are completed with data of a build.
pub(super) fn digest(steps: &[Step], files: &[File], texts: &[&str]) -> String {
    // The length precedes each part, so that different recipes never produce the same bytes.
    fn part(hash: &mut Sha256, bytes: &[u8]) {
        hash.update((bytes.len() as u64).to_be_bytes());
        hash.update(bytes);
    }
    let mut hash = Sha256::new();
    part(&mut hash, b"mesostack recipe 1");
    for step in steps {
        part(&mut hash, step.name.as_bytes());
        part(&mut hash, step.script.as_bytes());
    }
    for text in texts {
        part(&mut hash, text.as_bytes());
    }
    for file in files {
        part(&mut hash, file.path.as_bytes());
        part(&mut hash, &file.mode.to_be_bytes());
        part(&mut hash, &file.contents);
    }
    hex::encode(hash.finalize())
}
