"""A service that profiles itself until its input is closed. The arguments are the server, the version and the pod.
Version 2 is slower in encode."""

import select
import sys

import pyroscope


def spin(rounds: int) -> int:
    total = 0
    for i in range(rounds):
        total += i % 7
    return total


def parse() -> int:
    return spin(30_000)


def query() -> int:
    return spin(60_000)


def encode(version: str) -> int:
    return spin(90_000 if version == "2" else 15_000)


server, version, pod = sys.argv[1:]
pyroscope.configure(application_name="deployed.python", server_address=server, tags={"version": version, "pod": pod})
while not select.select([sys.stdin], [], [], 0.1)[0]:
    parse()
    query()
    encode(version)
pyroscope.shutdown()
