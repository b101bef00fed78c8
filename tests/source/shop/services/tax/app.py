"""Sends CPU profiles to the server that its argument names."""

import sys
import time

import pyroscope
from rates.lookup import rate_of

pyroscope.configure(application_name="tax", server_address=sys.argv[1], upload_interval=1)
until = time.monotonic() + 3
while time.monotonic() < until:
    rate_of(10_000)
pyroscope.shutdown()
