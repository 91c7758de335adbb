"""Every type is read from the input, stored in state, and written to the output."""

import dataclasses
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from typing import Annotated

import weir

Money = Annotated[Decimal, weir.decimal(30, 2)]


@dataclass(slots=True)
class Stop:
    name: str
    after: weir.int32 | None


@dataclass
class Trip:
    id: int
    done: bool
    wheels: weir.int8
    rank: weir.int16 | None
    share: float
    rough: weir.float32
    price: Money | None
    day: date
    at: datetime
    seal: bytes | None
    stops: list[Stop]
    tags: dict[str, int] | None


@dataclass(frozen=True)
class Known:
    id: int
    days: list[date]
    names: list[str]
    share: float


@weir.state
class Seen:
    done: bool = False
    rank: weir.int16 | None = None
    rough: weir.float32 = 0.5
    total: Money = Decimal(0)
    first: date | None = None
    last: datetime | None = None
    seal: bytes = b""
    stops: list[Stop] = dataclasses.field(default_factory=list)
    tags: dict[str, int] = dataclasses.field(default_factory=dict)
    names: list[str] = dataclasses.field(default_factory=list)


@weir.keyed(key="id")
def again(trip: Trip, seen: Seen, days: weir.Map[date, float], names: weir.List[Stop], known: weir.Output[Known]) -> Trip:
    """Adds each trip to the state of its ID, and returns the result."""
    seen.done |= trip.done
    seen.rank = trip.rank or seen.rank
    seen.rough += trip.rough
    seen.total += trip.price or 0
    seen.first = min(trip.day, seen.first or trip.day)
    seen.last = max(trip.at, seen.last or trip.at)
    seen.seal += trip.seal or b""
    seen.stops += trip.stops
    seen.tags.update(trip.tags or {})
    days[trip.day] = (days.get(trip.day) or 0) + trip.share
    for stop in trip.stops:
        names.append(stop)
        seen.names.append(stop.name[: 126 + trip.id % 4])  # around the longest length that has one byte
    if trip.done:
        known.emit(Known(trip.id, list(days), [s.name for s in names] + seen.names, sum(share for _, share in days.items())))
    return Trip(
        trip.id, seen.done, trip.wheels, seen.rank, trip.share, seen.rough,
        seen.total, seen.first, seen.last, seen.seal, seen.stops, seen.tags or None,
    )  # fmt: skip
