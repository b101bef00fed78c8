"""See split.cpp."""

import sys
import time

steps = 0


def spin(tenths: int) -> None:
    global steps
    end = time.process_time_ns() + tenths * 7_300_000
    while time.process_time_ns() < end:
        sum(range(10_000))
        steps += 1


def half() -> None:
    spin(5)


def third() -> None:
    spin(3)


def fifth() -> None:
    spin(2)


print("started", flush=True)
while time.process_time() < float(sys.argv[1]):
    half()
    third()
    fifth()
print(time.process_time_ns())
print(steps)
