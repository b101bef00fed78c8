//! Reads and writes varints (unsigned LEB128), and writes protobuf fields.

/// Maximum length of a varint.
pub const MAX_VARINT_BYTES: usize = 10;

/// Appends a varint.
#[inline]
pub fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Appends a number field. Zeros are omitted, as in proto3.
#[inline]
pub fn put_number(out: &mut Vec<u8>, field: u32, value: u64) {
    if value != 0 {
        put_varint(out, u64::from(field) << 3);
        put_varint(out, value);
    }
}

/// Appends a length-delimited field, even if it is empty.
#[inline]
pub fn put_bytes(out: &mut Vec<u8>, field: u32, bytes: &[u8]) {
    put_varint(out, u64::from(field) << 3 | 2);
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Takes a varint from the start of `input`. If it is truncated or exceeds 64 bits, returns `None` and takes nothing.
#[inline]
pub fn read_varint(input: &mut &[u8]) -> Option<u64> {
    let mut value = 0u64;
    for (at, &byte) in input.iter().enumerate().take(MAX_VARINT_BYTES) {
        value |= u64::from(byte & 0x7f) << (7 * at);
        if byte < 0x80 {
            if at == MAX_VARINT_BYTES - 1 && byte > 1 {
                return None;
            }
            *input = input.get(at + 1..)?;
            return Some(value);
        }
    }
    None
}
