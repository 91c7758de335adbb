"""Measures the CPU time per record of commands that read and write JSON lines. Requires Linux."""

import contextlib
import ctypes
import os
import resource
import statistics
import subprocess
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

# Returns the arguments for an input file and an output file.
Command = Callable[[Path, Path], Sequence[str | Path]]

PR_SET_CHILD_SUBREAPER = 36


def cpu_seconds(arguments: Sequence[str | Path]) -> float:
    """Includes the processes that outlive the command, such as the JVM of PyFlink."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(arguments, check=True, env=os.environ | {"OMP_NUM_THREADS": "1"})
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def output_of(name: str) -> Path:
    return Path(f"{name}.out.jsonl").absolute()


def compare(title: str, commands: Mapping[str, Command], small: Path, large: Path, rounds: int) -> None:
    """Prints the medians of the differences between two inputs, which exclude startup. The outputs for the large one remain."""
    rows = large.read_bytes().count(b"\n") - small.read_bytes().count(b"\n")
    costs: dict[str, list[float]] = {name: [] for name in commands}
    for _ in range(rounds):
        for name, command in commands.items():
            short, long = (cpu_seconds(command(source, output_of(name))) for source in (small, large))
            costs[name].append((long - short) / rows * 1e6)
    for name, values in costs.items():
        print(f"{title:21} {name:11} {statistics.median(values):7.2f} µs per record, {min(values):.2f} to {max(values):.2f}", flush=True)
