//! Reads the types of a chunk, and values of these types.
//!
//! The metadata event contains a string table and a tree of elements. An element has a name, attributes and children,
//! and all texts are indexes into the string table. `class` elements have an `id` and a `name`. Their `field` children
//! have a `name`, the id of a `class`, and optionally `constantPool="true"` or `dimension="1"`.

use std::borrow::Cow;

use hashbrown::HashMap;

use crate::jfr::chunk::{Broken, Chunk};
use crate::jfr::cursor::{Cursor, Text};

/// Maximum nesting of metadata elements and of values.
pub(super) const MAX_DEPTH: u32 = 32;
/// Maximum number of strings in the metadata of a chunk. The JDK has a few thousand strings, classes and fields.
const MAX_STRINGS: usize = 1 << 17;
const MAX_CLASSES: usize = 1 << 15;
const MAX_FIELDS: usize = 1 << 17;
/// Maximum stack depth. Profilers record at most 2048 frames.
const MAX_FRAMES: usize = 1 << 16;
/// Maximum length of class names. Classes with longer names are not needed.
const MAX_NAME_BYTES: usize = 256;
/// JDK 9 and 10 have it before the names of their types.
const OLD_PREFIX: &str = "com.oracle.";
const METADATA_EVENT: i64 = 0;

/// The fields that are needed to convert events. All others are skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Slot {
    StartTime,
    Thread,
    OsThreadId,
    Truncated,
    StackTrace,
    State,
    Duration,
    TlabSize,
    AllocationSize,
    Weight,
    Size,
    Samples,
    TimeSpan,
    SamplingPeriod,
    Failed,
    LostSamples,
    JvmUser,
    JvmSystem,
    HardwareThreads,
    CpuInterval,
    WallInterval,
    Age,
    ContextId,
    SpanId,
    RootSpanId,
    SpanName,
    TraceIdHi,
    TraceIdLo,
    Method,
    LineNumber,
    Id,
    Type,
    Name,
    Value,
    Text,
    Frames,
}

const SLOTS: usize = Slot::Frames as usize + 1;

fn slot(name: &str) -> Option<Slot> {
    Some(match name {
        "startTime" => Slot::StartTime,
        "sampledThread" | "eventThread" => Slot::Thread,
        "osThreadId" => Slot::OsThreadId,
        "truncated" => Slot::Truncated,
        "stackTrace" => Slot::StackTrace,
        "state" => Slot::State,
        "duration" => Slot::Duration,
        "tlabSize" => Slot::TlabSize,
        "allocationSize" => Slot::AllocationSize,
        "weight" => Slot::Weight,
        "size" => Slot::Size,
        "samples" => Slot::Samples,
        "timeSpan" => Slot::TimeSpan,
        "samplingPeriod" => Slot::SamplingPeriod,
        "failed" => Slot::Failed,
        "lostSamples" => Slot::LostSamples,
        "jvmUser" => Slot::JvmUser,
        "jvmSystem" => Slot::JvmSystem,
        "hwThreads" => Slot::HardwareThreads,
        "cpuInterval" => Slot::CpuInterval,
        "wallInterval" => Slot::WallInterval,
        "age" => Slot::Age,
        "localRootSpanId" => Slot::RootSpanId,
        "contextId" => Slot::ContextId,
        "spanId" => Slot::SpanId,
        "spanName" => Slot::SpanName,
        "traceIdHi" => Slot::TraceIdHi,
        "traceIdLo" => Slot::TraceIdLo,
        "method" => Slot::Method,
        "lineNumber" => Slot::LineNumber,
        "id" => Slot::Id,
        "type" => Slot::Type,
        "name" | "javaName" | "endpoint" => Slot::Name,
        "value" | "osName" => Slot::Value,
        "string" => Slot::Text,
        "frames" => Slot::Frames,
        _ => return None,
    })
}

