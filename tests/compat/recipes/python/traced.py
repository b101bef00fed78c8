"""A traced request, to which the recipe is appended."""

import shop
from opentelemetry.sdk.trace import TracerProvider

provider = TracerProvider()


def handle_request():
    with provider.get_tracer("shop").start_as_current_span("GET /price"):
        shop.compute_price()
