// Runs scripts in the sandbox with the weir binary, and compares the results with those of the harness.
import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type TestContext, test } from "node:test"
import type { Of } from "weir"
import { harness } from "weir/testing"
import { scenarios } from "./projects/branches/branches.ts"
import { habits } from "./projects/habits/habits.ts"
import { again, type Trip } from "./projects/types/types_of_all.ts"
import * as web from "./projects/web/web.ts"

const here = import.meta.dirname,
  bin = join(here, "../../../bin")
const missing = !existsSync(join(bin, "weir")) || !existsSync(join(bin, "javascript.wasm"))
const skip = missing && !process.env.CI && "no bin/weir or bin/javascript.wasm; make them by: go tool task build typescript"

/** Returns the pipeline file of a project. With the suffix " in a process", it writes one that runs the module there. */
function pipelineOf(project: string, work: string) {
  const [name = "", elsewhere] = project.split(" in ")
  const file = join(here, "projects", name, "pipeline.yaml")
  if (!elsewhere) return file
  const text = readFileSync(file, "utf8").replace("module: ", `module: ${join(here, "projects", name)}/`)
  writeFileSync(join(work, "pipeline.yaml"), `${text}process: { url: "http://functions.test", token: "\${secret:functions}" }\n`)
  return join(work, "pipeline.yaml")
}

/** Runs a test for the sandbox and for a process. The suffix is for the name of its project. */
function testBoth(title: string, body: (suffix: string, t: TestContext) => void) {
  for (const suffix of ["", " in a process"]) test(title + suffix, { skip }, (t) => body(suffix, t))
}

/** Runs a project over rows, or over the rows of each source. Returns the rows of each output, and the log. */
function run(project: string, rows: object[] | Record<string, object[]>, ...outputs: string[]) {
  const work = mkdtempSync(join(tmpdir(), "weir-"))
  try {
    const args = ["run", pipelineOf(project, work)]
    for (const [source, some] of Object.entries(Array.isArray(rows) ? { "": rows } : rows)) {
      const file = join(work, `input-${source}.jsonl`)
      writeFileSync(file, some.map((row) => `${JSON.stringify(row, plain)}\n`).join(""))
      args.push("--input", source ? `${source}=${file}` : file)
    }
    const files = [...outputs, "dead_letters"].map((name) => [name, join(work, `${name}.jsonl`)] as const)
    args.push(...files.flatMap(([name, file]) => ["--output", `${name}=${file}`]))
    const env = { ...process.env, WEIR_JAVASCRIPT: join(bin, "javascript.wasm") }
    const done = spawnSync(join(bin, "weir"), args, { encoding: "utf8", timeout: 300_000, env })
    assert.equal(done.status, 0, done.stderr)
    const lines = (file: string) => (existsSync(file) ? readFileSync(file, "utf8").trim().split("\n").filter(Boolean) : [])
    return { out: Object.fromEntries(files.map(([name, file]) => [name, lines(file)])), said: done.stderr }
  } finally {
    rmSync(work, { recursive: true })
  }
}

/** Converts the values that JSON.stringify would reject or write differently. */
function plain(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return Number(value)
  if (value instanceof Uint8Array) return Buffer.from(value).toString("base64")
  return value instanceof Map ? Object.fromEntries(value) : value
}

const iso = (ms: number) => new Date(ms).toISOString().replace(/\.?0*Z$/, "Z")
const day = (ms: number) => new Date(ms).toISOString().slice(0, 10)
/** Returns the JSON form of a trip. */
const written = (t: Of<typeof Trip>) => ({ ...t, price: t.price, day: day(t.day), at: iso(t.at) })
const sorted = (lines: string[]) => lines.map((line) => JSON.stringify(JSON.parse(line))).sort()

testBoth("rows are derived from types", (suffix) => {
  const visits = [
    { user: "ann", page: "/", ms: 1500 },
    { user: "ann", page: null, ms: 2 },
  ]
  const { out } = run(`typed${suffix}`, visits, "counts", "long")
  assert.deepEqual(sorted(out.counts ?? []), ['{"user":"ann","visits":1}', '{"user":"ann","visits":2}'])
  assert.deepEqual(out.long, ['{"page":"/","seconds":1.5}'])
})

