//! The facts that the samples of Datadog's profiler need: their intervals, and the endpoints of their spans.
//!
//! Its upload has two chunks of the same time: one of the JDK, and one of the profiler with the events `datadog.…`.

use flamestore_model::time::MILLISECOND_NANOS;
use hashbrown::HashMap;

use crate::jfr::chunk::{Broken, Chunk};
use crate::jfr::cursor::Text;
use crate::jfr::metadata::{Record, Slot, Types};
use crate::jfr::pools::Pools;

pub(super) const LIVE_OBJECT: &str = "datadog.HeapLiveObject";
const ENDPOINT: &str = "datadog.Endpoint";
const CONFIG: &str = "datadog.DatadogProfilerConfig";
const MAX_INTERVAL_MS: i64 = 3_600_000;

#[derive(Default)]
pub(super) struct DatadogChunk {
    pub(super) cpu_nanos: Option<i64>,
    pub(super) wall_nanos: Option<i64>,
    /// Whether it has a snapshot of the heap.
    pub(super) has_live_objects: bool,
    /// The index of the endpoint's name by the id of a root span.
    pub(super) endpoints: HashMap<i64, u32, foldhash::fast::RandomState>,
}

impl DatadogChunk {
    /// The endpoint of a span follows its samples, so this is a pass of its own. `count_request` returns the index of a name.
    pub(super) fn read<'a>(
        chunk: &Chunk<'a>,
        types: &mut Types,
        pools: &Pools<'a>,
        mut count_request: impl FnMut(String) -> Result<u32, Broken>,
    ) -> Result<Self, Broken> {
        let mut found = DatadogChunk::default();
        if ![CONFIG, ENDPOINT, LIVE_OBJECT].iter().any(|name| types.has_name(name)) {
            return Ok(found);
        }
        let mut record = Record::default();
        for (id, mut cursor) in chunk.events().map_while(Result::ok) {
            let name = types.name(id).unwrap_or_default();
            found.has_live_objects |= name == LIVE_OBJECT;
            let is_config = name == CONFIG;
            if !(is_config || name == ENDPOINT) || types.value(id, &mut cursor, &mut record).is_err() {
                continue;
            }
            if is_config {
                found.cpu_nanos = interval_nanos(record.number(Slot::CpuInterval));
                found.wall_nanos = interval_nanos(record.number(Slot::WallInterval));
            } else {
                // The field is a key of the pool of strings.
                let endpoint = pools.resolve(Text::Pooled(record.number(Slot::Name))).unwrap_or_default();
                found.endpoints.insert(record.number(Slot::RootSpanId), count_request(endpoint.into_owned())?);
            }
        }
        found.endpoints.remove(&0);
        Ok(found)
    }
}

fn interval_nanos(ms: i64) -> Option<i64> {
    (1..=MAX_INTERVAL_MS).contains(&ms).then(|| ms * MILLISECOND_NANOS)
}

/// Returns the objects and the bytes that a sampled object stands for.
pub(super) fn objects_and_bytes(record: &Record<'_>) -> [i64; 2] {
    let weight = record.float(Slot::Weight);
    [weight, weight * record.number(Slot::Size) as f64].map(|amount| (amount.round() as i64).max(0))
}
