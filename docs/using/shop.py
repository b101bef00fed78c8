"""The example of tutorial.md. Prices a fixed number of orders, and prints a checksum of their receipts."""

import zlib
from functools import cache

ORDERS = 50_000
BATCH = 500
TAX_TABLE = "\n".join(f"region-{number},{number % 20 + 5}" for number in range(200))


@cache
def load_tax_rates() -> dict[str, int]:
    rates = {}
    for line in TAX_TABLE.splitlines():
        region, percent = line.split(",")
        rates[region] = int(percent)
    return rates


def price_orders(orders: range) -> list[int]:
    prices = []
    for order in orders:
        cents = 0
        for item in range(500):
            cents += (order + item) % 50 * 99
        tax_rates = load_tax_rates()
        prices.append(cents + cents * tax_rates[f"region-{order % 200}"] // 100)
    return prices


def format_receipts(prices: list[int]) -> str:
    lines = []
    for cents in prices:
        for item in range(30):
            lines.append(f"item {item:4}")
        lines.append(f"total {cents / 100:.2f}")
    return "\n".join(lines)


def main() -> None:
    checksum = 0
    for first in range(0, ORDERS, BATCH):
        prices = price_orders(range(first, first + BATCH))
        receipts = format_receipts(prices)
        checksum = zlib.crc32(receipts.encode(), checksum)
    print(f"{ORDERS} orders, checksum {checksum:08x}")


if __name__ == "__main__":
    main()