test("all types match in the sandbox and the harness", { skip }, () => {
  const monday = Date.UTC(2026, 0, 5),
    first = { id: 1n, done: false, wheels: 4, rank: null, share: 0.25, rough: 0.5, price: "12.50", day: monday }
  const trips: Of<typeof Trip>[] = [
    { ...first, at: monday + 250, seal: new Uint8Array([0, 255]), stops: [], tags: null },
    {
      id: 2n,
      done: true,
      wheels: -128,
      rank: 7,
      share: -1.5,
      rough: 2,
      price: null,
      day: Date.UTC(1969, 11, 31),
      at: Date.UTC(1969, 11, 31, 23, 59, 59),
      seal: null,
      stops: [
        { name: "Köln 🚂", after: null },
        { name: "", after: 5 },
      ],
      tags: new Map([
        ["b", 1n],
        ["a", -(1n << 52n)],
      ]),
    },
    {
      ...first,
      done: true,
      rank: -32768,
      share: 1e300,
      rough: 0.25,
      price: "-9999999999999999999999999.99",
      day: Date.UTC(1600, 1, 29),
      at: Date.UTC(2400, 1, 29),
      seal: new Uint8Array([120]),
      stops: [{ name: "Bonn", after: -1 }],
      tags: new Map(),
    },
    {
      ...first,
      done: true,
      rough: 0.25,
      price: null,
      at: monday,
      seal: null,
      stops: [{ name: "Ulm", after: 1 }],
      tags: new Map([["z", 0n]]),
    },
  ]
  const h = harness(again)
  h.send(...trips)
  const { out, said } = run("types", trips.map(written), "out", "known")
  assert.deepEqual(out.dead_letters, [], said)
  assert.match(out.out?.join("\n") ?? "", /"price":-9999999999999999999999999\.99,/)
  const want = h.rows().map((row) => JSON.stringify({ ...written(row), price: Number(row.price) }, plain))
  assert.deepEqual(sorted(out.out ?? []), sorted(want))
  const known = h.rows("known").map((row) => JSON.stringify({ ...row, days: row.days.map(day) }, plain))
  assert.deepEqual(sorted(out.known ?? []), sorted(known))
})

test("a row finds the stored state, whichever rows share its call", { skip }, () => {
  let seed = 1
  const below = (n: number) => {
    seed = (seed * 48271) % 2147483647
    return seed % n
  }
  const steps = Array.from({ length: 3000 }, () => ({ key: below(100), habit: below(habits.length) }))
  const { out, said } = run("habits", steps, "out")
  assert.deepEqual(out.dead_letters, [], said)
  assert.deepEqual(sorted(out.out ?? []), sorted(run("habits in a process", steps, "out").out.out ?? []))
})

test("a harmful row fails only itself", { skip }, () => {
  const lineOf = (file: string, text: string) =>
    `${file}:${
      1 +
      readFileSync(join(here, "projects/hostile", file), "utf8")
        .split("\n")
        .findIndex((line) => line.includes(text))
    }: `
  const at = (text: string) => lineOf("hostile.ts", text),
    answer = at("= keyed(")
  const reasons: Record<string, string> = {
    throw: `${at("a bad row")}RangeError: a bad row`,
    "throw a text": `${answer}a text`,
    "in another file": `${lineOf("library.ts", "value as Deep")}TypeError: `,
    recursion: at("const deeper"),
    "recursion in C": at("[0].map(deeper)"),
    memory: "memory",
    loop: `(${at("while (ask.what").slice(0, -2)})`,
    promise: `${answer}TypeError: the function is async`,
    type: `${answer}TypeError: rows: expected a number, got a string`,
    caught: `${at('"half a row"')}TypeError: rows: expected a number, got a string`,
    null: `${answer}TypeError: what: expected utf8, got null`,
    fraction: `${answer}RangeError: rows: 1.5 is not a valid int64; round it`,
    large: `${answer}RangeError: rows: 1152921504606847000 exceeds the safe integer range`,
    state: `${answer}TypeError: rows: expected a number, got a string`,
  }
  const rows = [...Object.keys(reasons), "print", "half a character"].flatMap((what) => [{ what: "good" }, { what }])
  const firsts = Array.from({ length: 3 }, () => ({ what: "first" })) // none of them is counted, so each is the first
  const { out, said } = run("hostile", [...rows, ...firsts], "out")
  const good = (out.out ?? []).map((line) => JSON.parse(line) as { what: string; rows: number })
  assert.deepEqual(
    good.filter((r) => r.what === "good").map((r) => r.rows),
    Array.from({ length: rows.length / 2 }, (_, i) => i + 1),
  )
  assert.deepEqual(
    good.filter((r) => r.what !== "good").map((r) => r.what),
    ["print", "half a character\ufffd"],
  )
  const letters = (out.dead_letters ?? []).map((line) => JSON.parse(line) as { value: string; reason: string })
  assert.equal(letters.filter((d) => d.reason.includes("Error: the first row")).length, firsts.length)
  const told = new Map(letters.map((d) => [JSON.parse(Buffer.from(d.value, "base64").toString()).what as string, d.reason]))
  assert.deepEqual([...told.keys()].sort(), [...Object.keys(reasons), "first"].sort())
  for (const [what, why] of Object.entries(reasons)) assert.ok(told.get(what)?.includes(why), `${what}: ${told.get(what)}\nwant ${why}`)
  assert.match(said, /and an error/)
})

