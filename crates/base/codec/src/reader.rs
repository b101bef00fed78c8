//! Reads the protobuf wire format without a schema.
//!
//! This code is performance-critical, because it processes every upload. The benchmark of `pprof` measures it.

/// Wire types.
pub const VARINT: u32 = 0;
pub(crate) const FIXED64: u32 = 1;
/// A length-delimited field: text, a message or packed numbers.
pub const BYTES: u32 = 2;
const GROUP: u32 = 3;
const END_GROUP: u32 = 4;
pub(crate) const FIXED32: u32 = 5;

/// The reason why bytes are not a valid protobuf message, for error messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Broken(pub &'static str);

const TRUNCATED: Broken = Broken("it ends in the middle of a field");
const LONG_VARINT: Broken = Broken("a varint is longer than ten bytes");
pub(crate) const BAD_KEY: Broken = Broken("a field has number 0 or an unknown wire type");
const BAD_GROUP: Broken = Broken("a group does not end");
const WRONG_TYPE: Broken = Broken("a field has the wrong wire type");

/// Reads the fields of one message. Read a key first, then read or skip its value.
#[derive(Debug, Clone)]
pub struct WireReader<'a> {
    /// The whole file, not only this message, so that eight bytes can nearly always be read at once.
    text: &'a [u8],
    at: usize,
    /// The end of this message in `text`.
    end: usize,
}

impl<'a> WireReader<'a> {
    #[inline]
    pub fn new(text: &'a [u8]) -> Self {
        WireReader { text, at: 0, end: text.len() }
    }

    #[inline]
    pub fn is_done(&self) -> bool {
        self.at >= self.end
    }

    /// Returns the offset of the unread part in the file, and its length.
    #[inline]
    pub fn range(&self) -> (usize, usize) {
        (self.at, self.end - self.at)
    }

    /// Returns the unread part of the message.
    #[inline]
    pub fn rest(&self) -> &'a [u8] {
        self.text.get(self.at..self.end).unwrap_or_default()
    }

    /// Reads the number and wire type of the next field.
    #[inline]
    pub fn key(&mut self) -> Result<(u32, u32), Broken> {
        let key = match self.text.get(self.at) {
            Some(&b) if b < 0x80 && self.at < self.end => {
                self.at += 1;
                u64::from(b)
            }
            _ => self.varint()?,
        };
        match u32::try_from(key >> 3) {
            Ok(number) if number > 0 => Ok((number, (key & 7) as u32)),
            _ => Err(BAD_KEY),
        }
    }

    /// Reads a number. The processor can predict whether a field has at most two bytes, but not whether it has one or two.
    #[inline]
    pub fn varint(&mut self) -> Result<u64, Broken> {
        const CONTINUE: u64 = 0x8080_8080_8080_8080;
        if let Some(eight) = self.text.get(self.at..).and_then(|rest| rest.first_chunk()) {
            let word = u64::from_le_bytes(*eight);
            if word & 0x8080 != 0x8080 {
                let second = word >> 7 & 1;
                if second as usize >= self.end - self.at {
                    return Err(TRUNCATED);
                }
                self.at += 1 + second as usize;
                return Ok((word & 0x7f) | ((word >> 1 & 0x3f80) * second));
            }
            let last = !word & CONTINUE;
            if last != 0 {
                let len = last.trailing_zeros() as usize / 8 + 1;
                if len > self.end - self.at {
                    return Err(TRUNCATED);
                }
                self.at += len;
                return Ok(join_sevens(word & (last ^ (last - 1))));
            }
        }
        self.long_varint()
    }

    #[cold]
    fn long_varint(&mut self) -> Result<u64, Broken> {
        let rest = self.rest();
        let mut value = 0u64;
        for (i, &b) in rest.iter().enumerate().take(10) {
            value |= u64::from(b & 0x7f) << (7 * i);
            if b < 0x80 {
                self.at += i + 1;
                return Ok(value);
            }
        }
        Err(if rest.len() < 10 { TRUNCATED } else { LONG_VARINT })
    }

    /// Returns a reader for a length-delimited field.
    #[inline]
    pub fn message(&mut self) -> Result<WireReader<'a>, Broken> {
        let len = self.varint()?;
        if len > (self.end - self.at) as u64 {
            return Err(TRUNCATED);
        }
        let start = self.at;
        self.at += len as usize;
        Ok(WireReader { text: self.text, at: start, end: self.at })
    }

    /// Skips an unknown field. `known` is a bit set of known field numbers. If the field is known, it has the wrong
    /// wire type, and this is an error.
    #[cold]
    pub fn skip(&mut self, (number, wire_type): (u32, u32), known: u32) -> Result<(), Broken> {
        if number < 32 && known >> number & 1 == 1 {
            return Err(WRONG_TYPE);
        }
        if wire_type == GROUP { self.skip_group(number) } else { self.skip_plain(wire_type) }
    }

    fn skip_plain(&mut self, wire_type: u32) -> Result<(), Broken> {
        match wire_type {
            VARINT => self.varint().map(drop),
            BYTES => self.message().map(drop),
            FIXED64 => self.fixed::<8>().map(drop),
            FIXED32 => self.fixed::<4>().map(drop),
            _ => Err(BAD_KEY),
        }
    }

    pub(crate) fn fixed<const N: usize>(&mut self) -> Result<[u8; N], Broken> {
        let bytes = self.rest().first_chunk().ok_or(TRUNCATED)?;
        self.at += N;
        Ok(*bytes)
    }

    /// Skips a group. This function is not recursive, so that deep nesting cannot overflow the stack.
    fn skip_group(&mut self, number: u32) -> Result<(), Broken> {
        let mut open = vec![number];
        while let Some(&innermost) = open.last() {
            if self.is_done() {
                return Err(BAD_GROUP);
            }
            match self.key()? {
                (number, GROUP) => open.push(number),
                (number, END_GROUP) if number == innermost => drop(open.pop()),
                (_, END_GROUP) => return Err(BAD_GROUP),
                (_, wire_type) => self.skip_plain(wire_type)?,
            }
        }
        Ok(())
    }
}

