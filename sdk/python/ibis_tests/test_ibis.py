"""The Ibis backend against a real server. go tool task test:ibis:suite runs Ibis's own tests."""

from __future__ import annotations

import runpy
import statistics
import time
from datetime import UTC, date, datetime
from datetime import time as time_of_day
from decimal import Decimal
from pathlib import Path
from typing import Any

import ibis
import pyarrow as pa
import pytest
from ibis import _
from ibis.common.exceptions import IbisError
from test_client import Server, pytestmark  # noqa: F401

from weir.client import WeirError


def rows(expr: Any) -> Any:
    return expr.to_pyarrow().to_pylist(maps_as_pydicts="strict")


def test_values_survive_a_table_and_a_memtable(con: Any) -> None:
    columns = {
        "it's `odd`": ("string", "a'b\\n\n$1 -- é"),
        "n": ("int64", 2**63 - 1),
        "f": ("float64", float("-inf")),
        "d": ("decimal(30, 2)", Decimal("1234567890123456789012345678.90")),
        "b": ("binary", b"\xff\x00"),
        "day": ("date", date(2024, 2, 29)),
        "time": ("time", time_of_day(1, 2, 3, 456789)),
        "local": ("timestamp", datetime(2024, 2, 29, 1, 2, 3, 456789)),
        "instant": ("timestamp('UTC')", datetime(2024, 2, 29, 1, 2, 3, 456789, UTC)),
        "list": ("array<int32>", [1, None]),
        "map": ("map<int64, string>", {7: "x"}),
        "row": ("struct<a: int64, b: string>", {"a": 1, "b": None}),
    }
    schema = ibis.schema({name: t for name, (t, _value) in columns.items()})
    want = [{name: value for name, (_t, value) in columns.items()}, dict.fromkeys(columns)]
    data = pa.Table.from_pylist(want, schema.to_pyarrow())
    table = con.create_table("values", data)
    assert table.schema() == schema
    assert rows(table.order_by("n")) == want
    assert con.to_pyarrow(ibis.memtable(data).order_by("n")).to_pylist(maps_as_pydicts="strict") == want


def test_empty_collections_in_a_memtable(con: Any) -> None:
    want: list[dict[str, Any]] = [{"list": [], "nested": [[]], "map": {}}]
    schema = ibis.schema({"list": "array<string>", "nested": "array<array<int64>>", "map": "map<string, int64>"})
    assert con.to_pyarrow(ibis.memtable(pa.Table.from_pylist(want, schema.to_pyarrow()))).to_pylist(maps_as_pydicts="strict") == want


def test_joins_and_aggregates(con: Any) -> None:
    orders = con.create_table("orders", {"item": ["tea", "tea", "cake", "soup"], "quantity": [2, 5, 1, 9]})
    prices = con.create_table("prices", {"item": ["tea", "cake"], "cents": [300, 450]})
    totals = orders.join(prices, "item").group_by("item").agg(total=(_.quantity * _.cents).sum()).order_by("item")
    assert rows(totals) == [{"item": "cake", "total": 450}, {"item": "tea", "total": 2100}]
    assert rows(orders.anti_join(prices, "item")) == [{"item": "soup", "quantity": 9}]
    unpriced, again = orders.anti_join(prices, "item"), orders.view()
    assert unpriced.join(again, "item").count().execute() == 1
    assert unpriced.view().right_join(again, "item").item.count().execute() == 1
    assert orders.filter(_.quantity > 9).count(where=_.item == "tea").execute() == 0
    con.insert("prices", {"cents": [100], "item": ["soup"]})
    assert totals.total.sum().execute() == 3450


