"""Converts a seed to a query."""

from datetime import UTC, datetime
from decimal import Decimal

import agate
from dbt.adapters.weir.client import identifier, literal

# The server limits the size of each VALUES clause. These values leave room for its encoding of a cell.
CLAUSE_BYTES = 160_000
CELL_BYTES = 120


def number_type(values: list[Decimal]) -> str:
    """Returns a type that stores the values exactly."""
    scale = max((-int(value.as_tuple().exponent) for value in values), default=0)
    return "BIGINT" if scale <= 0 and all(abs(value) < 2**63 for value in values) else f"DECIMAL(38, {max(scale, 0)})"


def cell(value: object, kind: str) -> str:
    """Returns a value as an expression of a type. A seed's session is in UTC, and CAST accepts no offset."""
    if isinstance(value, datetime) and value.tzinfo:
        value = value.astimezone(UTC).replace(tzinfo=None)
    return f"CAST({'NULL' if value is None else literal(value)} AS {kind})"


def seed_query(table: agate.Table, types: list[str]) -> str:
    clauses: list[list[str]] = [[]]
    size = 0
    for row in table.rows or [[None] * len(types)]:
        cells = (cell(value, kind) for value, kind in zip(row, types, strict=True))
        text = "ROW(" + ", ".join(cells) + ")"
        if size > CLAUSE_BYTES:
            clauses.append([])
            size = 0
        clauses[-1].append(text)
        size += len(text.encode()) + CELL_BYTES * len(types)
    alias = f"seed ({', '.join(map(identifier, table.column_names))})" + ("" if table.rows else " WHERE FALSE")
    return "\nUNION ALL\n".join("SELECT * FROM (VALUES\n" + ",\n".join(rows) + f") AS {alias}" for rows in clauses)
