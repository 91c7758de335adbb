"""Compares the results and the CPU time of `weir run` and single-threaded DuckDB on TPC-H or TPC-DS.

DuckDB's extensions generate the data and provide the queries. Both engines read the same Parquet files. The exit status
is 1 if any result differs. docs/internals/benchmarks.md describes the method.
"""

import argparse
import decimal
import importlib
import json
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from typing import Any

import duckdb

Row = Sequence[Any]


def connect(suite: str) -> duckdb.DuckDBPyConnection:
    db = duckdb.connect()
    package = importlib.import_module(f"duckdb_extension_{suite}")
    extension = next(pathlib.Path(package.__path__[0]).glob("extensions/*/*.duckdb_extension"))
    db.execute(f"LOAD '{extension}'; SET threads = 1; SET enable_progress_bar = false")
    return db


def generate(suite: str, scale: str, directory: pathlib.Path) -> None:
    """Writes one Parquet file per table, unless an earlier run has."""
    complete = directory / "complete"
    if complete.exists():
        return
    directory.mkdir(parents=True, exist_ok=True)
    with connect(suite) as db:
        db.execute(f"CALL {'dbgen' if suite == 'tpch' else 'dsdgen'}(sf = {scale})")
        for (table,) in db.execute("SHOW TABLES").fetchall():
            db.execute(f"COPY {table} TO '{directory / table}.parquet'")
    complete.touch()


def load(suite: str, scale: str, data: str) -> tuple[duckdb.DuckDBPyConnection, dict[str, pathlib.Path]]:
    """Returns a database with Flink's semantics and a view for each table, and the file of each table."""
    directory = pathlib.Path(data, f"{suite}-{scale}").resolve()
    generate(suite, scale, directory)
    db = connect(suite)
    files = {path.stem: path for path in directory.glob("*.parquet")}
    db.execute(f"CREATE TABLE queries AS FROM {suite}_queries()")
    db.execute("SET default_null_order = 'nulls_first_on_asc_last_on_desc'; SET integer_division = true")
    for table, path in files.items():
        db.execute(f"CREATE VIEW {table} AS FROM '{path}'")
    return db, files


def create_table(db: duckdb.DuckDBPyConnection, table: str, options: str) -> str:
    columns = ", ".join(f"{c[0]} {c[1]}" for c in db.execute(f"DESCRIBE {table}").fetchall())
    return f"CREATE TABLE {table} ({columns.replace('VARCHAR', 'STRING')}) WITH ({options});"


def portable(query: str) -> str:
    """Returns a query that means the same in Flink's dialect and in DuckDB's."""
    tokens = re.findall(r"""'[^']*'|"[^"]*"|--.*|\w+|\s+|.""", query)
    query = "".join(t if t[0] in "'\"" else t.lower() for t in tokens).strip().rstrip(";")  # names are case-sensitive
    # The AVG of integers is an integer. These are the integer columns that the queries average.
    integers = r"\w*(?:s_quantity|r_return_quantity|_on_hand|_dep_\w*count|_birth_year|agg[167])"
    query = re.sub(rf"\b(avg|stddev_samp)\(((?:\w+\.)?{integers})\)", r"\1(cast(\2 as double))", query)
    query = re.sub(r"(_date) \+ (\d+)\b", r"\1 + interval '\2' day", query)
    query = query.replace("null as ", "cast(null as varchar) as ")
    for column, alias in re.findall(r"(\w+) as (\w+),", query):  # GROUP BY does not see aliases
        query = re.sub(rf"(group by\s+){alias}(?=\s*\))", rf"\g<1>{column}", query)
    return query


def script(query: str, tables: dict[str, str]) -> str:
    """Returns a statement in Weir's syntax, after the tables that it reads."""
    query = re.sub(r'"([^"]*)"', r"`\1`", query)
    query = re.sub(r"(?<![\w'`])(at|returns|value)(?![\w'`])", r"`\1`", query)  # reserved words
    used = [ddl for name, ddl in tables.items() if re.search(rf"\b{name}\b", query)]
    return "\n".join([*used, query + ";\n"])


