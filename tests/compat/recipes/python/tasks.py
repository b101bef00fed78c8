"""A Celery application, to which the recipe is appended."""

import os

import shop
from celery import Celery

REDIS = f"redis+socket://{os.getcwd()}/redis.sock"
app = Celery(broker=REDIS, backend=REDIS)


@app.task
def price():
    shop.compute_in_both_workers()


def run_two():
    for result in [price.delay(), price.delay()]:
        result.get(timeout=120)
