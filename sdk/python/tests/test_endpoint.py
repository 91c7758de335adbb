"""Handlers that await endpoints."""

from __future__ import annotations

import gc
import itertools
import json
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

import pytest

import weir
from weir import _endpoint, _host
from weir.testing import Failed, Harness, Request


@dataclass
class Payment:
    user: str
    merchant: str
    amount: int


@dataclass
class Scored:
    risk: int
    total: int


@weir.state
class Seen:
    total: int = 0


@weir.keyed(key="user")
async def score(p: Payment, seen: Seen, risk: weir.Endpoint) -> Scored:
    answer = await risk.post("/score", json={"merchant": p.merchant}, params={"for": "a b"})
    seen.total += p.amount
    return Scored(answer.json()["risk"], seen.total)


def test_the_harness_answers_each_request_once() -> None:
    h = Harness(score, endpoints={"risk": lambda r: {"risk": len(r.json()["merchant"])}})
    h.send(Payment("ann", "shop", 5), Payment("ann", "market", 7))
    assert h.rows() == [Scored(4, 5), Scored(6, 12)]
    assert [(r.method, r.path, r.headers) for r in h.requests] == [("POST", "/score?for=a+b", {"content-type": "application/json"})] * 2


def test_a_failed_request_fails_its_row() -> None:
    def unavailable(_: Request) -> Any:
        raise weir.EndpointError("status 503", weir.EndpointResponse(503))

    h = Harness(score, endpoints={"risk": unavailable})
    with pytest.raises(weir.EndpointError) as failure:
        h.send(Payment("ann", "shop", 5))
    assert failure.value.response.status == 503
    assert h.state("seen", "ann") is None


def test_the_harness_detects_a_request_that_changes_on_replay() -> None:
    numbers = itertools.count()

    @weir.keyed(key="user")
    async def numbered(p: Payment, api: weir.Endpoint) -> None:
        await api.get(f"/{next(numbers)}")

    with pytest.raises(Failed, match="outside of its state"):
        Harness(numbered, endpoints={"api": lambda _: {}}).send(Payment("ann", "shop", 5))


def test_invalid_declarations() -> None:
    @weir.keyed(key="user")
    def synchronous(p: Payment, api: weir.Endpoint) -> None: ...

    with pytest.raises(TypeError, match="async def"):
        Harness(synchronous)


def test_unkeyed_function_awaits() -> None:
    @weir.map
    async def renamed(p: Payment, api: weir.Endpoint) -> Payment:
        return Payment((await api.get("/name")).json(), p.merchant, p.amount)

    h = Harness(renamed, endpoints={"api": lambda request: "bob"})
    h.send(Payment("ann", "shop", 5))
    assert h.rows() == [Payment("bob", "shop", 5)]


