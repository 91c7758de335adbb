"""Runs scripts in a process with the weir binary. sdk/conformance compares their results with those of the sandbox."""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from test_host import PROJECTS, pytestmark, run  # noqa: F401

from weir.testing import Harness

sys.path.insert(0, str(PROJECTS / "arrays"))
import arrays_of_libraries as arrays  # type: ignore[import-not-found]


@pytest.fixture(autouse=True)
def own_python(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")


def test_columns_arrive_as_numpy_and_arrow_arrays(tmp_path: Path) -> None:
    rows: list[dict[str, Any]] = [
        {
            "id": i,
            "features": [i, 0.5],
            "maybe": i if i % 3 else None,
            "name": f"é{i}" if i % 5 else None,
            "tags": {"a": i} if i % 2 else {},
        }
        for i in range(5000)
    ]
    rows[77]["features"] = [1.0]
    out, _ = run("arrays", rows, "out", work=tmp_path)
    assert ["ValueError: matmul" in letter["reason"] for letter in out["dead_letters"]] == [True]
    assert out["out"] == [
        {"id": i, "score": 2 * i + 2, "missing": i % 3 == 0, "name": r["name"] and r["name"].upper(), "tags": r["tags"], "pair": [i, 0.5]}
        for i, r in enumerate(rows)
        if i != 77
    ]


def test_the_harness_passes_arrays_too() -> None:
    h = Harness(arrays.score)
    h.send(arrays.Batch(np.array([1]), [[1.0, 0.5]], [None], ["a"], [{"a": 1}]))
    assert [(row.score, row.missing, row.name) for row in h.rows()] == [([4.0], [True], ["A"])]


def test_a_replay_repeats_time_and_randomness(tmp_path: Path) -> None:
    received: list[bytes] = []

    class Echo(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            received.append(body := self.rfile.read(int(self.headers["Content-Length"])))
            time.sleep(1)  # the clock's seconds change
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        (tmp_path / "pipeline.yaml").write_text(f"""pipeline: draws
module: draws.py
process: {{url: "http://functions.test", token: "${{secret:functions}}"}}
endpoints: {{echo: {{url: "http://127.0.0.1:{server.server_port}"}}}}
sources: {{rows: {{topic: rows, format: json, columns: "text:utf8"}}}}
operators: {{draw: {{function: draw, input: rows}}}}
sinks: {{out: {{topic: out, input: draw, format: json}}}}
""")
        (tmp_path / "draws.py").write_text("""import dataclasses, datetime, os, random, secrets, time, uuid, weir
from time import time_ns
Row = dataclasses.make_dataclass("Row", [("text", str)])
own = random.Random()
@weir.keyed(key="text")
async def draw(row: Row, echo: weir.Endpoint) -> Row:
    import seeds_itself
    randomness = [uuid.uuid4(), secrets.token_hex(), os.urandom(4), random.random(), own.random(), random.Random().random()]
    drawn = [str(value) for value in [*randomness, time.time(), time_ns(), datetime.datetime.now(datetime.UTC)]]
    drawn += [time.strftime("%c"), str(time.gmtime()), time.ctime(), os.environ["PYTHONHASHSEED"]]
    assert (await echo.post("/", json=drawn)).json() == drawn
    return row
""")
        (tmp_path / "seeds_itself.py").write_text("import os\nos.urandom(1)\n")
        out, _ = run(str(tmp_path), [{"text": text} for text in "abc"], "out", work=tmp_path)
        server.shutdown()
    assert (len(out["out"]), out["dead_letters"], len(received)) == (3, [], 3)
    assert len({value for body in received for value in json.loads(body)[:6]}) == 18


def test_a_script_that_does_not_load_is_reported_with_its_line(tmp_path: Path) -> None:
    (tmp_path / "pipeline.yaml").write_text((PROJECTS / "arrays" / "pipeline.yaml").read_text())
    (tmp_path / "arrays_of_libraries.py").write_text("\nimport not_installed\n")
    with pytest.raises(AssertionError, match=r"arrays_of_libraries\.py:2: ModuleNotFoundError"):
        run(str(tmp_path), [], "out", work=tmp_path)
