"""The keyed counter of ../../c/bench/count_sum.c, for comparison with it."""

from dataclasses import dataclass

import weir


@dataclass(slots=True)
class Row:
    key: int
    value: int
    pad: str


@dataclass(slots=True)
class Sum:
    key: int
    count: int
    sum: int


@weir.state
class Total:
    count: int = 0
    sum: int = 0


@weir.keyed(key="key")
def count_sum(row: Row, total: Total) -> Sum:
    total.count += 1
    total.sum += row.value
    return Sum(row.key, total.count, total.sum)
