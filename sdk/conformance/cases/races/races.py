from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from typing import Annotated

import weir

HOUR = timedelta(hours=1)


@dataclass
class Number:
    n: int


@weir.typename("conformance/bid")
@dataclass
class Bid:
    n: int


@weir.typename("conformance/peek")
@dataclass
class Peek:
    pass


@dataclass
class Event:
    event: str
    n: int


@weir.state
class Count:
    n: int = 0


@weir.workflow("conformance/courier")
async def courier(hours: Number, flow: weir.Workflow) -> None:
    await flow.sleep(hours.n * HOUR)
    flow.reply(hours)


@weir.workflow("conformance/auction")
async def auction(
    round: Number,
    rounds: Count,
    flow: weir.Workflow,
    ctx: weir.Context,
    bids: weir.Signal[Bid],
    ledger: weir.Endpoint,
    events: Annotated[weir.Egress[Event], "conformance/events"],
) -> None:
    id, started = flow.own.id, ctx.now

    def report_hours(event: str) -> None:
        events.send(id, Event(event, (ctx.now - started) // HOUR))

    async def branch(name: str, *pauses: int) -> None:
        for hours in pauses:
            await flow.sleep(hours * HOUR)
            report_hours(name)

    rounds.n += 1
    deadline = weir.start(flow.sleep_until(started + 2 * HOUR))
    while True:
        winner, bid = await weir.race(bids.wait(), deadline)
        if winner == 1:
            break
        events.send(id, Event("bid", bid.n * round.n))
        flow.publish(Event("leading", bid.n))
    await flow.sleep(HOUR)  # a bid during this hour belongs to the next round
    if round.n == 1:
        flow.continue_as_new(Number(2))
        return

    slow = weir.start(flow.call(courier.at("slow"), Number(5), Number))
    winner, _ = await weir.race(slow, flow.call(courier.at("fast"), Number(1), Number), flow.sleep(3 * HOUR))
    events.send(id, Event("fastest", winner))
    report_hours("fast")
    await slow
    report_hours("slow")

    await weir.gather(branch("left", 1, 2), branch("right", 2))

    winner, _ = await weir.race(flow.sleep(HOUR), ledger.post("/sales", json=id))
    events.send(id, Event("request", winner))
    for _ in range(40):
        await flow.sleep(HOUR)
    report_hours("long")
    flow.reply(Event("rounds", rounds.n))


@auction.read_only
def peek(_: Peek, flow: weir.Workflow) -> None:
    flow.reply(flow.progress(Event) or Event("none", 0))


@weir.workflow("conformance/booking")
async def booking(hours: Number, flow: weir.Workflow) -> None:
    async def saga() -> None:
        try:
            await flow.call(courier.at("trip"), hours, Number)
        except weir.Canceled as e:
            if e.effect == "unknown":
                await flow.sleep(HOUR)
                flow.reply(Event("undone", hours.n))

    with suppress(weir.Canceled):
        await weir.race(flow.sleep(10 * HOUR), saga())
