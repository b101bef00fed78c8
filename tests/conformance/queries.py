"""Asks a query over the protocol that its case names."""

import gzip
import json

from . import canonical, messages, protobuf
from .client import Client, Response
from .corpus import Json

COMPRESSED_FRAME = 0x01
TRAILER_FRAME = 0x80


def ask(client: Client, template: Json) -> Json:
    case = json.loads(client.fill(json.dumps(template)))
    case["headers"] = case.get("headers", {}) | client.tenant_header(case.get("tenant", "main"))
    protocol = PROTOCOLS[case.get("kind", "connect")]
    try:
        return protocol(client, case)
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        return {"status": 200, "error": f"cannot decode the answer: {error!r}"}


def rpc_path(case: Json) -> str:
    return f"/{case['service']}/{case['method']}"


def post(client: Client, case: Json, headers: dict[str, str], body: bytes) -> Response:
    return client.http("POST", rpc_path(case), headers | case["headers"], body)


def text_answer(client: Client, case: Json, response: Response) -> Json:
    if response.status != 200:
        return response.failure()
    if case["canon"] == "status":
        return {"status": 200}
    return {"status": 200, "data": canonical.from_body(case["canon"], response.body, client.base_ms)}


def binary_answer(client: Client, case: Json, message: bytes) -> Json:
    decoded = messages.decode(message, messages.SCHEMAS[case["schema"]])
    return {"status": 200, "data": canonical.from_json(case["canon"], decoded, client.base_ms)}


def http(client: Client, case: Json) -> Json:
    response = client.http(case.get("http", "GET"), case["path"], case["headers"], case.get("text", "").encode())
    return text_answer(client, case, response)


def connect(client: Client, case: Json) -> Json:
    response = post(client, case, {"Content-Type": "application/json"}, json.dumps(case["body"]).encode())
    return text_answer(client, case, response)


def connect_proto(client: Client, case: Json) -> Json:
    headers = {"Content-Type": "application/proto", "Connect-Protocol-Version": "1"}
    response = post(client, case, headers, messages.encode(case["proto"]))
    if response.status != 200:
        return response.failure()
    return binary_answer(client, case, response.body)


def grpc(client: Client, case: Json) -> Json:
    code, message = client.grpc(rpc_path(case), case["headers"], messages.encode(case["proto"]))
    if code != "OK":
        return {"grpc": code}
    return binary_answer(client, case, message)


def grpc_web(client: Client, case: Json) -> Json:
    request = messages.encode(case["proto"])
    headers = {"Content-Type": "application/grpc-web+proto", "X-Grpc-Web": "1"}
    response = post(client, case, headers, b"\0" + len(request).to_bytes(4, "big") + request)
    code = response.headers.get("grpc-status", "0")
    message = b""
    frames = protobuf.Reader(response.body)
    while response.status == 200 and frames.has_more():
        [flags] = frames.take(1)
        content = frames.take(int.from_bytes(frames.take(4), "big"))
        if flags & TRAILER_FRAME:
            for line in content.decode().lower().splitlines():
                if line.startswith("grpc-status:"):
                    code = line.removeprefix("grpc-status:").strip()
        else:
            message = gzip.decompress(content) if flags & COMPRESSED_FRAME else content
    if code != "0":
        return {"status": response.status, "grpc": code}
    if response.status != 200:
        return response.failure()
    return binary_answer(client, case, message)


def chain(client: Client, case: Json) -> Json:
    """Asks for exemplars, and then for the profile of the first one."""
    first = connect(client, case["first"] | {"canon": "json", "headers": case["headers"]})
    if first["status"] != 200:
        return {"status": first["status"], "error": "first step failed"}
    profile_id = first_profile_id(first["data"], case["where"])
    if profile_id is None:
        return {"status": 200, "error": "no exemplar with a profile id"}
    second = json.loads(json.dumps(case["then"]).replace("@ID@", profile_id))
    return connect(client, second | {"headers": case["headers"]})


def first_profile_id(answer: Json, labels: dict[str, str]) -> str | None:
    for series in answer.get("series", []):
        if labels.items() <= canonical.labels(series).items():
            for point in series.get("points", []):
                for exemplar in point.get("exemplars", []):
                    if exemplar.get("profileId"):
                        return str(exemplar["profileId"])
    return None


PROTOCOLS = {
    "http": http,
    "connect": connect,
    "connect-proto": connect_proto,
    "grpc": grpc,
    "grpc-web": grpc_web,
    "chain": chain,
}
