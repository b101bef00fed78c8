"""Sends the recorded uploads."""

import time

from . import corpus, timeshift
from .client import FRAME_HEADER_BYTES, Client
from .corpus import Json

# Most bodies are compressed. This keeps their content below the default rate limit of a tenant.
BYTES_PER_SECOND = 500_000
REFILL_SECONDS = 2
MAX_WAITS = 7


def send_all(client: Client) -> dict[str, Json]:
    answers = {}
    for upload in corpus.uploads():
        body = corpus.body(upload)
        answer = send(client, upload, body)
        for _ in range(MAX_WAITS):
            # A real client waits at the rate limit. For a hand-made request, the refusal is the answer.
            is_limited = answer.get("status") == 429 or answer.get("grpc") == "RESOURCE_EXHAUSTED"
            if not is_limited or upload["source"] == "edge":
                break
            time.sleep(REFILL_SECONDS)
            answer = send(client, upload, body)
        answers[upload["id"]] = answer
        time.sleep(min(REFILL_SECONDS, len(body) / BYTES_PER_SECOND))
    return answers


def send(client: Client, upload: Json, body: bytes) -> Json:
    shift = timeshift.Shift(client.base_seconds - upload["origin_unix"])
    tenant = client.tenant_header(upload["tenant"])
    path = upload["path"]
    if upload["kind"] == "otlp-grpc":
        code, _ = client.grpc(path, tenant, shift.body(upload, body[FRAME_HEADER_BYTES:]))
        return {"grpc": code}
    if upload.get("query"):
        path += "?" + client.fill(shift.query(upload["query"]))
    response = client.http(upload["method"], path, upload["headers"] | tenant, shift.body(upload, body))
    if 200 <= response.status < 400:
        return {"status": response.status}
    return response.failure()
