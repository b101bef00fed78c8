//! The tables to which profiles refer. They are split into entries once, and an entry is decoded when it is used.

use std::borrow::Cow;

use flamestore_codec::fields::{Broken, FieldValue, Fields};
use flamestore_model::{Fault, FaultId};

use crate::otlp::revision::Revision;

/// Maximum number of entries of one table. A recorded request for a whole host has some ten thousand.
pub const MAX_TABLE_ENTRIES: usize = 1 << 21;

/// Maximum number of entries of the attribute table. Its entries are decoded in advance.
const MAX_ATTRIBUTES: usize = 1 << 18;

/// Encoded entries by index.
#[derive(Default)]
pub(super) struct Dictionary<'a> {
    pub(super) mappings: Vec<&'a [u8]>,
    pub(super) locations: Vec<&'a [u8]>,
    pub(super) functions: Vec<&'a [u8]>,
    pub(super) links: Vec<&'a [u8]>,
    pub(super) stacks: Vec<&'a [u8]>,
    strings: Vec<&'a [u8]>,
    attributes: Vec<Attribute<'a>>,
    /// For each mapping, whether a location has no lines, so that it still needs symbols.
    lacks_functions: Vec<bool>,
    has_stack_table: bool,
}

/// A decoded attribute.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Attribute<'a> {
    pub(super) key: &'a [u8],
    pub(super) value: Scalar<'a>,
}

/// The value of an attribute.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Scalar<'a> {
    Text(&'a [u8]),
    Int(i64),
    /// A bool, float, map, a list with several elements, or no value.
    #[default]
    Other,
}

impl<'a> Scalar<'a> {
    /// Returns the text of the label, or `None` if the value is empty or cannot be a label.
    pub(super) fn text(self) -> Option<Cow<'a, str>> {
        match self {
            Scalar::Text([]) | Scalar::Other => None,
            Scalar::Text(text) => Some(String::from_utf8_lossy(text)),
            Scalar::Int(number) => Some(number.to_string().into()),
        }
    }
}

/// An entry of the location table.
#[derive(Debug, Default)]
pub(super) struct Location {
    pub(super) mapping: u64,
    pub(super) address: u64,
    /// Function index and line, the innermost inlined call first.
    pub(super) lines: Vec<(u64, i64)>,
    pub(super) is_folded: bool,
    /// Only used since 1.8.
    pub(super) attributes: Vec<u64>,
}

impl<'a> Dictionary<'a> {
    /// Splits the tables in these messages into entries. The revision determines the field numbers.
    pub(super) fn read(messages: &[&'a [u8]], revision: Revision) -> Result<Self, Fault> {
        let mut dictionary = Dictionary { has_stack_table: revision.has_stack_table(), ..Dictionary::default() };
        let mut attributes = Vec::new();
        for message in messages {
            for field in Fields::of(message) {
                let (number, FieldValue::Bytes(entry)) = field.map_err(super::broken)? else { continue };
                let table = match table(number, revision) {
                    Some(Table::Mappings) => &mut dictionary.mappings,
                    Some(Table::Locations) => &mut dictionary.locations,
                    Some(Table::Functions) => &mut dictionary.functions,
                    Some(Table::Links) => &mut dictionary.links,
                    Some(Table::Strings) => &mut dictionary.strings,
                    Some(Table::Attributes) => &mut attributes,
                    Some(Table::Stacks) => &mut dictionary.stacks,
                    None => continue,
                };
                table.push(entry);
                if table.len() > MAX_TABLE_ENTRIES {
                    return Err(too_long("a table of the dictionary", MAX_TABLE_ENTRIES));
                }
                if attributes.len() > MAX_ATTRIBUTES {
                    return Err(too_long("attribute_table", MAX_ATTRIBUTES));
                }
            }
        }
        dictionary.attributes = attributes
            .into_iter()
            .map(|entry| dictionary.attribute_entry(entry, revision))
            .collect::<Result<_, _>>()
            .map_err(super::broken)?;
        dictionary.lacks_functions = dictionary.find_mappings_without_functions().map_err(super::broken)?;
        Ok(dictionary)
    }

    pub(super) fn string(&self, index: u64) -> Result<&'a [u8], Fault> {
        at(&self.strings, index, "string_table")
    }

