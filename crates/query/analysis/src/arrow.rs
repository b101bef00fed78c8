//! Encodes samples as an Arrow IPC stream, in batches of bounded size.

use std::sync::Arc;

use arrow_array::{
    ArrayRef, DictionaryArray, Int32Array, Int64Array, ListArray, MapArray, RecordBatch, StringArray, StructArray,
    TimestampNanosecondArray,
};
use arrow_buffer::{Buffer, OffsetBuffer};
use arrow_ipc::writer::StreamWriter;
use arrow_schema::{ArrowError, DataType, Field, Fields, Schema, SchemaRef};
use bytes::Bytes;
use flamestore_flamegraph::{SampleTable, SampledProfile, Tree};
use flamestore_model::labels::names;
use flamestore_model::{Fault, ProfileType};
use foldhash::HashMap;

/// A batch is full at about this size.
const BATCH_BYTES: usize = 1 << 20;
/// Size of the time, the value and two offsets.
const ROW_BYTES: usize = 24;
/// Size of an offset or a dictionary key.
const INDEX_BYTES: usize = 4;
/// The marker and the length of a message, and the first bytes of its header.
const SENT_OF_HEADER: usize = 12;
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

pub struct ArrowEncoder {
    schema: SchemaRef,
    writer: StreamWriter<Vec<u8>>,
    rows: Rows,
}

impl ArrowEncoder {
    pub fn new(profile_type: &ProfileType) -> Result<Self, Fault> {
        let columns = Rows::default().into_columns().map_err(failed)?;
        let field = |(name, column): (&str, &ArrayRef)| Field::new(name, column.data_type().clone(), false);
        let fields: Vec<Field> = COLUMNS.into_iter().zip(&columns).map(field).collect();
        let metadata = [
            ("profile_type", profile_type.to_string()),
            ("sample_type", profile_type.sample_type.clone()),
            ("unit", profile_type.sample_unit.clone()),
        ];
        let schema = Arc::new(Schema::new_with_metadata(fields, metadata));
        let writer = StreamWriter::try_new(Vec::new(), &schema).map_err(failed)?;
        Ok(ArrowEncoder { schema, writer, rows: Rows::default() })
    }

    pub fn is_full(&self) -> bool {
        self.rows.bytes >= BATCH_BYTES
    }

    /// Adds the rows of a table, starting at row `from`. If the batch gets full, returns the row to continue with.
    pub fn add(&mut self, table: &SampleTable, tenant: Option<&str>, from: usize) -> Option<usize> {
        let mut stacks = Stacks::new(table.stacks());
        let mut first_row = 0;
        for profile in table.profiles() {
            let (skipped, rows) = (from.saturating_sub(first_row), profile.nodes.len());
            if skipped < rows
                && let Some(next) = self.rows.add(profile, tenant, &mut stacks, skipped)
            {
                return Some(first_row + next);
            }
            first_row += rows;
        }
        None
    }

    /// Ends the batch, and returns the stream up to the header of its first message.
    ///
    /// Readers take a stream that ends between two messages as complete, and Polars also one that ends in the body of a
    /// message. A stream that is broken off within a header is an error for all of them.
    pub fn take(&mut self) -> Result<Bytes, Fault> {
        let start = self.writer.get_ref().len();
        self.write_batch()?;
        let written = self.writer.get_mut();
        let held = written.split_off(written.len().min(start + SENT_OF_HEADER));
        Ok(std::mem::replace(written, held).into())
    }

    /// Returns the rest of the stream.
    pub fn finish(mut self) -> Result<Bytes, Fault> {
        if !self.rows.values.is_empty() {
            self.write_batch()?;
        }
        Ok(self.writer.into_inner().map_err(failed)?.into())
    }

    fn write_batch(&mut self) -> Result<(), Fault> {
        let columns = std::mem::take(&mut self.rows).into_columns().map_err(failed)?;
        let batch = RecordBatch::try_new(self.schema.clone(), columns).map_err(failed)?;
        self.writer.write(&batch).map_err(failed)
    }
}

fn failed(error: ArrowError) -> Fault {
    Fault::internal("cannot encode samples as Arrow").caused_by(error)
}

/// The stacks of a table, and the dictionary keys that their names have in the current batch.
struct Stacks<'a> {
    tree: &'a Tree,
    keys: Vec<Option<i32>>,
    /// For each node, the start and the end of its stack in the frames of the batch. Empty before its first use.
    known: Vec<(u32, u32)>,
}

impl<'a> Stacks<'a> {
    fn new(tree: &'a Tree) -> Self {
        Stacks { tree, keys: vec![None; tree.name_count()], known: vec![(0, 0); tree.parents().len()] }
    }
}

/// A column of strings.
#[derive(Default)]
struct Strings {
    bytes: Vec<u8>,
    lengths: Vec<usize>,
}

impl Strings {
    fn push(&mut self, text: &str) {
        self.bytes.extend_from_slice(text.as_bytes());
        self.lengths.push(text.len());
    }

    fn extend(&mut self, other: &Strings) {
        self.bytes.extend_from_slice(&other.bytes);
        self.lengths.extend_from_slice(&other.lengths);
    }

