from dataclasses import dataclass

import weir


@dataclass
class Payment:
    user: str
    merchant: str
    amount: int


@dataclass
class Scored:
    user: str
    risk: int
    verdict: str
    total: int


@weir.state
class Seen:
    total: int = 0


async def merchant_risk(risk: weir.Endpoint, merchant: str) -> int:
    try:
        answer = await risk.get(f"/merchants/{merchant}")
    except weir.EndpointError:
        return 100
    return int(answer.json()["risk"]) if answer.ok else 50


@weir.keyed(key="user")
async def endpoints(p: Payment, seen: Seen, risk: weir.Endpoint) -> Scored:
    seen.total += p.amount
    merchant, user = await weir.gather(merchant_risk(risk, p.merchant), risk.get(f"/users/{p.user}"))
    score = merchant + user.json()["risk"]
    review = await risk.post("/reviews", json={"risk": score})
    return Scored(p.user, score, review.headers["x-verdict"], seen.total)
