"""Turns a rendered chart into pods for podman: pods.py FOLDER < manifests

Writes FOLDER/NAME.yaml for each replica of a StatefulSet or Deployment, with all ConfigMaps. Prints a line for each
pod, with tabs between: its name, the port and path that Kubernetes would ask for readiness, and the names of the Services that select it.
"""

import base64
import copy
import pathlib
import sys
from collections.abc import Iterator
from typing import Any

import yaml

Manifest = dict[str, Any]


def service_names(service: Manifest) -> list[str]:
    name, namespace = service["metadata"]["name"], service["metadata"]["namespace"]
    domains = ("", f".{namespace}", f".{namespace}.svc", f".{namespace}.svc.cluster.local")
    return [name + domain for domain in domains]


def selects(service: Manifest, labels: dict[str, str]) -> bool:
    selector: dict[str, str] = service["spec"]["selector"]
    return selector.items() <= labels.items()


def container_port(container: Manifest, port: int | str) -> int | None:
    """The number of a port that may be given by its name."""
    return next((p["containerPort"] for p in container.get("ports", []) if port in (p["name"], p["containerPort"])), None)


def has_same_ports(service: Manifest, containers: list[Manifest]) -> bool:
    """The name of a Service leads directly to the pods, so a Service with other ports does not work."""
    ports = service["spec"]["ports"]
    return all(any(port["port"] == container_port(container, port["targetPort"]) for container in containers) for port in ports)


def projected_files(volume: Manifest, secrets: dict[str, Manifest]) -> Manifest:
    """A ConfigMap with the name of a projected volume and the files of its Secrets. Podman has no such volumes."""
    files = {}
    for source in volume["projected"]["sources"]:
        for key, value in secrets[source["secret"]["name"]]["data"].items():
            files[key] = base64.b64decode(value).decode()
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": volume["name"]}, "data": files}


def pods(workload: Manifest) -> Iterator[Manifest]:
    """The pods of a workload. podman makes the volumes that their claims name."""
    name, spec = workload["metadata"]["name"], workload["spec"]
    for replica in range(spec.get("replicas", 1)):
        pod_name = f"{name}-{replica}"
        pod = {"apiVersion": "v1", "kind": "Pod", **copy.deepcopy(spec["template"])}
        pod["metadata"]["name"] = pod["spec"]["hostname"] = pod_name
        # Podman limits annotations to 63 characters. A checksum has 64.
        pod["metadata"].pop("annotations", None)
        # Podman rejects or ignores settings for the scheduler and for cloud identities.
        for key in ("serviceAccountName", "topologySpreadConstraints", "nodeSelector", "affinity"):
            pod["spec"].pop(key, None)
        for claim in spec.get("volumeClaimTemplates", []):
            volume = claim["metadata"]["name"]
            source = {"name": volume, "persistentVolumeClaim": {"claimName": f"{volume}-{pod_name}"}}
            pod["spec"].setdefault("volumes", []).append(source)
        yield pod


def main(folder: pathlib.Path) -> None:
    objects = [item for item in yaml.safe_load_all(sys.stdin) if item]
    services = [item for item in objects if item["kind"] == "Service"]
    config = [item for item in objects if item["kind"] == "ConfigMap"]
    secrets = {item["metadata"]["name"]: item for item in objects if item["kind"] == "Secret"}
    for workload in (item for item in objects if item["kind"] in ("StatefulSet", "Deployment")):
        for pod in pods(workload):
            labels, containers = pod["metadata"]["labels"], pod["spec"]["containers"]
            names = []
            for service in services:
                if selects(service, labels) and has_same_ports(service, containers):
                    names.extend(service_names(service))
            probe = containers[0]["readinessProbe"]["httpGet"]
            port = container_port(containers[0], probe["port"])
            # Podman would publish the ports on the host, where they conflict, and does not support port names in probes.
            for container in containers:
                for key in ("ports", "startupProbe", "readinessProbe", "livenessProbe"):
                    container.pop(key, None)
                # Podman would give the pod a low priority on the CPU.
                container.get("resources", {}).pop("requests", None)
            projected = []
            for volume in pod["spec"]["volumes"]:
                if "projected" in volume:
                    projected.append(projected_files(volume, secrets))
                    del volume["projected"]
                    volume["configMap"] = {"name": volume["name"]}
            pod_name = pod["metadata"]["name"]
            (folder / f"{pod_name}.yaml").write_text(yaml.safe_dump_all([*config, *projected, pod]))
            print(pod_name, port, probe["path"], ",".join(names), sep="\t")


main(pathlib.Path(sys.argv[1]))
