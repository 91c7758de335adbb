// Workflows in the harness.
import assert from "node:assert/strict"
import { test } from "node:test"
import { bytes, DAY, egress, endpoint, HOUR, StepError, signal, stateful, text, workflow } from "weir"
import { application, type WorkflowApplication } from "weir/testing"
import * as branches from "./projects/branches/branches.ts"

const confirmation = text("trips/confirmation")
const ann = { type: "trips/booking", id: "ann" }

const hotel = stateful("trips/hotel").on(text(), (_, __, out) => {
  if (out.self.id === "full") throw new RangeError("no rooms")
  out.reply(text(), `room at ${out.self.id}`)
})

const booking = workflow("trips/booking", {
  state: { done: "int64" },
  confirmation: signal(confirmation),
  log: egress("trips/log", text()),
  mailer: endpoint(),
})
  .on(text(), async (hotels, state, flow) => {
    const started = flow.now
    state.done++
    try {
      const targets = hotels.split(" ").map((id) => (id === "self" ? flow.self : { type: "trips/hotel", id }))
      flow.log.send("", (await Promise.all(targets.map((to) => flow.call(to, text(), "book", text())))).join(", "))
      flow.log.send("", await flow.confirmation.wait(DAY))
      await flow.sleep(HOUR)
      flow.log.send("", (await flow.mailer.post("/")).text())
    } catch (e) {
      if (!(e instanceof StepError)) throw e
      flow.log.send("", `${e.code}: ${e.message}`)
    } finally {
      flow.log.send("", `after ${(flow.now - started) / HOUR}`)
    }
  })
  .onReadOnly(bytes(), (_, state, out) => out.log.send("", `${state.done} done`))

const logged = (app: WorkflowApplication) => app.egress("trips/log", text()).map((record) => record.value)

test("steps run once, and later messages wait", async () => {
  const app = application(booking, hotel)
  app.endpoints.mailer = () => ({ body: "mailed" })
  await app.deliver(ann, text(), "ritz inn")
  await app.deliver(ann, text(), "ritz")
  await app.deliver(ann, bytes(), new Uint8Array())
  assert.deepEqual(app.awaiting(ann), ["signal trips/confirmation"])
  await app.advance(HOUR)
  await app.deliver(ann, confirmation, "first")
  await app.deliver(ann, confirmation, "early")
  await app.advance(2 * HOUR)
  assert.deepEqual(logged(app), [
    ...["room at ritz, room at inn", "0 done", "first", "mailed", "after 2"],
    ...["room at ritz", "early", "mailed", "after 1"],
  ])
  assert.deepEqual(app.state(ann), { done: 2 })
})

test("failed steps reject", async () => {
  const app = application(booking, hotel)
  for (const hotels of ["full", "self", "ritz"]) await app.deliver(ann, text(), hotels)
  await app.cancel(ann)
  await app.deliver(ann, text(), "ritz")
  await app.advance(DAY)
  assert.deepEqual(
    logged(app).filter((line) => line.includes(": ")),
    [
      "failed: call to trips/hotel/full: RangeError: no rooms",
      "failed: call to trips/booking/ann: call cycle: trips/booking/ann is suspended",
      "canceled: signal trips/confirmation: the workflow was canceled",
      "timeout: signal trips/confirmation: timed out",
    ],
  )
})

test("divergence fails the test", async () => {
  let runs = 0
  const unstable = workflow("trips/booking").on(text(), async (how, _, flow) => {
    await Promise.race([...how].map(() => flow.sleep(++runs)))
  })
  const app = application(unstable)
  await app.deliver(ann, text(), "x")
  await assert.rejects(app.advance(HOUR), /diverged/)
})

for (const [scenario, [expected]] of Object.entries(branches.scenarios))
  test(`concurrent branches: ${scenario}`, async () => {
    const app = application(branches.main, branches.child)
    const to = { type: "branches/main", id: scenario }
    await app.deliver(to, branches.start, { scenario })
    await app.advance(2 * HOUR)
    await app.deliver(to, branches.bid, { n: 7 })
    await app.advance(DAY)
    const lines = app.egress("branches/log", branches.line).map((record) => record.value.line)
    assert.equal(lines.join(", "), expected)
  })

test("a cancellation reaches all steps once and reports effects", async () => {
  const child = { type: "branches/child", id: "a" }
  const parent = workflow(ann.type, { slow: endpoint(), log: egress("trips/log", text()) }).on(text(), async (_, __, flow) => {
    const steps = [flow.slow.post("/"), flow.call(child, text("io.weir/json"), "5", text()), flow.sleep(HOUR)]
    const effects = await Promise.all(steps.map((step) => step.catch((e) => `${e.code} ${e.effect}`)))
    await flow.sleep(HOUR)
    flow.log.send("", effects.join(", "))
  })
  const app = application(parent, branches.child)
  app.endpoints.slow = () => ({ pending: true })
  await app.deliver(ann, text(), "go")
  assert.deepEqual(app.awaiting(child), ["sleep"])
  await app.cancel(ann)
  await app.cancel(ann)
  assert.deepEqual(app.awaiting(child), [])
  await app.advance(HOUR)
  assert.deepEqual(logged(app), ["canceled unknown, canceled unknown, canceled undefined"])
})

test("progress is readable, an invalid signal keeps the deadline, and an unawaited error fails the handler", async () => {
  const auction = workflow(ann.type, { bids: signal(branches.bid), log: egress("trips/log", text()) })
    .on(text(), async (_, __, flow) => {
      flow.publish(text(), "open")
      flow.bids.wait(2 * HOUR).then(() => {})
    })
    .onReadOnly(text("trips/peek"), (name, _, out) => out.log.send("", out.progress(text(name)) ?? "none"))
  const app = application(auction)
  const peek = (name = "io.weir/text") => app.deliver(ann, text("trips/peek"), name)
  await peek()
  await app.deliver(ann, text(), "go")
  await peek()
  await assert.rejects(peek("trips/other"), /expected trips\/other/)
  assert.deepEqual(logged(app), ["none", "open"])
  await app.advance(HOUR)
  await app.deliver(ann, text(branches.bid.name), "{")
  assert.equal(app.invalidSignals.length, 1)
  await assert.rejects(app.advance(HOUR), /timed out/)
})
