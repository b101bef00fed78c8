"""Runs the unit tests of the Prometheus rules: rules.py FILE...

Requires promtool, which evaluates all rules at each step of a test. To save that time, a test gets only the alerts that it checks.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

import yaml

Document = dict[str, Any]


def needed_rules(groups: list[Document], test: Document) -> list[Document]:
    # An expression can read any alert from the series ALERTS.
    if "promql_expr_test" in test:
        return groups
    alerts = {check["alertname"] for check in test["alert_rule_test"]}
    return [group | {"rules": [rule for rule in group["rules"] if "record" in rule or rule["alert"] in alerts]} for group in groups]


def split(file: pathlib.Path, folder: pathlib.Path) -> None:
    """Writes each test and its rules to files of their own."""
    suite = yaml.safe_load(file.read_text())
    groups = [group for name in suite["rule_files"] for group in yaml.safe_load((file.parent / name).read_text())["groups"]]
    for number, test in enumerate(suite["tests"], start=1):
        rules = folder / f"{file.stem}-{number}.rules"
        rules.write_text(json.dumps({"groups": needed_rules(groups, test)}))
        rules.with_suffix(".test").write_text(json.dumps(suite | {"rule_files": [rules.name], "tests": [test]}))


def main() -> int:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        for file in sys.argv[1:]:
            split(pathlib.Path(file), folder)
        return subprocess.run(["promtool", "test", "rules", *sorted(folder.glob("*.test"))], check=False).returncode


sys.exit(main())
