"""Encodes the requests of the binary protocols, and decodes their responses to the form that they have in JSON."""

import struct
from dataclasses import dataclass
from typing import Any

from . import protobuf
from .corpus import Json


@dataclass
class Field:
    name: str
    kind: "type | dict[int, Field]" = int
    repeated: bool = False


NAMES = Field("names", str, repeated=True)
LABELS = Field("labels", {1: Field("name", str), 2: Field("value", str)}, repeated=True)
PROFILE_TYPE = {
    1: Field("ID", str),
    2: Field("name", str),
    4: Field("sampleType", str),
    5: Field("sampleUnit", str),
    6: Field("periodType", str),
    7: Field("periodUnit", str),
}
LEVEL = {1: Field("values", repeated=True)}
FLAME_GRAPH = {1: NAMES, 2: Field("levels", LEVEL, repeated=True), 3: Field("total"), 4: Field("maxSelf")}
POINT = {1: Field("value", float), 2: Field("timestamp")}
SERIES = {1: LABELS, 2: Field("points", POINT, repeated=True)}
VALUE_TYPE = {1: Field("type"), 2: Field("unit")}
SAMPLE_LABEL = {1: Field("key"), 2: Field("str"), 3: Field("num")}
SAMPLE = {
    1: Field("locationId", repeated=True),
    2: Field("value", repeated=True),
    3: Field("label", SAMPLE_LABEL, repeated=True),
}
MAPPING = {1: Field("id"), 5: Field("filename"), 6: Field("buildId")}
LINE = {1: Field("functionId"), 2: Field("line")}
LOCATION = {1: Field("id"), 2: Field("mappingId"), 3: Field("address"), 4: Field("line", LINE, repeated=True)}
FUNCTION = {1: Field("id"), 2: Field("name"), 4: Field("filename")}
SCHEMAS = {
    "names": {1: NAMES},
    "types": {1: Field("profileTypes", PROFILE_TYPE, repeated=True)},
    "labelsets": {2: Field("labelsSet", {1: LABELS}, repeated=True)},
    "flamegraph": {1: Field("flamegraph", FLAME_GRAPH)},
    "series": {1: Field("series", SERIES, repeated=True)},
    "pprof": {
        1: Field("sampleType", VALUE_TYPE, repeated=True),
        2: Field("sample", SAMPLE, repeated=True),
        3: Field("mapping", MAPPING, repeated=True),
        4: Field("location", LOCATION, repeated=True),
        5: Field("function", FUNCTION, repeated=True),
        6: Field("stringTable", str, repeated=True),
        9: Field("timeNanos"),
        10: Field("durationNanos"),
        11: Field("periodType", VALUE_TYPE),
        12: Field("period"),
        14: Field("defaultSampleType"),
    },
}


def encode(fields: list[tuple[int, int | str | Json]]) -> bytes:
    """A value is an integer, `{"double": 1.5}`, an integer as `"int:15"`, or a string."""
    message = b""
    for number, value in fields:
        if isinstance(value, int):
            message += protobuf.encode_field(number, protobuf.VARINT, value)
        elif isinstance(value, dict):
            bits = int.from_bytes(struct.pack("<d", value["double"]), "little")
            message += protobuf.encode_field(number, protobuf.FIXED64, bits)
        elif value.startswith("int:"):
            message += protobuf.encode_field(number, protobuf.VARINT, int(value.removeprefix("int:")))
        else:
            message += protobuf.encode_field(number, protobuf.BYTES, value.encode())
    return message


def decode(message: bytes, schema: dict[int, Field]) -> Json:
    decoded: Json = {}
    for number, _, value in protobuf.fields(message):
        field = schema.get(number)
        if field is None:
            decoded.setdefault("unknownFields", []).append(number)
        elif field.repeated:
            decoded.setdefault(field.name, []).extend(decode_values(field, value))
        else:
            [decoded[field.name]] = decode_values(field, value)
    return decoded


def decode_values(field: Field, value: int | bytes) -> list[Any]:
    if isinstance(value, int):
        if field.kind is float:
            return list(struct.unpack("<d", value.to_bytes(8, "little")))
        return [protobuf.signed(value)]
    if isinstance(field.kind, dict):
        return [decode(value, field.kind)]
    if field.kind is str:
        return [value.decode(errors="replace")]
    packed = protobuf.Reader(value)
    numbers = []
    while packed.has_more():
        numbers.append(protobuf.signed(packed.varint()))
    return numbers
