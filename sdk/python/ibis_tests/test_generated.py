"""Compares generated expressions with Ibis's DuckDB backend. The variable SEED is the first seed, and SEEDS their number."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable
from typing import Any

import ibis
import pytest
import sqlglot.expressions as sge
from generator import FUNCTIONS, SCHEMA, Generator, parameters, random_rows
from test_client import pytestmark  # noqa: F401

FIRST_SEED, SEEDS = int(os.environ.get("SEED", "0")), int(os.environ.get("SEEDS", "500"))
Sources = dict[Any, list[ibis.Table]]


def parenthesize(compiler: Any) -> None:
    """Fixes a defect of Ibis 12's DuckDB backend, which compiles ~a < b to NOT a < b, for example."""
    visit = compiler.visit_node

    def visit_node(self: Any, op: Any, **arguments: Any) -> Any:
        sql = visit(self, op, **arguments)
        return sge.paren(sql) if isinstance(sql, sge.Predicate | sge.Connector | sge.Not) else sql

    compiler.visit_node = visit_node


@pytest.fixture(scope="module")
def sources(con: Any) -> Sources:
    duckdb, names, inline = ibis.duckdb.connect(threads=1), ["rows0", "rows1"], ibis.memtable(random_rows(2)[:6], schema=SCHEMA)
    parenthesize(type(duckdb.compiler))
    for seed, name in enumerate(names):
        con.create_table(name, random_rows(seed))
        duckdb.con.from_arrow(random_rows(seed)).create(name)  # Ibis 12's create_table fails with recent versions of SQLGlot
    return {con: [*map(con.table, names), inline], duckdb: [*(duckdb.table(name).cast(SCHEMA) for name in names), inline]}


def compare(expressions: dict[Any, ibis.Table]) -> None:
    got, want = (Counter(tuple(row.values()) for row in backend.to_pyarrow(e).to_pylist()) for backend, e in expressions.items())
    if got != want:
        weir, expression = next(iter(expressions.items()))
        pytest.fail(f"unexpected {list(got - want)[:3]}, missing {list(want - got)[:3]}\n{weir.compile(expression)}")


@pytest.mark.parametrize("function", [pytest.param(f, id=f"{kind}{n}") for kind in FUNCTIONS for n, f in enumerate(FUNCTIONS[kind])])
def test_function(sources: Sources, function: Callable[..., Any]) -> None:
    def apply(tables: list[ibis.Table]) -> ibis.Table:
        t = tables[0].cross_join(tables[1].rename("{name}2")).select(*parameters(function)).distinct()
        return t.mutate(result=function(*(t[name] for name in t.columns)))

    compare({backend: apply(tables) for backend, tables in sources.items()})


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SEEDS))
def test_expression(sources: Sources, seed: int) -> None:
    compare({b: Generator(seed, tables, has_windows=b.name == "weir").table(1 + seed % 3) for b, tables in sources.items()})
