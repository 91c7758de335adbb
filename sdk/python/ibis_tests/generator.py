"""Generates Ibis expressions from a seed. Every table has the columns of SCHEMA, so that all operations compose."""

from __future__ import annotations

import random
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

import ibis
import pyarrow as pa
from ibis import _

# Each column is named after its type. Floats are multiples of a power of two, so their sums do not depend on the order.
SCHEMA = ibis.schema({"i": "int64", "f": "float64", "s": "string", "b": "boolean", "t": "timestamp"})
VALUES: dict[str, list[Any]] = {
    "i": [-7, -2, -1, 0, 1, 2, 3, 12, 100],
    "f": [-2.5, -0.25, 0.0, 0.5, 1.0, 7.75],
    "s": ["", "a", "ab", "Ab c", " b ", "it's", "a%", "a_", "é\\n"],
    "b": [True, False],
    "t": [datetime(2023, 12, 31, 23, 58) + timedelta(seconds=s) for s in (0, 59.75, 120, 121, 400, 3600, 60 * 86400)],
}
# By result type. The first letter of a parameter is its type.
FUNCTIONS: dict[str, list[Callable[..., Any]]] = {
    "i": [
        lambda i, i2: i + i2, lambda i, i2: i - i2, lambda i, i2: i % 100 * i2, lambda i, i2: i // i2.nullif(0),
        lambda i, i2: i % i2.nullif(0), lambda i: -i, lambda i: i.abs(), lambda i: i.sign(), lambda i: i.clip(-1, 5),
        lambda f: f.floor(), lambda f: f.ceil(), lambda f: f.round(), lambda b: b.cast("int64"), lambda s: s.length(),
        lambda s, s2: s.find(s2), lambda t: t.year(), lambda t: t.quarter(), lambda t: t.day_of_year(), lambda t: t.second(),
        lambda t: t.millisecond(), lambda t: t.day_of_week.index(), lambda t: t.week_of_year(), lambda s: s.split(" ").length(),
        lambda t, t2: t.date().delta(t2.date(), unit="day"), lambda i, i2: ibis.array([i, i2])[-1],
        lambda t: t.truncate("s").epoch_seconds() % 100_000,
    ],
    "f": [
        lambda f, f2: f + f2, lambda f, i: f - i, lambda f, f2: f * f2, lambda i: i / 4, lambda f: f / 2, lambda f: f % 2,
        lambda i: i % 1.5, lambda f: f.abs(), lambda f: -f, lambda i: (i % 10) ** 2, lambda i: i.cast("float64"),
    ],
    "s": [
        lambda s, s2: s + s2, lambda s: s.upper(), lambda s: s.lower(), lambda s: s.strip(), lambda s: s.lstrip(), lambda s: s.rstrip(),
        lambda s: s.reverse(), lambda s: s.capitalize(), lambda s: s[1:3], lambda s: s.right(2), lambda s: s.substr(1),
        lambda s: s.repeat(2), lambda s: s.lpad(3, "*"), lambda s: s.rpad(3, "*"), lambda s, s2: s.replace("a", s2),
        lambda s: s.re_replace("[ab]+", "x"), lambda i: i.cast("string"), lambda t: t.strftime("%Y/%m/%d %H"),
        lambda t: t.day_of_week.full_name(), lambda s: s.translate("ab", "xy"),
    ],
    "b": [
        lambda b, b2: b & b2, lambda b, b2: b | b2, lambda b, b2: b ^ b2, lambda b: ~b, lambda i, f: i < f, lambda s, s2: s >= s2,
        lambda t, t2: t > t2, lambda b, b2: b == b2, lambda i, i2: i.identical_to(i2), lambda s: s.isnull(), lambda b: b.notnull(),
        lambda i, i2: i.between(-1, i2), lambda i, i2: i.isin([1, i2]), lambda s: s.notin(["a", ""]), lambda s, s2: s.contains(s2),
        lambda s, s2: s.startswith(s2), lambda s, s2: s.endswith(s2), lambda s: s.like("a_"), lambda s: s.re_search("b.?"),
        lambda b, b2: (b & b2).identical_to(b | b2), lambda b, i: b == i.between(0, 2), lambda b, b2: ~b < b2, lambda b: (~b).isnull(),
        lambda b, i: b != i.isin([1, 2]), lambda b, s: b == s.like("a%"), lambda b, b2: (b | b2).isin([False]),
    ],
    "t": [
        lambda t: t + ibis.interval(seconds=90), lambda t: t - ibis.interval(months=1),
        lambda t: t.truncate("m"), lambda t: t.truncate("W"), lambda t: t.truncate("M"), lambda t: t.bucket(minutes=5),
        lambda t: t.date().cast("timestamp"), lambda t, i: t + (i % 9).cast("int16").cast("int32").as_interval("h"),
    ],
}  # fmt: skip
# x has the type of the result.
GENERIC: list[Callable[..., Any]] = [
    lambda x, x2: x.fill_null(x2), lambda x, x2: x.nullif(x2), lambda b, x, x2: b.ifelse(x, x2), lambda x, x2: ibis.greatest(x, x2),
    lambda i, x, x2: i.cases((1, x), (2, x2)),
]  # fmt: skip


def random_rows(seed: int) -> pa.Table:
    rng = random.Random(seed)
    rows = [{name: rng.choice([*values, None]) for name, values in VALUES.items()} for _row in range(30)]
    return pa.Table.from_pylist(rows + rows[:5], SCHEMA.to_pyarrow())


def parameters(function: Callable[..., Any]) -> tuple[str, ...]:
    return function.__code__.co_varnames[: function.__code__.co_argcount]


