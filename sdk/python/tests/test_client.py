"""The client against a real server."""

from __future__ import annotations

import os
import random
import socket
import subprocess
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any
from uuid import UUID

import pytest

from weir.client import Client, Event, Record, WeirError, WorkflowError

WEIR = Path(__file__).parents[3] / "bin" / "weir"
PIPELINE = """SET 'pipeline.name' = 'sales'; SET 'execution.checkpointing.interval' = '50 ms';
CREATE TABLE sales (city STRING, amount DECIMAL(30, 2)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE MATERIALIZED VIEW revenue AS SELECT city, SUM(amount) AS total FROM sales GROUP BY city;"""

pytestmark = pytest.mark.skipif(not WEIR.exists() and not os.environ.get("CI"), reason="bin/weir is missing: go tool task build")


def reserve_port() -> socket.socket:
    """Return a UDP socket that reserves the free TCP port with its number, like the Go package testport."""
    for port in random.sample(range(10_000, 32_000), 100):
        reservation = socket.socket(type=socket.SOCK_DGRAM)
        try:
            reservation.bind(("127.0.0.1", port))
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            reservation.close()
        else:
            return reservation
    pytest.fail("no port is free")


class Server:
    def __init__(self, directory: Path, auth: str = "off") -> None:
        self.auth = auth
        self.reservation = reserve_port()
        self.address = f"127.0.0.1:{self.reservation.getsockname()[1]}"
        self.directory, self.client = directory, Client(self.address)
        self.start()

    def start(self) -> None:
        command: list[str | Path] = [WEIR, "server", "--data-dir", self.directory / "data", "--listen", self.address]
        self.process = subprocess.Popen([*command, "--nats-max-bytes", "1GiB", "--auth", self.auth], stdout=subprocess.DEVNULL)
        while True:
            assert self.process.poll() is None
            try:
                if self.auth == "on":
                    self.client = Client(self.address, token=(self.directory / "data" / "admin.token").read_text().strip())
                self.client.views()
                return
            except (OSError, WeirError):
                time.sleep(0.05)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def run(self, *args: str | Path) -> None:
        subprocess.run([WEIR, *args, "-q"], check=True, env={**os.environ, "WEIR_SERVER": f"http://{self.address}"})


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    s = Server(tmp_path_factory.mktemp("weir"))
    yield s
    s.client.close()
    s.kill()
    s.reservation.close()


def test_records_are_read_as_they_were_published(server: Server) -> None:
    server.run("topic", "create", "raw", "--partitions", "1")
    at = datetime(2026, 1, 2, 3, 4, 5, 6, UTC)
    records = [
        Record({"n": 2**70, "d": Decimal("0.10000000000000000001"), "s": "é\n"}, "ann", {"h": "v"}, at),
        Record(b"\xff\x00", b"\xfe", {}, at),
        Record(b"plain text", None, {}, at),
        Record(None, "ann", {}, at),
    ]
    for _ in range(2):
        server.client.publish_batch("raw", records, idempotency_key="once")
    stored = list(server.client.read("raw"))
    assert [Record(r.value, r.key, r.headers, r.time) for r in stored] == records
    assert list(server.client.read("raw", start=stored[1].cursor)) == stored[2:]
    with pytest.raises(WeirError, match="weir topic create") as error:
        server.client.publish("missing", 1)
    assert error.value.code == "not_found"


