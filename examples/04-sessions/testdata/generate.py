"""Writes one day of clicks to day/input.jsonl, and the expected sessions of each user to day/expected.txt.

The model sorts each user's clicks and splits them at every gap of more than 30 minutes.
"""

import json
import os
import random
from collections import defaultdict
from datetime import datetime, timedelta, timezone

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "day")
PAUSE = timedelta(minutes=30)
rng = random.Random(4)
start = datetime(2026, 3, 2, tzinfo=timezone.utc)

clicks = []
for number in range(20):
    user, at = f"user{number}", start + timedelta(seconds=rng.randrange(36_000))
    agent = "SearchBot/2" if number % 7 == 3 else "Firefox/140"
    for _ in range(rng.randrange(2, 40)):
        clicks.append((at, user, f"/page/{rng.randrange(9)}", agent))
        # Occasionally use a gap of exactly 30 minutes, which does not end the session.
        at += PAUSE if rng.random() < 0.05 else timedelta(seconds=rng.expovariate(1 / 900) // 1)

clicks.sort()
with open(os.path.join(HERE, "input.jsonl"), "w") as out:
    for at, user, page, agent in clicks:
        line = {"userId": user, "page": page, "agent": agent, "clicktime": at.strftime("%Y-%m-%dT%H:%M:%SZ")}
        out.write(json.dumps(line, separators=(",", ":")) + "\n")

by_user = defaultdict(list)
for at, user, _page, agent in clicks:
    if "Bot" not in agent:
        by_user[user].append(at)

lines = []
for user, times in by_user.items():
    count, last = 0, None
    for at in times:
        if last is not None and at - last > PAUSE:
            lines.append(f"{user} {count}")
            count = 0
        count, last = count + 1, at
    lines.append(f"{user} {count}")

with open(os.path.join(HERE, "expected.txt"), "w") as out:
    out.write("\n".join(sorted(lines)) + "\n")
