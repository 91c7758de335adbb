import { type Endpoint, EndpointError, endpoint, keyed } from "weir"

async function merchantRisk(risk: Endpoint, merchant: string): Promise<number> {
  try {
    const answer = await risk.get(`/merchants/${merchant}`)
    return answer.ok ? answer.json().risk : 50
  } catch (e) {
    if (e instanceof EndpointError) return 100
    throw e
  }
}

export const endpoints = keyed(
  "user",
  {
    in: { user: "utf8", merchant: "utf8", amount: "int64" },
    out: { user: "utf8", risk: "int64", verdict: "utf8", total: "int64" },
    state: { total: "int64" },
    risk: endpoint(),
  },
  async (p, seen, { risk }) => {
    seen.total += p.amount
    const [merchant, user] = await Promise.all([merchantRisk(risk, p.merchant), risk.get(`/users/${p.user}`)])
    const score = merchant + user.json().risk
    const review = await risk.post("/reviews", { json: { risk: score } })
    return { user: p.user, risk: score, verdict: review.headers["x-verdict"] ?? "", total: seen.total }
  },
)
