"""Starts Flamestore on free ports of the loopback interface."""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from .client import Client

# The roles of each process. Clients talk to the last one.
LAYOUTS = {
    "single": ["all"],
    "cluster": ["store-gateway", "ingester", "querier", "compactor", "distributor,query-frontend"],
}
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


@dataclass
class Deployment:
    address: str
    folder: Path


class Server:
    def __init__(self, program: Path, roles: str, folder: Path, peers: list[str]) -> None:
        flags = [
            f"-target={roles}",
            f"-memberlist.nodename={roles}",
            f"-storage.filesystem.dir={folder / 'bucket'}",
            f"-pyroscopedb.data-path={folder / roles}",
            *(f"-memberlist.join={peer}" for peer in peers),
        ]
        self.log = folder / f"{roles}.log"
        self.deadline = time.monotonic() + START_TIMEOUT_SECONDS
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([program, *FLAGS, *flags], stdout=log, stderr=log)

    def wait_for_log(self, pattern: str) -> re.Match[str]:
        while not (match := re.search(pattern, self.log.read_text(errors="replace"))):
            self.pause()
        return match

    def pause(self) -> None:
        if self.process.poll() is not None or time.monotonic() > self.deadline:
            sys.exit(f"the server with -target={self.log.stem} did not start\n{last_lines(self.log.parent)}")
        time.sleep(0.1)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


@contextmanager
def running(program: Path, layout: str) -> Iterator[Deployment]:
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(TemporaryDirectory()))
        peers: list[str] = []
        for roles in LAYOUTS[layout]:
            server = Server(program, roles, folder, peers)
            cleanup.callback(server.stop)
            server.wait_for_log('msg="ready"')
            if layout == "cluster":
                peers.append(server.wait_for_log(r'msg="gossip started".* address=(\S+)\s')[1])
        address = server.wait_for_log(r'msg="listening".* http=(\S+)\s')[1]
        while Client(address).http("GET", "/ready", {}, b"").status != 200:
            server.pause()
        yield Deployment(address, folder)


def last_lines(folder: Path) -> str:
    lines = []
    for log in sorted(folder.glob("*.log")):
        lines.append(f"== {log.name}")
        lines.extend(log.read_text(errors="replace").splitlines()[-20:])
    return "\n".join(lines)
