"""Decides which answers are equal, differ on purpose or fail."""

import re
import sys
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from . import compare, corpus
from .corpus import Json

DEVIATIONS = Path(__file__).parent / "deviations.tsv"
DIFFERENCES_PER_CASE = 4


@dataclass
class Verdicts:
    equal: list[str] = field(default_factory=list)
    on_purpose: list[str] = field(default_factory=list)
    failed: dict[str, list[str]] = field(default_factory=dict)
    # The cases whose answers change with querier.sum_gauges.
    means: list[str] = field(default_factory=list)


def deviations() -> list[re.Pattern[str]]:
    rules = []
    for line in DEVIATIONS.read_text(encoding="utf-8").splitlines():
        if line.strip() and not line.startswith("#"):
            pattern, _, reason = line.partition("\t")
            if not reason.strip():
                sys.exit(f"{DEVIATIONS}: the rule {pattern} needs a tab and a reason")
            rules.append(re.compile(pattern))
    return rules


def judge(answers: dict[str, Json]) -> Verdicts:
    golden = corpus.golden()
    rules = deviations()
    verdicts = Verdicts()
    for case_id, answer in sorted(answers.items()):
        if case_id not in golden:
            verdicts.failed[case_id] = ["there is no golden answer"]
            continue
        differences = list(islice(compare.differences(golden[case_id], answer), DIFFERENCES_PER_CASE))
        if not differences:
            verdicts.equal.append(case_id)
        elif "error" not in answer and any(rule.fullmatch(case_id) for rule in rules):
            verdicts.on_purpose.append(case_id)
        else:
            verdicts.failed[case_id] = differences
    known = {case["id"] for case in corpus.uploads() + corpus.queries()}
    for case_id in sorted(golden.keys() - known):
        verdicts.failed[case_id] = ["the golden answer has no case"]
    return verdicts


def judge_means(verdicts: Verdicts, answers: dict[str, Json], sums: dict[str, Json]) -> None:
    """The default settings may give a gauge other data than querier.sum_gauges does, but no other status."""
    for case_id, summed in sums.items():
        mean = answers[case_id]
        outcomes = [{key: value for key, value in answer.items() if key != "data"} for answer in (mean, summed)]
        if outcomes[0] != outcomes[1]:
            verdicts.failed[case_id] = [f"{outcomes[0]} by default, but {outcomes[1]} with querier.sum_gauges"]
        elif mean != summed:
            verdicts.means.append(case_id)


def report(layout: str, verdicts: Verdicts) -> None:
    for case_id, differences in verdicts.failed.items():
        print(f"{layout}: FAIL {case_id}", *differences, sep="\n    ")
    for rule in deviations():
        if any(map(rule.fullmatch, verdicts.equal)) and not any(map(rule.fullmatch, verdicts.on_purpose)):
            print(f"{layout}: no checked case needs the deviation {rule.pattern}")
    print(
        f"{layout}: {len(verdicts.equal)} equal, {len(verdicts.on_purpose)} differ on purpose, "
        f"{len(verdicts.failed)} failed; {len(verdicts.means)} about gauges needed querier.sum_gauges"
    )
