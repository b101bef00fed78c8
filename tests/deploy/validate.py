"""Validates a file of manifests: validate.py FILE VERSION... Prints the number of objects, or exits with the errors.

Custom resources, which no schema of Kubernetes describes, are checked by `checks/manifests`, except those of cert-manager.
"""

import sys

import kubernetes_validate
import yaml

CUSTOM = {"ServiceMonitor", "PrometheusRule", "HTTPRoute", "Certificate", "Issuer"}


def main(path: str, versions: list[str]) -> None:
    with open(path, encoding="utf-8") as file:
        objects = [item for item in yaml.safe_load_all(file) if item]
    seen = set()
    for item in objects:
        name = f"{item['kind']}/{item['metadata']['name']}"
        if name in seen:
            sys.exit(f"{name} is there twice")
        seen.add(name)
        if item["kind"] in CUSTOM:
            continue
        for version in versions:
            try:
                kubernetes_validate.validate(item, version, strict=True)
            except (kubernetes_validate.ValidationError, kubernetes_validate.SchemaNotFoundError) as error:
                sys.exit(f"{name} for Kubernetes {version}: {error}")
    print(len(objects))


main(sys.argv[1], sys.argv[2:])
