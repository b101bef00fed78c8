"""Replays recorded requests of real clients, and compares the answers with those of Pyroscope."""

import argparse
import json
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import corpus, queries, replay, servers, verdicts
from .client import Client
from .corpus import Json


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="cargo xtask conformance", description=__doc__, allow_abbrev=False)
    parser.add_argument("--layout", choices=servers.LAYOUTS, help="check only one process, or only a cluster")
    parser.add_argument("--only", type=pattern, metavar="REGEX", help="check only the cases whose ids match")
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--server", type=Path, metavar="PROGRAM", help="check this program, and build nothing")
    action.add_argument("--list", action="store_true", help="print the ids of the cases")
    action.add_argument("--show", metavar="ID", help="print a case and its golden answer")
    action.add_argument("--record", metavar="HOST:PORT", help="take the golden answers from this Pyroscope")
    return parser.parse_args()


def pattern(text: str) -> re.Pattern[str]:
    try:
        return re.compile(text)
    except re.error as error:
        raise argparse.ArgumentTypeError(str(error)) from error


def collect(client: Client, selected: set[str]) -> dict[str, Json]:
    """Sends all uploads, because a query can depend on any. Returns the answers to the selected cases."""
    answers = replay.send_all(client)
    for case in corpus.queries():
        if case["id"] in selected:
            answers[case["id"]] = queries.ask(client, case)
    return {case_id: answers[case_id] for case_id in selected}


def check_layout(program: Path, layout: str, selected: set[str]) -> verdicts.Verdicts:
    """Asks all cases with the default settings, and those that add up a gauge again with querier.sum_gauges."""
    with servers.running(program, layout) as deployment:
        client = Client(deployment.start())
        answers = collect(client, selected)
        sums = {}
        if of_gauges := [case for case in corpus.queries() if case["id"] in selected and corpus.adds_up_gauge(case)]:
            client.address = deployment.sum_gauges()
            sums = {case["id"]: queries.ask(client, case) for case in of_gauges}
        result = verdicts.judge(answers | sums)
        verdicts.judge_means(result, answers, sums)
        if result.failed:
            print(servers.last_lines(deployment.folder), file=sys.stderr)
        return result


def check(program: Path, layouts: list[str], selected: set[str]) -> None:
    if not program.is_file():
        sys.exit(f"there is no program at {program}")
    if not selected:
        sys.exit("all selected cases are in quarantine")
    print(f"comparing {len(selected)} cases with {corpus.read('set.json')['recorded_with']}", flush=True)
    with ThreadPoolExecutor(len(layouts)) as pool:
        runs = {layout: pool.submit(check_layout, program, layout, selected) for layout in layouts}
    for layout, run in runs.items():
        verdicts.report(layout, run.result())
    if any(run.result().failed for run in runs.values()):
        sys.exit("`cargo xtask conformance --show ID` prints a case and its golden answer")


def record(address: str, selected: set[str]) -> None:
    answers = collect(Client(address), selected)
    for case_id, answer in answers.items():
        if answer.get("status") in (0, 502, 503, 504) or answer.get("grpc") in ("UNAVAILABLE", "DEADLINE_EXCEEDED"):
            sys.exit(f"nothing was recorded, because the server does not work: {case_id}: {answer}")
    corpus.update_golden(answers)
    print(f"recorded {len(answers)} answers")


def main() -> None:
    options = arguments()
    cases = {case["id"]: case for case in corpus.uploads() + corpus.queries()}
    selected = {case_id for case_id in cases if not options.only or options.only.search(case_id)}
    if not selected:
        sys.exit("no case matches --only; --list prints the ids")
    if options.server:
        layouts = [options.layout] if options.layout else list(servers.LAYOUTS)
        check(options.server.resolve(), layouts, selected - corpus.quarantined())
    elif options.record:
        record(options.record, selected)
    elif options.list:
        print("\n".join(sorted(selected)))
    elif options.show in cases:
        print(json.dumps({"case": cases[options.show], "golden": corpus.golden().get(options.show)}, indent=1))
    else:
        sys.exit(f"there is no case {options.show}; --list prints the ids")


if __name__ == "__main__":
    main()
