"""Checks what the chart renders, and what its installations and upgrades do to a real API server: releases.py [Rendered | Installed]

Requires helm. `Installed` also requires openssl, and kube-apiserver and etcd in the PATH or in the folder $KUBE_BIN (conda-forge has them as
kubernetes-server and etcd). Both listen on loopback. No pod runs, so this needs neither root nor an image.
"""

import functools
import itertools
import json
import os
import pathlib
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any, ClassVar

import yaml

Manifest = dict[str, Any]

CHART = pathlib.Path(__file__).resolve().parents[2] / "helm/flamestore"
BUCKET = {"storage": {"backend": "s3", "s3": {"bucket_name": "profiles"}}}
DISCOVERY = {"discovery": {"enabled": True}}
EBPF = {"ebpf": {"enabled": True}}
INGRESS: Manifest = {"enabled": True, "hosts": ["p.example.org"], "tls": [{"hosts": ["*.example.org"]}]}
IDS = {"runAsUser", "runAsGroup", "fsGroup"}


class Refused(Exception):
    """The error of Helm."""


def helm(*args: str, values: Manifest | None = None, kubeconfig: str = os.devnull) -> str:
    command = ["helm", *args, f"--kubeconfig={kubeconfig}", *([] if values is None else ["--values=-"])]
    # By default, Helm spends a third of its time on garbage collection.
    environment = os.environ | {"GOGC": "400"}
    done = subprocess.run(command, input=json.dumps(values), env=environment, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Refused(done.stderr)
    return done.stdout


def render(values: Manifest, *args: str, chart: pathlib.Path = CHART) -> list[Manifest]:
    return [item for item in yaml.safe_load_all(helm("template", "flamestore", str(chart), *args, values=values)) if item]


def roles(**pyroscope: Any) -> Manifest:
    return {"architecture": {"microservices": {"enabled": True}}, "pyroscope": {"structuredConfig": BUCKET, **pyroscope}}


def of_kind(objects: list[Manifest], *kinds: str) -> dict[str, Manifest]:
    """Objects by their names, without the name of the release."""
    return {item["metadata"]["name"].removeprefix("flamestore-"): item for item in objects if item["kind"] in kinds}


def pods(objects: list[Manifest]) -> dict[str, Manifest]:
    return {name: item["spec"]["template"] for name, item in of_kind(objects, "Deployment", "StatefulSet").items()}


def config(objects: list[Manifest], name: str = "config") -> Any:
    (text,) = of_kind(objects, "ConfigMap")[name]["data"].values()
    return yaml.safe_load(text)


class Rendered(unittest.TestCase):
    def test_without_discovery_no_pod_has_rights_or_a_token(self) -> None:
        for file in CHART.glob("ci/*-values.yaml"):
            objects = render(yaml.safe_load(file.read_text()) | {"discovery": None, "dataSource": None})
            self.assertNotIn("rbac.authorization.k8s.io", json.dumps(objects))
            self.assertNotIn('"serviceAccountToken"', json.dumps(objects))
            self.assertNotIn("service_account_dir", json.dumps(objects))

    def test_only_distributors_get_the_token(self) -> None:
        for values, expected in ({}, ["flamestore"]), (roles(), ["distributor"]):
            found = pods(render(values | DISCOVERY))
            self.assertEqual([name for name, pod in found.items() if '"serviceAccountToken"' in json.dumps(pod)], expected)
            self.assertFalse(any(pod["spec"]["automountServiceAccountToken"] for pod in found.values()))

    def test_values_that_would_fail_later_are_rejected(self) -> None:
        tenants = {"auth": {"enabled": True, "tenants": ["a"]}, "pyroscope": {"structuredConfig": {"multitenancy_enabled": True}}}
        cases: list[tuple[Manifest, str]] = [
            (DISCOVERY | {"pyroscope": {"serviceAccount": {"create": False}}}, "service account default"),
            ({"pyroscope": {"extraArgs": {"discovery.enabled": True}}}, "have no token"),
            ({**tenants, **EBPF}, "ebpf.tenant is anonymous"),
            ({**tenants, **EBPF, "discovery": {"tenant": "a", "tenants": {"shop": "b"}}}, "discovery.tenants is b"),
            ({"discovery": {"tenants": {"shop": "a"}}}, "discovery.tenants requires"),
            ({**tenants, "dataSource": {"enabled": True}}, "dataSource.tenant is anonymous"),
            (roles(service={"nodePort": 30040}), "Services of all roles"),
            (roles(service={"loadBalancerIP": "192.0.2.1"}), "Services of all roles"),
        ]
        for values, words in cases:
            self.assertRaisesRegex(Refused, words, render, values)

    def test_only_an_unambiguous_ingress_sets_the_external_url(self) -> None:
        self.assertIn('"-api.external-url=https://p.example.org"', json.dumps(render({"ingress": INGRESS})))
        cases: list[Manifest] = [
            {"ingress": INGRESS | {"hosts": ["p.example.org", "q.example.org"]}},
            {"ingress": INGRESS | {"hosts": ["p.example.com"]}},
            {"ingress": INGRESS, "pyroscope": {"structuredConfig": {"api": {"external-url": ""}}}},
        ]
        for values in cases:
            self.assertNotIn("-api.external-url", json.dumps(render(values)))

    def test_own_pods_ask_only_for_the_profiles_that_they_have(self) -> None:
        asked = {f"profiles.grafana.com/{name}.scrape": "true" for name in ("cpu", "memory", "goroutine", "block", "mutex")}
        for variables, count in ({}, 1), ({"_RJEM_MALLOC_CONF": "prof:true"}, 2):
            pod = pods(render({"pyroscope": {"podAnnotations": asked, "extraEnvVars": variables}}))["flamestore"]
            self.assertEqual([name for name in asked if name in pod["metadata"]["annotations"]], list(asked)[:count])

    def test_the_profiler_replaces_scrapes_of_cpu_and_passes_the_network_policy(self) -> None:
        values = {"networkPolicy": {"from": [{"podSelector": {"matchLabels": {"a": "b"}}}]}}
        objects = render({**values, **DISCOVERY, **EBPF})
        self.assertEqual(config(objects)["discovery"]["profile_types"], ["memory", "goroutine", "block", "mutex", "fgprof"])
        limited = config(render({**DISCOVERY, "ebpf": {"enabled": True, "namespaces": ["pay-*"]}}))["discovery"]
        self.assertEqual((limited.get("profile_types"), limited["skip_cpu_in"]), (None, ["pay-*"]))
        labels = of_kind(objects, "DaemonSet")["ebpf"]["spec"]["template"]["metadata"]["labels"]
        self.assertIn({"podSelector": {"matchLabels": labels}}, of_kind(objects, "NetworkPolicy")["flamestore"]["spec"]["ingress"][0]["from"])
        for service in of_kind(objects, "Service").values():
            self.assertFalse(service["spec"]["selector"].items() <= labels.items())

    def test_the_profiler_gets_more_rights_only_on_request(self) -> None:
        def context(**values: object) -> Manifest:
            daemons = of_kind(render({"ebpf": {"enabled": True, **values}}), "DaemonSet")
            found: Manifest = daemons["ebpf"]["spec"]["template"]["spec"]["containers"][0]["securityContext"]
            return found

        usual = context()
        self.assertNotIn("SYS_ADMIN", usual["capabilities"]["add"])
        self.assertIs(usual["allowPrivilegeEscalation"], False)
        self.assertEqual(context(securityContext=None, extraCapabilities=None), usual)
        self.assertEqual(context(extraCapabilities=["SYS_ADMIN"])["capabilities"]["add"], [*usual["capabilities"]["add"], "SYS_ADMIN"])
        del usual["allowPrivilegeEscalation"]
        self.assertEqual(context(securityContext={"privileged": True}), usual | {"privileged": True})

    def test_the_data_source_leads_to_the_query_frontend(self) -> None:
        (source,) = config(render(roles() | {"dataSource": {"enabled": True}, "auth": {"existingSecret": "mine"}}), "datasource")["datasources"]
        self.assertEqual(source["url"], "http://flamestore-query-frontend.default.svc:4040")

    def test_each_role_scales_by_its_own_signal(self) -> None:
        named = {role: {"autoscaling": {"enabled": True}} for role in ("ingester", "store-gateway")}
        values = roles(autoscaling={"enabled": True, "serverMetrics": True}, components=named, extraArgs={"querier.max-concurrent": 10})
        objects = render(values | {"discovery": {"enabled": True, "maxTargets": 1000}})
        scalers = {name: item["spec"] for name, item in of_kind(objects, "HorizontalPodAutoscaler").items()}
        signals = {
            name: {metric["pods"]["metric"]["name"]: metric["pods"]["target"]["averageValue"] for metric in spec["metrics"][1:]}
            for name, spec in scalers.items()
        }
        expected = {
            "distributor": {"flamestore_discovery_targets": "700000m"},
            "ingester": {"flamestore_ingester_memory_needed_bytes": "1"},
            "querier": {"pyroscope_query_frontend_queries_in_progress": "7000m"},
            "query-frontend": {},
            "store-gateway": {},
        }
        self.assertEqual(signals, expected)
        for name, pod in pods(objects).items():
            self.assertEqual(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"], "500m" if name in scalers else "100m")
        self.assertEqual(scalers["ingester"]["behavior"]["scaleDown"]["selectPolicy"], "Disabled")
        self.assertEqual(scalers["store-gateway"]["behavior"]["scaleDown"]["stabilizationWindowSeconds"], 1800)

    def test_ingesters_shrink_on_request_and_wait_a_whole_period(self) -> None:
        scaling = {"enabled": True, "behavior": {"scaleDown": {"selectPolicy": "Max"}}}
        scaler = of_kind(render(roles(components={"ingester": {"autoscaling": scaling}})), "HorizontalPodAutoscaler")["ingester"]
        policies = [{"type": "Pods", "value": 1, "periodSeconds": 600}]
        self.assertEqual(scaler["spec"]["behavior"]["scaleDown"], {"selectPolicy": "Max", "policies": policies, "stabilizationWindowSeconds": 600})

    def test_keda_can_own_the_replicas(self) -> None:
        single = {"pyroscope": {"structuredConfig": BUCKET, "autoscaling": {"enabled": True, "external": True}}}
        for values, name in (roles(components={"querier": {"replicaCount": None}}), "querier"), (single, "flamestore"):
            objects = render(values)
            workloads = of_kind(objects, "Deployment", "StatefulSet")
            self.assertEqual([other for other, item in workloads.items() if "replicas" not in item["spec"]], [name])
            self.assertFalse(of_kind(objects, "HorizontalPodAutoscaler"))
            self.assertIn("-memberlist.join=", json.dumps(workloads[name]))

    def test_the_load_balancer_of_a_role_can_be_restricted(self) -> None:
        spec = {"type": "LoadBalancer", "loadBalancerIP": "192.0.2.1", "loadBalancerSourceRanges": ["192.0.2.0/24"], "externalTrafficPolicy": "Local"}
        port = {"nodePort": 30040, "appProtocol": "http"}
        services = of_kind(render(roles(components={"distributor": {"service": {**spec, **port}}})), "Service")
        self.assertEqual([name for name, item in services.items() if item["spec"] | spec == item["spec"]], ["distributor"])
        self.assertLessEqual(port.items(), services["distributor"]["spec"]["ports"][0].items())

    def test_the_network_policy_admits_istio_ambient(self) -> None:
        labelled = {"extraLabels": {"istio.io/dataplane-mode": "ambient"}}
        cases: list[tuple[Manifest, bool]] = [
            ({}, False),
            ({"pyroscope": labelled}, True),
            (roles(components={"distributor": labelled}), True),
            ({"networkPolicy": {"istioAmbient": True}}, True),
        ]
        for values, expected in cases:
            for rule in of_kind(render(values), "NetworkPolicy")["flamestore"]["spec"]["ingress"]:
                self.assertEqual({"port": 15008} in rule["ports"], expected)

    def test_openshift_assigns_the_ids_also_below_an_umbrella_chart(self) -> None:
        umbrella = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(CHART, umbrella / "charts/flamestore")
        chart = {"apiVersion": "v2", "name": "all", "version": "1.0.0", "dependencies": [{"name": "flamestore", "version": "*"}]}
        (umbrella / "Chart.yaml").write_text(json.dumps(chart))
        cases: list[tuple[Manifest, set[str]]] = [
            ({}, set()),
            ({"pyroscope": {"podSecurityContext": dict.fromkeys(IDS)}}, set()),
            ({"pyroscope": {"podSecurityContext": {"runAsUser": 1000660000}}}, {"runAsUser"}),
            ({"openShift": False}, IDS),
        ]
        for values, expected in cases:
            (umbrella / "values.yaml").write_text(json.dumps({"flamestore": values}))
            objects = render({}, "--api-versions=security.openshift.io/v1", chart=umbrella)
            for pod in pods(objects)["flamestore"], of_kind(objects, "Pod")["test"]:
                self.assertEqual(IDS & pod["spec"]["securityContext"].keys(), expected)

    def test_a_name_override_keeps_the_names_of_pyroscope(self) -> None:
        text = helm("template", "pyroscope", str(CHART), values={"nameOverride": "pyroscope"})
        for kind in "Service", "ServiceAccount":
            self.assertIn("pyroscope", of_kind([item for item in yaml.safe_load_all(text) if item], kind))


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


def until(condition: Callable[[], bool], what: str) -> None:
    end = time.monotonic() + 120
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(what)
        time.sleep(0.1)


class Installed(unittest.TestCase):
    folder: ClassVar[pathlib.Path]
    url: ClassVar[str]
    token = secrets.token_hex(16)

    @classmethod
    def start(cls, program: str, *args: str) -> None:
        path = shutil.which(program, path=os.environ.get("KUBE_BIN")) or program
        with (cls.folder / "log").open("a") as log:
            process = subprocess.Popen([path, *args], cwd=cls.folder, stdout=log, stderr=log, env={})
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.kill)

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        port, store, peer = free_port(), f"http://127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"
        cls.url = f"https://127.0.0.1:{port}"
        certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(["openssl", *certificate.split(), "-keyout", "key", "-out", "crt"], cwd=cls.folder, check=True, capture_output=True)
        (cls.folder / "tokens").write_text(f"{cls.token},admin,admin,system:masters\n")
        kubeconfig = {
            "clusters": [{"name": "check", "cluster": {"server": cls.url, "certificate-authority": "crt"}}],
            "users": [{"name": "check", "user": {"token": cls.token}}],
            "contexts": [{"name": "check", "context": {"cluster": "check", "user": "check"}}],
            "current-context": "check",
        }
        (cls.folder / "kubeconfig").write_text(json.dumps(kubeconfig))
        cls.start("etcd", f"--listen-client-urls={store}", f"--advertise-client-urls={store}", f"--listen-peer-urls={peer}", "--unsafe-no-fsync")
        flags = f"""--etcd-servers={store} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port={port}
            --endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/16 --tls-cert-file=crt --tls-private-key-file=key
            --authorization-mode=RBAC --token-auth-file=tokens --service-account-issuer={cls.url} --service-account-key-file=crt
            --service-account-signing-key-file=key"""
        cls.start("kube-apiserver", *flags.split())
        try:
            until(cls.is_ready, "the API server is not ready")
        except TimeoutError as error:
            error.add_note((cls.folder / "log").read_text()[-2000:])
            raise

    @classmethod
    def is_ready(cls) -> bool:
        try:
            cls.call("GET", "/api/v1/namespaces/default")
        except urllib.error.URLError:
            return False
        return True

    @classmethod
    def call(cls, method: str, path: str, body: Manifest | None = None) -> Any:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {cls.token}", "Content-Type": kind}
        request = urllib.request.Request(cls.url + path, json.dumps(body).encode() if body else None, headers, method=method)
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=cls.folder / "crt"))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(request, timeout=60) as response:
            return json.load(response)

    def setUp(self) -> None:
        self.enter_new_namespace()

    def enter_new_namespace(self) -> None:
        self.namespace = self.call("POST", "/api/v1/namespaces", {"metadata": {"generateName": "check-"}})["metadata"]["name"]

    def helm(self, command: str, *args: str, values: Manifest | None = None) -> str:
        return helm(command, "flamestore", *args, f"--namespace={self.namespace}", values=values, kubeconfig=str(self.folder / "kubeconfig"))

    def apply(self, values: Manifest, *args: str) -> str:
        return self.helm("upgrade", str(CHART), "--install", "--reset-values", *args, values=values)

    def may(self, account: str, verb: str, resource: str, namespace: str) -> bool:
        attributes = {"verb": verb, "resource": resource, "namespace": namespace}
        spec = {"user": f"system:serviceaccount:{self.namespace}:{account}", "resourceAttributes": attributes}
        return bool(self.call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": spec})["status"]["allowed"])

    def ingesters(self, method: str = "GET", path: str = "", body: Manifest | None = None) -> Any:
        return self.call(method, f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/flamestore-ingester{path}", body)

    def test_an_upgrade_does_not_move_the_address_of_logins(self) -> None:
        auth = {"auth": {"enabled": True}}
        self.apply(auth)
        self.assertIn("api.external-url=https://p.example.org", self.apply(auth | {"ingress": INGRESS}).partition("does not know this address")[2])
        workload = self.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/flamestore")
        self.assertNotIn("-api.external-url", json.dumps(workload))

    def test_an_open_release_needs_a_choice_and_then_keeps_its_tokens(self) -> None:
        # Only the defaults of the installed chart reach an upgrade with --reuse-values. Those of an open one lack auth.open.
        installed = self.folder / self.namespace
        (installed / "templates").mkdir(parents=True)
        shutil.copy(CHART / "Chart.yaml", installed)
        (installed / "values.yaml").write_text(json.dumps({"auth": {"enabled": False}}))
        self.helm("install", str(installed))
        for flag in "--reuse-values", "--reset-then-reuse-values", "--reset-values":
            self.assertRaisesRegex(Refused, "--set auth.open=true", self.helm, "upgrade", str(CHART), flag)

        self.assertIn("log in as admin", self.apply({"auth": {"enabled": True}}))
        path = f"/api/v1/namespaces/{self.namespace}/secrets/flamestore-tokens"
        tokens = self.call("GET", path)
        self.assertNotIn("immutable", tokens)
        self.apply({})
        self.assertEqual(self.call("GET", path)["data"], tokens["data"])

    def test_the_notes_say_whether_pods_are_profiled(self) -> None:
        self.assertRegex(self.apply({"alloy": {"enabled": True}}), "Discovery is off.*alloy.enabled installs no agent")
        self.assertRegex(self.apply(DISCOVERY), "(?s)Discovery is on.*list and watch pods.*can hold secrets")

    def test_discovery_may_list_and_watch_pods_and_nothing_else(self) -> None:
        self.apply({"discovery": {"enabled": True, "namespaces": ["default"]}})
        until(lambda: self.may("flamestore", "list", "pods", "default"), "the Role has no effect")
        self.assertFalse(self.may("flamestore", "list", "pods", "kube-system"))
        self.apply(DISCOVERY | EBPF)
        for account in "flamestore", "flamestore-ebpf":
            until(functools.partial(self.may, account, "watch", "pods", ""), "the ClusterRole has no effect")
            self.assertFalse(self.may(account, "list", "secrets", "default") or self.may(account, "delete", "pods", "default"))
        # A release of the same name must not collide with the objects of the first.
        self.enter_new_namespace()
        self.apply(DISCOVERY | EBPF)

    def ways_to_apply(self) -> list[list[str]]:
        """Helm 4 applies on the server, except to releases that Helm 3 has installed."""
        return [[], ["--server-side=false"]] if "--server-side" in helm("upgrade", "--help") else [[]]

    def test_a_new_autoscaler_keeps_the_replicas(self) -> None:
        for args, external in itertools.product(self.ways_to_apply(), (False, True)):
            self.enter_new_namespace()
            self.apply(roles(components={"ingester": {"replicaCount": 6}}), *args)
            scaled = roles(components={"ingester": {"autoscaling": {"enabled": True, "external": external}}})
            for _ in range(2):
                self.apply(scaled, *args)
                self.assertEqual(self.ingesters()["spec"]["replicas"], 6)
            self.ingesters("PATCH", "/scale", {"spec": {"replicas": 8}})
            self.apply(scaled, *args)
            self.assertEqual(self.ingesters()["spec"]["replicas"], 8)

    def test_upgrades_and_rollbacks_leave_the_replicas_to_the_autoscaler(self) -> None:
        scaled = roles(components={"ingester": {"autoscaling": {"enabled": True}}})
        for args in self.ways_to_apply():
            self.enter_new_namespace()
            self.apply(scaled, *args)
            self.ingesters("PATCH", "/scale", {"spec": {"replicas": 6}})
            self.apply(scaled, *args)
            self.helm("rollback")
            self.assertEqual(self.ingesters()["spec"]["replicas"], 6)

    def test_a_volume_grows_by_the_steps_in_the_error(self) -> None:
        def values(**persistence: str) -> Manifest:
            return roles(components={"ingester": {"autoscaling": {"enabled": True}, "persistence": {"size": "1.5Gi", **persistence}}})

        self.apply(values())
        self.apply(values())
        self.assertRaisesRegex(Refused, "persistence.storageClassName", self.apply, values(storageClassName="fast"))
        self.assertRaisesRegex(Refused, "(?s)persistence.size.*patch pvc.*--cascade=orphan", self.apply, values(size="50Gi"))
        scaler = f"/apis/autoscaling/v2/namespaces/{self.namespace}/horizontalpodautoscalers/flamestore-ingester/status"
        self.call("PATCH", scaler, {"status": {"desiredReplicas": 6}})
        # No garbage collector runs, which would complete a deletion with orphans.
        self.ingesters("DELETE")
        self.apply(values(size="50Gi"))
        spec = self.ingesters()["spec"]
        self.assertEqual((spec["replicas"], spec["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"]), (6, "50Gi"))


unittest.main()
