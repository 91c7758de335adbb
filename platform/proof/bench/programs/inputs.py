"""Generates the JSON records of each program."""

import base64
import itertools
import json
import random
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

Records = Iterator[dict[str, str]]

START = datetime(2026, 1, 5, tzinfo=UTC)
PATHS = ["/api/v2/users/{0}/orders/{1}", "/api/v2/items/{1}?page=3&sort=price", "/static/app.css", "/cart/{0}"]
AGENTS = [
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/{}.0.0.0 Safari/537.36",
    "Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/{}.0",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148 Safari/{}.1",
    "curl/{}.4.0",
    "health-checker",
]
WORDS = """the and was with The delivery battery screen arrived quickly broken great Great price quality would recommend never again
café crème size fits small large color support answered refund after two weeks works fine loud quiet sturdy cheap manual""".split()


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def logs(rng: random.Random) -> Records:
    for i in itertools.count():
        path = rng.choice(PATHS).format(rng.randrange(10**6), rng.randrange(10**8))
        at = (START + timedelta(seconds=i // 50)).strftime("%d/%b/%Y:%H:%M:%S +0000")
        request = f'"{rng.choice(["GET", "GET", "POST"])} {path} HTTP/1.1" {rng.choice([200, 200, 200, 404, 500])} {rng.randrange(50000)}'
        line = f'192.0.2.{rng.randrange(255)} - - [{at}] {request} "https://shop.example/home" "{rng.choice(AGENTS).format(rng.randrange(8, 140))}"'
        geo = {"country": rng.choice(["DE", "US", "JP", "BR"]), "lat": round(rng.random() * 90, 4)}
        context = {
            "user": {"id": f"u{rng.randrange(10**6)}", "plan": rng.choice(["free", "pro"]), "geo": geo},
            "spans": [{"name": rng.choice(["db", "cache", "render"]), "ms": rng.randrange(200)} for _ in range(rng.randrange(1, 5))],
            "message": rng.choice(["request completed without errors", f"receipt sent to buyer{rng.randrange(999)}@mail.example after checkout"]),
        }
        yield {"line": line, "context": compact(context)}


def sessions(rng: random.Random) -> Records:
    active = [f"u{n}" for n in range(2000)]
    for i in itertools.count():
        slot = rng.randrange(len(active))
        at = (START + timedelta(milliseconds=200 * i)).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        yield {"user": active[slot], "page": f"/products/{int(rng.paretovariate(0.7)) % 200}", "at": at}
        if rng.random() < 0.07:
            active[slot] = f"u{rng.randrange(100_000)}"


def campaigns(rng: random.Random) -> Records:
    while True:
        query = {"utm_source": rng.choice(["mail", "search"]), "utm_campaign": f"sale-{rng.randrange(40)}", "q": " ".join(rng.choices(WORDS, k=3))}
        cookie = {"account": f"a{rng.randrange(10**6)}", "roles": ["buyer"], "expires": rng.randrange(10**9)}
        url = f"https://{rng.choice(['www', 'm', 'eu'])}.shop.example/products/{rng.randrange(10**5)}/reviews?{urlencode(query)}#top"
        yield {"url": url, "cookie": base64.b64encode(compact(cookie).encode()).decode()}


def keywords(rng: random.Random) -> Records:
    while True:
        yield {"text": " ".join(" ".join(rng.choices(WORDS, k=rng.randrange(4, 12))) + rng.choice(".,!") for _ in range(rng.randrange(1, 7)))}


# The records of each program, and the options of its source.
PROGRAMS: dict[str, tuple[Callable[[random.Random], Records], str]] = {
    "logs": (logs, 'columns: "line:utf8,context:utf8"'),
    "sessions": (sessions, 'columns: "user:utf8,page:utf8,at:timestamp", event_time: {column: at}'),
    "campaigns": (campaigns, 'columns: "url:utf8,cookie:utf8"'),
    "keywords": (keywords, 'columns: "text:utf8"'),
}
