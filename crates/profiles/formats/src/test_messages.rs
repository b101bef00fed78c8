//! Encodes protobuf messages for tests.

pub(crate) fn varint(value: u64) -> Vec<u8> {
    let mut out = Vec::new();
    flamestore_codec::wire::put_varint(&mut out, value);
    out
}

pub(crate) fn number(field: u64, value: u64) -> Vec<u8> {
    [varint(field << 3), varint(value)].concat()
}

pub(crate) fn fixed(field: u64, value: u64) -> Vec<u8> {
    [varint(field << 3 | 1), value.to_le_bytes().to_vec()].concat()
}

pub(crate) fn bytes(field: u64, bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let bytes = bytes.as_ref();
    [varint(field << 3 | 2), varint(bytes.len() as u64), bytes.to_vec()].concat()
}

pub(crate) fn packed(field: u64, values: &[u64]) -> Vec<u8> {
    bytes(field, values.iter().flat_map(|v| varint(*v)).collect::<Vec<_>>())
}
