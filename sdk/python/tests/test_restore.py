"""State and messages keep their values when they are encoded and decoded."""

from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from projects.restore import restore
from test_host import PROJECTS, pytestmark, run

from weir import _json, _stateful
from weir.testing import Harness

__all__ = ["pytestmark"]


def test_state_is_the_same_in_the_sandbox_and_the_harness(tmp_path: Path) -> None:
    expected = ["z 5 0.5 1", "zy None 1.0 2", "yx None 1.0 3", "xw None 1.0 4"]
    out, _ = run("restore", [{"user": "ann", "page": page} for page in "ZYXW"], "out", work=tmp_path)
    assert [row["text"] for row in out["out"]] == expected
    harness = Harness(restore.track)
    harness.send(*(restore.Visit("ann", page) for page in "ZYXW"))
    assert [row.text for row in harness.rows()] == expected


@dataclass
class Vote:
    counts: dict[bool, int]
    total: int = field(init=False, default=0)


def test_a_message_can_have_boolean_keys_and_fields_outside_of_init() -> None:
    vote = _stateful.decode(Vote, b'{"counts":{"true":2,"false":1},"total":3}')
    assert (vote.counts, vote.total) == ({True: 2, False: 1}, 3)


def test_a_random_default_lasts_until_the_state_is_cleared(tmp_path: Path) -> None:
    (tmp_path / "pipeline.yaml").write_text((PROJECTS / "restore" / "pipeline.yaml").read_text())
    (tmp_path / "restore.py").write_text("""import dataclasses, random, weir
Visit = dataclasses.make_dataclass("Visit", [("user", str), ("page", str)])
@weir.state
class Group:
    name: str = dataclasses.field(default_factory=lambda: random.choice("AB"))
@weir.keyed(key="user")
def track(visit: Visit, group: Group) -> Visit:
    result = Visit(visit.user, group.name)
    if visit.page == "logout":
        weir.clear(group)
    return result
""")
    rows = [{"user": str(user), "page": page} for page in ("home", "logout", "home") for user in range(3000)]
    groups: dict[str, str] = {}
    for row in run(str(tmp_path), rows, "out", work=tmp_path)[0]["out"]:
        groups[row["user"]] = groups.get(row["user"], "") + row["page"]
    assert set(groups.values()) == {"AAA", "AAB", "BBA", "BBB"}


@dataclass
class Histogram:
    counts: dict[str, int] = field(default_factory=Counter)
    total: int = 0

    def __post_init__(self) -> None:
        self.total += 100


@pytest.mark.parametrize(("stored", "total"), [({"total": 101}, 101), ({}, 100)])
def test_an_accumulator_is_restored_like_state(stored: dict[str, int], total: int) -> None:
    restored = _json.restore(Histogram, {"counts": {"a": 2}, **stored})
    assert (restored.counts.most_common(), restored.total) == ([("a", 2)], total)
