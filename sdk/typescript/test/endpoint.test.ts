// Handlers that await endpoints, in the harness.
import assert from "node:assert/strict"
import { test } from "node:test"
import { EndpointError, endpoint, eventTimer, keyed } from "weir"
import { harness } from "weir/testing"

const Payment = { user: "utf8", merchant: "utf8", amount: "int64" } as const

const score = keyed(
  "user",
  { in: Payment, out: { risk: "int64", total: "int64" }, state: { total: "int64" }, risk: endpoint(), report: eventTimer() },
  async (p, seen, { risk, report }) => {
    seen.total += p.amount
    report.set(1000)
    const answer = await risk.post("/score", { json: { merchant: p.merchant }, params: { for: "a b" } })
    return { risk: answer.json().risk, total: seen.total }
  },
).on("report", async (_, seen, { risk }) => {
  await risk.put("/totals", { body: `${seen.total}` })
})

test("the harness answers each request once", async () => {
  const h = harness(score, { endpoints: { risk: (r) => (r.method === "POST" ? { json: { risk: r.json().merchant.length } } : {}) } })
  await h.send({ user: "ann", merchant: "shop", amount: 5 }, { user: "ann", merchant: "market", amount: 7 })
  await h.finish()
  assert.deepEqual(h.rows(), [
    { risk: 4, total: 5 },
    { risk: 6, total: 12 },
  ])
  assert.deepEqual(
    h.requests.map((r) => `${r.method} ${r.path} ${new TextDecoder().decode(r.body)}`),
    ['POST /score?for=a%20b {"merchant":"shop"}', 'POST /score?for=a%20b {"merchant":"market"}', "PUT /totals 12"],
  )
})

test("a failed request fails its row", async () => {
  const h = harness(score, { endpoints: { risk: () => ({ error: "connection refused" }) } })
  await assert.rejects(h.send({ user: "ann", merchant: "shop", amount: 5 }), EndpointError)
  assert.equal(h.state("state", "ann"), undefined)
})

test("the harness detects a request that changes on replay", async () => {
  let calls = 0
  const numbered = keyed("user", { in: Payment, api: endpoint() }, async (_, __, { api }) => {
    await api.get(`/${calls++}`)
  })
  const h = harness(numbered, { endpoints: { api: () => ({}) } })
  await assert.rejects(h.send({ user: "ann", merchant: "shop", amount: 5 }), /outside of its state/)
})