/// The needed field values of one event or pool entry.
#[derive(Debug)]
pub(super) struct Record<'a> {
    numbers: [i64; SLOTS],
    /// The texts of the fields `name`, `value` and `string`.
    texts: [Text<'a>; 3],
    /// Method key and line of each frame, the leaf first.
    pub(super) frames: Vec<(i64, i64)>,
}

impl Default for Record<'_> {
    fn default() -> Self {
        Record { numbers: [0; SLOTS], texts: Default::default(), frames: Vec::new() }
    }
}

impl<'a> Record<'a> {
    pub(super) fn number(&self, slot: Slot) -> i64 {
        self.numbers.get(slot as usize).copied().unwrap_or_default()
    }

    /// Returns a field of the type `float`.
    pub(super) fn float(&self, slot: Slot) -> f64 {
        f64::from(f32::from_bits(self.number(slot) as u32))
    }

    pub(super) fn text(&mut self, slot: Slot) -> Text<'a> {
        self.texts.get_mut(text_index(slot)).map(std::mem::take).unwrap_or_default()
    }

    fn clear(&mut self) {
        self.numbers = [0; SLOTS];
        self.texts = Default::default();
        self.frames.clear();
    }
}

/// Returns the index of a field in `texts`, or an index out of range for other fields.
fn text_index(slot: Slot) -> usize {
    match slot {
        Slot::Name => 0,
        Slot::Value => 1,
        Slot::Text => 2,
        _ => usize::MAX,
    }
}

/// The encoding of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// `boolean` and `byte`.
    Byte,
    /// `short`, `char`, `int`, `long`, and keys of constant pools.
    Number,
    Float,
    Double,
    Text,
    /// A nested value, with the index of its class.
    Class(usize),
}

#[derive(Debug, Clone, Copy)]
struct Field {
    slot: Option<Slot>,
    kind: Kind,
    is_array: bool,
}

#[derive(Debug)]
struct Class {
    name: Box<str>,
    kind: Option<Kind>,
    fields: Vec<Field>,
}

/// The types of a chunk.
pub(super) struct Types {
    classes: Vec<Class>,
    by_id: HashMap<i64, usize, foldhash::fast::RandomState>,
    /// Number of values that may still be read. Malicious types can declare far more values than the chunk has bytes.
    remaining_values: u64,
}

impl Types {
    pub(super) fn read(chunk: &Chunk<'_>) -> Result<Self, Broken> {
        let (event, mut cursor) = chunk.event_at(chunk.metadata_at)?;
        if event != METADATA_EVENT {
            return Err(Broken::Malformed("its metadata is missing"));
        }
        // Skips start, duration and id.
        (0..3).try_for_each(|_| cursor.number().map(drop))?;
        let count = cursor.count()?;
        if count > MAX_STRINGS {
            return Err(Broken::Malformed("its metadata has too many strings"));
        }
        let strings = (0..count)
            .map(|_| {
                Ok(match cursor.text()? {
                    Text::Here(text) => text,
                    Text::Null | Text::Pooled(_) => Cow::Borrowed(""),
                })
            })
            .collect::<Result<Vec<_>, Broken>>()?;
        let mut elements = Elements { strings: &strings, classes: Vec::new(), fields: 0 };
        elements.read(&mut cursor, None, 0)?;
        Ok(Types::of(elements.classes, chunk.len() as u64))
    }

    fn of(raw: Vec<RawClass>, bytes: u64) -> Self {
        let by_id: HashMap<i64, usize, foldhash::fast::RandomState> =
            raw.iter().enumerate().map(|(at, class)| (class.id, at)).collect();
        let kinds: Vec<Option<Kind>> = raw.iter().map(|class| primitive(&class.name)).collect();
        let classes = raw
            .into_iter()
            .zip(&kinds)
            .map(|(class, kind)| Class {
                fields: class
                    .fields
                    .iter()
                    .filter_map(|field| {
                        let at = by_id.get(&field.class).copied();
                        let kind = match at {
                            _ if field.is_pooled => Kind::Number,
                            Some(at) => kinds.get(at).copied().flatten().unwrap_or(Kind::Class(at)),
                            None => return None,
                        };
                        Some(Field { slot: field.slot, kind, is_array: field.is_array })
                    })
                    .collect(),
                name: class.name.strip_prefix(OLD_PREFIX).map(Box::from).unwrap_or(class.name),
                kind: *kind,
            })
            .collect();
        Types { classes, by_id, remaining_values: 4 * bytes + (1 << 16) }
    }

