"""Prints the Service that an Ingress or HTTPRoute sends each path to, one a line: routes.py PATH... < manifests"""

import sys
from collections.abc import Iterator
from typing import Any

import yaml


def routes(item: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Prefixes of paths with their Services."""
    for rule in item["spec"]["rules"]:
        if item["kind"] == "HTTPRoute":
            yield rule["matches"][0]["path"]["value"], rule["backendRefs"][0]["name"]
        else:
            for path in rule["http"]["paths"]:
                yield path["path"], path["backend"]["service"]["name"]


def leads_to(prefix: str, path: str) -> bool:
    return path == prefix or path.startswith(prefix.rstrip("/") + "/")


items = [item for item in yaml.safe_load_all(sys.stdin) if item and item["kind"] in ("Ingress", "HTTPRoute")]
known = [route for item in items for route in routes(item)]
for path in sys.argv[1:]:
    # Ingress and HTTPRoute use the longest matching prefix.
    print(max((len(prefix), service) for prefix, service in known if leads_to(prefix, path))[1])
