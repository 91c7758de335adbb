"""Generates one day of payments from a seed, and the expected output of fees.sql and typical.sql."""

import json
import math
import random
import statistics
from decimal import ROUND_HALF_UP, Decimal

RATES = {"NO": 14, "DE": 12, "FR": 12, "GB": 19, "US": 29}

rng = random.Random(9)
amounts: dict[str, list[float]] = {}
with open("day/input.jsonl", "w") as payments, open("day/expected.txt", "w") as expected:
    for number in range(1, 201):
        amount = Decimal(rng.randrange(100, 120_000)) / 100
        country = rng.choice([*RATES, "XX"] if number % 20 == 0 else list(RATES))
        hour, minute = rng.randrange(24), rng.randrange(60)
        print(json.dumps({"id": number, "amount": float(amount), "country": country, "paid_at": f"2026-03-02T{hour:02}:{minute:02}:00Z"}), file=payments)
        amounts.setdefault(country, []).append(float(amount))
        if country not in RATES:
            continue  # a dead letter
        fee = (amount * RATES[country] / 1000 + Decimal("0.25")).quantize(Decimal("0.01"), ROUND_HALF_UP)
        odd = 1 / (1 + math.exp(6 - float(amount) / 150 - abs(hour - 14) / 4)) > 0.5
        if fee > 1:
            print(number, fee, str(odd).lower(), file=expected)

with open("day/typical.txt", "w") as typical:
    for country in sorted(amounts):
        print(country, statistics.median(amounts[country]), round(statistics.geometric_mean(amounts[country]), 2), len(amounts[country]), file=typical)
