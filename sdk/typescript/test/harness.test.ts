import assert from "node:assert/strict"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { pathToFileURL } from "node:url"
import {
  aggregate,
  asset,
  broadcast,
  config,
  count,
  dict,
  egress,
  eventTimer,
  filter,
  http,
  input,
  json,
  keyed,
  listOf,
  MINUTE,
  map,
  mapOf,
  type Of,
  output,
  processingTimer,
  row,
  shared,
  stateful,
  text,
  value,
} from "weir"
import { application, harness } from "weir/testing"

const Visit = row({ user: "utf8", page: "utf8", at: "timestamp" })
const Total = row({ user: "utf8", visits: "int64" })
const noon = Date.UTC(2026, 0, 5, 12)

test("a counter counts each key separately", () => {
  const counter = keyed("user", { in: Visit, state: { count: "int64" }, out: Total }, (visit, total, out) =>
    out.emit({ user: visit.user, visits: ++total.count }),
  )
  const h = harness(counter)
  for (const user of ["ann", "bob", "ann"]) h.send({ user, page: "/", at: noon })
  assert.deepEqual(h.rows(), [
    { user: "ann", visits: 1 },
    { user: "bob", visits: 1 },
    { user: "ann", visits: 2 },
  ])
  assert.deepEqual(h.state("state", "ann"), { count: 2 })
  assert.equal(h.state("state", "eve"), undefined)
})

test("data that is kept outside of state is reported", () => {
  let rows = 0
  const f = map({ in: Visit, out: Total }, (visit) => ({ user: visit.user, visits: ++rows }))
  const h = harness(f)
  assert.throws(() => {
    for (let i = 0; i < 200; i++) h.send({ user: "ann", page: "/", at: noon })
  }, /keeps data outside of its state \(WEIR_SEED=\d+\)/)
})

test("a row that is handled twice is counted once", () => {
  const f = map({ in: Visit }, () => count("visits"))
  const h = harness(f)
  for (let i = 0; i < 200; i++) h.send({ user: "ann", page: "/", at: noon })
  assert.deepEqual(h.metrics, { visits: 200 })
})

test("broadcast state is visible to all keys", () => {
  const judge = keyed(
    "user",
    {
      in: Visit,
      out: Total,
      seen: value({ count: "int64" }),
      rules: broadcast({ page: "utf8", most: "int64" }),
      limits: shared("utf8", "int64"),
    },
    (visit, _, { seen, limits }) => {
      if (++seen.count > (limits.get(visit.page) ?? Infinity)) return { user: visit.user, visits: seen.count }
    },
  ).on("rules", (rule, state, { limits }) => {
    assert.equal(state, undefined)
    limits.set(rule.page, rule.most)
  })
  const h = harness(judge),
    ann = { user: "ann", page: "/", at: noon }
  h.send(ann, ann)
  h.sendTo("rules", { page: "/", most: 2 })
  h.send(ann)
  assert.deepEqual(h.rows(), [{ user: "ann", visits: 3 }])
  assert.deepEqual(h.state("limits"), new Map([["/", 2]]))
  const careless = map({ in: Visit, rules: broadcast({ n: "int64" }), all: shared("utf8", "int64") }, (_, { all }) => {
    all.clear()
  }).on("rules", () => {})
  assert.throws(() => harness(careless).send(ann), /all is broadcast state, which only a broadcast handler can write/)
})

test("a row that fails changes nothing", () => {
  const f = keyed(
    "user",
    { in: Visit, state: { pages: ["utf8"] }, out: { user: "utf8", pages: ["utf8"] }, all: mapOf("utf8", "int32") },
    (visit, state, out) => {
      state.pages.push(visit.page)
      out.all.set(visit.page, 1)
      out.emit({ user: visit.user, pages: state.pages })
      if (visit.page === "/bad") throw new Error("bad")
    },
  )
  const h = harness(f, { keepGoing: true })
  for (const page of ["/", "/bad", "/cart"]) h.send({ user: "ann", page, at: noon })
  assert.deepEqual(h.rows(), [
    { user: "ann", pages: ["/"] },
    { user: "ann", pages: ["/", "/cart"] },
  ])
  assert.deepEqual([...(h.state("all", "ann") ?? new Map()).keys()], ["/", "/cart"])
  assert.deepEqual(
    h.deadLetters.map((d) => String(d.error)),
    ["Error: bad"],
  )
})

