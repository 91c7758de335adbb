"""Reads and changes tables as others do, by PyIceberg and DuckDB: a command a line comes in, and an answer a line goes out."""

import json
import sys

import pyarrow as pa
from pyiceberg.catalog import load_catalog
from pyiceberg.table import StaticTable
from pyiceberg.types import StringType

catalog = None


def table(command):
    global catalog
    if "folder" in command:
        return StaticTable.from_metadata(command["folder"])
    catalog = catalog or load_catalog("lake", type="rest", **command["catalog"])
    return catalog.load_table(command["table"])


def rows(command):
    scan = table(command).scan(row_filter=command.get("where") or "true", snapshot_id=command.get("snapshot"))
    files = len(list(scan.plan_files()))
    return [f"{files} files"] + sorted(json.dumps(row, default=str, ensure_ascii=False) for row in scan.to_arrow().to_pylist())


def ask(command):
    duck = table(command).scan().to_duckdb("lake")
    duck.execute("SET TimeZone = 'UTC'")
    return [json.dumps(list(row.values()), default=str, ensure_ascii=False) for row in duck.sql(command["query"]).to_arrow_table().to_pylist()]


def append(command):
    t = table(command)
    t.append(pa.Table.from_pylist(command["rows"], schema=t.schema().as_arrow()))
    return []


def delete(command):
    table(command).delete(command["where"])
    return []


def expire(command):
    t = table(command)
    t.maintenance.expire_snapshots().by_ids([s.snapshot_id for s in t.snapshots() if s != t.current_snapshot()]).commit()
    return []


def add_column(command):
    with table(command).update_schema() as update:
        update.add_column(command["column"], StringType())
    return []


for line in sys.stdin:
    command = json.loads(line)
    try:
        answer = {"lines": {"rows": rows, "ask": ask, "append": append, "delete": delete, "expire": expire, "add column": add_column}[command["do"]](command)}
    except Exception as e:  # the test says what went wrong
        answer = {"error": f"{type(e).__name__}: {e}"}
    print(json.dumps(answer, ensure_ascii=False), flush=True)