    pub(super) fn text(&self, index: u64) -> Result<Cow<'a, str>, Fault> {
        self.string(index).map(String::from_utf8_lossy)
    }

    pub(super) fn attribute(&self, index: u64) -> Result<Attribute<'a>, Fault> {
        at(&self.attributes, index, "attribute_table")
    }

    pub(super) fn lacks_functions(&self, mapping: u64) -> bool {
        at(&self.lacks_functions, mapping, "").unwrap_or(false)
    }

    pub(super) fn location(&self, index: u64) -> Result<Location, Fault> {
        let entry = at(&self.locations, index, "location_table")?;
        location(entry, self.has_stack_table).map_err(super::broken)
    }

    fn attribute_entry(&self, entry: &'a [u8], revision: Revision) -> Result<Attribute<'a>, Broken> {
        if !revision.has_stack_table() {
            return self.key_value(entry);
        }
        let mut attribute = Attribute::default();
        for field in Fields::of(entry) {
            match field? {
                (1, key) => attribute.key = self.string(key.number()).unwrap_or_default(),
                (2, FieldValue::Bytes(value)) => attribute.value = self.scalar(value)?,
                _ => {}
            }
        }
        Ok(attribute)
    }

    /// Decodes a `KeyValue` of a resource or scope. Its text may be in the string table.
    pub(super) fn key_value(&self, message: &'a [u8]) -> Result<Attribute<'a>, Broken> {
        let mut attribute = Attribute::default();
        for field in Fields::of(message) {
            match field? {
                (1, FieldValue::Bytes(key)) => attribute.key = key,
                (3, key) if attribute.key.is_empty() => attribute.key = self.string(key.number()).unwrap_or_default(),
                (2, FieldValue::Bytes(value)) => attribute.value = self.scalar(value)?,
                _ => {}
            }
        }
        Ok(attribute)
    }

    /// Decodes an `AnyValue`. A list with one element is treated like the element.
    fn scalar(&self, message: &'a [u8]) -> Result<Scalar<'a>, Broken> {
        let mut scalar = Scalar::Other;
        for field in Fields::of(message) {
            scalar = match field? {
                (1, FieldValue::Bytes(text)) => Scalar::Text(text),
                (3, FieldValue::Varint(number)) => Scalar::Int(number as i64),
                (5, FieldValue::Bytes(list)) => self.only_element(list)?,
                (8, index) => self.string(index.number()).map_or(Scalar::Other, Scalar::Text),
                (2 | 4 | 6 | 7, _) => Scalar::Other,
                _ => scalar,
            };
        }
        Ok(scalar)
    }

    fn only_element(&self, list: &'a [u8]) -> Result<Scalar<'a>, Broken> {
        let mut elements = Fields::of(list).filter(|f| !matches!(f, Ok((2.., _))));
        let first = elements.next().transpose()?;
        let second = elements.next();
        let (Some((1, FieldValue::Bytes(element))), None) = (first, second) else { return Ok(Scalar::Other) };
        let mut scalar = Scalar::Other;
        for field in Fields::of(element) {
            scalar = match field? {
                (1, FieldValue::Bytes(text)) => Scalar::Text(text),
                (3, FieldValue::Varint(number)) => Scalar::Int(number as i64),
                (8, index) => self.string(index.number()).map_or(Scalar::Other, Scalar::Text),
                _ => Scalar::Other,
            };
        }
        Ok(scalar)
    }

    fn find_mappings_without_functions(&self) -> Result<Vec<bool>, Broken> {
        let mut lacking = vec![false; self.mappings.len()];
        for entry in &self.locations {
            let mut mapping = 0;
            let mut has_lines = false;
            for field in Fields::of(entry) {
                match field? {
                    (1, index) => mapping = index.number(),
                    (3, _) => has_lines = true,
                    _ => {}
                }
            }
            if let (false, Some(lacks)) = (has_lines, usize::try_from(mapping).ok().and_then(|m| lacking.get_mut(m))) {
                *lacks = true;
            }
        }
        Ok(lacking)
    }
}

/// The error for a list with too many entries.
pub(super) fn too_long(what: &str, max: usize) -> Fault {
    Fault::of(FaultId::OtlpMalformed, format!("OTLP: {what} has more than {max} entries: send less at a time"))
}

enum Table {
    Mappings,
    Locations,
    Functions,
    Links,
    Strings,
    Attributes,
    Stacks,
}

fn table(field: u32, revision: Revision) -> Option<Table> {
    // The order of the tables is the same in all revisions, but the field numbers differ.
    let position = match (revision, field) {
        (Revision::V1_5, 3 | 4) => field - 2,
        (Revision::V1_5, 6) => 3,
        (Revision::V1_5, 9 | 10) => field - 5,
        (Revision::V1_5, 7) => 6,
        (Revision::V1_5, _) => return None,
        (Revision::V1_6, _) => field.checked_sub(1)?,
        _ => field,
    };
    Some(match position {
        1 => Table::Mappings,
        2 => Table::Locations,
        3 => Table::Functions,
        4 => Table::Links,
        5 => Table::Strings,
        6 => Table::Attributes,
        7 if revision.has_stack_table() => Table::Stacks,
        _ => return None,
    })
}

fn location(entry: &[u8], is_new: bool) -> Result<Location, Broken> {
    let mut location = Location::default();
    for field in Fields::of(entry) {
        match field? {
            (1, index) => location.mapping = index.number(),
            (2, address) => location.address = address.number(),
            (3, FieldValue::Bytes(line)) => {
                let mut function = 0;
                let mut number = 0;
                for field in Fields::of(line) {
                    match field? {
                        (1, index) => function = index.number(),
                        (2, line) => number = line.number() as i64,
                        _ => {}
                    }
                }
                location.lines.push((function, number));
            }
            (4, value) if is_new => value.numbers(&mut location.attributes)?,
            (4, FieldValue::Varint(is_folded)) => location.is_folded = is_folded != 0,
            _ => {}
        }
    }
    Ok(location)
}

/// Returns an entry of a table.
pub(super) fn at<T: Copy>(table: &[T], index: u64, name: &str) -> Result<T, Fault> {
    usize::try_from(index).ok().and_then(|at| table.get(at)).copied().ok_or_else(|| {
        Fault::of(
            FaultId::OtlpMalformed,
            format!("OTLP: index {index} is used, but {name} of the dictionary has {} entries", table.len()),
        )
    })
}
