// Scenarios that must behave the same in the harness and in the sandbox. Each receives one signal after two hours.
import { egress, type Flow, HOUR, json, signal, workflow } from "weir"

export const start = json<{ scenario: string; since?: number }>()
export const bid = json<{ n: number }>("branches/bid")
export const line = json<{ line: string }>()
const hours = json<number>()
const spec = { bids: signal(bid), log: egress("branches/log", line) }

function scopeOf(flow: Flow<typeof spec>, since: number) {
  const log = (what: unknown) => flow.log.send(flow.self.id, { line: `${(flow.now - since) / HOUR}h ${what}` })
  const sleep = (n: number) => flow.sleep(n * HOUR)
  const call = (n: number) => flow.call({ type: "branches/child", id: `${flow.self.id} ${n}` }, hours, n, hours)
  const after = async (step: Promise<unknown>, name: string) => {
    await step
    log(name)
    return name
  }
  const fail = () => sleep(1).then(() => Promise.reject(new Error("failed")))
  return { bids: flow.bids, log, sleep, call, after, fail }
}

export const scenarios: Record<string, [expected: string, run: (scope: ReturnType<typeof scopeOf>) => Promise<void>]> = {
  earliest: [
    "1h early, 2h late, 3h early, 3h end",
    async ({ log, sleep, after }) => {
      const branches = [after(sleep(2), "late"), after(sleep(1), "early")]
      await sleep(3)
      log(await Promise.race(branches))
    },
  ],
  withdrawal: [
    "2h 7, 5h timeout, 5h end",
    async ({ bids, log, sleep, fail }) => {
      const wait = bids.wait(5 * HOUR).then((b) => b.n)
      await Promise.any([wait, Promise.all([bids.wait(), bids.wait()]), fail(), sleep(1.5)])
      log((await bids.wait()).n)
      await wait.catch((e) => log(e.code))
    },
  ],
  sharedWait: [
    "2h received, 2h end",
    async ({ bids, sleep, after }) => {
      const wait = bids.wait()
      after(wait, "received")
      await Promise.race([wait, sleep(1)])
    },
  ],
  losers: [
    "3h background, 4h background, 4h end",
    async ({ sleep, call, after, fail }) => {
      for (const step of [sleep(3), call(4)]) after(step, "background")
      async function* ticks() {
        for (;;) yield await sleep(1)
      }
      const poll = async () => {
        for await (const _ of ticks());
      }
      const nested = async () => after(call(9), "loser")
      const timeout = new Promise((_, reject) => sleep(9).then(() => reject(new Error("timeout"))))
      await Promise.race([nested(), poll(), timeout, fail(), Promise.allSettled([call(8)]).finally(() => {}), sleep(0.5)])
    },
  ],
  loserAwaitedAgain: [
    "3h again, 3h end",
    async ({ sleep, call, after }) => {
      const slow = call(3)
      await Promise.race([slow, sleep(1)])
      after(slow, "again")
    },
  ],
  saga: [
    "3h reserved, 3h compensated, 6h unrelated, 6h end",
    async ({ bids, log, sleep, call, after, fail }) => {
      after(call(6), "unrelated")
      await Promise.all([fail(), call(2), after(call(3), "reserved"), sleep(9), bids.wait()]).catch(() => log("compensated"))
      await bids.wait()
    },
  ],
  limitedSaga: [
    "3h compensated, 3h end",
    async ({ log, call, fail }) => {
      await Promise.all([fail(), new Promise((resolve) => call(3).then((n) => resolve(n)))]).catch(() => log("compensated"))
    },
  ],
  lateCatch: [
    "3h failed, 3h end",
    async ({ log, sleep, fail }) => {
      const failing = fail()
      await sleep(3)
      await failing.catch((e) => log(e.message))
    },
  ],
}

export const child = workflow("branches/child").on(hours, async (n, _, flow) => {
  await flow.sleep(n * HOUR)
  flow.reply(hours, n)
})

export const main = workflow("branches/main", spec).on(start, async ({ scenario, since }, _, flow) => {
  if (since !== undefined) return scopeOf(flow, since).log("end")
  const now = flow.now
  await scenarios[scenario]?.[1](scopeOf(flow, now))
  flow.continueAsNew(start, { scenario, since: now })
})
