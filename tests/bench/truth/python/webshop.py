"""A small web application with Flask, Jinja2 and Markdown. Each worker of gunicorn imports it, and so starts its own SDK."""

# The linters run without the packages of requirements.txt.
# mypy: disable-error-code="import-not-found, import-untyped, untyped-decorator"

import atexit
import os
from dataclasses import asdict, dataclass

import flask
import markdown
import pyroscope

PAGE_SIZE = 20

# Under py-spy, there is no address.
if address := os.environ.get("PYROSCOPE_SERVER_ADDRESS"):
    pyroscope.configure(
        application_name=os.environ["PYROSCOPE_APPLICATION_NAME"],
        server_address=address,
        mem_enabled="PROFILE_MEMORY" in os.environ,
    )
    atexit.register(pyroscope.shutdown)

app = flask.Flask(__name__)
converter = markdown.Markdown()


@dataclass
class Product:
    id: int
    cents: int
    name: str
    description: str


def price(product_id: int) -> int:
    """Returns the lowest price of all discount tiers."""
    lowest = 100_000
    for tier in range(1, 201):
        lowest = min(lowest, 500 + (product_id * 7919 + tier * 104729) % (9000 + tier))
    return lowest


def describe(product_id: int) -> str:
    text = f"A **sturdy** lamp, [model {product_id}](/models/{product_id}).\n\n* brass & glass\n* *two* bulbs\n"
    return str(converter.reset().convert(text))


def catalog(page: int) -> list[Product]:
    ids = range(page * PAGE_SIZE, (page + 1) * PAGE_SIZE)
    products = [Product(i, price(i), f"Lamp <{i}>", describe(i)) for i in ids]
    return sorted(products, key=lambda product: product.cents)


@app.get("/products/<int:page>")
def show_products(page: int) -> str:
    return str(flask.render_template("products.html", products=catalog(page)))


@app.get("/api/products/<int:page>")
def list_products(page: int) -> list[dict[str, object]]:
    return [asdict(product) for product in catalog(page)]
