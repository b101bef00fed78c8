"""Measures what `flamectl record` costs the programs of tests/record: record.py FLAMECTL SECONDS [RUNTIME...]

A recorded and an unrecorded copy of a program share one core, so both see the same machine. The cost is the added CPU time for a
step of the program, and the share of a core that flamectl and the profiler take. The profiles go to the server of FLAMESTORE_URL.
"""

import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SOURCES = Path(__file__).resolve().parent.parent / "record" / "programs"
# The command that builds each program, and the one that runs it.
RUNTIMES: dict[str, tuple[list[str], list[str]]] = {
    "cpp": (["c++", "-O1", "-g", "-fno-omit-frame-pointer", "-o", "split", f"{SOURCES}/split.cpp"], ["./split"]),
    "rust": (["rustc", "--edition=2024", "-O", "-g", "-Cforce-frame-pointers=yes", f"{SOURCES}/split.rs"], ["./split"]),
    "go": (["go", "build", "-o", "split", f"{SOURCES}/split.go"], ["./split"]),
    "node": (["true"], ["node", f"{SOURCES}/split.js"]),
    "python": (["true"], [sys.executable, f"{SOURCES}/split.py"]),
    "java": (["javac", "-d", ".", f"{SOURCES}/Split.java"], ["java", "Split"]),
}


def finish(process: "subprocess.Popen[str]") -> tuple[float, float, int]:
    """Returns the CPU seconds of the process with its children, those of the program alone, and its steps."""
    _, _, usage = os.wait4(process.pid, 0)
    assert process.stdout is not None
    _, nanos, steps = process.stdout.read().split()
    return usage.ru_utime + usage.ru_stime, int(nanos) / 1e9, int(steps)


def peak_mebibytes(pid: int) -> float:
    """Waits for the end of a process."""
    peak = 0
    while found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
        peak = int(found[1])
        time.sleep(0.02)
    return peak / 1024


def main() -> None:
    flamectl, seconds, *names = sys.argv[1:]
    pinned = ["taskset", "--cpu-list", str(max(os.sched_getaffinity(0)))]
    for name in names or RUNTIMES:
        build, command = RUNTIMES[name]
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(build, cwd=folder, check=True)
            plain, recorded = (
                subprocess.Popen([*pinned, *prefix, *command, seconds], cwd=folder, stdout=subprocess.PIPE, text=True)
                for prefix in ([], [os.path.abspath(flamectl), "record", "--service", name, "--"])
            )
            started = time.monotonic()
            peak = peak_mebibytes(recorded.pid)
            elapsed = time.monotonic() - started
            (total, own, steps), (_, plain_own, plain_steps) = finish(recorded), finish(plain)
        slower, beside = own / steps / (plain_own / plain_steps) - 1, (total - own) / elapsed
        print(f"{name}: {slower:.1%} in the program, {beside:.1%} beside it in {elapsed:.0f} s, {peak:.0f} MiB", flush=True)


if __name__ == "__main__":
    main()
