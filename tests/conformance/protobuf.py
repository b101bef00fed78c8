"""The wire format of protobuf, independent of the definitions that the server is built from."""

from collections.abc import Callable, Iterator
from typing import Any

VARINT = 0
FIXED64 = 1
BYTES = 2
FIXED32 = 5
FIXED_SIZES = {FIXED64: 8, FIXED32: 4}
MASK = 2**64 - 1


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data = data
        self.offset = 0

    def has_more(self) -> bool:
        return self.offset < len(self.data)

    def take(self, length: int) -> bytes:
        start = self.offset
        self.offset += length
        if self.offset > len(self.data):
            raise ValueError("the message is truncated")
        return self.data[start : self.offset]

    def varint(self) -> int:
        value = 0
        for shift in range(0, 70, 7):
            byte = self.data[self.offset]
            self.offset += 1
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value & MASK
        raise ValueError("a varint is too long")


def signed(value: int) -> int:
    return value - 2**64 if value >= 2**63 else value


def fields(message: bytes) -> Iterator[tuple[int, int, int | bytes]]:
    """Yields the number, the wire type and the value of each field."""
    reader = Reader(message)
    while reader.has_more():
        number, wire_type = divmod(reader.varint(), 8)
        if wire_type == VARINT:
            yield number, wire_type, reader.varint()
        elif wire_type == BYTES:
            yield number, wire_type, reader.take(reader.varint())
        elif wire_type in FIXED_SIZES:
            yield number, wire_type, int.from_bytes(reader.take(FIXED_SIZES[wire_type]), "little")
        else:
            raise ValueError(f"unknown wire type {wire_type}")


def encode_varint(value: int) -> bytes:
    encoded = bytearray()
    while value > 0x7F:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    encoded.append(value)
    return bytes(encoded)


def encode_field(number: int, wire_type: int, value: int | bytes) -> bytes:
    key = encode_varint(number << 3 | wire_type)
    if isinstance(value, bytes):
        return key + encode_varint(len(value)) + value
    if wire_type == VARINT:
        return key + encode_varint(value & MASK)
    return key + (value & MASK).to_bytes(FIXED_SIZES[wire_type], "little")


def rewrite(message: bytes, path: list[int], change: Callable[[Any], int | bytes]) -> bytes:
    """Changes the values at a path of field numbers."""
    encoded = bytearray()
    for number, wire_type, value in fields(message):
        if path == [number]:
            value = change(value)
        elif path[0] == number and isinstance(value, bytes):
            value = rewrite(value, path[1:], change)
        encoded += encode_field(number, wire_type, value)
    return bytes(encoded)
