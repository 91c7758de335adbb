// The client against a real server.
import assert from "node:assert/strict"
import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { after, before, suite, test } from "node:test"
import { setTimeout } from "node:timers/promises"
import { Client, type NewRecord, type ViewEvent } from "weir/client"
import { freePort } from "./ports.ts"

const weir = join(import.meta.dirname, "../../../bin/weir")
const skip = !existsSync(weir) && !process.env.CI && "bin/weir is missing: go tool task build"
const PIPELINE = `SET 'pipeline.name' = 'sales'; SET 'execution.checkpointing.interval' = '50 ms';
CREATE TABLE sales (id BIGINT, amount DECIMAL(30, 2)) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json');
CREATE MATERIALIZED VIEW revenue AS SELECT id, SUM(amount) AS total FROM sales GROUP BY id;`

suite("client", { skip, timeout: 600_000 }, () => {
  let directory: string, address: string, server: ChildProcess, client: Client
  const run = (...args: string[]) => execFileSync(weir, [...args, "-q"], { env: { ...process.env, WEIR_SERVER: `http://${address}` } })

  async function start() {
    const flags = ["--data-dir", join(directory, "data"), "--listen", address, "--nats-max-bytes", "1GiB"]
    server = spawn(weir, ["server", ...flags], { stdio: "ignore" })
    while (!(await client.views().catch(() => false))) {
      assert.equal(server.exitCode, null)
      await setTimeout(50)
    }
  }

  async function kill() {
    server.kill("SIGKILL")
    await once(server, "exit")
  }

  before(async () => {
    address = `127.0.0.1:${await freePort()}`
    directory = mkdtempSync(join(tmpdir(), "weir-"))
    client = new Client({ url: `http://${address}` })
    await start()
  })

  after(async () => {
    await kill()
    rmSync(directory, { recursive: true })
  })

  test("a workflow is driven by its ID", async () => {
    process.env.WEIR_JAVASCRIPT = join(weir, "../javascript.wasm")
    run("pipeline", "apply", join(import.meta.dirname, "projects/adder/pipeline.yaml"))
    const adder = client.workflow<number>("test/adder", "a/../é ?")
    assert.deepEqual([await adder.start(1), await adder.start(100), (await adder.status()).state], [true, false, "running"])
    const result = adder.result()
    await adder.signal("test/term", 2, { idempotencyKey: "first" })
    await kill()
    await Promise.all([adder.signal("test/term", 2, { idempotencyKey: "first" }), start()])
    await adder.signal("test/term", 4)
    assert.equal(await result, 7)

    assert.ok(await adder.start(1, { reuse: true, delay: 86_400_000, cron: "0 9 * * *", timeZone: "Asia/Kolkata" }))
    assert.equal((await adder.status()).nextStart?.toISOString().slice(11, 16), "03:30")
    await adder.cancel()
    await assert.rejects(adder.result(), { name: "WorkflowError", message: /canceled/ })
  })

  test("records are read as they were published", async () => {
    run("topic", "create", "raw", "--partitions", "1")
    const time = new Date("2026-01-02T03:04:05.006Z")
    const records: NewRecord[] = [
      { key: "ann", value: { n: 2n ** 70n, f: 0.1 + 0.2, s: '"12345678901234567890 é\n' }, headers: { h: "v" }, time },
      { key: new Uint8Array([254]), value: new Uint8Array([255, 0]), time },
      { value: new TextEncoder().encode("plain text"), time },
      { key: "ann", value: null, time },
    ]
    for (let i = 0; i < 2; i++) await client.publish("raw", records, { idempotencyKey: "once" })
    const stored = await Array.fromAsync(client.read("raw"))
    assert.deepEqual(
      stored.map(({ partition, sequence, cursor, ...record }) => record),
      records,
    )
    assert.deepEqual(await Array.fromAsync(client.read("raw", { from: stored[1]?.cursor })), stored.slice(2))
    const bare = { sensor: "a", value: 1 }
    await assert.rejects(client.publish("raw", bare), /unknown record field "sensor"/)
    await assert.rejects(client.publish("missing", { value: 1 }), { name: "WeirError", code: "not_found" })
    await assert.rejects(client.publish("raw", { value: Number.NaN }), RangeError)
    await assert.rejects(client.publish("raw", { value: new Map([["a", 1]]) }), /a Map cannot/)
    await assert.rejects(client.publish("raw", { value: { tags: new Set([1]) } }), /a Set cannot/)
  })

  test("a subscription survives a crash", async () => {
    type Revenue = { id: number | bigint; total: number | string }
    writeFileSync(join(directory, "sales.sql"), PIPELINE)
    run("topic", "create", "sales")
    run("pipeline", "apply", join(directory, "sales.sql"))
    const rows = new Map<Revenue["id"], Revenue["total"]>()
    const events = client.subscribe<Revenue>("revenue")
    async function foldUntil(done: () => boolean) {
      for (let consistent = false; !consistent || !done();) {
        const event: ViewEvent<Revenue> = (await events.next()).value
        if (event.snapshot) rows.clear()
        for (const { op, row } of event.changes) {
          if (op === "insert" || op === "update_after") rows.set(row.id, row.total)
          else assert.ok(rows.get(row.id) === row.total && rows.delete(row.id))
        }
        consistent = event.consistent
      }
    }
    const id = 9007199254740993n
    const total = "12345678901234567890.12"
    await client.publish("sales", { value: new TextEncoder().encode(`{"id":${id},"amount":${total}}`) })
    await foldUntil(() => rows.size === 1)
    await kill()
    await start()
    await client.publish("sales", [{ value: { id: 7, amount: 1 } }, { value: { id: 7, amount: 1.5 } }])
    await foldUntil(() => rows.get(7) === 2.5)
    await events.return(undefined)
    assert.deepEqual([rows.size, rows.get(id)], [2, total])

    assert.deepEqual(await client.lookup("revenue", id), { id, total })
    assert.equal(await client.lookup("revenue", id - 1n), undefined)
    for (const amount of [4, -4]) {
      const after = await client.write("sales", { value: { id: 7, amount } })
      assert.match(after, /^sales@/)
      assert.deepEqual(await client.lookup("revenue", 7, { after }), { id: 7, total: amount > 0 ? 6.5 : 2.5 })
    }
    assert.deepEqual((await client.sql("SELECT $1 AS t", [new Date(1500)])).rows, [{ t: "1970-01-01T00:00:01.5Z" }])
    assert.deepEqual((await client.sql("SELECT total FROM revenue WHERE id = $1 OR id = $2", [7, id - 1n])).rows, [{ total: 2.5 }])
    const stop = new AbortController()
    const one = client.subscribe("revenue", { keys: [7], signal: stop.signal })
    assert.deepEqual((await one.next()).value.changes, [{ op: "insert", row: { id: 7, total: 2.5 } }])
    stop.abort()
    await assert.rejects(one.next(), { name: "AbortError" })
  })
})