class Generator:
    """Generators with the same seed return equivalent expressions. DuckDB lacks window_by, so has_windows replaces it."""

    def __init__(self, seed: int, sources: list[ibis.Table], *, has_windows: bool) -> None:
        self.random, self.sources, self.has_windows = random.Random(seed), sources, has_windows

    def value(self, t: ibis.Table, kind: str, depth: int = 2) -> Any:
        if depth == 0 or self.random.random() < 0.2:
            return t[kind]
        function = self.random.choice(FUNCTIONS[kind] + GENERIC)
        first, *others = (name[0].replace("x", kind) for name in parameters(function))
        rest = [self.value(t, k, depth - 1) if self.random.random() < 0.6 else self.literal(k) for k in others]
        return function(self.value(t, first, depth - 1), *rest)

    def literal(self, kind: str) -> Any:
        return ibis.literal(self.random.choice(VALUES[kind]), SCHEMA[kind])

    def table(self, depth: int) -> ibis.Table:
        if depth == 0:
            return self.random.choice(self.sources)
        steps = [self.project, self.filter, self.aggregate, self.join, self.combine, self.limit, self.analytic, self.window]
        t = self.random.choice(steps)(self.table(depth - 1))
        return t if t.schema() == SCHEMA else t.select(**{name: t[name].cast(dtype) for name, dtype in SCHEMA.items()})

    def project(self, t: ibis.Table) -> ibis.Table:
        return t.select(**{kind: self.value(t, kind) for kind in SCHEMA})

    def filter(self, t: ibis.Table) -> ibis.Table:
        other = self.table(0).view()
        subqueries = [t.i.isin(other.filter(_.b).i), t.f > other.f.mean(), (t.s == other.s).any()]
        return t.filter(self.random.choice(subqueries) if self.random.random() < 0.4 else self.value(t, "b"))

    def metrics(self) -> dict[str, Any]:
        where = self.random.choice([None, _.i > 0])
        choices = {
            "i": [_.i.sum, _.s.count, _.s.nunique, _.count, _.b.sum],
            "f": [_.f.sum, _.f.min, _.f.max],
            "s": [_.s.min, _.s.max],
            "b": [_.b.any, _.b.all],
            "t": [_.t.min, _.t.max],
        }
        return {name: self.random.choice(functions)(where=where) for name, functions in choices.items()}

    def aggregate(self, t: ibis.Table) -> ibis.Table:
        keys = [self.value(t, kind, 1).name(f"key_{kind}") for kind in self.random.sample("isbt", self.random.randrange(3))]
        return t.aggregate(by=keys, **self.metrics())

    def join(self, t: ibis.Table) -> ibis.Table:
        other, key = self.table(self.random.randrange(2)).view(), self.random.choice("ist")
        how = self.random.choice(["inner", "left", "right", "outer", "semi", "anti"])
        if how in ("right", "outer"):  # cannot directly follow a semi or anti join
            t = t.view()
        joined = t.join(other, [t[key] == other[key], t.f <= other.f][: self.random.randint(1, 2)], how=how)
        return joined.select(*SCHEMA) if how in ("semi", "anti") else joined.select(t.i, other.f, other.s, t.b, t.t)

    def combine(self, t: ibis.Table) -> ibis.Table:
        return self.random.choice([t.union, t.intersect, t.difference])(self.table(1), distinct=self.random.random() < 0.5)

    def order(self) -> list[Any]:
        names = self.random.sample(SCHEMA.names, len(SCHEMA))
        return [self.random.choice([ibis.asc, ibis.desc])(name, nulls_first=self.random.random() < 0.5) for name in names]

    def limit(self, t: ibis.Table) -> ibis.Table:
        return t.order_by(self.order()).limit(self.random.randint(1, 20), offset=self.random.randrange(3))

    def analytic(self, t: ibis.Table) -> ibis.Table:
        group, order = self.random.choice([None, "b", "s"]), self.order()
        rank = self.random.choice([ibis.row_number(), ibis.rank(), ibis.dense_rank(), ibis.ntile(3), _.i.lag(), _.i.lead(2, 0)])
        frame = self.random.choice([(None, 0), (-2, 0), (-1, 1), (0, None), (None, None)])
        total = self.random.choice([_.f.sum(), _.f.max(), _.f.count()])
        return t.distinct().mutate(i=rank.over(group_by=group, order_by=order), f=total.over(group_by=group, order_by=order, rows=frame))

    def window(self, t: ibis.Table) -> ibis.Table:
        t = t.filter(_.t.notnull())
        if self.random.random() < 0.3:  # as in the result of another window
            t = t.mutate(window_start=_.t)
        time = self.random.choice([_.t, _[t.columns[-1]], _.t + ibis.interval(seconds=30)]).resolve(t)
        slide, slides = self.random.choice([1, 5]), self.random.randint(1, 2)
        keys, metrics = self.random.choice([[], [_.b.name("key")]]), self.metrics()
        if not self.has_windows:
            starts = [time.bucket(minutes=slide) - ibis.interval(minutes=n * slide) for n in range(slides)]
            result = ibis.union(*(t.mutate(window_start=s) for s in starts)).aggregate(by=["window_start", *keys], **metrics)
        else:
            windows, size = t.window_by(time), ibis.interval(minutes=slide * slides)
            windows = windows.tumble(size=size) if slides == 1 else windows.hop(size=size, slide=ibis.interval(minutes=slide))
            result = windows.aggregate(by=keys, **metrics)
        return result.mutate(t=_.window_start)
