// Handlers that await endpoints, in the harness.
import assert from "node:assert/strict"
import { test } from "node:test"
import { EndpointError, endpoint, eventTimer, keyed, map } from "weir"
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

test("branches receive their own responses to identical requests", async () => {
  const pay = map({ in: Payment, out: { after: "int64", before: "int64" }, api: endpoint() }, async (_, { api }) => {
    const balance = async (ticks: number): Promise<number> => {
      for (let i = 0; i < ticks; i++) await null
      return (await api.get("/balance")).json()
    }
    const [after, before] = await Promise.all([api.post("/deposit").then(() => balance(0)), balance(20)])
    return { after, before }
  })
  let requests = 0
  const h = harness(pay, { endpoints: { api: () => ({ json: ++requests }) } })
  await h.send({ user: "ann", merchant: "shop", amount: 5 })
  assert.deepEqual(h.rows(), [{ after: 3, before: 2 }])
})

test("params and headers can be iterables, but not strings", async () => {
  const asking = (params: unknown) =>
    map({ in: Payment, api: endpoint() }, async (_, { api }) => {
      await api.get("/a", { params: params as never, headers: new Map([["X-A", "1"]]) })
    })
  const [row, endpoints] = [{ user: "ann", merchant: "shop", amount: 5 }, { api: () => ({}) }]
  const h = harness(asking(new URLSearchParams("a=1&a=2")), { endpoints })
  await h.send(row)
  assert.deepEqual([h.requests[0]?.path, h.requests[0]?.headers], ["/a?a=1&a=2", { "x-a": "1" }])
  await assert.rejects(harness(asking("a=1"), { endpoints }).send(row), /params must be an object/)
  await assert.rejects(harness(asking({ a: { b: 1 } }), { endpoints }).send(row), /got an object/)
})

test("a Map and a Set keep their contents in a JSON body", async () => {
  const f = map({ in: { n: "int32" }, out: { sent: "utf8" }, api: endpoint() }, async ({ n }, { api }) => {
    const answer = await api.post("/", { json: new Map([["a", new Set([n])]]) })
    return { sent: JSON.stringify(answer.json()) }
  })
  const h = harness(f, { endpoints: { api: (r) => ({ json: r.json() }) } })
  await h.send({ n: 1 })
  assert.deepEqual(h.rows(), [{ sent: '{"a":[1]}' }])
})

test("a URLSearchParams body is sent as a form", async () => {
  const f = map({ in: { n: "int32" }, api: endpoint() }, async (_, { api }) => {
    await api.post("/token", { body: new URLSearchParams({ scope: "a b" }) })
  })
  const h = harness(f, { endpoints: { api: () => ({}) } })
  await h.send({ n: 1 })
  const [request] = h.requests
  assert.equal(request?.headers["content-type"], "application/x-www-form-urlencoded")
  assert.equal(Buffer.from(request?.body ?? "").toString(), "scope=a+b")
})