def rounds(handler: Callable[[weir.Endpoint], Awaitable[None]], monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """Replays a handler like the host, and returns the paths of the new requests of each run."""
    sent: list[list[str]] = []

    class Host:
        def request(self, encoded: bytes) -> bytes | None:
            path = json.loads(encoded.partition(b"\n")[0])["path"]
            if any(path in earlier for earlier in sent[:-1]):
                return b'{"status":200,"headers":{},"error":""}\n'
            sent[-1].append(path)
            return None

    monkeypatch.setattr(_host, "current", Host())
    while not sent or sent[-1]:
        sent.append([])
        _endpoint.synchronous(handler)(weir.Endpoint("api"))
    return sent[:-1]


def test_a_suspension_issues_no_request_from_a_finally_block(monkeypatch: pytest.MonkeyPatch) -> None:
    async def handler(api: weir.Endpoint) -> None:
        try:
            await api.post("/lock")
            await api.post("/work")
        finally:
            await api.post("/unlock")

    assert rounds(handler, monkeypatch) == [["/lock"], ["/work"], ["/unlock"]]


def test_gather_advances_all_branches_together(monkeypatch: pytest.MonkeyPatch) -> None:
    async def branch(api: weir.Endpoint, name: str) -> None:
        await api.get(name + "1")
        await api.get(name + "2")

    async def handler(api: weir.Endpoint) -> None:
        await weir.gather(branch(api, "a"), branch(api, "b"), api.get("c"))
        await api.get("d")

    assert rounds(handler, monkeypatch) == [["c", "a1", "b1"], ["a2", "b2"], ["d"]]


def test_runs_and_branches_have_their_own_context_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    tenant = ContextVar("tenant", default="")

    async def branch(api: weir.Endpoint, name: str) -> None:
        tenant.set(tenant.get() + name)
        await api.get(name)
        await api.get(tenant.get())

    async def handler(api: weir.Endpoint) -> None:
        assert tenant.get() == ""
        tenant.set("/")
        await weir.gather(branch(api, "a"), branch(api, "b"))

    assert rounds(handler, monkeypatch) == [["a", "b"], ["/a", "/b"]]


def test_branches_receive_their_own_responses_to_identical_requests() -> None:
    async def deposit(api: weir.Endpoint) -> Any:
        await api.post("/deposit")
        return (await api.get("/balance")).json()

    async def balance(api: weir.Endpoint) -> Any:
        return (await api.get("/balance")).json()

    @weir.map
    async def pay(p: Payment, api: weir.Endpoint) -> Scored:
        return Scored(*await weir.gather(deposit(api), balance(api)))

    numbers = itertools.count(1)
    h = Harness(pay, endpoints={"api": lambda request: next(numbers)})
    h.send(Payment("ann", "shop", 5))
    assert h.rows() == [Scored(3, 2)]


def test_params_and_headers_without_a_value_are_omitted() -> None:
    @weir.keyed(key="user")
    async def send(p: Payment, api: weir.Endpoint) -> None:
        await api.get("/", params=[("a", 1), ("b", None), ("a", [2, None])], headers={"X-None": None, "X-Some": "1"})
        await api.get("/", params=None, headers=None)

    h = Harness(send, endpoints={"api": lambda _: {}})
    h.send(Payment("ann", "shop", 5))
    assert [(r.path, r.headers) for r in h.requests] == [("/?a=1&a=2", {"x-some": "1"}), ("/", {})]


def test_a_request_without_await_fails_its_row_only_if_it_fails() -> None:
    def respond(request: Request) -> Any:
        if request.path == "/bob":
            raise weir.EndpointError("status 503")
        return {}

    @weir.map
    async def notify(p: Payment, api: weir.Endpoint) -> Payment:
        api.post("/" + p.user)
        return p

    h = Harness(notify, endpoints={"api": respond})
    with pytest.raises(weir.EndpointError, match="POST request to api failed and was never awaited: status 503"):
        h.send(Payment("bob", "shop", 5))
    h.send(Payment("ann", "shop", 5))
    assert h.rows() == [Payment("ann", "shop", 5)]


async def audit(api: weir.Endpoint) -> None:
    await api.post("/audit")


@pytest.mark.parametrize("returned", [False, True])
def test_a_coroutine_without_await_fails_its_row(returned: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    async def handler(api: weir.Endpoint) -> Any:
        forgotten = audit(api)
        return forgotten if returned else None

    with pytest.raises(TypeError, match=r"audit\(\) was never awaited"):
        rounds(handler, monkeypatch)


def test_the_coroutines_of_a_suspended_run_do_not_fail_a_later_run(monkeypatch: pytest.MonkeyPatch) -> None:
    async def handler(api: weir.Endpoint) -> None:
        gc.collect()
        cycle: list[Any] = [weir.gather()]
        cycle.append(cycle)
        await api.get("/first")
        await cycle[0]

    assert rounds(handler, monkeypatch) == [["/first"]]


def test_response_headers_ignore_case() -> None:
    found: list[object] = []

    @weir.keyed(key="user")
    async def send(p: Payment, api: weir.Endpoint) -> None:
        headers = (await api.get("/")).headers
        found[:] = [headers["LINK"], headers.get("Link"), "Link" in headers, headers.get("ETag")]

    Harness(send, endpoints={"api": lambda _: weir.EndpointResponse(headers={"link": "next"})}).send(Payment("ann", "shop", 5))
    assert found == ["next", "next", True, None]
