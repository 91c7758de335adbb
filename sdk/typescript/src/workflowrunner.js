// The part of application() in testing.js that replays a workflow's handler against its journal.
import { isDeepStrictEqual } from "node:util"
import { decodeMessage, encodeMessage } from "./endpoint.js"
import { setHost } from "./host.js"
import { dice, Forgetful, Runner, textOf } from "./runner.js"

/** @typedef {import("./function.js").Handler} Handler */
/** @typedef {import("./runner.js").Steps} Steps */
/** @typedef {import("./runner.js").Emitted} Emitted */
/** @typedef {{type: string, id: string}} Address */
/** @typedef {{to: Address, from?: Address, typename: string, value: Uint8Array | null}} Message */
/**
 * A call, a sleep, a signal wait or a request.
 * @typedef {object} Step
 * @property {any} head
 * @property {Uint8Array} body
 * @property {boolean} pending
 * @property {Address} [address] at which it receives its outcome
 * @property {number} [due]
 * @property {Uint8Array} [response] of a request
 * @property {Step} [rejects] the wait whose signal was invalid
 */
/**
 * A handler that has started, with its journal.
 * @typedef {object} Run
 * @property {Message} message
 * @property {number} clock
 * @property {number} seed
 * @property {Step[]} steps
 * @property {{step: Step, head: object, body: string | Uint8Array}[]} completions
 * @property {number} delivered the number of completions that it has received
 * @property {Emitted[]} sent
 * @property {boolean} [readOnly]
 * @property {boolean} [suspended]
 * @property {boolean} [canceled]
 * @property {Uint8Array} [progress] the request that published it
 * @property {Message} [successor] with which it continues as new
 */

const MAX_PROGRESS_BYTES = 64 << 10

/** @param {Message} m */
export const rowOf = (m) => ({
  id: m.to.id,
  caller_type: m.from?.type ?? null,
  caller_id: m.from?.id ?? null,
  typename: m.typename,
  value: m.value,
})

/** Serves the requests of a workflow's handler. */
export class WorkflowRunner extends Runner {
  current = /** @type {Run} */ ({})
  indexed = /** @type {Step[]} */ ([])
  withdrawn = /** @type {Set<Step>} */ (new Set())
  omitted = /** @type {Step[]} */ ([]);

  /** Runs a handler from its start. @param {Run} run @returns {Steps} the rows that are new */
  *replay(run) {
    const key = textOf(run.message.to.id),
      previous = setHost(this)
    Object.assign(this, { calling: true, key: run.message.to.id, clock: run.clock, random: dice(run.seed), emitted: [], values: [] })
    Object.assign(this, { held: structuredClone(this.state.get(key)) ?? [], current: run, omitted: [...run.steps] })
    Object.assign(this, { indexed: [], withdrawn: new Set() })
    Object.assign(run, { suspended: false, delivered: 0 })
    try {
      yield* this.run(/** @type {Handler} */ (this.f.inputs[0]?.handle), structuredClone(rowOf(run.message)))
    } finally {
      this.calling = false
      setHost(previous)
    }
    const rows = [...this.emitted]
    if (!run.suspended && !run.readOnly) this.state.set(key, this.held)
    for (const sent of run.sent) {
      const at = rows.findIndex((row) => isDeepStrictEqual(row, sent))
      if (at >= 0) rows.splice(at, 1)
    }
    run.sent.push(...rows)
    if (this.omitted.length || run.sent.length !== this.emitted.length)
      throw new Forgetful(`${this.f.type} diverged on replay: it did not repeat its earlier steps and messages`)
    return rows
  }

  /** @param {() => any} handle */
  async drive(handle) {
    this.tracer.unhandled.clear()
    const answer = await this.tracer.trace(() => {
      setHost(this) // another application can have run in the meantime
      return super.drive(handle)
    })
    if (!this.current.suspended) for (const reason of this.tracer.unhandled.values()) if (!Object(reason).endsBranch) throw reason
    return answer
  }

  /** @param {Uint8Array} request */
  request(request) {
    const run = this.current,
      [head, body] = decodeMessage(request)
    if (head.step === "progress") {
      if (!run.readOnly) throw new Forgetful("only a read-only handler can read the progress")
      return run.progress ?? encodeMessage({ typename: "" }, "")
    }
    if (run.readOnly) throw new Forgetful(`a read-only handler of ${this.f.type} awaits, publishes progress or continues as new`)
    const earlier = this.indexed[head.index]
    if (head.step === "next") return this.nextCompletion()
    if (head.step === "withdraw" && earlier) {
      earlier.pending = false
      this.withdrawn.add(earlier)
    } else if (head.step === "continue") {
      run.successor = { ...run.message, typename: head.typename, value: body }
    } else if (head.step === "publish") {
      if (body.length > MAX_PROGRESS_BYTES)
        throw new Forgetful(`the progress is ${body.length} bytes long, but the limit is ${MAX_PROGRESS_BYTES}`)
      run.progress = request
    } else {
      const at = this.omitted.findIndex((s) => isDeepStrictEqual([s.head, s.body], [head, body]))
      if (at < 0) run.steps.push({ head, body, pending: true, rejects: earlier, response: head.step ? undefined : super.request(request) })
      this.indexed.push(...(at < 0 ? run.steps.slice(-1) : this.omitted.splice(at, 1)))
    }
    return encodeMessage({}, "")
  }

  nextCompletion() {
    const run = this.current
    for (const { step, head, body } of run.completions.slice(run.delivered)) {
      if (this.omitted.includes(step)) break
      run.delivered++
      if (!this.withdrawn.has(step)) return encodeMessage({ ...head, index: this.indexed.indexOf(step) }, body)
    }
    run.suspended = true
    return undefined
  }
}
