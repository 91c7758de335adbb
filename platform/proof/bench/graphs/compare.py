"""Runs two scripts of examples/19-graphs on Weir and DuckDB, compares the results, and prints CPU time and peak RSS.

Each engine runs in a new process, reads the same CSV file of random edges, and writes its result as CSV. Requires Linux.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[4]
MAX_CPU_RATIO = 4
RELATIVE_TOLERANCE = 1e-9  # the engines add floating-point numbers in different orders

# DuckDB's USING KEY keeps the last row of a key, so the query must select the improvements itself.
DUCKDB_COMPONENTS = """
WITH RECURSIVE
  links AS (SELECT src, dst FROM edges UNION ALL SELECT dst, src FROM edges),
  labels (node, label) USING KEY (node) AS (
    SELECT DISTINCT src, src FROM links
    UNION ALL
    SELECT dst, best FROM (SELECT dst, MIN(label) AS best FROM labels JOIN links ON src = node WHERE label < dst GROUP BY dst)
    JOIN recurring.labels AS known ON known.node = dst WHERE best < known.label
  )
SELECT node, label FROM labels"""


class Usage(NamedTuple):
    cpu_seconds: float
    peak_mib: float


def measure(command: list[str], **environment: str) -> Usage:
    process = subprocess.Popen(command, env=os.environ | environment)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        sys.exit(f"{command[0]} failed")
    return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def duckdb(sql: str) -> Usage:
    """Runs SQL in a child process. This process must stay small, because its children inherit its peak RSS."""
    return measure([sys.executable, "-c", "import duckdb, sys; duckdb.execute(sys.argv[1])", "SET enable_progress_bar = false;" + sql])


def compare(name: str, arguments: argparse.Namespace) -> bool:
    """Runs one algorithm on edges.csv, and reports whether Weir meets its targets."""
    script = (ROOT / "examples/19-graphs" / f"{name}.sql").read_text().replace("testdata/", "")
    for operator in "<=":
        script = script.replace(f"iteration {operator} 50", f"iteration {operator} {arguments.iterations}")
    Path("query.sql").write_text(script)
    ours = measure([arguments.weir, "run", "query.sql", "--quiet", "--output", "weir.csv"], GOMEMLIMIT=f"{arguments.memory}MiB")
    query = DUCKDB_COMPONENTS if name == "components" else script.split("INSERT INTO answer")[1].rstrip(";\n")
    theirs = duckdb(f"""
        CREATE TABLE edges AS FROM read_csv('edges.csv', columns = {{src: 'BIGINT', dst: 'BIGINT', weight: 'BIGINT'}});
        COPY ({query}) TO 'duckdb.csv' (HEADER false)""")
    duckdb(f"""
        CREATE MACRO result(path) AS TABLE FROM read_csv(path, columns = {{node: 'BIGINT', value: 'DOUBLE'}});
        CREATE TABLE differences AS SELECT error('the results differ for node ' || node)
        FROM result('weir.csv') AS w FULL JOIN result('duckdb.csv') AS d USING (node) GROUP BY node
        HAVING COUNT(*) > 1 OR bool_and(abs(w.value - d.value) <= {RELATIVE_TOLERANCE} * d.value) IS NOT TRUE""")
    ratio = ours.cpu_seconds / theirs.cpu_seconds
    figures = " | ".join(f"{usage.cpu_seconds:.1f} s | {usage.peak_mib:,.0f} MiB" for usage in (ours, theirs))
    print(f"| {name} | {figures} | {ratio:.2f} |", flush=True)
    return ratio <= MAX_CPU_RATIO and ours.peak_mib <= arguments.memory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("algorithms", nargs="*", default=["components", "pagerank"])
    parser.add_argument("--edges", type=int, default=20_000_000)
    parser.add_argument("--degree", type=int, default=5, help="edges per node")
    parser.add_argument("--iterations", type=int, default=50, help="of PageRank")
    parser.add_argument("--memory", type=int, default=1024, help="Weir's memory limit in MiB; DuckDB runs with its default")
    parser.add_argument("--weir", type=os.path.abspath, default=str(ROOT / "bin/weir"))
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        nodes = arguments.edges // arguments.degree
        duckdb(f"""COPY (SELECT hash(2 * i) % {nodes}, hash(2 * i + 1) % {nodes}, 1 FROM range({arguments.edges}) AS t (i))
            TO 'edges.csv' (HEADER false)""")
        print("| Algorithm | Weir CPU | Weir peak RSS | DuckDB CPU | DuckDB peak RSS | CPU ratio |\n|---|---|---|---|---|---|", flush=True)
        if missed := [name for name in arguments.algorithms if not compare(name, arguments)]:
            sys.exit(f"above {arguments.memory} MiB or {MAX_CPU_RATIO} times DuckDB's CPU time: {', '.join(missed)}")


if __name__ == "__main__":
    main()
