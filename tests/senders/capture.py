"""Saves the uploads of a sender, and passes all its requests on to a server.

Usage: capture.py PORT SERVER_URL FILE.jsonl.gz
"""

import base64
import gzip
import json
import sys
import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

UPLOADS = ("/ingest", "/push.v1.PusherService/Push", "/v1development/profiles", "/profiling/v1/input")
HEADERS = ("Content-Type", "Content-Encoding")
PORT, SERVER_URL, FILE = sys.argv[1:]
FILE_LOCK = threading.Lock()
LINES: list[str] = []


def save(path: str, headers: dict[str, str], body: bytes) -> None:
    request = {"path": path, "headers": headers, "body": base64.b64encode(body).decode()}
    with FILE_LOCK, gzip.open(FILE, "wt") as file:
        LINES.append(json.dumps(request) + "\n")
        file.writelines(LINES)


class Proxy(BaseHTTPRequestHandler):
    def read_body(self) -> bytes:
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return body

    def forward(self) -> None:
        body = self.read_body()
        headers = {name: self.headers[name] for name in HEADERS if name in self.headers}
        if body and self.path.startswith(UPLOADS):
            save(self.path, headers, body)
        request = urllib.request.Request(SERVER_URL + self.path, body or None, headers, method=self.command)
        try:
            response = urllib.request.urlopen(request)
        except urllib.error.HTTPError as refusal:
            response = refusal
        answer = response.read()
        self.send_response(response.status)
        self.send_header("Content-Type", response.headers.get("Content-Type", "text/plain"))
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST = do_PUT = forward


ThreadingHTTPServer(("127.0.0.1", int(PORT)), Proxy).serve_forever()