    /// Returns the name of the type with this id, if it exists. The name is empty if the type is not needed.
    pub(super) fn name(&self, id: i64) -> Option<&str> {
        self.by_id.get(&id).and_then(|at| self.classes.get(*at)).map(|class| &*class.name)
    }

    /// Returns whether a type with this name exists.
    pub(super) fn has_name(&self, name: &str) -> bool {
        self.classes.iter().any(|class| &*class.name == name)
    }

    /// Returns whether the events of a type can have a stack.
    pub(super) fn has_stack(&self, id: i64) -> bool {
        let class = self.by_id.get(&id).and_then(|at| self.classes.get(*at));
        class.is_some_and(|class| class.fields.iter().any(|field| field.slot == Some(Slot::StackTrace)))
    }

    /// Reads a value of a type into `record`.
    pub(super) fn value<'a>(
        &mut self,
        id: i64,
        cursor: &mut Cursor<'a>,
        record: &mut Record<'a>,
    ) -> Result<(), Broken> {
        record.clear();
        let at = *self.by_id.get(&id).ok_or(Broken::Malformed("it uses a type that its metadata does not have"))?;
        match self.classes.get(at).and_then(|class| class.kind) {
            Some(kind) => self.field(Field { slot: Some(Slot::Text), kind, is_array: false }, cursor, Some(record), 0),
            None => self.fields(at, cursor, Some(record), 0),
        }
    }

    fn fields<'a>(
        &mut self,
        class: usize,
        cursor: &mut Cursor<'a>,
        mut record: Option<&mut Record<'a>>,
        depth: u32,
    ) -> Result<(), Broken> {
        if depth > MAX_DEPTH {
            return Err(Broken::Malformed("its values are nested too deep"));
        }
        let count = self.classes.get(class).map_or(0, |c| c.fields.len());
        for at in 0..count {
            let Some(field) = self.classes.get(class).and_then(|c| c.fields.get(at)).copied() else { break };
            self.field(field, cursor, record.as_deref_mut(), depth)?;
        }
        Ok(())
    }

    fn field<'a>(
        &mut self,
        field: Field,
        cursor: &mut Cursor<'a>,
        mut record: Option<&mut Record<'a>>,
        depth: u32,
    ) -> Result<(), Broken> {
        self.remaining_values =
            self.remaining_values.checked_sub(1).ok_or(Broken::Malformed("it has more values than its size allows"))?;
        if field.is_array {
            return self.array(field, cursor, record, depth);
        }
        match field.kind {
            Kind::Byte => set(record, field.slot, i64::from(cursor.byte()?)),
            Kind::Number => set(record, field.slot, cursor.number()?),
            Kind::Float => {
                let bits = cursor.take(4)?.first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
                set(record, field.slot, i64::from(bits));
            }
            Kind::Double => drop(cursor.take(8)?),
            Kind::Text => {
                let text = cursor.text()?;
                let index = field.slot.map_or(usize::MAX, text_index);
                if let Some(kept) = record.as_mut().and_then(|r| r.texts.get_mut(index)) {
                    *kept = text;
                }
            }
            // Fields of nested values are not stored, except for frames.
            Kind::Class(class) => self.fields(class, cursor, None, depth + 1)?,
        }
        Ok(())
    }

    fn array<'a>(
        &mut self,
        field: Field,
        cursor: &mut Cursor<'a>,
        mut record: Option<&mut Record<'a>>,
        depth: u32,
    ) -> Result<(), Broken> {
        let count = cursor.count()?;
        let element = Field { is_array: false, slot: None, ..field };
        let mut frame = Record::default();
        for _ in 0..count {
            let left = cursor.left();
            match (field.slot, field.kind, record.as_deref_mut()) {
                (Some(Slot::Frames), Kind::Class(class), Some(record)) => {
                    if record.frames.len() == MAX_FRAMES {
                        return Err(Broken::Malformed("a stack is deeper than any that profilers record"));
                    }
                    self.fields(class, cursor, Some(&mut frame), depth + 1)?;
                    record.frames.push((frame.number(Slot::Method), frame.number(Slot::LineNumber)));
                }
                _ => self.field(element, cursor, None, depth)?,
            }
            if cursor.left() == left {
                break;
            }
        }
        Ok(())
    }
}

