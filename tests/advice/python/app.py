"""A worker with well-known waste, or with its remedies. See ../README.md."""

import hashlib
import logging
import os
import re
import sys
import time
import traceback
from pathlib import Path

import boto3
import jinja2
import jsonschema
import jwt
import pyroscope
import requests
from cryptography.hazmat.primitives.serialization import load_pem_private_key

WASTEFUL = sys.argv[1] == "wasteful"
PAGE = "<h1>{{ title }}</h1>{% for item in items %}<li>{{ item | upper }}</li>{% endfor %}"
SCHEMA = {"type": "object", "properties": {"id": {"type": "integer"}, "name": {"type": "string"}}}
PEM = Path(os.environ["KEY_FILE"]).read_bytes()
S3 = {"region_name": "eu-west-1", "endpoint_url": "http://127.0.0.1:1", "aws_access_key_id": "a", "aws_secret_access_key": "b"}

# There are more rules than the cache of `re` holds.
rules = [rf"^/shop/{n}/(?P<item>[a-z0-9-]+)/(reviews|prices)$" for n in range(600)]
compiled = [re.compile(rule) for rule in rules]
template = jinja2.Template(PAGE)
validator = jsonschema.Draft202012Validator(SCHEMA)
key = load_pem_private_key(PEM, None)
session = requests.Session()
storage = boto3.client("s3", **S3)
logging.basicConfig(filename=os.devnull, level=logging.DEBUG if WASTEFUL else logging.WARNING)
logging.getLogger().handlers[0].addFilter(logging.Filter("shop"))
for noisy in ("botocore", "urllib3"):
    logging.getLogger(noisy).setLevel(logging.WARNING)
log = logging.getLogger("shop")


def route():
    for rule in rules if WASTEFUL else compiled:
        re.match(rule, "/shop/7/boots/prices")


def render():
    return (jinja2.Template(PAGE) if WASTEFUL else template).render(title="Cart", items=["a", "b"])


def validate():
    if WASTEFUL:
        jsonschema.validate({"id": 1}, SCHEMA)
    else:
        validator.validate({"id": 1})


def sign():
    return jwt.encode({"sub": "ann"}, PEM if WASTEFUL else key, algorithm="RS256")


def link():
    client = boto3.client("s3", **S3) if WASTEFUL else storage
    return client.generate_presigned_url("get_object", {"Bucket": "receipts", "Key": "7"})


def fetch_price():
    return (requests if WASTEFUL else session).get(os.environ["PRICES_URL"], verify=os.environ["SSL_CERT_FILE"])


def reject():
    try:
        return int("seven")
    except ValueError as error:
        return traceback.format_exc() if WASTEFUL else str(error)


def audit():
    log.debug("order %s of %s", hashlib.sha256(PEM).hexdigest(), "ann")


pyroscope.configure(application_name="python-" + sys.argv[1], server_address=sys.argv[2], upload_interval=5, gil_only=False)
end = time.monotonic() + 17
while time.monotonic() < end:
    for handle in (route, render, validate, sign, link, fetch_price, fetch_price, reject, audit, audit, audit):
        until = time.monotonic() + 0.053
        while time.monotonic() < until:
            handle()
pyroscope.shutdown()
