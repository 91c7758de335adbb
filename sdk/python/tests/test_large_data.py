"""Package data that is uploaded compressed."""

from __future__ import annotations

from pathlib import Path

import pytest
from test_host import PROJECTS, run

SCRIPT = """
import dataclasses, pathlib, atlas, weir
Text = dataclasses.make_dataclass("Text", [("text", str)])

@weir.map
def evaluate(name: Text) -> Text:
    path = pathlib.Path(atlas.__file__).parent / name.text
    return Text(f"{path.stat().st_size} {path.read_bytes()[-3:]}")
"""


def test_an_imported_package_can_have_large_data(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = {
        "site/atlas/__init__.py": "",
        "site/atlas/empty.txt": "",
        "site/atlas/large.txt": "x" * 5_000_000 + "end",
        "project/libraries.py": SCRIPT,
        "project/pipeline.yaml": (PROJECTS / "libraries" / "pipeline.yaml").read_text(),
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    got, _ = run(str(tmp_path / "project"), [{"text": "large.txt"}, {"text": "empty.txt"}], "out", work=tmp_path)
    assert got["out"] == [{"text": "5000003 b'end'"}, {"text": "0 b''"}]
