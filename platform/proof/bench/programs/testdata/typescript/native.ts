// native CASE INPUT OUTPUT: the same work in Node.js.
import { readFileSync, writeFileSync } from "node:fs"
import * as logic from "./logic.ts"

const [name, input, output] = process.argv.slice(2)
const results: string[] = []
const emit = (row: object) => results.push(JSON.stringify(row))
const GAP = 30 * 60_000
const state = new Map<string, { end: number; clicks: number; recent: string[]; counts: Map<string, number> }>()
const timers: [number, string][] = [] // the input is in time order
let fired = 0

function finish(user: string) {
  const s = state.get(user)!
  emit(logic.summary(user, s.clicks, s.recent, [...s.counts].sort((a, b) => (a[0] < b[0] ? -1 : 1))))
  state.delete(user)
}

function click(c: { user: string; page: string; at: string }) {
  const at = Date.parse(c.at)
  for (; fired < timers.length && timers[fired][0] <= at; fired++) {
    const [due, user] = timers[fired]
    if (state.get(user)?.end === due - GAP) finish(user)
  }
  let s = state.get(c.user)
  if (!s) state.set(c.user, (s = { end: 0, clicks: 0, recent: [], counts: new Map() }))
  s.end = at
  s.clicks++
  if (s.recent.push(c.page) > 10) s.recent.shift()
  s.counts.set(c.page, (s.counts.get(c.page) ?? 0) + 1)
  timers.push([at + GAP, c.user])
}

for (const line of readFileSync(input, "utf8").split("\n")) {
  if (!line) continue
  const r = JSON.parse(line)
  if (name === "logs") emit(logic.enrich(r.line, r.context))
  else if (name === "sessions") click(r)
  else emit(name === "campaigns" ? logic.attribute(r.url, r.cookie) : logic.keywords(r.text))
}
for (const user of state.keys()) finish(user)
writeFileSync(output, `${results.join("\n")}\n`)
