"""The files in `cases`."""

import gzip
import json
import re
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import unquote

Json = dict[str, Any]

FOLDER = Path(__file__).parent / "cases"
# The sample types of the gauges in the uploads.
GAUGE = re.compile(r"\w:(inuse_objects|inuse_space|goroutines?|live|threadcreate):(bytes|count):")
ADDING_METHODS = {"SelectMergeStacktraces", "SelectMergeSpanProfile", "SelectMergeProfile", "SelectSeries", "Diff"}


def read(name: str) -> Any:
    return json.loads((FOLDER / name).read_bytes())


def queries() -> list[Json]:
    return list(read("cases.json"))


def adds_up_gauge(case: Json) -> bool:
    is_adding = case.get("method") in ADDING_METHODS or case.get("path", "").startswith("/pyroscope/render")
    return is_adding and GAUGE.search(unquote(json.dumps(case))) is not None


def uploads() -> list[Json]:
    """Returns the requests of all sources in the order of sending. The hand-made ones come last."""
    names = [file.parent.name for file in FOLDER.glob("sources/*/source.json")]
    requests = []
    for name in sorted(names, key=lambda name: (name == "edge", name)):
        source = read(f"sources/{name}/source.json")
        for request in source["requests"]:
            defaults = {
                "id": f"{name}/ingest/{request['n']:03}",
                "source": name,
                "tenant": source["tenant"],
                "origin_unix": source["origin_unix"],
            }
            requests.append(defaults | request)
    return requests


def body(upload: Json) -> bytes:
    if not upload.get("body"):
        return b""
    return Path(FOLDER, "sources", upload["source"], upload["body"]).read_bytes()


def quarantined() -> set[str]:
    return set(read("quarantine.json")) | {upload["id"] for upload in uploads() if upload.get("quarantine")}


@cache
def golden() -> dict[str, Json]:
    answers: dict[str, Json] = {}
    for file in FOLDER.glob("golden/*.json.gz"):
        answers.update(json.loads(gzip.decompress(file.read_bytes())))
    return answers


def update_golden(answers: dict[str, Json]) -> None:
    """Rewrites the files of these cases. The first part of an id names its file, and each case is a line."""
    merged = golden() | answers
    for group in {case_id.split("/")[0] for case_id in answers}:
        lines = []
        for case_id in sorted(merged):
            if case_id.split("/")[0] == group:
                answer = json.dumps(merged[case_id], ensure_ascii=False, separators=(",", ":"))
                lines.append(f"{json.dumps(case_id)}: {answer}")
        text = "{\n" + ",\n".join(lines) + "\n}\n"
        (FOLDER / "golden" / f"{group}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
