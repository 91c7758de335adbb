"""Queries the table v with psycopg, in text and binary format."""
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import psycopg

with psycopg.connect() as conn:
    for binary in (False, True):
        cur = conn.cursor(binary=binary)
        row = cur.execute("SELECT b, d, f, ok, day, at FROM v WHERE k = %s AND n = %s AND d < %s", ["a", 1, Decimal("1.551")]).fetchone()
        assert row == (9007199254740993, Decimal("1.55"), 2.5, True, date(2026, 12, 25), datetime(2026, 12, 25, 10, tzinfo=timezone.utc)), row
        rows = cur.execute("SELECT k FROM v WHERE k = ANY(%s) AND n = ANY(%s) ORDER BY k", [["a", "b", "c"], [1, 2]], prepare=True).fetchall()
        assert rows == [("a",), ("b",)], rows
        row = cur.execute("SELECT avg(n), array_agg(g) FROM v WHERE n BETWEEN %s AND %s", [0.5, 2]).fetchone()
        assert row == (Decimal("1.5"), ["x", "x"]), row
        row = cur.execute("SELECT at - %s FROM v WHERE k = 'a'", [timedelta(days=-1, hours=2, seconds=3)]).fetchone()
        assert row == (datetime(2026, 12, 26, 7, 59, 57, tzinfo=timezone.utc),), row
    with conn.cursor("named") as cur:
        assert len(cur.execute("SELECT k FROM v").fetchall()) == 6
    try:
        conn.execute("SELECT n * n FROM v")
        raise AssertionError("the overflow was not reported")
    except psycopg.DataError:
        conn.rollback()
    assert conn.execute("SELECT sum(n) FROM v").fetchone() == (3999999996,)
