//! Iterates over the fields of a protobuf message.

pub use crate::reader::Broken;
use crate::reader::{BAD_KEY, BYTES, FIXED32, FIXED64, VARINT, WireReader};

/// The value of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldValue<'a> {
    Varint(u64),
    Fixed64(u64),
    Fixed32(u32),
    /// Text, a message or packed numbers.
    Bytes(&'a [u8]),
}

/// The fields of one message, in order.
#[derive(Debug, Clone)]
pub struct Fields<'a> {
    reader: WireReader<'a>,
}

impl<'a> Fields<'a> {
    #[inline]
    pub fn of(message: &'a [u8]) -> Self {
        Fields { reader: WireReader::new(message) }
    }

    #[inline]
    fn read(&mut self) -> Result<(u32, FieldValue<'a>), Broken> {
        let (number, wire_type) = self.reader.key()?;
        let value = match wire_type {
            VARINT => FieldValue::Varint(self.reader.varint()?),
            FIXED64 => FieldValue::Fixed64(u64::from_le_bytes(self.reader.fixed()?)),
            BYTES => FieldValue::Bytes(self.reader.message()?.rest()),
            FIXED32 => FieldValue::Fixed32(u32::from_le_bytes(self.reader.fixed()?)),
            // Groups are obsolete and do not occur in the supported messages.
            _ => return Err(BAD_KEY),
        };
        Ok((number, value))
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = Result<(u32, FieldValue<'a>), Broken>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.reader.is_done() {
            return None;
        }
        let field = self.read();
        if field.is_err() {
            self.reader = WireReader::new(&[]);
        }
        Some(field)
    }
}

impl FieldValue<'_> {
    /// Returns the number of a varint field, or 0 for other fields.
    #[inline]
    pub fn number(self) -> u64 {
        match self {
            FieldValue::Varint(n) | FieldValue::Fixed64(n) => n,
            FieldValue::Fixed32(n) => u64::from(n),
            FieldValue::Bytes(_) => 0,
        }
    }

    /// Appends the numbers of a repeated field, which may be packed or not.
    pub fn numbers(self, out: &mut Vec<u64>) -> Result<(), Broken> {
        match self {
            FieldValue::Bytes(packed) => {
                let mut packed = WireReader::new(packed);
                while !packed.is_done() {
                    out.push(packed.varint()?);
                }
            }
            one => out.push(one.number()),
        }
        Ok(())
    }
}

/// Returns the nested messages with this field number. The caller must have validated the message. The result is an
/// iterator, because there may be millions.
pub fn messages(message: &[u8], number: u32) -> impl Iterator<Item = &[u8]> {
    Fields::of(message).filter_map(move |field| match field {
        Ok((n, FieldValue::Bytes(inside))) if n == number => Some(inside),
        _ => None,
    })
}

/// Reads a message whose only field is the repeated number field 1.
pub fn numbers_of_field_1(message: &[u8], out: &mut Vec<u64>) -> Result<(), Broken> {
    for field in Fields::of(message) {
        if let (1, value) = field? {
            value.numbers(out)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn fields_are_returned_in_order() {
        let message =
            [&[0x08, 0xac, 2][..], &[0x11, 7, 0, 0, 0, 0, 0, 0, 0], b"\x1a\x02ab", &[0x25, 1, 0, 0, 0]].concat();
        let fields: Vec<_> = Fields::of(&message).map(Result::unwrap).collect();
        let expected = [
            (1, FieldValue::Varint(300)),
            (2, FieldValue::Fixed64(7)),
            (3, FieldValue::Bytes(b"ab")),
            (4, FieldValue::Fixed32(1)),
        ];
        assert_eq!(fields, expected);
    }

    #[test]
    fn repeated_numbers_may_be_packed_or_not() {
        let message = [&[0x08, 5][..], &[0x0a, 3, 6, 0xac, 2], &[0x10, 9]].concat();
        let mut numbers = Vec::new();
        numbers_of_field_1(&message, &mut numbers).unwrap();
        assert_eq!(numbers, [5, 6, 300]);
    }

    #[test]
    fn truncated_and_invalid_fields_are_rejected() {
        for bytes in [&[0x08][..], &[0x0a, 2, 1], &[0x09, 1, 2], &[0x00, 1], &[0x0b], &[0x08, 0xff, 0xff]] {
            assert!(matches!(Fields::of(bytes).last(), Some(Err(_))), "{bytes:?}");
        }
    }

    proptest! {
        #[test]
        fn no_bytes_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            for (_, value) in Fields::of(&bytes).flatten() {
                let _ = value.numbers(&mut Vec::new());
            }
        }
    }
}
