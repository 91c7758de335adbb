"""Runs scripts in the sandbox with the weir binary, and compares the results with those of the harness."""

from __future__ import annotations

import base64
import dataclasses
import json
import os
import shutil
import subprocess
import sys
from datetime import UTC, date, datetime
from decimal import Decimal
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from weir.testing import Harness

HERE = Path(__file__).parent
BIN = HERE.parent.parent.parent / "bin"
PROJECTS = HERE / "projects"

pytestmark = pytest.mark.skipif(
    not ((BIN / "weir").exists() and (BIN / "python.wasm").exists()) and not os.environ.get("CI"),
    reason="no bin/weir or bin/python.wasm; make them by: go tool task build python",
)


def run(project: str, rows: list[dict[str, Any]], *outputs: str, work: Path) -> tuple[dict[str, list[dict[str, Any]]], str]:
    """Runs a project over rows. Returns the rows of each output, and the log."""
    source = work / "input.jsonl"
    source.write_text("".join(json.dumps(row, default=str) + "\n" for row in rows))
    files = {name: work / f"{name}.jsonl" for name in (*outputs, "dead_letters")}
    command = [str(BIN / "weir"), "run", str(PROJECTS / project / "pipeline.yaml"), "--input", str(source)]
    for name, file in files.items():
        command += ["--output", f"{name}={file}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, env={**os.environ, "WEIR_PYTHON": str(BIN / "python.wasm")})
    assert done.returncode == 0, done.stderr
    return {
        name: [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else [] for name, file in files.items()
    }, done.stderr


def plain(value: Any) -> Any:
    """Returns the JSON form of a value."""
    if isinstance(value, datetime):
        fraction = f"{value.microsecond:06}".rstrip("0")  # without trailing zeros
        return value.strftime("%Y-%m-%dT%H:%M:%S") + ("." + fraction if fraction else "") + "Z"
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, list):
        return [plain(item) for item in value]
    if isinstance(value, dict):
        return {plain(key): plain(item) for key, item in value.items()}
    if dataclasses.is_dataclass(value):
        return {f.name: plain(getattr(value, f.name)) for f in dataclasses.fields(value)}
    return value


def test_all_types_match_in_the_sandbox_and_the_harness(tmp_path: Path) -> None:
    sys.path.insert(0, str(PROJECTS / "types"))
    script = import_module("types_of_all")

    day = date(2026, 1, 5)
    trips = [
        script.Trip(1, False, 4, None, 0.25, 0.5, Decimal("12.50"), day, datetime(2026, 1, 5, 9, 0, 0, 250000, UTC), b"\0\xff", [], None),
        script.Trip(2, True, -128, 7, -1.5, 2.0, None, date(1969, 12, 31), datetime(1969, 12, 31, 23, 59, 59, tzinfo=UTC), None,
                    [script.Stop("Köln 🚂", None), script.Stop("", 5)], {"b": 1, "a": -(1 << 63)}),
        script.Trip(1, True, 4, -32768, 1e300, 0.25, Decimal("-9999999999999999999999999.99"), date(1600, 2, 29),
                    datetime(2400, 2, 29, tzinfo=UTC), b"x", [script.Stop("Bonn", -1)], {}),
        script.Trip(1, True, 4, None, 0.5, 0.25, None, day, datetime(2026, 1, 5, tzinfo=UTC), None, [script.Stop("Ulm", 1)], {"z": 0}),
    ]  # fmt: skip
    h = Harness(script.again)
    h.send(*trips)
    got, said = run("types", [plain(t) for t in trips], "out", "known", work=tmp_path)
    assert got["dead_letters"] == [], said
    assert '"price":-9999999999999999999999987.49,' in (tmp_path / "out.jsonl").read_text()  # more digits than a float has
    for output in ("out", "known"):
        want = [json.loads(json.dumps(plain(row), default=float)) for row in h.rows(output)]
        assert sorted(got[output], key=str) == sorted(want, key=str)


def test_a_harmful_row_fails_only_itself(tmp_path: Path) -> None:
    lines = (PROJECTS / "hostile" / "hostile.py").read_text().splitlines()

    def at(text: str) -> str:
        return f"hostile.py:{next(i for i, line in enumerate(lines, 1) if text in line)}: "

    answer = at("@weir.keyed") + "everybody(): "
    reasons = {
        "raise": at("a bad row") + "ValueError: a bad row",
        "in a library": at('int("seven")') + "ValueError: invalid literal for int()",
        "recursion": at("return deeper") + "RecursionError",
        "recursion in C": at("return repr") + "RecursionError",
        "memory": at("1 << 28") + "MemoryError",
        "exit": at("sys.exit") + "SystemExit: 3",
        "exit at once": f"everybody({at('os._exit')[:-2]})",
        "loop": f"everybody({at('while seen.rows')[:-2]})",
        "file": at("/etc/passwd"),
        "socket": at('socket")') + "ModuleNotFoundError: No module named 'socket'",
        "type": answer + "TypeError: rows: expected int, got str",
        "none": answer + "TypeError: what: got None for a non-nullable value",
        "row": answer + "TypeError: expected Count, got Ask",
        "caught": at("notes.emit") + "TypeError: rows: expected int, got str",
        "large": answer + "OverflowError: rows: the int does not fit in 64 bits",
    }
    rows = []
    for what in [*reasons, "print"]:
        rows += [{"what": "good"}, {"what": what}]
    rows += [{"what": "first"}] * 3  # none of them is counted, so each is the first
    got, said = run("hostile", rows, "out", work=tmp_path)
    assert [row["rows"] for row in got["out"] if row["what"] == "good"] == list(range(1, len(reasons) + 2))
    assert [row for row in got["out"] if row["what"] != "good"] == [{"what": "print", "rows": 1}]
    firsts = [d for d in got["dead_letters"] if "the first row" in d["reason"]]
    assert len(firsts) == 3
    letters = {json.loads(base64.b64decode(d["value"]))["what"]: d["reason"] for d in got["dead_letters"] if d not in firsts}
    letters["loop"] = letters["loop"].replace(at("    pass")[:-2], at("while seen.rows")[:-2])  # it can be stopped at either line
    assert letters.keys() == reasons.keys()
    for what, why in reasons.items():
        assert why in letters[what], what
    assert "and an error" in said


def test_installed_packages_and_time_zones_are_available(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    project, site = tmp_path / "project", tmp_path / "site"
    (site / "greetings").mkdir(parents=True)
    (site / "greetings" / "__init__.py").write_text("from .words import greet\n")
    (site / "greetings" / "words.py").write_text("def greet(hour):\n    return {9: 'morning', 22: 'evening'}[hour]\n")
    monkeypatch.setenv("PYTHONPATH", str(site))
    (project / ".venv" / "bin").mkdir(parents=True)
    (project / ".venv" / "bin" / "python").symlink_to(sys.executable)
    (project / "greeter.py").write_text(
        "from dataclasses import dataclass\nfrom datetime import datetime\nfrom zoneinfo import ZoneInfo\n\n"
        "import greetings\nimport weir\n\n@dataclass\nclass Visit:\n    at: datetime\n\n@dataclass\nclass Out:\n    text: str\n\n"
        "@weir.map\ndef greet(visit: Visit) -> Out:\n"
        '    return Out(greetings.greet(visit.at.astimezone(ZoneInfo("Europe/Berlin")).hour))\n'
    )
    (project / "pipeline.yaml").write_text(
        'pipeline: greeter\nmodule: greeter.py\nsources: {visits: {topic: visits, format: json, columns: "at:timestamp"}}\n'
        "operators: {greet: {function: greet, input: visits}}\nsinks: {out: {topic: out, input: greet, format: json}}\n"
    )
    hours = ["2026-01-05T08:00:00Z", "2026-07-05T20:00:00Z", "2026-07-05T21:00:00Z"]  # winter, summer, and an hour without a greeting
    got, _ = run(str(project), [{"at": at} for at in hours], "out", work=tmp_path)
    assert [row["text"] for row in got["out"]] == ["morning", "evening"]
    assert [d["reason"] for d in got["dead_letters"]] == ["greeter.py:18: KeyError: 23"]


def test_integers_of_every_length_pass_through_reused_rows_and_state(tmp_path: Path) -> None:
    numbers = [sign * ((1 << bits) - less) for bits in range(63) for less in (0, 1) for sign in (1, -1)]
    keys = ["k", "an ASCII key", "longer than a word: é"]
    got, _ = run("reuse", [{"key": keys[i % 3], "n": n} for i, n in enumerate(numbers)], "out", work=tmp_path)
    pairs = sorted((row["n"], row["before"]) for row in got["out"])
    assert (pairs, got["dead_letters"]) == (sorted(zip(numbers, [0, 0, 0, *numbers], strict=False)), [])


def test_a_full_cache_costs_no_row_and_tokens_do_not_repeat(tmp_path: Path) -> None:
    rows = [{"size": 1 << 28 if i == 1000 else 100_000} for i in range(2000)]
    got, _ = run("hoard", rows, "out", work=tmp_path)
    assert len({row["token"] for row in got["out"]}) == len(got["out"]) == 1999
    assert ["MemoryError" in letter["reason"] for letter in got["dead_letters"]] == [True]


def test_newer_syntax_is_reported_with_the_version_of_the_sandbox(tmp_path: Path) -> None:
    project = tmp_path / "project"
    shutil.copytree(PROJECTS / "hoard", project)
    (project / "hoard.py").write_text("lazy import json\n")
    with pytest.raises(AssertionError, match=r"hoard\.py:1: SyntaxError: invalid syntax \(functions run on Python 3\.13\)"):
        run(str(project), [], "out", work=tmp_path)


def test_deep_recursion_through_c_raises_an_exception(tmp_path: Path) -> None:
    cases = "json.loads,json.dumps,pickle,reduce,compare,getattr,repr,sort,substitute,generator,cache,compile"
    want = [*(f"{case}: RecursionError" for case in cases.split(",")), "marshal: ValueError", "parse: MemoryError", "moderate"]
    got, _ = run("recursion", [{"what": text.partition(":")[0]} for text in want], "out", work=tmp_path)
    assert ([row["what"] for row in got["out"]], got["dead_letters"]) == (want, [])


def test_frozen_modules_can_be_imported_unless_they_require_a_missing_one(tmp_path: Path) -> None:
    project = tmp_path / "project"
    shutil.copytree(PROJECTS / "recursion", project)
    (project / "recursion.py").write_text(
        "import _imp, dataclasses, importlib, weir\n"
        "Case = dataclasses.make_dataclass('Case', [('what', str)])\n"
        "@weir.flat_map\ndef recurse(case: Case) -> list[Case]:\n"
        "    for name in _imp._frozen_module_names():\n"
        "        try:\n            importlib.import_module(name)\n"
        "        except ImportError:\n            yield Case(name)\n"
    )
    got, _ = run(str(project), [{"what": ""}], "out", work=tmp_path)
    incomplete = "encodings.bz2_codec encodings.mbcs encodings.oem logging.config logging.handlers unittest.async_case unittest.mock"
    assert ([row["what"] for row in got["out"]], got["dead_letters"]) == (incomplete.split(), [])
