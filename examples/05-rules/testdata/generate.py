"""Writes day/: payments, rules that change during the day, and the expected alerts.

For each payment, the model finds the country's last rule that started at or before the payment's time.
"""

import json
import os
import random
from datetime import datetime, timedelta, timezone

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "day")
START = datetime(2026, 3, 2, 8, tzinfo=timezone.utc)
rng = random.Random(5)


def text(seconds: int) -> str:
    return (START + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%SZ")


def write(name: str, lines: list[str]) -> None:
    with open(os.path.join(HERE, name), "w", encoding="utf-8") as out:
        out.write("".join(line + "\n" for line in lines))


rules: list[tuple[int, str, int | None]] = [  # seconds, country, limit in cents
    (0, "NO", 50_000), (0, "SE", 30_000), (0, "DK", None),
    (7_200, "NO", 20_000), (10_800, "DK", 10_000), (14_400, "SE", None), (14_400, "IS", 25_000), (21_600, "NO", 80_000),
]
payments = sorted((rng.choice([rng.randrange(28_800), 7_200, 14_400]) if rng.random() < .1 else rng.randrange(28_800),
                   f"card{rng.randrange(40)}", rng.choice(["NO", "SE", "DK", "IS", "FI"]), rng.randrange(100, 100_000)) for _ in range(400))

write("rules.jsonl", [json.dumps({"country": c, "most": None if most is None else most / 100, "since": text(at)}) for at, c, most in rules])
write("payments.jsonl", [json.dumps({"card": card, "country": c, "amount": cents / 100, "paid_at": text(at)}) for at, card, c, cents in payments])

forbidden = []
for at, card, country, cents in payments:
    limits = [most for since, c, most in rules if c == country and since <= at]
    if limits and limits[-1] is not None and cents > limits[-1]:
        forbidden.append(f"{text(at)} {card} {country} {cents} {limits[-1]}")
write("expected.txt", sorted(forbidden))
