"""Keeps state whose encoding could lose information."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field

import weir


@dataclass
class Visit:
    user: str
    page: str

    def __post_init__(self) -> None:
        self.page = self.page.lower()


@dataclass
class Summary:
    text: str


@weir.state
class Recent:
    pages: dict[str, int] = field(default_factory=dict)
    bonus: int | None = 5
    score: float = 0.5


@weir.state
class Totals:
    by_site: dict[str, dict[str, int]] = field(default_factory=lambda: defaultdict(Counter))


@weir.keyed(key="user")
def track(visit: Visit, recent: Recent, totals: Totals) -> Summary:
    recent.pages[visit.page] = 1
    if len(recent.pages) > 2:
        del recent.pages[next(iter(recent.pages))]
    totals.by_site["shop"].update({"visits": 1})
    summary = Summary(f"{''.join(recent.pages)} {recent.bonus} {recent.score} {totals.by_site['shop']['visits']}")
    recent.bonus, recent.score = None, 1
    return summary