def run_weir(weir: str, text: str) -> tuple[list[Row] | str, float]:
    """Returns the rows or an error message, and the CPU seconds."""
    with tempfile.NamedTemporaryFile("w", suffix=".sql") as file, tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
        file.write(text)
        file.flush()
        process = subprocess.Popen([weir, "run", "-q", file.name], stdin=subprocess.DEVNULL, stdout=output, stderr=errors)
        _, process.returncode, usage = os.wait4(process.pid, 0)
        output.seek(0)
        errors.seek(0)
        lines, messages = output.read().splitlines(), errors.read().splitlines()
    seconds = usage.ru_utime + usage.ru_stime
    if process.returncode:
        return " ".join(messages[:1]) or "killed", seconds
    for message in messages:
        print(message, file=sys.stderr)
    return parse_rows(lines), seconds


def parse_rows(lines: list[str]) -> list[Row]:
    return [json.loads(line, object_pairs_hook=lambda row: [value for _, value in row]) for line in lines]


def equal_rows(got: Row, want: Row) -> bool:
    def equal(a: Any, b: Any) -> bool:
        if isinstance(b, float) and not math.isfinite(b):
            b = None  # a division by zero
        if a is not None and isinstance(b, (int, float, decimal.Decimal)):
            return math.isclose(float(a), b, rel_tol=1e-9, abs_tol=1.1e-6)  # quotients have at least 6 decimals
        return str(a) == str(b)

    return len(got) == len(want) and all(map(equal, got, want))


def difference(db: duckdb.DuckDBPyConnection, query: str, got: list[Row] | str, want: list[Row]) -> str:
    """Describes how two results differ. Ties can change the order of rows and the rows at a LIMIT."""
    if isinstance(got, str):
        return got
    if len(got) != len(want):
        return f"{len(got)} rows, expected {len(want)}"
    if all(map(equal_rows, got, want)):
        return ""
    candidates = db.execute(re.sub(r"\blimit\s+\d+$", "", query)).fetchall()
    for row in got:
        match = next((c for c in candidates if equal_rows(row, c)), None)
        if match is None:
            return f"unexpected row {row}"
        candidates.remove(match)
    return ""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", choices=["tpch", "tpcds"])
    parser.add_argument("--scale", default="0.1")
    parser.add_argument("--only", type=int, nargs="+", help="query numbers")
    parser.add_argument("--rounds", type=int, default=1, help="alternating runs of each query, of which the median counts")
    parser.add_argument("--weir", default="bin/weir")
    parser.add_argument("--data", default="bin/tpc", help="directory for the generated files")
    args = parser.parse_args()

    db, files = load(args.suite, args.scale, args.data)
    tables = {
        table: create_table(db, table, f"'connector' = 'filesystem', 'path' = '{path}', 'format' = 'parquet'")
        for table, path in files.items()
    }

    print("query  weir s  duckdb s")
    weir_total, duckdb_total, failures = 0.0, 0.0, 0
    for number, query in db.execute("FROM queries").fetchall():
        if args.only and number not in args.only:
            continue
        query = portable(query)
        rounds, problem = [], ""
        for _ in range(args.rounds):
            got, seconds = run_weir(args.weir, script(query, tables))
            start = time.process_time()
            want = db.execute(query).fetchall()
            rounds.append((seconds, time.process_time() - start))
            problem = problem or difference(db, query, got, want)
        weir_seconds, duckdb_seconds = (statistics.median(times) for times in zip(*rounds, strict=True))
        print(f"{number:5} {weir_seconds:7.2f} {duckdb_seconds:9.2f}  {problem}".rstrip(), flush=True)
        weir_total, duckdb_total = weir_total + weir_seconds, duckdb_total + duckdb_seconds
        failures += bool(problem)
    print(f"total {weir_total:7.2f} {duckdb_total:9.2f}  ratio {weir_total / duckdb_total:.1f}, {failures} wrong")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
