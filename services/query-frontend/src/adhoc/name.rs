//! Finds the name of an uploaded file for a list. An id has only ASCII, so the name may have to come from the object.

use flamestore_objstore::{Bucket, Object};
use serde::Deserialize;

/// The name is the first field of the object.
const START: &[u8] = br#"{"name":"#;
/// File systems allow 255 characters in a name, and JSON needs at most six bytes for each.
const READ_BYTES: u64 = 2048;

/// Reads the start of the object. Returns `None` if it is gone, damaged, or has a name that no file has.
pub(super) async fn read(bucket: &Bucket, object: &Object) -> Option<String> {
    let start = bucket.get_range(&object.key, 0..object.bytes.min(READ_BYTES)).await.ok()?;
    String::deserialize(&mut serde_json::Deserializer::from_slice(start.strip_prefix(START)?)).ok()
}