testBoth("a vectorized function fails only the bad rows", (suffix) => {
  const at = Date.UTC(2026, 0, 5, 9)
  const bad = [77, 78, 6000]
  const points = Array.from({ length: 9000 }, (_, i) => ({
    id: i,
    a: bad.includes(i) ? -1 : i / 4,
    b: 0.5,
    at: iso(at + i),
    name: `n${i}`,
    maybe: i % 3 ? i : null,
  }))
  const { out } = run(`columns${suffix}`, points, "out")
  const want = points
    .filter((p) => !bad.includes(p.id))
    .map((p) => JSON.stringify({ id: p.id, sum: p.a + p.b, at: p.at, name: p.name.toUpperCase(), maybe: p.maybe }))
  assert.deepEqual(sorted(out.out ?? []), sorted(want))
  const reasons = (out.dead_letters ?? []).map((line) => (JSON.parse(line) as { reason: string }).reason)
  assert.deepEqual(reasons.sort(), bad.map((id) => `columns.ts:10: RangeError: row ${id} is bad`).sort())
})

testBoth("files, configuration, several inputs, row kinds and context are available", (suffix) => {
  const at = Date.UTC(2026, 0, 5, 9)
  const orders = ["NO", "DE", "NO"].map((country, i) => ({ id: "a", country, at: iso(at + i) }))
  const payments = [100, 101].map((cents) => ({ order: "b", cents }))
  const { out, said } = run(`surroundings${suffix}`, { orders, payments }, "names", "kinds")
  assert.deepEqual(out.dead_letters, [], said)
  const told = (out.names ?? []).map((line) => JSON.parse(line) as { id: string; what: string })
  const of = (id: string) => told.filter((t) => t.id === id).map((t) => t.what)
  assert.deepEqual(of("a"), ["Norway 1? true", "Germany 1,Norway 1? true", "Germany 1,Norway 2? true"])
  assert.deepEqual(of("b"), ["little", "much"])
  const kinds = (out.kinds ?? []).map((line) => (JSON.parse(line) as { what: string }).what).sort()
  assert.deepEqual(kinds, [...Array(5).fill("delete"), ...Array(5).fill("insert")])
})

test("top-level code sees the time and its own random values", { skip }, () => {
  const started = Date.now()
  const { out } = run("toplevel", [{ id: "" }], "ids")
  const [time, first, , second] = (JSON.parse(out.ids?.[0] ?? "") as { id: string }).id.split(" ")
  assert.ok(Number(time) >= started && Number(time) <= Date.now(), time)
  assert.notEqual(first, second)
})

test("a full cache costs no row, and tokens do not repeat", { skip }, () => {
  const rows = Array.from({ length: 2000 }, (_, i) => ({ size: i === 1000 ? 1 << 28 : 100_000 }))
  const { out } = run("hoard", rows, "out")
  assert.deepEqual([out.out?.length, new Set(out.out).size, out.dead_letters?.length], [1999, 1999, 1])
})

