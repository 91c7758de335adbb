"""Races, tasks, cancellation and progress of workflows in the test harness."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Annotated

import pytest

import weir
from weir.testing import BEGIN, NO_RESPONSE, Application

HOUR = timedelta(hours=1)
MAIN = weir.Address("races/main", "a")
Log = Annotated[weir.Egress[str], "races/log"]


@weir.typename("races/bid")
@dataclass
class Bid:
    n: int


@weir.typename("races/bid")
@dataclass
class InvalidBid:
    pass


@dataclass
class Scope:
    message: str
    flow: weir.Workflow
    bids: weir.Signal[Bid]
    slow: weir.Endpoint
    log: Callable[[object], None]

    async def fail(self) -> None:
        await self.flow.sleep(HOUR)
        raise LookupError("no rooms")


@weir.workflow("races/child")
async def child(_: str, flow: weir.Workflow, log: Log) -> None:
    try:
        await flow.sleep(HOUR)
    except weir.Canceled:
        log.send("", "child canceled")


def started(body: Callable[[Scope], Awaitable[None]]) -> Application:
    @weir.workflow(MAIN.type)
    async def main(message: str, flow: weir.Workflow, ctx: weir.Context, bids: weir.Signal[Bid], slow: weir.Endpoint, log: Log) -> None:
        await body(Scope(message, flow, bids, slow, lambda what: log.send("", f"{(ctx.now - BEGIN) // HOUR}h {what}")))

    @main.read_only
    def peek(as_bid: bytes, flow: weir.Workflow, log: Log) -> None:
        log.send("", f"progress {flow.progress(Bid) if as_bid else flow.progress(str)}")

    app = Application(main, child, endpoints={"slow": lambda _: NO_RESPONSE})
    app.send(MAIN, "first")
    return app


def finish(app: Application) -> list[str]:
    app.advance_clock(24 * HOUR)
    assert app.awaiting(MAIN) == []
    return [text for _, text in app.egress("races/log")]


def test_the_earliest_completion_wins_even_if_it_failed() -> None:
    async def body(s: Scope) -> None:
        late, early, failing = weir.start(s.flow.sleep(3 * HOUR)), weir.start(s.flow.sleep(2 * HOUR)), weir.start(s.fail())
        await s.flow.sleep_until(BEGIN + 4 * HOUR)
        s.log(await weir.race(late, early))
        with pytest.raises(LookupError):
            await weir.race(early, failing)

    assert finish(started(body)) == ["4h (1, None)"]


@pytest.mark.parametrize("start", [False, True])
def test_a_losing_signal_wait_is_withdrawn_and_keeps_its_deadline(start: bool) -> None:
    async def body(s: Scope) -> None:
        wait = weir.start(s.bids.wait(5 * HOUR)) if start else s.bids.wait(5 * HOUR)
        await weir.race(wait, s.flow.sleep(HOUR))
        s.log(await s.bids.wait())
        try:
            await wait
        except weir.TimedOut:
            s.log("timeout")

    app = started(body)
    app.advance_clock(2 * HOUR)
    app.send(MAIN, Bid(1))
    app.advance_clock(HOUR)
    app.send(MAIN, InvalidBid())
    assert finish(app) == ["2h Bid(n=1)", "5h timeout"]
    assert len(app.invalid_signals) == 1


def test_a_losing_coroutine_unwinds_from_the_inside() -> None:
    async def body(s: Scope) -> None:
        async def guard(name: str, work: Awaitable[object]) -> None:
            try:
                await work
            finally:
                await s.flow.sleep(HOUR)
                s.log(name)

        s.log(await weir.race(guard("outer", weir.gather(s.bids.wait(), guard("inner", s.bids.wait()))), s.flow.sleep(HOUR)))

    app = started(body)
    app.advance_clock(HOUR)
    assert app.awaiting(MAIN) == ["sleep"]
    assert finish(app) == ["1h (1, None)", "2h inner", "3h outer"]


def test_started_tasks_finish_unless_they_have_lost() -> None:
    async def body(s: Scope) -> None:
        async def branch(name: str, hours: int) -> None:
            try:
                await s.flow.sleep(hours * HOUR)
            finally:
                s.log(name)

        weir.start(branch("background", 3))
        await weir.race(weir.start(branch("loser", 99)), weir.start(s.fail()), s.flow.sleep(HOUR / 2))

    assert finish(started(body)) == ["3h background", "3h loser"]


def test_the_error_of_an_unawaited_task_fails_the_handler() -> None:
    async def body(s: Scope) -> None:
        weir.start(s.fail())

    with pytest.raises(LookupError):
        finish(started(body))


def test_a_cancellation_reaches_all_steps_once_and_reports_effects() -> None:
    async def body(s: Scope) -> None:
        weir.start(s.flow.sleep(HOUR))
        errors = await weir.gather(s.slow.post(), s.flow.call(child.at("a"), "", str), s.bids.wait(), return_exceptions=True)
        await s.flow.sleep(HOUR)
        s.log([e.effect for e in errors])

    app = started(body)
    app.cancel(MAIN)
    app.cancel(MAIN)
    assert finish(app) == ["child canceled", "1h ['unknown', 'unknown', None]"]


def test_a_continuation_keeps_the_progress_and_precedes_the_mailbox() -> None:
    async def body(s: Scope) -> None:
        await s.flow.sleep(HOUR)
        s.log(s.message)
        if s.message == "first":
            s.flow.publish("half")
            s.flow.continue_as_new("continued")

    app = started(body)
    app.send(MAIN, "queued")
    app.send(MAIN, b"")
    app.advance_clock(HOUR)
    app.send(MAIN, b"")
    with pytest.raises(TypeError, match="expected races/bid"):
        app.send(MAIN, b"bid")
    assert finish(app) == ["progress None", "1h first", "progress half", "2h continued", "3h queued"]


def test_gather_raises_a_cancellation_before_an_earlier_error() -> None:
    async def body(s: Scope) -> None:
        try:
            await weir.gather(s.fail(), s.bids.wait())
        except weir.Canceled:
            s.log("compensated")

    app = started(body)
    app.advance_clock(HOUR)
    app.cancel(MAIN)
    assert finish(app) == ["1h compensated"]
