"""A small workload under the Python SDK. Prints what it did as JSON: the test looks for the functions named
..._for_flamestore in what arrives."""

import hashlib
import json
import os
import sys
import time

import pyroscope

UPLOAD_SECONDS = 2
CHUNKS = 64
CHUNK_BYTES = 1 << 20


def spin_for_flamestore(until):
    n = 0
    while time.monotonic() < until:
        for i in range(10_000):
            n += i % 7
    return n


def hash_for_flamestore(until):
    """Runs native code without the GIL, as NumPy does."""
    while time.monotonic() < until:
        hashlib.pbkdf2_hmac("sha256", b"password", b"salt", 100_000)


def allocate_for_flamestore():
    return [bytearray(CHUNK_BYTES) for _ in range(CHUNKS)]


pyroscope.configure(
    application_name="compat.python",
    server_address=sys.argv[1],
    sample_rate=100,
    gil_only=False,  # counts NumPy, PyTorch and other code that releases the GIL
    tags={
        "version": os.environ.get("APP_VERSION", ""),
        "pod": os.environ.get("HOSTNAME", ""),
        "service_repository": os.environ.get("GIT_REPOSITORY", ""),
        "service_git_ref": os.environ.get("GIT_COMMIT", ""),
    },
    upload_interval=UPLOAD_SECONDS,
    mem_enabled=True,
    mem_heap_sample_size=4096,
    basic_auth_username=os.environ.get("PYROSCOPE_BASIC_AUTH_USER", ""),
    basic_auth_password=os.environ.get("PYROSCOPE_BASIC_AUTH_PASSWORD", ""),
)
kept = allocate_for_flamestore()
with pyroscope.tag_wrapper({"phase": "spin"}):
    wall, before = time.monotonic_ns(), time.process_time_ns()
    print(spin_for_flamestore(time.monotonic() + 4), file=sys.stderr)
    spun, spent = time.process_time_ns() - before, time.monotonic_ns() - wall
wall, before = time.monotonic_ns(), time.thread_time_ns()
hash_for_flamestore(time.monotonic() + 1)
native = {"cpu_ns": time.thread_time_ns() - before, "wall_ns": time.monotonic_ns() - wall}
# The SDK drops samples that were taken after the last upload.
time.sleep(UPLOAD_SECONDS + 1)
pyroscope.shutdown()
did = {"cpu_ns": spun, "wall_ns": spent, "alloc_bytes": len(kept) * CHUNK_BYTES, "alloc_count": len(kept)}
print(json.dumps({**did, "native": native}))
