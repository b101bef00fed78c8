"""Starts Flamestore on free ports of the loopback interface."""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from .client import Client

# The roles of each process. Clients talk to the last one.
LAYOUTS = {
    "single": ["all"],
    "cluster": ["store-gateway", "ingester", "querier", "compactor", "distributor,query-frontend"],
}
# The roles of the process that then answers with sums. It replaces one with the same roles.
SUMMING = {"single": "all", "cluster": "query-frontend"}
FLAGS = [
    "-auth.multitenancy-enabled=true",
    "-server.http-listen-address=127.0.0.1",
    "-server.http-listen-port=0",
    "-server.grpc-listen-address=127.0.0.1",
    "-server.grpc-listen-port=0",
    "-memberlist.bind-addr=127.0.0.1",
    "-memberlist.bind-port=0",
    "-storage.backend=filesystem",
    # A busy machine reaches the default of 5 s.
    "-distributor.push.timeout=1m",
    # The defaults of Pyroscope.
    "-querier.max-query-length=24h",
    "-querier.max-query-lookback=7d",
]
# Enough for a machine with much else to do.
START_TIMEOUT_SECONDS = 120


class Server:
    def __init__(self, program: Path, roles: str, folder: Path, more: list[str]) -> None:
        flags = [
            f"-target={roles}",
            f"-memberlist.nodename={roles}",
            f"-storage.filesystem.dir={folder / 'bucket'}",
            f"-pyroscopedb.data-path={folder / roles}",
            *more,
        ]
        self.log = folder / f"{roles}.log"
        self.deadline = time.monotonic() + START_TIMEOUT_SECONDS
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([program, *FLAGS, *flags], stdout=log, stderr=log)

    def wait_for_log(self, pattern: str) -> re.Match[str]:
        while not (match := re.search(pattern, self.log.read_text(errors="replace"))):
            self.pause()
        return match

    def address(self) -> str:
        """Waits until it can answer queries."""
        address = self.wait_for_log(r'msg="listening".* http=(\S+)\s')[1]
        while Client(address).http("GET", "/ready", {}, b"").status != 200:
            self.pause()
        return address

    def pause(self) -> None:
        if self.process.poll() is not None or time.monotonic() > self.deadline:
            sys.exit(f"the server with -target={self.log.stem} did not start\n{last_lines(self.log.parent)}")
        time.sleep(0.1)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


class Deployment:
    def __init__(self, program: Path, layout: str, folder: Path) -> None:
        self.program = program
        self.layout = layout
        self.folder = folder
        self.servers: dict[str, Server] = {}
        self.joins: list[str] = []

    def start(self) -> str:
        """Returns the address for clients."""
        servers = [self.add(roles) for roles in LAYOUTS[self.layout]]
        return servers[-1].address()

    def sum_gauges(self) -> str:
        """Returns an address at which the same profiles are served with querier.sum_gauges."""
        roles = SUMMING[self.layout]
        if roles in self.servers:
            self.servers.pop(roles).stop()
        return self.add(roles, "-querier.sum-gauges=true").address()

    def add(self, roles: str, *flags: str) -> Server:
        server = Server(self.program, roles, self.folder, [*self.joins, *flags])
        self.servers[roles] = server
        server.wait_for_log('msg="ready"')
        if self.layout == "cluster":
            peer = server.wait_for_log(r'msg="gossip started".* address=(\S+)\s')[1]
            self.joins.append(f"-memberlist.join={peer}")
        return server


@contextmanager
def running(program: Path, layout: str) -> Iterator[Deployment]:
    with TemporaryDirectory() as folder:
        deployment = Deployment(program, layout, Path(folder))
        try:
            yield deployment
        finally:
            for server in deployment.servers.values():
                server.stop()


def last_lines(folder: Path) -> str:
    lines = []
    for log in sorted(folder.glob("*.log")):
        lines.append(f"== {log.name}")
        lines.extend(log.read_text(errors="replace").splitlines()[-20:])
    return "\n".join(lines)
