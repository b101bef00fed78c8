//! Message schemas, created once from the descriptors.

use std::collections::HashMap;

use flamestore_model::Fault;
use prost_reflect::{DescriptorPool, FieldDescriptor, Kind, MessageDescriptor};

/// Index of a message in a [`Schema`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MessageIndex(pub(super) usize);

/// The schemas of all messages of the API.
#[derive(Debug, Default)]
pub struct Schema {
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
    by_name: HashMap<String, usize>,
}

/// Maximum number of fields of a message. The reader tracks the fields that it has seen in the bits of a `u64`.
const MAX_FIELDS: usize = 64;

#[derive(Debug)]
pub(super) struct Message {
    /// Fields, ordered by number.
    pub(super) fields: Vec<Field>,
    /// Field index by JSON name: both spellings, and the aliases of [`Schema::add_alias`]. `None` means that values of
    /// this name are skipped.
    pub(super) by_json: HashMap<Box<str>, Option<usize>>,
    pub(super) is_timestamp: bool,
    /// Whether unknown fields are always an error, even if the reader skips those of other messages.
    pub(super) strict: bool,
    /// The full name of the message.
    pub(super) name: Box<str>,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) number: u32,
    /// The JSON key, as `"name":`.
    pub(super) key: Box<str>,
    pub(super) shape: Shape,
    pub(super) repeated: bool,
    /// Whether an unset field differs from a field with the value zero.
    pub(super) presence: bool,
    /// Index of the `oneof` that contains the field.
    pub(super) oneof: Option<u32>,
    /// Whether hexadecimal bytes are accepted, see [`Schema::accept_hex`].
    pub(super) hex: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Double,
    Float,
    Int32,
    Int64,
    Uint32,
    Uint64,
    Sint32,
    Sint64,
    Fixed32,
    Fixed64,
    Sfixed32,
    Sfixed64,
    Bool,
    String,
    Bytes,
    Enum(usize),
    Message(usize),
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) by_number: Vec<(i32, Box<str>)>,
    pub(super) by_name: HashMap<Box<str>, i32>,
}

impl Schema {
    /// Creates the schemas from encoded `FileDescriptorSet`s.
    ///
    /// # Errors
    /// `Internal` if a set is malformed or uses an unsupported feature.
    pub fn from_descriptor_sets(sets: &[&[u8]]) -> Result<(Self, DescriptorPool), Fault> {
        let mut pool = DescriptorPool::new();
        for set in sets {
            pool.decode_file_descriptor_set(*set)
                .map_err(|e| Fault::internal("cannot read the message descriptors").caused_by(e))?;
        }
        let mut schema = Schema::default();
        let mut enums = HashMap::new();
        for (at, e) in pool.all_enums().enumerate() {
            enums.insert(e.full_name().to_owned(), at);
            schema.enums.push(Enum {
                by_number: e.values().map(|v| (v.number(), v.name().into())).collect(),
                by_name: e.values().map(|v| (v.name().into(), v.number())).collect(),
            });
        }
        let messages: Vec<MessageDescriptor> = pool.all_messages().filter(is_supported).collect();
        schema.by_name = messages.iter().enumerate().map(|(at, m)| (m.full_name().to_owned(), at)).collect();
        for message in &messages {
            let built = schema.message(message, &enums)?;
            schema.messages.push(built);
        }
        Ok((schema, pool))
    }

    /// Finds a message by its full name, such as `querier.v1.DiffRequest`.
    pub fn find(&self, full_name: &str) -> Option<MessageIndex> {
        self.by_name.get(full_name).copied().map(MessageIndex)
    }

    /// Accepts an additional JSON name for a field, for example from an earlier version of the message. If `field` is
    /// `None`, values of this name are skipped.
    ///
    /// # Errors
    /// `Internal` if the message or the field does not exist.
    pub fn add_alias(&mut self, message: &str, name: &str, field: Option<&str>) -> Result<(), Fault> {
        let missing = || Fault::internal(format!("cannot add the name {name} to {message}"));
        let at = *self.by_name.get(message).ok_or_else(missing)?;
        let message = self.messages.get_mut(at).ok_or_else(missing)?;
        let field = match field {
            Some(field) => *message.by_json.get(field).ok_or_else(missing)?,
            None => None,
        };
        message.by_json.insert(name.into(), field);
        Ok(())
    }

    /// Accepts hexadecimal identifiers of 8 or 16 bytes for a field, in addition to Base64. OTLP uses hexadecimal
    /// identifiers.
    ///
    /// # Errors
    /// `Internal` if the message or the field does not exist.
    pub fn accept_hex(&mut self, message: &str, field: &str) -> Result<(), Fault> {
        let missing = || Fault::internal(format!("{message} has no field {field}"));
        let at = *self.by_name.get(message).ok_or_else(missing)?;
        let message = self.messages.get_mut(at).ok_or_else(missing)?;
        let at = message.by_json.get(field).copied().flatten().ok_or_else(missing)?;
        message.fields.get_mut(at).ok_or_else(missing)?.hex = true;
        Ok(())
    }

