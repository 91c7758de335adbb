"""native.py CASE INPUT OUTPUT: the same work in plain CPython."""

import heapq
import json
import sys
from datetime import datetime, timedelta
from typing import Any

import logic

case = sys.argv[1]
rows, out = map(json.loads, open(sys.argv[2])), open(sys.argv[3], "w")


def emit(**row: object) -> None:
    out.write(json.dumps(row) + "\n")


if case == "logs":
    names = "ip route status size browser visitor region db_ms message".split()
    for r in rows:
        emit(**dict(zip(names, logic.enrich(r["line"], r["context"]))))
elif case == "campaigns":
    names = "host path campaign term account".split()
    for r in rows:
        emit(**dict(zip(names, logic.attribute(r["url"], r["cookie"]))))
elif case == "keywords":
    for r in rows:
        words, keywords = logic.keywords(r["text"])
        emit(words=words, keywords=keywords)
else:
    GAP = timedelta(minutes=30)
    state: dict[str, dict[str, Any]] = {}
    timers: list[tuple[datetime, str]] = []

    def finish(user: str) -> None:
        s = state.pop(user)
        emit(user=user, clicks=s["clicks"], pages=len(s["counts"]), top=max(sorted(s["counts"].items()), key=lambda p: p[1])[0], path=">".join(s["recent"]))

    for r in rows:
        at = datetime.fromisoformat(r["at"])
        while timers and timers[0][0] <= at:
            due, user = heapq.heappop(timers)
            if user in state and state[user]["end"] + GAP == due:
                finish(user)
        s = state.get(r["user"]) or state.setdefault(r["user"], {"clicks": 0, "recent": [], "counts": {}})
        s["end"], s["clicks"], s["recent"] = at, s["clicks"] + 1, s["recent"][-9:] + [r["page"]]
        s["counts"][r["page"]] = s["counts"].get(r["page"], 0) + 1
        heapq.heappush(timers, (at + GAP, r["user"]))
    for user in list(state):
        finish(user)
out.close()
