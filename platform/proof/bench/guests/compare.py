"""Measures the CPU time per row of the benchmark functions in Weir's sandbox and on Wasmtime.

Run it with `go tool task bench:guests`. All engines replay the same recorded calls, alternately.
"""

import argparse
import os
import statistics
import struct
import subprocess
import time
import zlib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import wasmtime

WORK = Path("bin/guests")
ROWS_PER_TURN = 16 * 1024  # see record/main.go

Measurement = tuple[int, int]  # CPU nanoseconds, and a checksum of the results


class Case(NamedTuple):
    name: str
    module: str
    turns: int
    script: str = ""
    function: str = "count_sum"


CASES = [
    Case("c", "sdk/c/bench/count_sum.wasm", 100),
    Case("rust", "bin/rust.wasm", 100),
    Case("go", "bin/bench.wasm", 60),
    Case("python", "bin/python.wasm", 5, "sdk/python/bench/count_sum.py"),
    Case("typescript", "bin/javascript.wasm", 5, "sdk/typescript/bench/count_sum.ts"),
    Case("python-vectorized", "bin/python.wasm", 30, "sdk/python/bench/score.py", "whole"),
    Case("typescript-vectorized", "bin/javascript.wasm", 30, "sdk/typescript/bench/score.ts", "whole"),
]


def run(*command: str | Path) -> Measurement:
    nanoseconds, checksum = subprocess.check_output(command).split()
    return int(nanoseconds), int(checksum)


def on_wasmtime(case: Case, recording: bytes) -> Callable[[], Measurement]:
    """Opens the unmetered module, and returns a function that measures it."""
    containers = []
    while recording:
        end = 4 + struct.unpack_from("<I", recording)[0]
        containers.append(recording[4:end])
        recording = recording[end:]
    config = wasmtime.Config()
    config.cache = True
    engine = wasmtime.Engine(config)
    store, linker, module = wasmtime.Store(engine), wasmtime.Linker(engine), wasmtime.Module.from_file(engine, case.module)
    store.set_wasi(wasmtime.WasiConfig())
    linker.define_wasi()
    linker.define_unknown_imports_as_traps(module)
    exports: Any = linker.instantiate(store, module).exports(store)
    if "_initialize" in exports:
        exports["_initialize"](store)
    memory = exports["memory"]

    def timed(name: str, *arguments: int) -> tuple[int, int]:
        function, start = exports[name], time.process_time_ns()
        return function(store, *arguments), time.process_time_ns() - start

    def call(name: str, container: bytes, *handle: int) -> tuple[int, int]:
        """Returns the result and the time. The time of the trivial weir_alloc is subtracted as the cost of the bindings."""
        at, overhead = timed("weir_alloc", len(container))
        memory.write(store, container, at)
        result, nanoseconds = timed(name, *handle, at, len(container))
        return result, nanoseconds - overhead

    call("weir_open", containers[0])

    def measure() -> Measurement:
        checksum = 0
        for container in containers[1:]:
            at, size = divmod(call("weir_call", container, 0)[0], 1 << 32)
            checksum = zlib.crc32(memory.read(store, at, at + size), checksum)
        return sum(call("weir_call", container, 0)[1] for container in containers[1:] * case.turns), checksum

    return measure


def compare(case: Case, rounds: int) -> None:
    calls = (WORK / f"{case.name}.calls").absolute()
    runtimes = {"WEIR_PYTHON": "bin/python.wasm", "WEIR_JAVASCRIPT": "bin/javascript.wasm"}
    recording = subprocess.check_output([WORK / "record", case.script or case.module, case.function], env=os.environ | runtimes)
    calls.write_bytes(recording)
    arguments = (case.module, calls, str(case.turns))
    engines: dict[str, Callable[[], Measurement]] = {
        "weir": partial(run, WORK / "replay", *arguments),
        "unmetered": partial(run, WORK / "replay", "-unmetered", *arguments),
        "wasmtime": on_wasmtime(case, recording),
    }
    if case.name == "go":
        engines["native"] = partial(run, "bin/bench-native", calls, str(case.turns))
    results = [{name: measure() for name, measure in engines.items()} for _ in range(rounds)]
    if len({checksum for result in results for _, checksum in result.values()}) != 1:
        raise SystemExit(f"{case.name}: the engines return different results: {results[0]}")
    for name in engines:
        per_row = statistics.median(r[name][0] for r in results) / (case.turns * ROWS_PER_TURN)
        ratio = statistics.median(r["weir"][0] / r[name][0] for r in results)
        print(f"{case.name:22} {name:10} {per_row:6.0f} ns per row; Weir takes {ratio:.2f} times as long", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", help="the names of the cases to run; default: all")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    for case in CASES:
        if not options.cases or case.name in options.cases:
            compare(case, options.rounds)


if __name__ == "__main__":
    main()
