"""Pairs START and END events by ID and times out runs without an END. ../README.md lists the numbered rules."""

from dataclasses import dataclass
from datetime import datetime, timedelta

import weir

LIMIT = timedelta(hours=4)


@dataclass(slots=True)
class Event:
    id: str
    kind: str
    at: datetime


@dataclass(slots=True)
class Duration:
    """A completed run."""

    id: str
    start: datetime
    end: datetime
    seconds: int


@dataclass(slots=True)
class GaveUp:
    """A run that timed out before its END arrived."""

    id: str
    start: datetime


@weir.state
class Run:
    """The state of one ID."""

    start: datetime | None = None  # of the open run
    waiting: datetime | None = None  # an END that arrived before its START
    closed: datetime | None = None  # the END of the most recently completed run


Out = weir.Output[Duration]
Side = weir.Output[GaveUp]


@weir.keyed(key="id")
def durations(
    events: Event,
    run: Run,
    out: Out,
    gave_up: Side,
    give_up: weir.EventTimer,
    settle: weir.EventTimer,
) -> None:
    """Measures the time between START and END of each run, with a timeout of four hours."""
    if events.kind == "START":
        on_start(events, run, out, gave_up, give_up)
    elif events.kind == "END":
        on_end(events, run, out, gave_up, give_up, settle)
    else:
        raise ValueError(f'kind "{events.kind}": want START or END')


def on_start(
    e: Event, run: Run, out: Out, gave_up: Side, give_up: weir.EventTimer
) -> None:
    if run.closed and e.at <= run.closed:
        return  # 1
    if run.waiting:  # 2
        end, run.waiting = run.waiting, None
        if timedelta() <= end - e.at < LIMIT:
            emit(out, e.id, e.at, end)
            run.closed = end
            return
    if run.start:
        if e.at >= run.start + LIMIT:  # 4
            abandon(e.id, run, gave_up, give_up)
        elif e.at < run.start:  # 5
            give_up.delete(run.start + LIMIT)
        else:
            return  # 6
    run.start = e.at  # 3
    give_up.set(e.at + LIMIT)


def on_end(
    e: Event,
    run: Run,
    out: Out,
    gave_up: Side,
    give_up: weir.EventTimer,
    settle: weir.EventTimer,
) -> None:
    if run.closed and e.at <= run.closed:
        return  # 7
    if run.start:
        if e.at < run.start:
            return  # 8
        if e.at - run.start < LIMIT:  # 9
            emit(out, e.id, run.start, e.at)
            give_up.delete(run.start + LIMIT)
            run.start, run.closed = None, e.at
            settle.set(e.at)
            return
        abandon(e.id, run, gave_up, give_up)  # 10
    run.waiting = min(e.at, run.waiting or e.at)  # 11
    settle.set(e.at)


def emit(out: Out, id: str, start: datetime, end: datetime) -> None:
    out.emit(Duration(id, start, end, (end - start) // timedelta(seconds=1)), at=end)


def abandon(id: str, run: Run, gave_up: Side, give_up: weir.EventTimer) -> None:
    assert run.start
    gave_up.emit(GaveUp(id, run.start), at=run.start + LIMIT)
    give_up.delete(run.start + LIMIT)
    run.start = None


@durations.timer
def give_up(
    at: datetime, run: Run, gave_up: Side, give_up: weir.EventTimer, ctx: weir.Context
) -> None:
    if run.start and run.start + LIMIT == at:
        abandon(ctx.key, run, gave_up, give_up)


@durations.timer
def settle(at: datetime, run: Run) -> None:
    if run.waiting and run.waiting <= at:
        run.waiting = None
    if run.closed and run.closed <= at:
        run.closed = None
