//! Reads nodes that contain their children.
//!
//! V8 records stacks of up to 255 frames, but the JSON parser accepts only 128 levels. So each node is parsed without
//! its children, and these are parsed later.

use flamestore_model::Fault;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::number::{Index, Number, Text, or_missing};
use crate::v8::{CallFrame, MAX_DEPTH};

/// Maximum number of bytes to scan. A node is scanned once for each of its callers.
const MAX_SCANNED_BYTES: usize = 1 << 31;

/// A node of a CPU profile or a heap profile.
pub(super) struct NestedNode<'a> {
    pub(super) call_frame: CallFrame<'a>,
    pub(super) id: Index,
    pub(super) hit_count: Number,
    /// Milliseconds, in the oldest CPU profiles.
    pub(super) self_time: Number,
    /// Size of the objects that the function itself allocated.
    pub(super) bytes: Number,
    /// Index of the parent node.
    pub(super) caller: Option<usize>,
    pub(super) depth: usize,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct JsonNode<'a> {
    #[serde(borrow, default)]
    call_frame: Option<CallFrame<'a>>,
    /// Older versions write this and `url` instead of `callFrame`.
    #[serde(borrow, default)]
    function_name: Option<Text<'a>>,
    #[serde(borrow, default, deserialize_with = "or_missing")]
    url: Text<'a>,
    /// From 1.
    #[serde(default, deserialize_with = "or_missing")]
    line_number: Option<Number>,
    #[serde(default)]
    id: Index,
    #[serde(default, alias = "selfSamplesCount")]
    hit_count: Number,
    #[serde(default)]
    self_time: Number,
    #[serde(default)]
    self_size: Number,
    #[serde(borrow, default)]
    children: Vec<&'a RawValue>,
}

/// Returns a node and all nodes below it. Each node follows its parent and the nodes below its previous siblings.
///
/// Errors: `Unprocessable` if a node is invalid, or if the nodes are nested too deeply.
pub(super) fn nodes(head: &RawValue) -> Result<Vec<NestedNode<'_>>, Fault> {
    let mut nodes: Vec<NestedNode<'_>> = Vec::new();
    let mut open: Vec<(&RawValue, Option<usize>)> = vec![(head, None)];
    let mut scanned_bytes = 0usize;
    while let Some((json, caller)) = open.pop() {
        scanned_bytes = scanned_bytes.saturating_add(json.get().len());
        let depth = caller.and_then(|caller| nodes.get(caller)).map_or(0, |caller| caller.depth + 1);
        if depth > MAX_DEPTH || scanned_bytes > MAX_SCANNED_BYTES {
            return Err(Fault::unprocessable("the nodes are nested too deeply"));
        }
        let node: JsonNode<'_> =
            serde_json::from_str(json.get()).map_err(|e| Fault::unprocessable(format!("a node is invalid: {e}")))?;
        let call_frame = match (node.call_frame, node.function_name) {
            (Some(call_frame), _) => call_frame,
            (None, Some(name)) => CallFrame {
                function_name: Some(name),
                url: node.url,
                line_number: node.line_number.map(|line| Number(line.0 - 1.0)),
            },
            (None, None) => return Err(Fault::unprocessable("a node has neither callFrame nor functionName")),
        };
        open.extend(node.children.into_iter().rev().map(|child| (child, Some(nodes.len()))));
        nodes.push(NestedNode {
            call_frame,
            id: node.id,
            hit_count: node.hit_count,
            self_time: node.self_time,
            bytes: node.self_size,
            caller,
            depth,
        });
    }
    Ok(nodes)
}
