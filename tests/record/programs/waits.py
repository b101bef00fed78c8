"""After a line of input, waits for a socket for 6 s and works for 2 s. Prints both times in nanoseconds."""

import contextlib
import socket
import time


def fetch() -> None:
    near, far = socket.socketpair()
    with near, far, contextlib.suppress(TimeoutError):
        near.settimeout(6)
        near.recv(1)


def price() -> None:
    end = time.monotonic() + 2
    while time.monotonic() < end:
        sum(range(20_000))


print("started", flush=True)
input()
for step in (fetch, price):
    start = time.monotonic_ns()
    step()
    print(time.monotonic_ns() - start, flush=True)
input()
