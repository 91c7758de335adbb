// Pairs START and END events by ID and times out runs without an END. ../README.md lists the numbered rules.
import { eventTimer, HOUR, keyed, type Of, output, row, SECOND, value } from "weir"

export const LIMIT = 4 * HOUR

const Event = row({ id: "utf8", kind: "utf8", at: "timestamp" })

/** A completed run. */
const Duration = row({ id: "utf8", start: "timestamp", end: "timestamp", seconds: "int64" })

/** A run that timed out before its END arrived. */
const GaveUp = row({ id: "utf8", start: "timestamp" })

/** The state of one ID: the open run, an END that arrived before its START, and the END of the last completed run. */
const Run = row({ start: "timestamp?", waiting: "timestamp?", closed: "timestamp?" })

/** The part of the handler context that the rules use. */
interface Out {
  run: Of<typeof Run>
  emit(row: Of<typeof Duration>, options: { at: number }): void
  gave_up: { emit(row: Of<typeof GaveUp>, options: { at: number }): void }
  give_up: { set(at: number): void; delete(at: number): void }
  settle: { set(at: number): void }
}

export const durations = keyed(
  "id",
  { in: Event, out: Duration, gave_up: output(GaveUp), run: value(Run), give_up: eventTimer(), settle: eventTimer() },
  (event, _, out) => {
    if (event.kind === "START") start(event.id, event.at, out)
    else if (event.kind === "END") end(event.id, event.at, out)
    else throw new RangeError(`kind "${event.kind}": want START or END`)
  },
)
  .on("give_up", (at, _, out) => {
    if (out.run.start !== null && out.run.start + LIMIT === at) abandon(String(out.key), out.run.start, out)
  })
  .on("settle", (at, _, { run }) => {
    if (run.waiting !== null && run.waiting <= at) run.waiting = null
    if (run.closed !== null && run.closed <= at) run.closed = null
  })

function start(id: string, at: number, out: Out): void {
  const { run } = out
  if (run.closed !== null && at <= run.closed) return // 1
  if (run.waiting !== null) {
    const end = run.waiting // 2
    run.waiting = null
    if (at <= end && end - at < LIMIT) {
      finish(id, at, end, out)
      return
    }
  }
  if (run.start !== null) {
    if (at >= run.start + LIMIT)
      abandon(id, run.start, out) // 4
    else if (at < run.start)
      out.give_up.delete(run.start + LIMIT) // 5
    else return // 6
  }
  run.start = at // 3
  out.give_up.set(at + LIMIT)
}

function end(id: string, at: number, out: Out): void {
  const { run } = out
  if (run.closed !== null && at <= run.closed) return // 7
  if (run.start !== null) {
    if (at < run.start) return // 8
    if (at - run.start < LIMIT) {
      out.give_up.delete(run.start + LIMIT) // 9
      finish(id, run.start, at, out)
      run.start = null
      out.settle.set(at)
      return
    }
    abandon(id, run.start, out) // 10
  }
  run.waiting = Math.min(at, run.waiting ?? at) // 11
  out.settle.set(at)
}

function finish(id: string, start: number, end: number, out: Out): void {
  out.emit({ id, start, end, seconds: Math.floor((end - start) / SECOND) }, { at: end })
  out.run.closed = end
}

function abandon(id: string, start: number, out: Out): void {
  out.gave_up.emit({ id, start }, { at: start + LIMIT })
  out.give_up.delete(start + LIMIT)
  out.run.start = null
}
