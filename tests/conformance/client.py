"""Sends paths and bodies byte for byte, with the tenants and the base time of one run."""

import gzip
import json
import re
import time
from contextlib import closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException

import grpc  # type: ignore[import-untyped]

from .corpus import Json

TIMEOUT_SECONDS = 120
GRPC_OPTIONS = [("grpc.max_receive_message_length", 64 << 20), ("grpc.enable_http_proxy", 0)]
# A flag and the length precede each message of gRPC.
FRAME_HEADER_BYTES = 5


@dataclass
class Response:
    """An HTTP response. If there was none, the status is 0 and the body says why."""

    status: int
    headers: dict[str, str]
    body: bytes

    def failure(self) -> Json:
        """Returns the status and the Connect code. The text of an error is not compared."""
        if self.status == 0:
            return {"status": 0, "error": self.body.decode()}
        try:
            code = json.loads(self.body)["code"]
        except (ValueError, KeyError, TypeError):
            code = None
        return {"status": self.status, "code": code if isinstance(code, str) else None}


class Client:
    def __init__(self, address: str) -> None:
        now = int(time.time())
        self.address = address
        self.tenant_prefix = f"conformance-{now}-"
        # 25 to 30 minutes ago is inside the ingestion window. A multiple of 300 s gives the steps the recorded phase.
        self.base_seconds = (now - 1500) // 300 * 300
        self.base_ms = self.base_seconds * 1000

    def fill(self, text: str) -> str:
        """Replaces the placeholders for times and tenants."""
        return re.sub(r"\$\{(ms|s|tenant):([^}]*)\}", self.placeholder, text)

    def placeholder(self, match: re.Match[str]) -> str:
        kind, value = match.groups()
        if kind == "tenant":
            return self.tenant_prefix + value
        base = self.base_ms if kind == "ms" else self.base_seconds
        return str(base + int(value))

    def tenant_header(self, tenant: str | None) -> dict[str, str]:
        """A tenant that starts with `=` is the whole value of the header."""
        if tenant is None:
            return {}
        if tenant.startswith("="):
            return {"x-scope-orgid": self.fill(tenant[1:])}
        return {"x-scope-orgid": self.tenant_prefix + tenant}

    def http(self, method: str, path: str, headers: dict[str, str], body: bytes) -> Response:
        try:
            with closing(HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)) as connection:
                connection.putrequest(method, path, skip_accept_encoding=True)
                for name, value in headers.items():
                    connection.putheader(name, value)
                if body or method in ("POST", "PUT"):
                    connection.putheader("Content-Length", str(len(body)))
                # A server may refuse a request before it has read the body.
                with suppress(BrokenPipeError, ConnectionResetError):
                    connection.endheaders(body)
                response = connection.getresponse()
                data = response.read()
        except (HTTPException, OSError) as error:
            return Response(status=0, headers={}, body=repr(error).encode())
        received = {name.lower(): value for name, value in response.getheaders()}
        if received.get("content-encoding") == "gzip":
            data = gzip.decompress(data)
        return Response(response.status, received, data)

    def grpc(self, path: str, metadata: dict[str, str], message: bytes) -> tuple[str, bytes]:
        """Returns the name of the status, and the response."""
        with grpc.insecure_channel(self.address, options=GRPC_OPTIONS) as channel:
            call = channel.unary_unary(path)
            try:
                return "OK", call(message, timeout=TIMEOUT_SECONDS, metadata=list(metadata.items()))
            except grpc.RpcError as error:
                return error.code().name, b""