    fn message(&self, message: &MessageDescriptor, enums: &HashMap<String, usize>) -> Result<Message, Fault> {
        let mut descriptors: Vec<FieldDescriptor> = message.fields().collect();
        descriptors.sort_by_key(FieldDescriptor::number);
        if descriptors.len() > MAX_FIELDS {
            return Err(Fault::internal(format!("{} has more than {MAX_FIELDS} fields", message.full_name())));
        }
        let choices: Vec<String> = message.oneofs().map(|o| o.full_name().to_owned()).collect();
        let mut fields = Vec::with_capacity(descriptors.len());
        let mut by_json = HashMap::new();
        for (at, field) in descriptors.iter().enumerate() {
            let unsupported = || Fault::internal(format!("the type of {} is not supported in JSON", field.full_name()));
            if field.is_map() || field.is_group() {
                return Err(unsupported());
            }
            let shape = match field.kind() {
                Kind::Double => Shape::Double,
                Kind::Float => Shape::Float,
                Kind::Int32 => Shape::Int32,
                Kind::Int64 => Shape::Int64,
                Kind::Uint32 => Shape::Uint32,
                Kind::Uint64 => Shape::Uint64,
                Kind::Sint32 => Shape::Sint32,
                Kind::Sint64 => Shape::Sint64,
                Kind::Fixed32 => Shape::Fixed32,
                Kind::Fixed64 => Shape::Fixed64,
                Kind::Sfixed32 => Shape::Sfixed32,
                Kind::Sfixed64 => Shape::Sfixed64,
                Kind::Bool => Shape::Bool,
                Kind::String => Shape::String,
                Kind::Bytes => Shape::Bytes,
                Kind::Enum(e) => Shape::Enum(*enums.get(e.full_name()).ok_or_else(unsupported)?),
                Kind::Message(m) => Shape::Message(*self.by_name.get(m.full_name()).ok_or_else(unsupported)?),
            };
            let oneof = field.containing_oneof().and_then(|o| choices.iter().position(|c| c == o.full_name()));
            by_json.insert(field.json_name().into(), Some(at));
            by_json.insert(field.name().into(), Some(at));
            fields.push(Field {
                number: field.number(),
                key: format!("\"{}\":", field.json_name()).into(),
                shape,
                repeated: field.is_list(),
                presence: field.supports_presence(),
                oneof: oneof.and_then(|o| u32::try_from(o).ok()),
                hex: false,
            });
        }
        for (name, field) in SHORT_NAMES.iter().filter(|_| message.full_name() == FRAME_FILTER) {
            let at = by_json.get(*field).copied().flatten();
            by_json.insert((*name).into(), Some(at.ok_or_else(|| Fault::internal(format!("there is no {field}")))?));
        }
        let strict = FILTERS.contains(&message.full_name());
        let (name, is_timestamp) = (message.full_name().into(), message.full_name() == TIMESTAMP);
        Ok(Message { fields, by_json, is_timestamp, strict, name })
    }
}

/// Messages that filter a query. If an unknown field of a filter was skipped, the query would return unfiltered values.
const FILTERS: [&str; 4] = ["types.v1.StackTraceSelector", FRAME_FILTER, "types.v1.Location", "types.v1.GoPGO"];
const FRAME_FILTER: &str = "types.v1.FrameFilter";
/// Aliases for the fields of a frame filter.
const SHORT_NAMES: [(&str, &str); 6] = [
    ("include", "include_function_names"),
    ("exclude", "exclude_function_names"),
    ("includeRegex", "include_function_name_regexes"),
    ("include_regex", "include_function_name_regexes"),
    ("excludeRegex", "exclude_function_name_regexes"),
    ("exclude_regex", "exclude_function_name_regexes"),
];

const TIMESTAMP: &str = "google.protobuf.Timestamp";

fn is_supported(message: &MessageDescriptor) -> bool {
    !message.full_name().starts_with("google.protobuf.") || message.full_name() == TIMESTAMP
}

impl Message {
    pub(super) fn field(&self, number: u32) -> Option<(usize, &Field)> {
        // In most messages, the fields are numbered from 1 without gaps.
        let guess = (number as usize).wrapping_sub(1);
        if let Some(field) = self.fields.get(guess).filter(|f| f.number == number) {
            return Some((guess, field));
        }
        self.fields.iter().enumerate().find(|(_, f)| f.number == number)
    }
}

impl Shape {
    /// Whether lists of this type can be packed. This applies to numbers and enums.
    pub(super) fn is_packable(self) -> bool {
        !matches!(self, Shape::String | Shape::Bytes | Shape::Message(_))
    }

    /// Returns the protobuf wire type of a value.
    pub(super) fn wire_type(self) -> u8 {
        match self {
            Shape::Double | Shape::Fixed64 | Shape::Sfixed64 => 1,
            Shape::Float | Shape::Fixed32 | Shape::Sfixed32 => 5,
            Shape::String | Shape::Bytes | Shape::Message(_) => 2,
            _ => 0,
        }
    }
}
