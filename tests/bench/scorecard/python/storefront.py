"""A web application with Flask, SQLAlchemy, Jinja2 and Markdown, profiled by pyroscope-io.

The variable FAULT switches one of its faults on. As a program, it exports JOB_PAGES pages and exits.
"""

# The linters run without the packages of requirements.txt.
# mypy: disable-error-code="import-not-found, import-untyped, untyped-decorator"

import atexit
import copy
import json
import os
import secrets
from collections.abc import Iterable
from dataclasses import dataclass
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

import flask
import markdown
import pyroscope
import sqlalchemy

FAULT = os.environ.get("FAULT")
PAGE_SIZE = 5
VARIANTS = 8
PAGE_COUNT = 10
ENTRY_BYTES = 256 << 10
RECENT_VISITS = 8
CACHE_ENTRIES = 300
TAX_RULES = {region: {"percent": 5 + region % 20, "threshold": 100 * region} for region in range(200)}

app = flask.Flask(__name__)
converter = markdown.Markdown()
database = sqlalchemy.create_engine("sqlite://").connect()
stock = sqlalchemy.table("stock", sqlalchemy.column("id"), sqlalchemy.column("count"))
visits: list[bytes] = []
thumbnails: list[bytes] = []


@dataclass
class Product:
    id: int
    cents: int
    name: str
    description: str
    stock: int = 0


def price(product_id: int) -> int:
    """Returns the lowest price of all discount tiers."""
    lowest = 100_000
    for tier in range(1, 201):
        lowest = min(lowest, 500 + (product_id * 7919 + tier * 104729) % (9000 + tier))
    return lowest


def add_tax(cents: int) -> int:
    rules = copy.deepcopy(TAX_RULES) if FAULT == "slower" else TAX_RULES
    return cents + cents * rules[14]["percent"] // 100


def describe(product_id: int) -> str:
    text = f"A **sturdy** lamp, [model {product_id}](/models/{product_id}).\n\n* brass & glass\n* *two* bulbs\n"
    return str(converter.reset().convert(text))


def catalog(page: int) -> list[Product]:
    ids = range(page * PAGE_SIZE, (page + 1) * PAGE_SIZE)
    return [Product(i, add_tax(price(i)), f"Lamp <{i}>", describe(i)) for i in ids]


def load_stock(products: list[Product]) -> None:
    query = sqlalchemy.select(stock.c.count).order_by(stock.c.id)
    variants = range(products[0].id * VARIANTS, (products[-1].id + 1) * VARIANTS)
    if FAULT == "rows":
        for i, variant in enumerate(variants):
            products[i // VARIANTS].stock += database.scalar(query.where(stock.c.id == variant))
        return
    counts = database.scalars(query.where(stock.c.id.between(variants[0], variants[-1])))
    for i, count in enumerate(counts):
        products[i // VARIANTS].stock += count


def remember_visit() -> None:
    visits.append(b"v" * ENTRY_BYTES)
    if FAULT != "leak" and len(visits) > RECENT_VISITS:
        del visits[0]


def cache_thumbnail() -> None:
    if FAULT == "cache" and len(thumbnails) < CACHE_ENTRIES:
        thumbnails.append(b"t" * ENTRY_BYTES)


@app.get("/products")
def show_products() -> str:
    remember_visit()
    cache_thumbnail()
    return str(flask.render_template("products.html", products=catalog(int(flask.request.args["page"]))))


@app.get("/api/products")
def list_products() -> list[dict[str, object]]:
    products = catalog(int(flask.request.args["page"]))
    load_stock(products)
    return [vars(product) for product in products]


def traced(inner: WSGIApplication) -> WSGIApplication:
    def trace_request(request: WSGIEnvironment, respond: StartResponse) -> Iterable[bytes]:
        name = f"{request['REQUEST_METHOD']} {request['PATH_INFO']}"
        with pyroscope.tag_wrapper({"span_name": name, "span_id": secrets.token_hex(8)}):
            return inner(request, respond)

    return trace_request


def export_catalog(pages: int) -> None:
    for page in range(pages):
        json.dumps([vars(product) for product in catalog(page % PAGE_COUNT)])


database.exec_driver_sql("CREATE TABLE stock (id INTEGER PRIMARY KEY, count INTEGER)")
database.execute(stock.insert(), [{"id": i, "count": i % 17} for i in range(VARIANTS * PAGE_SIZE * PAGE_COUNT)])
app.wsgi_app = traced(app.wsgi_app)
pyroscope.configure(
    application_name=os.environ["PYROSCOPE_APPLICATION_NAME"],
    server_address=os.environ["PYROSCOPE_SERVER_ADDRESS"],
    upload_interval=int(os.environ["UPLOAD_SECONDS"]),
    mem_enabled=True,
)
atexit.register(pyroscope.shutdown)

if __name__ == "__main__":
    export_catalog(int(os.environ["JOB_PAGES"]))