def test_integer_arithmetic_follows_python(con: Any) -> None:
    xs, flags = [-2_000_000_000, -2_000_000_000, -7, -6, 1, 2], [True, False, False, True, False, False]
    t = con.create_table("integers", {"x": xs, "b": flags}, schema={"x": "int32", "b": "bool"})
    got = rows(
        t.agg(total=t.x.sum(), mean=t.x.mean(), std=t.x.std(), var=t.x.var(how="pop"), share=t.b.mean(), few=t.x.mean(where=t.x > 0))
    )
    want = sum(xs), statistics.mean(xs), statistics.stdev(xs), statistics.pvariance(xs), 1 / 3, 1.5
    assert list(got[0].values()) == pytest.approx(want, rel=1e-12)
    expressions = {
        "half": lambda x: x // 2,
        "negated": lambda x: (x + 1) // -3,
        "real": lambda x: x // 2.5,
        "big": lambda x: x * 2_000_000_000,
        "nested": lambda x: 1 - (x - 2_000_000_000) * (3 - x // 1000),
    }
    assert rows(t.select("x", **{name: f(t.x) for name, f in expressions.items()}).order_by("x")) == [
        {"x": x, **{name: f(x) for name, f in expressions.items()}} for x in xs
    ]
    assert t.filter(t.x > 0).select(d=_.x - _.x.mean()).order_by("d").d.to_list() == [-0.5, 0.5]


def test_scalar_functions_follow_python(con: Any) -> None:
    at, pattern = datetime(2024, 1, 3, 15, 4, 5), "%j of %Y: %a %d %b, at %I o'clock %p (%H:%M:%S) 100%%"
    t = con.create_table(
        "scalars", {"at": [at], "list": [[1, 2, 3]], "n": [None]}, schema={"at": "timestamp", "list": "array<int64>", "n": "int64"}
    )
    values = [t.at.strftime(pattern), t.list[0], t.list[-1], t.list[-4], t.list[3], ibis.greatest(t.n, 3, 2), ibis.least(t.n, 3, 2)]
    (got,) = rows(t.select(**{f"c{i}": value for i, value in enumerate(values)}))
    assert list(got.values()) == [at.strftime(pattern), 1, 3, None, None, 3, 2]


def test_split_and_sort_follow_python(con: Any) -> None:
    t = con.create_table("lists", {"s": ["", "a,b"], "a": [[None, 2, 1], [3]]}, schema={"s": "string", "a": "array<int64>"})
    got = rows(t.select("s", parts=t.s.split(","), ordered=t.a.sort()).order_by("s"))
    assert [(r["parts"], r["ordered"]) for r in got] == [([""], [1, 2, None]), (["a", "b"], [3])]


def test_find_returns_null_for_null(con: Any) -> None:
    t = con.create_table("texts", {"id": [1, 2, 3], "s": ["bab", "b", None]})
    assert [r["at"] for r in rows(t.select("id", at=t.s.find("b", 1)).order_by("id"))] == [2, -1, None]


def test_a_table_that_a_pipeline_reads_is_not_replaced(con: Any) -> None:
    used = con.create_table("used", {"a": [1]})
    con.create_materialized_view("used_total", used.agg(total=_.a.sum()))
    with pytest.raises(IbisError, match="used by pipeline used_total"):
        con.create_table("used", {"a": [2]}, overwrite=True)
    with pytest.raises(IbisError, match="used by pipeline used_total"):
        con.drop_table("used")
    assert con.table("used").a.to_list() == [1]


def test_an_interval_can_be_reused(con: Any) -> None:
    step = ibis.interval(seconds=100)
    assert con.to_pyarrow((ibis.timestamp("2026-01-05 09:00:00") + step + step).truncate("m")).as_py() == datetime(2026, 1, 5, 9, 3)


def test_a_float_remainder_out_of_range_fails(con: Any) -> None:
    with pytest.raises(WeirError, match="out of range"):
        rows(con.create_table("large", {"f": [1e30]}).f % 7)


def test_weeks_start_on_monday(con: Any) -> None:
    for day, monday in ((4, date(2025, 12, 29)), (5, date(2026, 1, 5))):
        assert con.to_pyarrow(ibis.date(2026, 1, day).truncate("W")).as_py() == monday


def test_dropping_a_table_deletes_only_its_own_topic(con: Any, server: Server) -> None:
    def topics() -> set[str]:
        return {t["name"] for t in con.con.rpc("TopicService/ListTopics")["topics"]}

    server.run("topic", "create", "kept")
    before = topics()
    con.create_table("own", {"a": [1]})
    assert con.create_table("own", con.table("own").mutate(a=_.a + 1), overwrite=True).a.to_list() == [2]
    con.create_table("other", schema={"a": "int64"}, options={"connector": "topic", "topic": "kept", "format": "json"})
    con.drop_table("own")
    con.drop_table("other")
    assert topics() == before


def test_a_pipeline_writes_windows(con: Any, server: Server) -> None:
    server.run("topic", "create", "clicks", "--partitions", "1")
    options = {"connector": "topic", "topic": "clicks", "format": "json"}
    clicks = con.create_table(
        "clicks", schema={"at": "timestamp(3)"}, options=options, watermark=ibis.watermark("at", ibis.interval(seconds=1))
    )
    counts = con.create_table("counts", schema={"window_start": "timestamp(3)", "n": "int64"})
    recent = clicks.filter(_.at.year() > 2000).mutate(one=1)
    windows = recent.window_by(recent.at).tumble(size=ibis.interval(minutes=1)).agg(n=_.one.sum())
    con.start_pipeline("count-clicks", windows.select("n", "window_start"), into=counts)
    for at in ("09:00:10", "09:00:50", "09:05:00"):
        server.client.publish("clicks", {"at": f"2026-01-05 {at}"})
    while not (got := rows(counts)):
        time.sleep(0.1)
    assert got == [{"window_start": datetime(2026, 1, 5, 9), "n": 2}]


def test_all_references_to_a_table_see_the_same_random_values(con: Any) -> None:
    t = ibis.memtable({"a": [1, 2, 3]}).mutate(u=ibis.uuid().cast("string"))
    for table in (t, t.view()):
        assert con.execute(table.union(table, distinct=True).count()) == 3


def test_the_example(server: Server, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("WEIR_SERVER", server.address)
    runpy.run_path(str(Path(__file__).parents[3] / "examples/22-table-api/revenue.py"))
    assert capsys.readouterr().out == "[('Bergen', 5), ('Oslo', 42)]\n[('Bergen', 105), ('Oslo', 42)]\n"