/// Combines the low seven bits of each byte.
#[inline]
fn join_sevens(word: u64) -> u64 {
    let word = word & 0x7f7f_7f7f_7f7f_7f7f;
    let word = (word & 0x007f_007f_007f_007f) | (word & 0x7f00_7f00_7f00_7f00) >> 1;
    let word = (word & 0x0000_3fff_0000_3fff) | (word & 0x3fff_0000_3fff_0000) >> 2;
    (word & 0x0fff_ffff) | (word & 0x0fff_ffff_0000_0000) >> 4
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::put_varint;

    #[test]
    fn varints_of_every_length_round_trip() {
        for shift in 0..64 {
            for value in [1u64 << shift, (1u64 << shift) - 1, !0 >> shift] {
                let mut out = Vec::new();
                put_varint(&mut out, value);
                // Tests both with and without following bytes, because eight bytes are read at once if available.
                for behind in [0, 20] {
                    let len = out.len();
                    out.extend(vec![0xff; behind]);
                    let mut reader = WireReader { text: &out, at: 0, end: len };
                    assert_eq!(reader.varint(), Ok(value));
                    assert!(reader.is_done());
                }
            }
        }
    }

    #[test]
    fn an_unterminated_varint_is_rejected() {
        assert_eq!(WireReader::new(&[0x80; 3]).varint(), Err(TRUNCATED));
        assert_eq!(WireReader::new(&[0x80; 11]).varint(), Err(LONG_VARINT));
        assert_eq!(WireReader::new(&[]).varint(), Err(TRUNCATED));
        let text = [0x80, 0x80, 1, 0, 0, 0, 0, 0, 0];
        assert_eq!(
            WireReader { text: &text, at: 0, end: 2 }.varint(),
            Err(TRUNCATED),
            "the varint continues after the end of the message"
        );
        assert_eq!(WireReader { text: &text, at: 2, end: 2 }.key(), Err(TRUNCATED));
    }

    #[test]
    fn a_length_beyond_the_message_is_rejected() {
        let mut bytes = Vec::new();
        put_varint(&mut bytes, u64::MAX);
        assert_eq!(WireReader::new(&bytes).message().map(|r| r.range()), Err(TRUNCATED));
        assert_eq!(WireReader::new(&[2, 1]).message().map(|r| r.range()), Err(TRUNCATED));
        let mut inner = WireReader::new(&[2, 2, 0, 0, 0, 0, 0, 0, 0, 0]).message().unwrap();
        assert_eq!(inner.range(), (1, 2));
        assert_eq!(inner.message().map(|r| r.range()), Err(TRUNCATED), "the length exceeds the outer message");
    }

    fn skipped(bytes: &[u8]) -> Result<usize, Broken> {
        let mut reader = WireReader::new(bytes);
        let key = reader.key()?;
        reader.skip(key, 1 << 9)?;
        Ok(reader.at)
    }

    #[test]
    fn fields_of_every_wire_type_are_skipped() {
        assert_eq!(skipped(&[0x08, 0x80, 1, 9]), Ok(3));
        assert_eq!(skipped(&[0x09, 0, 0, 0, 0, 0, 0, 0, 0, 9]), Ok(9));
        assert_eq!(skipped(&[0x0a, 2, 0, 0, 9]), Ok(4));
        assert_eq!(skipped(&[0x0d, 0, 0, 0, 0, 9]), Ok(5));
        assert_eq!(skipped(&[0x0d, 0, 0, 0]), Err(TRUNCATED));
        assert_eq!(skipped(&[0x4d, 0, 0, 0, 0]), Err(WRONG_TYPE), "field 9 is known");
    }

    #[test]
    fn deeply_nested_groups_are_skipped() {
        let depth = 100_000;
        let mut bytes = vec![0x0b; depth];
        bytes.extend(vec![0x0c; depth]);
        bytes.extend([0x10, 7]);
        assert_eq!(skipped(&bytes), Ok(2 * depth));
        assert_eq!(skipped(&[0x0b, 0x14]), Err(BAD_GROUP));
        assert_eq!(skipped(&[0x0b]), Err(BAD_GROUP));
    }

    #[test]
    fn field_number_zero_and_unknown_wire_types_are_rejected() {
        assert_eq!(skipped(&[0x00, 0]), Err(BAD_KEY));
        assert_eq!(skipped(&[0x0e, 0]), Err(BAD_KEY));
        assert_eq!(skipped(&[0x0c]), Err(BAD_KEY));
    }
}
