import { egress, endpoint, HOUR, json, StepError, signal, workflow } from "weir"

const number = json<{ n: number }>()
const event = json<{ event: string; n: number }>()

const indexOfFirst = (...steps: Promise<unknown>[]) => Promise.race(steps.map((step, i) => step.then(() => i)))

export const courier = workflow("conformance/courier").on(number, async (hours, _, flow) => {
  await flow.sleep(hours.n * HOUR)
  flow.reply(number, hours)
})

export const auction = workflow("conformance/auction", {
  state: { rounds: "int64" },
  bids: signal(json<{ n: number }>("conformance/bid")),
  ledger: endpoint(),
  events: egress("conformance/events", event),
})
  .on(number, async (round, state, flow) => {
    const started = flow.now
    const report = (event: string, n = Math.floor((flow.now - started) / HOUR)) => flow.events.send(flow.self.id, { event, n })
    const deliver = (id: string, n: number) => flow.call({ type: "conformance/courier", id }, number, { n }, number)
    const branch = async (name: string, ...pauses: number[]) => {
      for (const hours of pauses) {
        await flow.sleep(hours * HOUR)
        report(name)
      }
    }

    state.rounds++
    const deadline = flow.sleepUntil(started + 2 * HOUR)
    for (;;) {
      const bid = await Promise.race([flow.bids.wait(), deadline])
      if (!bid) break
      report("bid", bid.n * round.n)
      flow.publish(event, { event: "leading", n: bid.n })
    }
    await flow.sleep(HOUR) // a bid during this hour belongs to the next round
    if (round.n === 1) return flow.continueAsNew(number, { n: 2 })

    const slow = deliver("slow", 5)
    report("fastest", await indexOfFirst(slow, deliver("fast", 1), flow.sleep(3 * HOUR)))
    report("fast")
    await slow
    report("slow")

    await Promise.all([branch("left", 1, 2), branch("right", 2)])

    report("request", await indexOfFirst(flow.sleep(HOUR), flow.ledger.post("/sales", { json: flow.self.id })))
    for (let i = 0; i < 40; i++) await flow.sleep(HOUR)
    report("long")
    flow.reply(event, { event: "rounds", n: state.rounds })
  })
  .onReadOnly(json("conformance/peek"), (_, __, out) => out.reply(event, out.progress(event) ?? { event: "none", n: 0 }))

export const booking = workflow("conformance/booking").on(number, async (hours, _, flow) => {
  const saga = async () => {
    try {
      await flow.call({ type: "conformance/courier", id: "trip" }, number, hours, number)
    } catch (e) {
      if (!(e instanceof StepError) || e.effect !== "unknown") return
      await flow.sleep(HOUR)
      flow.reply(event, { event: "undone", n: hours.n })
    }
  }
  flow.sleep(20 * HOUR).then(() => flow.reply(event, { event: "reminder", n: 0 })) // its cancellation is not an error
  await Promise.race([flow.sleep(10 * HOUR), saga()]).catch(() => {})
})
