"""Handlers that run at the same time, which are appended to the recipes for FastAPI."""
# ruff: noqa: F821

import asyncio
import hashlib
import time

from opentelemetry import trace

trace.set_tracer_provider(provider)


def hash_briefly():
    """Runs native code without the GIL for 50 ms."""
    until = time.thread_time() + 0.05
    while time.thread_time() < until:
        hashlib.pbkdf2_hmac("sha256", b"password", b"salt", 10_000)


async def hash_in_turns():
    for _ in range(20):
        hash_briefly()
        await asyncio.sleep(0)


@app.get("/thread")
@labelled
def thread_handler():
    for _ in range(20):
        hash_briefly()


@app.get("/first")
@labelled
async def first_handler():
    await hash_in_turns()


@app.get("/second")
@labelled
async def second_handler():
    await hash_in_turns()
