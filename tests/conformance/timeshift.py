"""Moves a recorded upload in time. What is malformed on purpose stays as it is."""

import base64
import gzip
import json
import re
import struct
import zlib

from . import protobuf
from .corpus import Json

MALFORMED = (ValueError, IndexError, TypeError, EOFError, gzip.BadGzipFile, struct.error, zlib.error)
TIME_PARAMETERS = ("from", "until", "startTime", "endTime")
# The number of digits tells the unit of a time.
UNITS_PER_SECOND = {10: 1, 13: 10**3, 16: 10**6, 19: 10**9}

# Paths of field numbers.
PPROF_TIME = [9]
PUSH_PROFILE = [1, 2, 1]
OTLP_PROFILE_TIME = [1, 2, 2, 3]
OTLP_SAMPLE_TIMES = [1, 2, 2, 2, 5]


def compress(data: bytes) -> bytes:
    return gzip.compress(data, compresslevel=6, mtime=0)


class Shift:
    """A shift by whole seconds, which every unit can express."""

    def __init__(self, seconds: int) -> None:
        self.seconds = seconds
        self.nanos = seconds * 10**9

    def query(self, query: str) -> str:
        parts = []
        for part in query.split("&"):
            name, equals, value = part.partition("=")
            if name in TIME_PARAMETERS and value.isdigit() and len(value) in UNITS_PER_SECOND:
                value = str(int(value) + self.seconds * UNITS_PER_SECOND[len(value)])
            parts.append(name + equals + value)
        return "&".join(parts)

    def body(self, upload: Json, body: bytes) -> bytes:
        headers = {name.lower(): value for name, value in upload["headers"].items()}
        is_compressed = headers.get("content-encoding") == "gzip"
        try:
            content = gzip.decompress(body) if is_compressed else body
            shifted = self.content(upload["path"], upload.get("query", ""), headers.get("content-type", ""), content)
        except MALFORMED:
            return body
        if shifted == content:
            return body
        return compress(shifted) if is_compressed else shifted

    def content(self, path: str, query: str, content_type: str, data: bytes) -> bytes:
        is_json = "json" in content_type
        if path.endswith("/Push"):
            return self.push_json(data) if is_json else protobuf.rewrite(data, PUSH_PROFILE, self.pprof)
        if path.endswith(("/profiles", "/Export")):
            return self.otlp_json(data) if is_json else self.otlp(data)
        if content_type.startswith("multipart/") and "format=jfr" not in query:
            return self.multipart(data, content_type)
        if "format=pprof" in query:
            return self.pprof(data)
        return data

    def pprof(self, data: bytes) -> bytes:
        try:
            if data.startswith(b"\x1f\x8b"):
                return compress(protobuf.rewrite(gzip.decompress(data), PPROF_TIME, self.pprof_time))
            return protobuf.rewrite(data, PPROF_TIME, self.pprof_time)
        except MALFORMED:
            return data

    def pprof_time(self, nanos: int) -> int:
        """A time before 2001 is wrong on purpose."""
        return nanos if protobuf.signed(nanos) < 10**18 else nanos + self.nanos

    def push_json(self, data: bytes) -> bytes:
        request = json.loads(data)
        for series in request.get("series", []):
            for sample in series.get("samples", []):
                if "rawProfile" in sample:
                    shifted = self.pprof(base64.b64decode(sample["rawProfile"]))
                    sample["rawProfile"] = base64.b64encode(shifted).decode()
        return json.dumps(request).encode()

    def multipart(self, data: bytes, content_type: str) -> bytes:
        boundary = re.search(r'boundary="?([^";]+)', content_type)
        if not boundary:
            return data
        delimiter = b"--" + boundary[1].encode()
        parts = data.split(delimiter)
        for index, part in enumerate(parts):
            head, gap, content = part.partition(b"\r\n\r\n")
            if re.search(rb'name="?(prev_)?profile"?[;\r\n]', head + gap) and content.endswith(b"\r\n"):
                parts[index] = head + gap + self.pprof(content[:-2]) + b"\r\n"
        return delimiter.join(parts)

    def otlp(self, data: bytes) -> bytes:
        shifted = protobuf.rewrite(data, OTLP_PROFILE_TIME, self.otlp_times)
        return protobuf.rewrite(shifted, OTLP_SAMPLE_TIMES, self.otlp_times)

    def otlp_times(self, value: int | bytes) -> int | bytes:
        if isinstance(value, int):
            return value + self.nanos if value else 0
        return b"".join(struct.pack("<Q", nanos + self.nanos) for (nanos,) in struct.iter_unpack("<Q", value))

    def otlp_json(self, data: bytes) -> bytes:
        request = json.loads(data)
        for resource in request.get("resourceProfiles", []):
            for scope in resource.get("scopeProfiles", []):
                for profile in scope.get("profiles", []):
                    self.otlp_json_profile(profile)
        return json.dumps(request).encode()

    def otlp_json_profile(self, profile: Json) -> None:
        if profile.get("timeUnixNano"):
            profile["timeUnixNano"] = str(int(profile["timeUnixNano"]) + self.nanos)
        for sample in profile.get("samples", []):
            if times := sample.get("timestampsUnixNano"):
                sample["timestampsUnixNano"] = [str(int(nanos) + self.nanos) for nanos in times]