testBoth("a Map in state keeps its order across batches", (suffix) => {
  const visits = Array.from({ length: 5000 }, (_, i) => ({ user: "ann", page: `${9999 - i}` }))
  const expected = visits.map((_, i) => JSON.stringify({ page: visits[i - 1]?.page ?? "" }))
  assert.deepEqual(run(`recent${suffix}`, visits, "out").out.out, expected)
})

test("web APIs return what they return in Node.js, or fail the row", { skip }, async () => {
  const want = { ...Object.fromEntries(Object.entries(web.groups).map(([name, f]) => [name, f()])), digests: await web.digests() }
  const rows = [...Object.keys(want), ...Object.keys(web.unsupported)].map((name) => ({ name }))
  const { out } = run("web", rows, "results")
  assert.deepEqual(
    out.results?.map((line) => JSON.parse(JSON.parse(line).json)),
    JSON.parse(JSON.stringify(Object.values(want))),
  )
  assert.deepEqual(
    out.dead_letters?.map((line) => /web\.ts:\d+: Error: (.*) is not supported in the sandbox/.exec(JSON.parse(line).reason)?.[1]),
    Object.keys(web.unsupported),
  )
})

testBoth("the legacy properties of RegExp describe the last match", (suffix) => {
  assert.deepEqual(run(`statics${suffix}`, [{ text: "a 12-b" }], "out").out.out, ['{"found":["12","","12-","a ","b","b"]}'])
})

testBoth("integers of every length pass through objects of any layout", (suffix) => {
  const numbers = Array.from({ length: 53 }, (_, bits) => [2 ** bits, 2 ** (bits + 1) - 1].flatMap((n) => [n, -n])).flat()
  const keys = ["k", "an ASCII key", "longer than a word: é"]
  const rows = numbers.map((n, i) => ({ key: keys[i % 3], n }))
  const { out } = run(`layouts${suffix}`, rows, "out")
  assert.deepEqual(sorted(out.out ?? []), sorted(numbers.map((n, i) => JSON.stringify({ n, before: numbers[i - 3] ?? 0 }))))
})

testBoth("the branches of workflows behave as in the harness", (suffix, t) => {
  const work = mkdtempSync(join(tmpdir(), "weir-"))
  t.after(() => rmSync(work, { recursive: true }))
  mkdirSync(join(work, "testdata/all"), { recursive: true })
  const write = (name: string, rows: object[]) =>
    writeFileSync(join(work, "testdata/all", name), rows.map((row) => `${JSON.stringify(row)}\n`).join(""))
  const all = Object.entries(scenarios)
  write("input.jsonl", [
    ...all.map(([scenario]) => ({ "@send": `branches/main/${scenario}`, scenario })),
    { "@clock": "2000-01-01T02:00:00Z" },
    ...all.map(([scenario]) => ({ "@send": `branches/main/${scenario}`, "@typename": "branches/bid", n: 7 })),
  ])
  const bid = { caller_type: null, caller_id: null, typename: "branches/bid", value: btoa('{"n":7}') }
  const origin = { pipeline: "branches", operator: "branches/main", task: 0, topic: null, partition: null, sequence: null, row: null }
  const unreceived = ["earliest", "losers", "loserAwaitedAgain", "limitedSaga", "lateCatch"] // these never await their bid
  const reason = "no handler has awaited the signal for seven days"
  write("expected.jsonl", [
    ...all.flatMap(([scenario, [expected]]) => expected.split(", ").map((line) => ({ "@output": "log", "@key": scenario, line }))),
    ...unreceived.map((id) => {
      const value = btoa(JSON.stringify({ type: "branches/main", id, ...bid }))
      return { "@output": "dead_letters", ...origin, reason, key: null, value, decoded: true }
    }),
  ])
  const args = ["test", work, "--pipeline", pipelineOf(`branches${suffix}`, work)]
  const env = { ...process.env, WEIR_JAVASCRIPT: join(bin, "javascript.wasm") }
  const done = spawnSync(join(bin, "weir"), args, { encoding: "utf8", timeout: 300_000, env })
  assert.equal(done.status, 0, done.stdout + done.stderr)
})
