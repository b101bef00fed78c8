//! Encodes samples as an Arrow IPC stream, in batches of bounded size.

use std::collections::HashMap;
use std::sync::Arc;

use arrow_array::builder::{MapBuilder, StringBuilder};
use arrow_array::{
    ArrayRef, DictionaryArray, Int32Array, Int64Array, ListArray, RecordBatch, TimestampNanosecondArray,
};
use arrow_buffer::OffsetBuffer;
use arrow_ipc::writer::StreamWriter;
use arrow_schema::{ArrowError, Field, Schema, SchemaRef};
use bytes::Bytes;
use flamestore_flamegraph::Tree;
use flamestore_model::labels::names;
use flamestore_model::{Fault, Labels, ProfileType};

/// A batch is full at about this size.
const BATCH_BYTES: usize = 1 << 20;
/// Size of the time, the value and two offsets.
const ROW_BYTES: usize = 24;
/// Size of an offset or a dictionary key.
const INDEX_BYTES: usize = 4;
const COLUMNS: [&str; 4] = ["time", "labels", "stack", "value"];
/// The label that tells the tenants of a query apart.
const TENANT_LABEL: &str = "__tenant_id__";
/// Labels that only repeat the profile type or the service.
const OMITTED_LABELS: [&str; 7] = [
    names::PROFILE_NAME,
    names::PROFILE_TYPE,
    names::TYPE,
    names::UNIT,
    names::PERIOD_TYPE,
    names::PERIOD_UNIT,
    names::SERVICE_NAME_PRIVATE,
];

pub(super) struct ArrowEncoder {
    schema: SchemaRef,
    writer: StreamWriter<Vec<u8>>,
    rows: Rows,
}

impl ArrowEncoder {
    pub(super) fn new(profile_type: &ProfileType) -> Result<Self, Fault> {
        let columns = Rows::new().into_columns().map_err(failed)?;
        let field = |(name, column): (&str, &ArrayRef)| Field::new(name, column.data_type().clone(), false);
        let fields: Vec<Field> = COLUMNS.into_iter().zip(&columns).map(field).collect();
        let metadata = [
            ("profile_type", profile_type.to_string()),
            ("sample_type", profile_type.sample_type.clone()),
            ("unit", profile_type.sample_unit.clone()),
        ];
        let schema = Arc::new(Schema::new_with_metadata(fields, metadata));
        let writer = StreamWriter::try_new(Vec::new(), &schema).map_err(failed)?;
        Ok(ArrowEncoder { schema, writer, rows: Rows::new() })
    }

    pub(super) fn is_full(&self) -> bool {
        self.rows.bytes >= BATCH_BYTES
    }

    /// Adds a row for each node with a self value, starting at node `from`. If the batch gets full, returns the node to
    /// continue with.
    pub(super) fn add(
        &mut self,
        time_nanos: i64,
        labels: &Labels,
        tenant: Option<&str>,
        tree: &Tree,
        from: usize,
    ) -> Result<Option<usize>, Fault> {
        let pairs = labels.iter().map(|label| (&*label.name, &*label.value));
        let is_shown = |name: &str| !OMITTED_LABELS.contains(&name) && (tenant.is_none() || name != TENANT_LABEL);
        let pairs: Vec<(&str, &str)> =
            tenant.map(|id| (TENANT_LABEL, id)).into_iter().chain(pairs.filter(|(name, _)| is_shown(name))).collect();
        let label_bytes: usize = pairs.iter().map(|(name, value)| name.len() + value.len() + 2 * INDEX_BYTES).sum();
        // The dictionary key of each node, so that its name is looked up once.
        let mut keys = vec![None; tree.parents().len()];
        for (leaf, value) in tree.self_values().iter().enumerate().skip(from).filter(|(_, value)| **value != 0) {
            if self.is_full() {
                return Ok(Some(leaf));
            }
            let rows = &mut self.rows;
            let (start, mut node) = (rows.frames.len(), leaf);
            while node != 0 {
                let key = *keys[node].get_or_insert_with(|| rows.key_of(tree.name_of(node as u32)));
                rows.frames.push(key);
                node = tree.parents()[node] as usize;
            }
            rows.frames[start..].reverse();
            let depth = rows.frames.len() - start;
            for (name, value) in &pairs {
                rows.labels.keys().append_value(name);
                rows.labels.values().append_value(value);
            }
            rows.labels.append(true).map_err(failed)?;
            rows.depths.push(depth);
            rows.times.push(time_nanos);
            rows.values.push(*value);
            rows.bytes += ROW_BYTES + label_bytes + depth * INDEX_BYTES;
        }
        Ok(None)
    }