test("timers fire in virtual time, and several inputs share state", () => {
  const f = keyed(
    "user",
    {
      in: Visit,
      out: Total,
      payments: input({ payer: "utf8", cents: "int64" }, "payer"),
      state: { visits: "int64", paid: "int64" },
      quiet: eventTimer(),
      remind: processingTimer(),
      late: output({ user: "utf8" }),
      limits: config({ gap: 30 * MINUTE }),
    },
    (visit, state, out) => {
      if (out.watermark !== null && visit.at < out.watermark) return out.late.emit({ user: visit.user })
      state.visits++
      out.quiet.set(visit.at + out.limits.gap)
      out.remind.set(out.now + MINUTE)
    },
  )
    .on("payments", (payment, state) => {
      state.paid += payment.cents
    })
    .on("quiet", (at, state, out) => {
      out.emit({ user: String(out.key), visits: state.visits }, { at })
      out.forget()
    })
    .on("remind", () => count("reminders"))
  const h = harness(f, { time: "at", lateness: 5 * MINUTE, config: { gap: 10 * MINUTE } })
  h.send({ user: "ann", page: "/", at: noon })
  h.sendTo("payments", { payer: "ann", cents: 250 })
  assert.deepEqual(h.state("state", "ann"), { visits: 1, paid: 250 })
  h.advanceClock(MINUTE)
  assert.deepEqual(h.metrics, { reminders: 1 })
  h.advance(noon + 10 * MINUTE - 1)
  assert.deepEqual(h.rows(), [])
  h.advance(noon + 10 * MINUTE)
  assert.deepEqual(h.rows(), [{ user: "ann", visits: 1 }])
  assert.equal(h.state("state", "ann"), undefined)
  h.send({ user: "eve", page: "/", at: noon })
  assert.deepEqual(h.rows("late"), [{ user: "eve" }])
})

test("a value that does not fit its column is reported", () => {
  const Row = row({ n: "int8", big: "bigint?", price: "decimal(6,2)?", day: "date32?", in: [{ tags: dict("utf8", "bool") }] })
  const f = filter({ in: Row }, () => true)
  const good: Of<typeof Row> = { n: 1, big: 1n, price: "12.50", day: Date.UTC(2026, 0, 5), in: [{ tags: new Map([["a", true]]) }] }
  const h = harness(f)
  h.send(good)
  assert.deepEqual(h.rows(), [good])
  for (const [bad, why] of [
    [{ n: 128 }, "n: 128 is out of range for int8"],
    [{ n: 1.5 }, "n: 1.5 is not a valid int8; round it"],
    [{ n: "1" }, "n: expected a number, got a string"],
    [{ n: null }, "n: expected int8, got null; use int8? if it may be null"],
    [{ big: 1 }, "big: expected a bigint, got a number"],
    [{ big: 1n << 64n }, "big: 18446744073709551616 does not fit in 64 bits"],
    [{ in: null }, "in: expected list<struct<tags:map<utf8,bool>>>, got null; use nullable(…) if it may be null"],
    [{ price: "1.005" }, "price: 1.005 has more than 2 decimal places; round it"],
    [{ price: "12345" }, "price: 12345 has more than 6 digits"],
    [{ price: "abc" }, 'price: "abc" is not a valid decimal'],
    [{ day: noon }, `day: ${noon} is not a valid date; expected the time of midnight UTC`],
    [{ in: [{ tags: {} }] }, "in[0].tags: expected a Map, got an Object"],
  ] as const) {
    assert.throws(() => h.send({ ...good, ...bad } as never), { message: why })
  }
})

test("an invalid declaration is rejected immediately", () => {
  const rows = () => undefined
  for (const [declare, why] of [
    [() => row({ user: "text" as never }), /user: unknown type "text"; available: bool, int8/],
    [() => keyed("name" as never, { in: Visit }, rows), /key name is not a column; available: user, page, at/],
    [() => map({ in: Visit, state: { n: "int64" } }, rows), /only a keyed function has state and timers/],
    [() => keyed("user", { in: Visit, emit: eventTimer() }, rows), /emit is a reserved name/],
    [() => harness(keyed("user", { in: Visit, quiet: eventTimer() }, rows)), /quiet has no handler/],
    [() => harness(stateful("a/b", { send: egress("a/c", text()) })), /send is a reserved name/],
    [() => keyed("user", { in: Visit, bag: value({ n: "decimal(40,2)" }) }, rows), /precision must be 1 to 38/],
  ] as const) {
    assert.throws(declare, why)
  }
})

