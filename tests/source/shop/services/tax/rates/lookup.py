"""Finds the rate of a tax."""


def rate_of(regions):
    base = work(regions)
    local = work(9 * regions)
    return base + local


def work(rounds):
    total = 0
    for i in range(rounds):
        total += i % 7
    return total
