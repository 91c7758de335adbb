"""Compares the runtime's shortcuts with plain Python, on generated calls."""

import json
import os
import random
import re
import shutil
from pathlib import Path
from typing import Any

import pytest
from test_host import PROJECTS, pytestmark, run  # noqa: F401

KEYS = ["'a'", "'b'", "''", "'é'", "'k' * 5000", "1", "None"]
INTEGERS = ["0", "-1", "2**40", "2**63", "None", "'x'", "True"]
TIMES = [
    "datetime(2026, 1, 5, tzinfo=UTC)",
    "datetime(2026, 1, 5, 3, tzinfo=EAST)",
    "datetime(1969, 2, 3, tzinfo=UTC)",
    "datetime.min",
    "None",
]
NUMBERS = ["0.5", "-3", "2**40", "10**400", "None", "True", "float('inf')", "'DE'", "b''"]
PARAMETERS = {
    "counts.get": {"key": KEYS, "default": INTEGERS},
    "counts.__setitem__": {"key": KEYS, "value": INTEGERS},
    "texts.append": {"value": KEYS},
    "fired.set": {"at": TIMES},
    "fired.delete": {"at": TIMES},
    "out.emit": {"row": ["row", "row", "1"], "at": TIMES, "kind": ["Kind.INSERT"]},
}


def generated_call(r: random.Random) -> str:
    if r.random() < 0.3:
        rows = r.choice([1, 1, 2])
        features = "".join(r.choice(NUMBERS[: r.choice([2, len(NUMBERS)])]) + "," for _ in range(rows * r.choice([2, 2, 2, 0, 3])))
        return f"{r.choice(['linear', 'linear', 'label', 'scores'])}._evaluate({rows}, {r.choice(['[{}]', '({})']).format(features)})"
    method, parameters = r.choice(list(PARAMETERS.items()))
    given = list(parameters.items())[: r.choice([0, 1, 1, 2, 2, 2, 3])]
    positional = r.choice([0, 1, 3, 3, 3])
    arguments = [("" if i < positional else f"{name}=") + r.choice(values) for i, (name, values) in enumerate(given)]
    return f"{method}({', '.join(arguments + ['0'] * (positional == 3 and r.random() < 0.05))})"


def generated_search(r: random.Random) -> str:
    sets = [r"\w", r"\S", r"\d", r"[\w.+-]", "[ab]", "[^ a]", r"[^\W\d]", "[a-cé]", "[𝄞b]"]
    others = ["a", "@", r"\b", "$", "(?<=aa)", "(?<!b)", "(?!a)", "(a|b1)", "(?:ab)*"]
    items = [r.choice(sets) + r.choice(["+", "+", "*", "{2,}", "{1,2}", "+?", "++", ""]) for _ in range(2)]
    pattern = r.choice(["{}", "{}", "{}", "({})", r"({})\1", "{}|"]).format(items[0]) + "".join(
        r.sample([*others, items[1]], r.randrange(3))
    )
    text = "".join(r.choices(r.choice(["aab1 @.", "aAb1_ é", "ab\x7f\x80 ٣", "ab 𝄞"]), k=r.randrange(30)))
    compiled = f"(re.purge() or re).compile({pattern!r}, {r.choice([0, 0, re.I.value, re.A.value])})"  # patterns reuse addresses
    return f"[m.regs for m in {compiled}.finditer({text!r}, {r.randrange(3)}, {r.randrange(40)})]"


def generated_document(r: random.Random) -> str:
    edges = ["", "", "", "", " ", "\n", "\0", "\ufeff", "x", "]"]
    text = r.choice(edges) + r.choice(["", "1", "-1.5e3", '"é"', '"a', "null", "nul", "[1, {}]", "[1", "[", '{"a":[]}']) + r.choice(edges)
    return f"json.loads({r.choice([text, text.encode()])!r})"


@pytest.fixture
def r() -> random.Random:
    seed = int(os.environ.get("WEIR_SEED") or random.getrandbits(32))
    print(f"WEIR_SEED={seed}")
    return random.Random(seed)


def evaluate(calls: list[dict[str, Any]], plain: bool, work: Path) -> tuple[list[Any], list[str]]:
    """Returns the results of the calls in the sandbox, and the reasons of its dead letters."""
    shutil.copytree(PROJECTS / "shortcuts", work)
    shutil.copytree(PROJECTS.parents[2] / "conformance/cases/assets", work / "assets")
    got, _ = run(str(work), [{**call, "plain": plain} for call in calls], "out", work=work)
    return sorted(got["out"], key=lambda row: row["key"]), sorted(letter["reason"] for letter in got["dead_letters"])


def test_methods_in_c_equal_the_methods_that_they_replace(r: random.Random, tmp_path: Path) -> None:
    calls = [{"key": str(r.randrange(50)), "code": generated_call(r)} for _ in range(3000)]
    want = evaluate(calls, True, tmp_path / "plain")
    assert evaluate(calls, False, tmp_path / "c") == want
    assert len(want[0]) > 2000


def test_regular_expressions_and_json_equal_those_of_cpython(r: random.Random, tmp_path: Path) -> None:
    codes = [generate(r) for generate in (generated_search, generated_search, generated_document) for _ in range(1000)]
    rows, _ = evaluate([{"key": "", "code": code} for code in codes], False, tmp_path / "c")
    for code, row in zip(codes, rows, strict=True):
        try:
            want = repr(eval(code, {"re": re, "json": json}))
        except ValueError as e:
            want = repr(e)
        assert row["text"].split("\n")[:2] == [code, want]
