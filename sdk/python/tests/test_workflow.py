"""Workflows in the test harness."""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from datetime import timedelta
from typing import Annotated

import pytest

import weir
from weir.testing import Application, Failed

HOUR = timedelta(hours=1)
Log = Annotated[weir.Egress[str], "trips/log"]


@weir.typename("trips/confirmation")
@dataclass
class Confirmation:
    by: str


@weir.state
class Done:
    n: int = 0


@weir.stateful("trips/hotel")
def hotel(_: str, mail: weir.Mail) -> None:
    if mail.own.id == "full":
        raise LookupError("no rooms")
    mail.reply(f"room at {mail.own.id}")


@weir.workflow("trips/booking")
async def booking(
    hotels: str,
    done: Done,
    flow: weir.Workflow,
    ctx: weir.Context,
    confirmation: weir.Signal[Confirmation],
    log: Log,
    mailer: weir.Endpoint,
) -> None:
    started = ctx.now
    done.n += 1
    try:
        targets = [flow.own if name == "self" else hotel.at(name) for name in hotels.split()]
        log.send("", ", ".join(await weir.gather(*(flow.call(to, "book", str) for to in targets))))
        log.send("", (await confirmation.wait(24 * HOUR)).by)
        await flow.sleep(HOUR)
        log.send("", (await mailer.post("/")).json())
    except weir.StepError as e:
        log.send("", f"{type(e).__name__}: {e}")
    finally:
        log.send("", f"after {ctx.now - started}")


@booking.read_only
def peek(_: bytes, done: Done, log: Log) -> None:
    log.send("", f"{done.n} done")
    done.n = 9


ANN = booking.at("ann")


def logged(app: Application) -> list[str]:
    return [text for _, text in app.egress("trips/log")]


def test_steps_run_once_and_later_messages_wait() -> None:
    app = Application(booking, hotel, endpoints={"mailer": lambda _: "mailed"})
    app.send(ANN, "ritz inn")
    app.send(ANN, "ritz")
    app.send(ANN, b"")
    assert app.awaiting(ANN) == ["signal trips/confirmation"]
    app.advance_clock(HOUR)
    app.send(ANN, Confirmation("first"))
    app.send(ANN, Confirmation("early"))
    app.advance_clock(2 * HOUR)
    assert logged(app) == [
        *("room at ritz, room at inn", "0 done", "first", "mailed", "after 2:00:00"),
        *("room at ritz", "early", "mailed", "after 1:00:00"),
    ]
    assert app.state(ANN, "done") == Done(2)


def test_failed_steps_raise() -> None:
    app = Application(booking, hotel)
    app.send(ANN, "full")
    app.send(ANN, "self")
    app.send(ANN, "ritz")
    app.cancel(ANN)
    app.send(ANN, "ritz")
    app.advance_clock(24 * HOUR)
    assert [text for text in logged(app) if ": " in text] == [
        "StepError: call to trips/hotel/full: LookupError: no rooms",
        "StepError: call to trips/booking/ann: call cycle: trips/booking/ann is suspended until this call returns",
        "Canceled: signal trips/confirmation: the workflow was canceled",
        "TimedOut: signal trips/confirmation: timed out",
    ]


def test_divergence_fails_the_test() -> None:
    runs = itertools.count()

    @weir.workflow("trips/unstable")
    async def unstable(how: str, flow: weir.Workflow) -> None:
        await weir.gather(*(flow.sleep(HOUR * next(runs)) for _ in how))

    app = Application(unstable)
    app.send(unstable.at("a"), "x")
    with pytest.raises(Failed, match="diverged"):
        app.advance_clock(9 * HOUR)


def test_only_a_workflow_can_be_async() -> None:
    @weir.stateful("trips/plain")
    async def plain(_: str) -> None:
        pass

    with pytest.raises(TypeError, match=r"@weir\.workflow"):
        Application(plain)


def test_a_step_that_is_never_awaited_fails_the_handler() -> None:
    @weir.workflow("trips/forgetful")
    async def forgetful(_: str, flow: weir.Workflow) -> None:
        forgotten = flow.call(weir.Address("trips/hotel", "a"), "x", str)
        await flow.sleep(HOUR)
        del forgotten

    app = Application(forgetful)
    app.send(forgetful.at("a"), "x")
    with pytest.raises(TypeError, match=r"Workflow\.call\(\) was never awaited"):
        app.advance_clock(2 * HOUR)