def test_a_subscription_survives_a_crash(server: Server) -> None:
    client, large = server.client, Decimal("12345678901234567890.12")
    (server.directory / "sales.sql").write_text(PIPELINE)
    server.run("topic", "create", "sales")
    server.run("pipeline", "apply", server.directory / "sales.sql")
    rows: dict[str, Any] = {}

    def fold(events: Iterator[Event], want: dict[str, Any]) -> None:
        deadline = time.monotonic() + 300
        for event in events:
            if event.snapshot:
                rows.clear()
            for change in event.changes:
                if change.op in ("insert", "update_after"):
                    rows[change.row["city"]] = change.row["total"]
                else:
                    assert rows.pop(change.row["city"]) == change.row["total"]
            if event.consistent and rows == want:
                return
            assert time.monotonic() < deadline, rows

    events = client.subscribe("revenue")
    client.publish("sales", {"city": "[it's]", "amount": large}, key="a")
    fold(events, {"[it's]": large})
    server.kill()
    server.start()
    client.publish_batch("sales", [Record({"city": "Oslo", "amount": n}) for n in (1, 2)])
    fold(events, {"[it's]": large, "Oslo": 3})
    events.close()

    assert client.lookup("revenue", "[it's]") == {"city": "[it's]", "total": large}
    assert client.lookup("revenue", "Rome") is None
    for amount, total in ((4, 7), (-4, 3)):
        position = client.write("sales", [Record({"city": "Oslo", "amount": amount})])
        assert position.startswith("sales@")
        assert client.lookup("revenue", "Oslo", after=position) == {"city": "Oslo", "total": total}
    assert [c.row["city"] for c in next(client.subscribe("revenue", keys=["Oslo"])).changes] == ["Oslo"]
    assert client.sql("SELECT $1 AS u", UUID(int=1)).rows == [{"u": "00000000-0000-0000-0000-000000000001"}]
    assert client.sql("SELECT $1 AS b, $2 AS e", b"\0\xff", b"").rows == [{"b": "AP8=", "e": ""}]
    at = datetime.fromisoformat("2026-01-05T08:00:00.123456+01:00")
    assert client.sql("SELECT $1 AS t", at).rows == [{"t": "2026-01-05T07:00:00.123456Z"}]
    assert client.sql("SELECT city FROM revenue WHERE total = $1 AND city <> $2", large, "'").rows == [{"city": "[it's]"}]
    assert [(v.name, v.key) for v in client.views()] == [("revenue", ["city"])]


def test_a_workflow_is_driven_by_its_id(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("WEIR_PYTHON", str(WEIR.with_name("python.wasm")))
    server.run("pipeline", "apply", Path(__file__).parent / "projects" / "adder" / "pipeline.yaml")
    adder = server.client.workflow("test/adder", "a/../é ?")
    assert adder.start({"n": 1})
    assert not adder.start({"n": 100})
    with pytest.raises(TimeoutError):
        adder.result(0.05)
    assert adder.status().progress == {"n": 1}
    for n, key in ((2, "first"), (2, "first"), (4, None)):
        adder.signal("test/term", {"n": n}, idempotency_key=key)
    server.kill()
    server.start()
    assert adder.result() == {"n": 7}

    assert adder.start({"n": 1}, reuse=True, delay=timedelta(days=1), cron="0 9 * * *", time_zone="Asia/Kolkata")
    assert f"{adder.status().next_start:%H:%M}" == "03:30"
    adder.cancel()
    with pytest.raises(WorkflowError, match="canceled"):
        adder.result()


def test_a_session_reads_its_own_rows(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> None:
    server = Server(tmp_path, auth="on")
    request.addfinalizer(server.kill)
    monkeypatch.setenv("WEIR_TOKEN", (tmp_path / "data" / "admin.token").read_text().strip())
    monkeypatch.setenv("WEIR_SERVER", f"http://{server.address}")
    (tmp_path / "sales.sql").write_text(PIPELINE + "CREATE MATERIALIZED VIEW prices AS SELECT DISTINCT city, amount FROM sales;")
    server.run("topic", "create", "sales")
    server.run("pipeline", "apply", tmp_path / "sales.sql")
    token = subprocess.check_output([WEIR, "token", "create", "--role", "app", "--publish", "sales", "--read", "prices"], text=True)
    app = Client(token=token.strip())
    rome, oslo = {"city": "Rome", "amount": 1}, {"city": "Oslo", "amount": 2}
    app.publish_batch("sales", [Record(rome, "a"), Record(oslo, "a")])
    assert next(c.row for e in app.subscribe("prices", prefix="Oslo") for c in e.changes) == oslo
    user = Client(token=app.create_session({"city": "Rome"}).token)
    assert user.lookup_prefix("prices") == app.lookup_prefix("prices", "Rome") == [rome]
    with pytest.raises(WeirError, match="cannot read the requested rows"):
        user.lookup_prefix("prices", "Oslo")
    with pytest.raises(WeirError, match='cannot call function "shop/cart"'):
        app.call("shop/cart", "ann", {})
