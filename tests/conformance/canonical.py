"""Removes from an answer what may differ between servers: order, ids, string tables and the layout of levels.

Every number that a user sees stays. Times become relative to the base time.
"""

import base64
import json
import re
from collections.abc import Callable

from . import trees
from .corpus import Json
from .pprof import Profile

DOT_LABEL = r'\[label="((?:[^"\\]|\\.)*)"'


def from_body(form: str, body: bytes, base_ms: int) -> object:
    if form == "text":
        return body.decode(errors="replace").strip()
    if form == "dot-text":
        return dot(body.decode(errors="replace"))
    return from_json(form, json.loads(body or b"{}"), base_ms)


def from_json(form: str, answer: Json, base_ms: int) -> object:
    match form:
        case "flamegraph":
            return trees.flame_graph(answer.get("flamegraph", {}), sides=1)
        case "diff":
            graph = answer.get("flamegraph", {})
            return trees.flame_graph(graph, sides=2) | {"ticks": [int(value) for value in ticks(graph)]}
        case "tree":
            return trees.tree(base64.b64decode(answer.get("tree", "")))
        case "dot":
            return dot(answer.get("dot", ""))
        case "pprof":
            return Profile(answer).in_full(base_ms)
        case "pprof-names":
            return Profile(answer).samples(with_lines=False)
        case "smst-pprof":  # of SelectMergeStacktraces
            return Profile(answer.get("pprof", {}).get("profile", {})).in_full(base_ms)
        case "series":
            return series(answer, "points", lambda entry: point(entry, base_ms))
        case "heatmap":
            return series(answer, "slots", lambda entry: slot(entry, base_ms))
        case "names":
            return sorted(answer.get("names", []))
        case "names-ordered":
            return answer.get("names", [])
        case "labelsets":
            return sorted(map(labels, answer.get("labelsSet", [])), key=text)
        case "types":
            return sorted(answer.get("profileTypes", []), key=lambda entry: entry.get("ID", ""))
        case "stats":
            return stats(answer, base_ms)
        case "render":
            return render(answer, base_ms) | {"timeline": timeline(answer.get("timeline"), base_ms)}
        case "render-nt":  # without the timeline
            return render(answer, base_ms)
        case "adhoc":
            return adhoc(answer, base_ms)
        case "keys":
            return sorted(answer)
        case "json":
            return answer
    raise ValueError(f"unknown canonical form {form}")


def text(value: object) -> str:
    return json.dumps(value, sort_keys=True)


def number(value: str | float) -> float:
    if isinstance(value, str):
        return int(value) if re.fullmatch(r"-?\d+", value) else float(value)
    return value


def labels(owner: Json) -> dict[str, str]:
    return {label.get("name", ""): label.get("value", "") for label in owner.get("labels", [])}


def timestamp(owner: Json, base_ms: int) -> int:
    return int(owner.get("timestamp", 0)) - base_ms


def ticks(graph: Json) -> list[int | str]:
    return [graph.get("leftTicks", 0), graph.get("rightTicks", 0)]


def series(answer: Json, field: str, convert: Callable[[Json], object]) -> list[Json]:
    ordered = sorted(answer.get("series", []), key=lambda entry: text(labels(entry)))
    return [{"labels": labels(entry), field: list(map(convert, entry.get(field, [])))} for entry in ordered]


def point(entry: Json, base_ms: int) -> list[object]:
    result: list[object] = [timestamp(entry, base_ms), number(entry.get("value", 0))]
    if entry.get("annotations"):
        result.append({"annotations": sorted(map(text, entry["annotations"]))})
    if entry.get("exemplars"):
        result.append({"exemplars": sorted(text(exemplar(item, base_ms)) for item in entry["exemplars"])})
    return result


def exemplar(entry: Json, base_ms: int) -> Json:
    return {
        "labels": labels(entry),
        "value": number(entry.get("value", 0)),
        "t": timestamp(entry, base_ms),
        "span": entry.get("spanId", ""),
        "hasId": bool(entry.get("profileId")),
    }


def slot(entry: Json, base_ms: int) -> Json:
    return {
        "t": timestamp(entry, base_ms),
        "y": [number(value) for value in entry.get("yMin", [])],
        "c": [number(value) for value in entry.get("counts", [])],
        "ex": len(entry.get("exemplars", [])),
    }


def timeline(entry: Json | None, base_ms: int) -> Json | None:
    if not entry:
        return None
    return {
        "start": entry.get("startTime", 0) - base_ms // 1000,
        "step": entry.get("durationDelta"),
        "samples": entry.get("samples"),
    }


def render(answer: Json, base_ms: int) -> Json:
    graph = answer.get("flamebearer", {})
    metadata = answer.get("metadata", {})
    result = trees.flame_graph(graph, sides=2 if metadata.get("format") == "double" else 1)
    # Unlike protobuf, this format may not leave out a zero.
    result["total"] = graph.get("numTicks")
    result["maxSelf"] = graph.get("maxSelf")
    result["meta"] = {key: metadata.get(key) for key in ("format", "units", "name", "sampleRate", "spyName")}
    result["version"] = answer.get("version")
    if "leftTicks" in answer or "rightTicks" in answer:
        result["ticks"] = ticks(answer)
    if answer.get("groups"):
        result["groups"] = {name: timeline(group, base_ms) for name, group in answer["groups"].items()}
    return result


def adhoc(answer: Json, base_ms: int) -> Json:
    return {
        "profile": render(json.loads(answer.get("flamebearerProfile") or "{}"), base_ms),
        "types": sorted(answer.get("profileTypes", [])),
        "name": answer.get("name"),
        "hasId": bool(answer.get("id")),
    }


def dot(graph: str) -> Json:
    nodes = dict(re.findall(rf"^(N\d+) {DOT_LABEL}", graph, re.MULTILINE))
    edges = []
    for caller, callee, label in re.findall(rf"^(N\d+) -> (N\d+) {DOT_LABEL}", graph, re.MULTILINE):
        edges.append([nodes.get(caller, caller), nodes.get(callee, callee), label.strip()])
    return {"nodes": sorted(nodes.values()), "edges": sorted(edges)}


def stats(answer: Json, base_ms: int) -> Json:
    oldest = answer.get("oldestProfileTime")
    newest = answer.get("newestProfileTime")
    return {
        "dataIngested": bool(answer.get("dataIngested")),
        "oldestRel": int(oldest) - base_ms if oldest else None,
        "newestRel": int(newest) - base_ms if newest else None,
    }