    fn into_array(self) -> Result<ArrayRef, ArrowError> {
        Ok(Arc::new(StringArray::try_new(OffsetBuffer::from_lengths(self.lengths), Buffer::from(self.bytes), None)?))
    }
}

/// The columns of one batch. Each batch has its own dictionary, because one for the stream would grow without a bound.
#[derive(Default)]
struct Rows {
    times: Vec<i64>,
    /// The labels of all rows, and the number of labels of each row.
    label_names: Strings,
    label_values: Strings,
    label_counts: Vec<usize>,
    /// The dictionary keys of all stacks, and the length of each stack.
    frames: Vec<i32>,
    depths: Vec<usize>,
    values: Vec<i64>,
    dictionary: Strings,
    keys: HashMap<String, i32>,
    /// Approximate size of the encoded batch.
    bytes: usize,
}

impl Rows {
    /// Adds the rows of a profile, starting at `from`. If the batch gets full, returns the row to continue with.
    fn add(
        &mut self,
        profile: SampledProfile<'_>,
        tenant: Option<&str>,
        stacks: &mut Stacks<'_>,
        from: usize,
    ) -> Option<usize> {
        let pairs = profile.labels.iter().map(|label| (&*label.name, &*label.value));
        let is_shown = |name: &str| !OMITTED_LABELS.contains(&name) && (tenant.is_none() || name != TENANT_LABEL);
        let (mut names, mut values) = (Strings::default(), Strings::default());
        for (name, value) in tenant.map(|id| (TENANT_LABEL, id)).into_iter().chain(pairs.filter(|it| is_shown(it.0))) {
            names.push(name);
            values.push(value);
        }
        let row_bytes = ROW_BYTES + names.bytes.len() + values.bytes.len() + 2 * INDEX_BYTES * names.lengths.len();
        for (row, (node, value)) in profile.nodes.iter().zip(profile.values).enumerate().skip(from) {
            if self.bytes >= BATCH_BYTES {
                return Some(row);
            }
            let depth = self.push_stack(stacks, *node as usize);
            self.depths.push(depth);
            self.label_names.extend(&names);
            self.label_values.extend(&values);
            self.label_counts.push(names.lengths.len());
            self.times.push(profile.time_nanos);
            self.values.push(*value);
            self.bytes += row_bytes + depth * INDEX_BYTES;
        }
        None
    }

    /// Appends the keys of a stack, and returns their number. The part that the batch already has is copied.
    fn push_stack(&mut self, stacks: &mut Stacks<'_>, leaf: usize) -> usize {
        let (start, parents) = (self.frames.len(), stacks.tree.parents());
        let (mut known, mut new) = (leaf, 0);
        while known != 0 && stacks.known[known].1 == 0 {
            (known, new) = (parents[known] as usize, new + 1);
        }
        self.frames.extend_from_within(stacks.known[known].0 as usize..stacks.known[known].1 as usize);
        let (copied, mut node) = (self.frames.len(), leaf);
        self.frames.resize(copied + new, 0);
        for at in (copied..copied + new).rev() {
            let key = &mut stacks.keys[stacks.tree.name_ids()[node] as usize];
            self.frames[at] = *key.get_or_insert_with(|| self.key_of(stacks.tree.name_of(node as u32)));
            stacks.known[node] = (start as u32, at as u32 + 1);
            node = parents[node] as usize;
        }
        self.frames.len() - start
    }

    fn key_of(&mut self, name: &str) -> i32 {
        if let Some(key) = self.keys.get(name) {
            return *key;
        }
        let key = self.keys.len() as i32;
        self.keys.insert(name.to_owned(), key);
        self.dictionary.push(name);
        self.bytes += name.len() + INDEX_BYTES;
        key
    }

    /// Returns the arrays in the order of [`COLUMNS`].
    fn into_columns(self) -> Result<Vec<ArrayRef>, ArrowError> {
        let pair = Fields::from(vec![
            Field::new(Field::MAP_KEY_FIELD_DEFAULT_NAME, DataType::Utf8, false),
            Field::new(Field::MAP_VALUE_FIELD_DEFAULT_NAME, DataType::Utf8, true),
        ]);
        let entry = Arc::new(Field::new_struct(Field::MAP_ENTRIES_FIELD_DEFAULT_NAME, pair.clone(), false));
        let pairs =
            StructArray::try_new(pair, vec![self.label_names.into_array()?, self.label_values.into_array()?], None)?;
        let frames: ArrayRef =
            Arc::new(DictionaryArray::try_new(Int32Array::from(self.frames), self.dictionary.into_array()?)?);
        let frame = Arc::new(Field::new_list_field(frames.data_type().clone(), false));
        Ok(vec![
            Arc::new(TimestampNanosecondArray::from(self.times).with_timezone("UTC")),
            Arc::new(MapArray::try_new(entry, OffsetBuffer::from_lengths(self.label_counts), pairs, None, false)?),
            Arc::new(ListArray::try_new(frame, OffsetBuffer::from_lengths(self.depths), frames, None)?),
            Arc::new(Int64Array::from(self.values)),
        ])
    }
}
