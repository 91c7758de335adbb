"""The score of ../../typescript/bench/score.ts, vectorized."""

from collections.abc import Sequence
from dataclasses import dataclass

import weir


@dataclass(slots=True)
class Points:
    id: Sequence[int]
    a: Sequence[float]
    b: Sequence[float]


@dataclass(slots=True)
class Scores:
    id: Sequence[int]
    score: Sequence[float]


@weir.columns
def whole(points: Points) -> Scores:
    return Scores(points.id, [a * 0.3 + b * 0.7 for a, b in zip(points.a, points.b, strict=True)])