fn set(record: Option<&mut Record<'_>>, slot: Option<Slot>, number: i64) {
    if let Some((record, slot)) = record.zip(slot)
        && let Some(kept) = record.numbers.get_mut(slot as usize)
    {
        *kept = number;
    }
}

fn primitive(name: &str) -> Option<Kind> {
    Some(match name {
        "boolean" | "byte" => Kind::Byte,
        "short" | "char" | "int" | "long" => Kind::Number,
        "float" => Kind::Float,
        "double" => Kind::Double,
        "java.lang.String" => Kind::Text,
        _ => return None,
    })
}

struct RawClass {
    id: i64,
    name: Box<str>,
    fields: Vec<RawField>,
}

struct RawField {
    slot: Option<Slot>,
    class: i64,
    is_pooled: bool,
    is_array: bool,
}

struct Elements<'s, 'a> {
    strings: &'s [Cow<'a, str>],
    classes: Vec<RawClass>,
    /// Total number of fields of all classes.
    fields: usize,
}

impl<'s> Elements<'s, '_> {
    /// Reads an element and its children. `class` is the index of the enclosing class.
    fn read(&mut self, cursor: &mut Cursor<'_>, class: Option<usize>, depth: u32) -> Result<(), Broken> {
        if depth > MAX_DEPTH {
            return Err(Broken::Malformed("its metadata is nested too deep"));
        }
        let name = self.string(cursor)?;
        let mut attributes = [""; 5];
        let [id, own_name, class_id, pooled, dimension] = &mut attributes;
        for _ in 0..cursor.count()? {
            let key = self.string(cursor)?;
            let value = self.string(cursor)?;
            match key {
                "id" => *id = value,
                "name" => *own_name = value,
                "class" => *class_id = value,
                "constantPool" => *pooled = value,
                "dimension" => *dimension = value,
                _ => {}
            }
        }
        let number = |text: &str| text.parse().map_err(|_| Broken::Malformed("an id in its metadata is no number"));
        let mut inside = class;
        match name {
            "class" if self.classes.len() == MAX_CLASSES => {
                return Err(Broken::Malformed("its metadata has too many classes"));
            }
            "field" if self.fields == MAX_FIELDS => {
                return Err(Broken::Malformed("its metadata has too many fields"));
            }
            "class" => {
                inside = Some(self.classes.len());
                let name = if own_name.len() > MAX_NAME_BYTES { "" } else { own_name };
                self.classes.push(RawClass { id: number(id)?, name: name.into(), fields: Vec::new() });
            }
            "field" => {
                if let Some(class) = class.and_then(|at| self.classes.get_mut(at)) {
                    self.fields += 1;
                    class.fields.push(RawField {
                        slot: slot(own_name),
                        class: number(class_id)?,
                        is_pooled: *pooled == "true",
                        is_array: !matches!(*dimension, "" | "0"),
                    });
                }
            }
            _ => {}
        }
        for _ in 0..cursor.count()? {
            self.read(cursor, inside, depth + 1)?;
        }
        Ok(())
    }

    fn string(&self, cursor: &mut Cursor<'_>) -> Result<&'s str, Broken> {
        let index = usize::try_from(cursor.number()?).unwrap_or(usize::MAX);
        self.strings
            .get(index)
            .map(|text| &**text)
            .ok_or(Broken::Malformed("its metadata points outside of its strings"))
    }
}