test("an aggregate keeps state per group", () => {
  const mean = aggregate({
    takes: { n: "float64", weight: "int64" },
    gives: "float64",
    state: { sum: "float64", weight: "bigint", seen: dict("int64", "binary") },
    add(state, { n, weight }) {
      state.sum += n * weight
      state.weight += BigInt(weight)
      state.seen.set(weight, new Uint8Array([weight]))
    },
    remove(state, { n, weight }) {
      state.sum -= n * weight
      state.weight -= BigInt(weight)
    },
    merge(state, part) {
      state.sum += part.sum
      state.weight += part.weight
    },
    result: (state) => state.sum / Number(state.weight) + (state.seen.get(2)?.[0] ?? 0),
  })
  const h = harness(mean)
  const send = (state: Uint8Array | null, add: object[], remove: object[] = [], merge: Uint8Array[] = []) => {
    h.send({ state, add, remove, merge } as never)
    return (h.rows() as { state: Uint8Array; value: number }[]).at(-1) ?? assert.fail()
  }
  const first = send(null, [
      { n: 3, weight: 1 },
      { n: 6, weight: 2 },
    ]),
    second = send(null, [{ n: 9, weight: 1 }])
  assert.deepEqual([first.value, second.value], [5 + 2, 9])
  assert.equal(send(first.state, [], [{ n: 3, weight: 1 }], [second.state]).value, 7 + 2) // of 6, 6 and 9
})

test("stateful functions send immediate and delayed messages, and call servers", () => {
  const ask = json<{ city: string }>(),
    rain = json<{ rain: boolean }>("test/rain"),
    later = text("test/later")
  const weather = stateful("test/weather", {
    state: { calls: "int64" },
    seen: listOf("utf8"),
    out_: egress("test/told", rain),
    lookup: http(),
  })
    .on(ask, ({ city }, state, out) => {
      state.calls++
      out.seen.push(city)
      out.lookup.send({ url: `https://weather.example/${city}` }, new TextEncoder().encode(city))
      out.sendAfter(MINUTE, out.self, later, "first", "again")
      out.sendAfter(MINUTE, out.self, later, "second", "again")
      out.reply(rain, { rain: false })
    })
    .on("lookup", (answer, _, out) => {
      assert.deepEqual([answer.error, answer.headers], ["", {}])
      out.out_.send(new TextDecoder().decode(answer.payload), { rain: answer.status === 200 })
    })
    .on(later, (which, _, out) => out.out_.send(which, { rain: false }))
  const app = application(weather),
    here = { type: "test/weather", id: "north" }
  app.deliver(here, ask, { city: "Oslo" })
  assert.deepEqual(app.state(here), { calls: 1 })
  assert.deepEqual(
    app.replies.map((r) => [r.from, r.typename]),
    [[here, "test/rain"]],
  )
  assert.equal(app.requests[0]?.url, "https://weather.example/Oslo")
  app.answer(200, "wet")
  app.advance(MINUTE)
  assert.deepEqual(app.egress("test/told", rain), [
    { key: "Oslo", value: { rain: true } },
    { key: "second", value: { rain: false } },
  ])
})

test("assets are found next to the script, whether Node.js names it by URL or by path", () => {
  const dir = mkdtempSync(join(tmpdir(), "weir-"))
  mkdirSync(join(dir, "assets"))
  writeFileSync(join(dir, "assets", "a.txt"), "1")
  const before = Error.prepareStackTrace
  try {
    for (const script of [join(dir, "script.ts"), pathToFileURL(join(dir, "script.ts")).href]) {
      Error.prepareStackTrace = () => `Error\n    at f (${script}:1:2)`
      assert.deepEqual(asset("a.txt"), Uint8Array.of(49))
    }
  } finally {
    Error.prepareStackTrace = before
    rmSync(dir, { recursive: true })
  }
})

test("an accumulator keeps an infinite value", () => {
  const h = harness(
    aggregate({
      takes: { n: "float64" },
      gives: "float64",
      state: { sum: "float64" },
      add(state, { n }) {
        state.sum += n
      },
      result: (state) => state.sum,
    }),
  )
  const last = () => h.rows().at(-1) as { state: Uint8Array; value: number } | undefined
  for (const n of [Infinity, 1]) h.send({ state: last()?.state ?? null, add: [n], remove: [], merge: [] } as never)
  assert.equal(last()?.value, Infinity)
})