    /// Ends the batch, and returns the stream so far without its last byte.
    ///
    /// Readers take a stream that ends between two messages as complete. With a byte held back, a stream that is broken
    /// off ends within a message, which is an error for them.
    pub(super) fn take(&mut self) -> Result<Bytes, Fault> {
        self.write_batch()?;
        let written = self.writer.get_mut();
        let held = written.split_off(written.len().saturating_sub(1));
        Ok(std::mem::replace(written, held).into())
    }

    /// Returns the rest of the stream.
    pub(super) fn finish(mut self) -> Result<Bytes, Fault> {
        if !self.rows.values.is_empty() {
            self.write_batch()?;
        }
        Ok(self.writer.into_inner().map_err(failed)?.into())
    }

    fn write_batch(&mut self) -> Result<(), Fault> {
        let columns = std::mem::replace(&mut self.rows, Rows::new()).into_columns().map_err(failed)?;
        let batch = RecordBatch::try_new(self.schema.clone(), columns).map_err(failed)?;
        self.writer.write(&batch).map_err(failed)
    }
}

fn failed(error: ArrowError) -> Fault {
    Fault::internal("cannot encode samples as Arrow").caused_by(error)
}

/// The columns of one batch. Each batch has its own dictionary, because one for the stream would grow without a bound.
struct Rows {
    times: Vec<i64>,
    labels: MapBuilder<StringBuilder, StringBuilder>,
    /// The dictionary keys of all stacks, and the length of each stack.
    frames: Vec<i32>,
    depths: Vec<usize>,
    values: Vec<i64>,
    dictionary: StringBuilder,
    keys: HashMap<String, i32>,
    /// Approximate size of the encoded batch.
    bytes: usize,
}

impl Rows {
    fn new() -> Self {
        Rows {
            times: Vec::new(),
            labels: MapBuilder::new(None, StringBuilder::new(), StringBuilder::new()),
            frames: Vec::new(),
            depths: Vec::new(),
            values: Vec::new(),
            dictionary: StringBuilder::new(),
            keys: HashMap::new(),
            bytes: 0,
        }
    }

    fn key_of(&mut self, name: &str) -> i32 {
        if let Some(key) = self.keys.get(name) {
            return *key;
        }
        let key = self.keys.len() as i32;
        self.keys.insert(name.to_owned(), key);
        self.dictionary.append_value(name);
        self.bytes += name.len() + INDEX_BYTES;
        key
    }

    /// Returns the arrays in the order of [`COLUMNS`].
    fn into_columns(mut self) -> Result<Vec<ArrayRef>, ArrowError> {
        let frames = DictionaryArray::try_new(Int32Array::from(self.frames), Arc::new(self.dictionary.finish()))?;
        let frames: ArrayRef = Arc::new(frames);
        let frame = Arc::new(Field::new_list_field(frames.data_type().clone(), false));
        Ok(vec![
            Arc::new(TimestampNanosecondArray::from(self.times).with_timezone("UTC")),
            Arc::new(self.labels.finish()),
            Arc::new(ListArray::try_new(frame, OffsetBuffer::from_lengths(self.depths), frames, None)?),
            Arc::new(Int64Array::from(self.values)),
        ])
    }
}
