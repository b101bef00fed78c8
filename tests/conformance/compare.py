"""Describes how a canonical answer differs from the golden one."""

import math
from collections.abc import Iterator
from typing import Any

from .canonical import text
from .corpus import Json

# Pyroscope loses the types of a merged pprof at random, when an empty block comes first.
PPROF_TYPES = ("periodType", "sampleTypes", "defaultSampleType")
LOST_TYPES = (None, "", ["", ""], [["", ""]])


def differences(golden: Json, answer: Json) -> Iterator[str]:
    # Pyroscope answers some malformed requests with 500. To blame the client is right too.
    if golden.get("status") == 500 and answer.get("status") == 400:
        return
    for key in ("status", "grpc", "code", "error", "data"):
        yield from of_values(golden.get(key), answer.get(key), key)


def of_values(want: object, got: object, path: str) -> Iterator[str]:
    if isinstance(want, dict) and isinstance(got, dict):
        yield from of_objects(want, got, path)
    elif isinstance(want, list) and isinstance(got, list):
        yield from of_lists(want, got, path)
    elif not are_equal(want, got):
        yield f"{path}: want {text(want):.200}, got {text(got):.200}"


def are_equal(want: object, got: object) -> bool:
    if isinstance(want, bool) or isinstance(got, bool):
        return want is got
    if isinstance(want, int) and isinstance(got, int):
        return want == got
    if isinstance(want, int | float) and isinstance(got, int | float):
        return math.isclose(want, got, rel_tol=1e-9)
    return want == got


def of_objects(want: Json, got: Json, path: str) -> Iterator[str]:
    for key in sorted(want.keys() | got.keys()):
        if key in PPROF_TYPES and "samples" in want and want.get(key) in LOST_TYPES:
            continue
        inner = f"{path}.{key[-160:]}"
        if key not in got:
            yield f"{inner}: missing, want {text(want[key]):.200}"
        elif key not in want:
            yield f"{inner}: unexpected {text(got[key]):.200}"
        elif key == "nodes" and "total" in want:
            if want[key] != got[key]:
                yield from of_objects(by_stack(want[key]), by_stack(got[key]), inner)
        else:
            yield from of_values(want[key], got[key], inner)


def of_lists(want: list[object], got: list[object], path: str) -> Iterator[str]:
    if len(want) == len(got):
        for index, item in enumerate(want):
            yield from of_values(item, got[index], f"{path}[{index}]")
        return
    yield f"{path}: want {len(want)} items, got {len(got)}"
    wanted = set(map(text, want))
    for odd in sorted(wanted ^ set(map(text, got))):
        yield f"{path}: {'missing' if odd in wanted else 'unexpected'} {odd[-200:]}"


def by_stack(rows: list[list[Any]]) -> Json:
    """Names each row of a tree by its stack. Siblings with one name stay apart."""
    stack: list[str] = []
    result: Json = {}
    for depth, name, *values in rows:
        stack[depth:] = [name]
        result.setdefault(";".join(stack), []).extend(values)
    return result
