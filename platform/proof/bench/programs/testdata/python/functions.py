from dataclasses import dataclass, field
from datetime import datetime, timedelta

import logic
import weir

GAP = timedelta(minutes=30)


@dataclass(slots=True)
class Log:
    line: str
    context: str


@dataclass(slots=True)
class Request:
    ip: str
    route: str
    status: int
    size: int
    browser: str
    visitor: str
    region: str
    db_ms: int
    message: str


@weir.map
def logs(log: Log) -> Request:
    return Request(*logic.enrich(log.line, log.context))


@dataclass(slots=True)
class Visit:
    url: str
    cookie: str


@dataclass(slots=True)
class Touch:
    host: str
    path: str
    campaign: str
    term: str
    account: str


@weir.map
def campaigns(visit: Visit) -> Touch:
    return Touch(*logic.attribute(visit.url, visit.cookie))


@dataclass(slots=True)
class Review:
    text: str


@dataclass(slots=True)
class Summary:
    words: int
    keywords: str


@weir.map
def keywords(review: Review) -> Summary:
    return Summary(*logic.keywords(review.text))


@dataclass(slots=True)
class Click:
    user: str
    page: str
    at: datetime


@dataclass(slots=True)
class Session:
    user: str
    clicks: int
    pages: int
    top: str
    path: str


@weir.state
class Open:
    end: datetime | None = None
    clicks: int = 0
    recent: list[str] = field(default_factory=list)


@weir.keyed(key="user")
def sessions(c: Click, open: Open, counts: weir.Map[str, int], out: weir.Output[Session], quiet: weir.EventTimer) -> None:
    if open.end:
        quiet.delete(open.end + GAP)
        if c.at - open.end >= GAP:
            finish(c.user, open, counts, out)
    open.end, open.clicks = c.at, open.clicks + 1
    open.recent = open.recent[-9:] + [c.page]
    counts[c.page] = counts.get(c.page, 0) + 1
    quiet.set(c.at + GAP)


@sessions.timer
def quiet(at: datetime, open: Open, counts: weir.Map[str, int], out: weir.Output[Session], ctx: weir.Context) -> None:
    finish(ctx.key, open, counts, out)


def finish(user: str, open: Open, counts: weir.Map[str, int], out: weir.Output[Session]) -> None:
    pages = list(counts.items())
    out.emit(Session(user, open.clicks, len(pages), max(pages, key=lambda p: p[1])[0], ">".join(open.recent)))
    counts.clear()
    weir.clear(open)
