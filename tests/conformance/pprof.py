"""The canonical form of pprof: sorted rows of a stack with its labels, and its values."""

from .corpus import Json
from .trees import function_name


def by_id(table: list[Json]) -> dict[int, Json]:
    return {int(entry.get("id", 0)): entry for entry in table}


class Profile:
    def __init__(self, message: Json) -> None:
        self.message = message
        self.strings: list[str] = message.get("stringTable", [])
        self.functions = by_id(message.get("function", []))
        self.mappings = by_id(message.get("mapping", []))
        self.locations = by_id(message.get("location", []))

    def string(self, owner: Json, field: str) -> str:
        index = int(owner.get(field, 0))
        return self.strings[index] if index < len(self.strings) else f"?{index}"

    def value_type(self, value_type: Json) -> list[str]:
        return [self.string(value_type, "type"), self.string(value_type, "unit")]

    def frames(self, location: Json, with_lines: bool) -> list[str]:
        if not location.get("line"):
            mapping = self.mappings.get(int(location.get("mappingId", 0)), {})
            return [f"@{self.string(mapping, 'filename')}+{location.get('address', 0)}"]
        frames = []
        for line in location["line"]:
            function = self.functions.get(int(line.get("functionId", 0)), {})
            frame = function_name(self.string(function, "name"))
            if with_lines:
                frame += f"|{self.string(function, 'filename')}|{line.get('line', 0)}"
            frames.append(frame)
        return frames

    def labels(self, sample: Json) -> str:
        pairs = []
        for label in sample.get("label", []):
            value = self.string(label, "str") if label.get("str") else label.get("num", 0)
            pairs.append(f"{self.string(label, 'key')}={value}")
        return "{" + ",".join(sorted(pairs)) + "}" if pairs else ""

    def samples(self, with_lines: bool) -> Json:
        frames = {key: self.frames(location, with_lines) for key, location in self.locations.items()}
        sums: dict[str, list[int]] = {}
        for sample in self.message.get("sample", []):
            stack = [frame for location in sample.get("locationId", []) for frame in frames[int(location)]]
            values = sample.get("value", [])
            row = sums.setdefault(";".join(reversed(stack)) + self.labels(sample), [0] * len(values))
            for index, value in enumerate(values):
                row[index] += int(value)
        types = [self.value_type(value_type) for value_type in self.message.get("sampleType", [])]
        period_type = self.message.get("periodType")
        return {
            "sampleTypes": types,
            "totals": [sum(row[index] for row in sums.values()) for index in range(len(types))],
            "samples": [[stack, *row] for stack, row in sorted(sums.items())],
            "periodType": self.value_type(period_type) if period_type else None,
        }

    def in_full(self, base_ms: int) -> Json:
        time_nanos = int(self.message.get("timeNanos", 0))
        mappings = self.message.get("mapping", [])
        return self.samples(with_lines=True) | {
            "period": int(self.message.get("period", 0)),
            "defaultSampleType": self.string(self.message, "defaultSampleType"),
            "timeNanosRel": time_nanos - base_ms * 10**6 if time_nanos else None,
            "durationNanos": int(self.message.get("durationNanos", 0)),
            "mappings": sorted([self.string(entry, "filename"), self.string(entry, "buildId")] for entry in mappings),
        }
