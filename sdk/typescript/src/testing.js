// Runs unmodified functions in the test's process, in virtual time. testing.d.ts declares the types.
import { isDeepStrictEqual } from "node:util"
import { BEGIN, Forgetful, Runner, runAsync, runSync, textOf } from "./runner.js"
import { check } from "./schema.js"
import { Instance, STEP } from "./workflowinstance.js"
import { rowOf, WorkflowRunner } from "./workflowrunner.js"

/** @typedef {import("./function.js").Declared} Declared */
/** @typedef {import("./function.js").Handler} Handler */
/** @typedef {import("./runner.js").Steps} Steps */
/** @typedef {import("./workflowrunner.js").Address} Address */
/** @typedef {import("./workflowrunner.js").Message} Message */

const OUTSIDE = "io.weir/outside" // the sender of a test's messages

class Harness {
  /** @type {{row: any, error: unknown}[]} */
  deadLetters = []

  /** @param {Declared} f @param {any} options */
  constructor(f, { time, lateness, config, keepGoing = false, endpoints = {} }) {
    f.finish()
    f.configure(config ? JSON.stringify(config) : "")
    this.f = f
    this.runner = new Runner(f)
    this.runner.endpoints = endpoints
    this.drive = f.endpoints.length ? runAsync : runSync
    this.time = time
    this.lateness = lateness
    this.keepGoing = keepGoing
  }

  get watermark() {
    return this.runner.watermark
  }
  get clock() {
    return this.runner.clock
  }
  get logs() {
    return this.runner.logs
  }
  get requests() {
    return this.runner.requests
  }
  get metrics() {
    return this.runner.metrics
  }

  /** @param {...any} rows */
  send(...rows) {
    return this.sendTo("in", ...rows)
  }

  /** @param {string} name @param {...any} rows */
  sendTo(name, ...rows) {
    return this.drive(this.sending(name, rows))
  }

  /** @param {string} name @param {any[]} rows @returns {Steps} */
  *sending(name, rows) {
    const port = this.f.inputs.find((p) => p.name === name)
    if (!port?.handle) throw new TypeError(`the function has no input ${name}; it has ${this.f.inputs.map((p) => p.name).join(", ")}`)
    for (const row of rows) {
      check(port.type, row)
      const key = port.key.map((column) => row[column]),
        at = this.time ? (row[this.time] ?? null) : null
      yield* this.handle(port.handle, row, port.key.length === 1 ? key[0] : key, at)
      if (at !== null && this.lateness !== undefined && at - this.lateness > (this.watermark ?? -Infinity))
        yield* this.advancing(at - this.lateness)
    }
  }

  /** @param {number} to */
  advance(to) {
    return this.drive(this.advancing(to))
  }

  /** @param {number} to @returns {Steps} */
  *advancing(to) {
    this.runner.watermark = Math.max(to, this.runner.watermark ?? to)
    yield* this.fire(true, this.runner.watermark)
  }

  /** @param {number} by */
  advanceClock(by) {
    this.runner.clock += by
    return this.drive(this.fire(false, this.runner.clock))
  }

  finish() {
    return this.drive(this.finishing())
  }

  /** @returns {Steps} */
  *finishing() {
    yield* this.fire(true, Infinity)
    this.runner.watermark = null
  }

  /** @param {string} [name] */
  rows(name) {
    const at = name ? this.f.outputs.findIndex((o) => o.name === name) : 0
    if (at < 0) throw new TypeError(`the function has no output ${name}; it has ${this.f.outputs.map((o) => o.name).join(", ")}`)
    return this.runner.emitted.filter((e) => e.output === at).map((e) => e.row)
  }

  /** @param {string} name @param {any} key */
  state(name, key) {
    const at = this.f.states.findIndex((s) => s.name === name)
    if (at < 0) throw new TypeError(`the function has no state ${name}; it has ${this.f.states.map((s) => s.name).join(", ")}`)
    if (this.f.states[at]?.shared) return structuredClone(this.runner.shared[at])
    return structuredClone(this.runner.state.get(textOf(key))?.[at])
  }

  /** @param {boolean} event @param {number} until @returns {Steps} */
  *fire(event, until) {
    for (;;) {
      const due = this.runner.timers.filter((t) => this.f.timers[t.timer]?.event === event && t.at <= until).sort((a, b) => a.at - b.at)[0]
      if (!due) return
      this.runner.timers = this.runner.timers.filter((t) => t !== due)
      yield* this.handle(/** @type {Handler} */ (this.f.timers[due.timer]?.handle), due.at, JSON.parse(due.key), due.at)
    }
  }

  /** @param {Handler} handle @param {any} event @param {any} key @param {number | null} at @returns {Steps} */
  *handle(handle, event, key, at) {
    try {
      yield* this.runner.call(handle, event, key, at)
    } catch (e) {
      if (!this.keepGoing || e instanceof Forgetful) throw e
      this.deadLetters.push({ row: event, error: e })
    }
  }
}

/** @param {any} f @param {any} [options] @returns {any} */
export const harness = (f, options = {}) => new Harness(f, options)

class Application {
  /** @type {Map<string | undefined, Runner>} */
  runners = new Map()
  /** @type {any[]} */
  waiting = [] // delayed messages
  /** @type {any[]} */
  given = []
  /** @type {any[]} */
  replies = []
  /** @type {any[]} */
  requests = []
  /** @type {any[]} */
  queue = [] // messages in flight
  /** @type {Map<string, Instance>} */
  instances = new Map()
  /** @type {import("./workflowinstance.js").Application["steps"]} */
  steps = []
  /** @type {{to: Address, reason: string}[]} */
  invalidSignals = []
  /** @type {Runner["endpoints"]} */
  endpoints = {}
  clock = BEGIN

  /** @param {Declared[]} functions */
  constructor(functions) {
    for (const f of functions) {
      f.finish()
      f.configure("")
      const runner = f.workflow ? new WorkflowRunner(f) : new Runner(f)
      runner.endpoints = this.endpoints
      this.runners.set(f.type, runner)
    }
    this.drive = functions.some((f) => f.workflow) ? runAsync : runSync
  }

  /** @param {Address} to @param {any} type @param {any} value */
  deliver(to, type, value) {
    return this.drive(this.handle({ to, from: { type: OUTSIDE, id: "test" }, typename: type.name, value: type.encode(value) }))
  }

  /** Delivers a message and all messages that result from it. @param {any} message @returns {Steps} */
  *handle(message) {
    this.queue = [message]
    yield* this.settle()
  }

  /** @returns {Steps} */
  *settle() {
    for (let m = this.queue.shift(); m; m = this.queue.shift()) {
      const runner = this.runners.get(m.to.type),
        call = m.to.type === STEP ? this.steps[Number(m.to.id)] : undefined
      if (call) {
        call.instance.complete(call.step, m)
        yield* call.instance.resume()
      } else if (m.to.type === OUTSIDE) this.replies.push({ from: m.from, typename: m.typename, value: m.value })
      else if (!runner) throw new TypeError(`cannot deliver a message to ${m.to.type}/${m.to.id}: the function is not part of the test`)
      else if (runner instanceof WorkflowRunner) {
        const instance = this.instanceAt(m.to) ?? new Instance(this, runner)
        this.instances.set(`${m.to.type}/${m.to.id}`, instance)
        yield* instance.receive(m)
      } else {
        runner.clock = this.clock
        yield* this.attempt(runner, m, runner.call(/** @type {Handler} */ (runner.f.inputs[0]?.handle), rowOf(m), m.to.id, null))
      }
    }
  }

  /** An exception goes to the workflow that called, if there is one. @param {Runner} runner @param {Message} m @param {Steps} handling @returns {Steps} */
  *attempt(runner, m, handling) {
    try {
      for (const { output, row: sent } of runner.f.workflow ? yield* handling : runSync(handling)) {
        const name = runner.f.outputs[output]?.name
        if (name === "egress") this.given.push(sent)
        else if (name === "requests") this.requests.push({ ...sent, name: sent.handler, to: m.to })
        else this.send(m.to, sent)
      }
      return true
    } catch (e) {
      if (m.from?.type !== STEP || e instanceof Forgetful) throw e
      this.queue.push({ to: m.from, code: "failed", error: `${e}` })
      return false
    }
  }

  /** @param {Address} from @param {any} sent */
  send(from, sent) {
    const message = { to: { type: sent.type, id: sent.id }, from, typename: sent.typename, value: sent.value }
    if (sent.token) this.waiting = this.waiting.filter((w) => w.token !== sent.token || !isDeepStrictEqual(w.from, from))
    if (sent.op === 1) this.waiting.push({ ...message, token: sent.token, due: this.clock + sent.delay_ms })
    else if (sent.op === 0) this.queue.push(message)
  }

  /** @param {number} by */
  advance(by) {
    return this.drive(this.advancing(this.clock + by))
  }

  /** @param {number} until @returns {Steps} */
  *advancing(until) {
    for (;;) {
      const next = this.waiting.filter((w) => w.due <= until).sort((a, b) => a.due - b.due)[0]
      if (!next) break
      this.waiting = this.waiting.filter((w) => w !== next)
      this.clock = next.due
      yield* this.handle(next)
    }
    this.clock = until
  }

  /** @param {Address} address */
  instanceAt(address) {
    return this.instances.get(`${address.type}/${address.id}`)
  }

  /** @param {Address} of */
  awaiting(of) {
    return this.instanceAt(of)?.awaiting ?? []
  }

  /** @param {Address} of */
  async cancel(of) {
    const instance = this.instanceAt(of)
    try {
      if (instance) await runAsync(instance.cancel())
    } finally {
      await runAsync(this.settle()) // child workflows are also canceled if the handler throws
    }
  }

  /** @param {string} name @param {any} type */
  egress(name, type) {
    const text = new TextDecoder()
    return this.given.filter((g) => g.egress === name).map((g) => ({ key: g.key ? text.decode(g.key) : "", value: type.decode(g.value) }))
  }

  /** @param {number} status @param {string} [body] */
  answer(status, body = "") {
    const request = this.requests.shift()
    if (!request) throw new Error("no request is pending")
    const base64 = /** @param {any} b */ (b) => Buffer.from(b ?? "").toString("base64")
    // Like a server, leave out empty fields.
    const value = { handler: request.name, payload: base64(request.payload), status, body: base64(body) }
    return this.drive(this.handle({ to: request.to, typename: "io.weir/answer", value: new TextEncoder().encode(JSON.stringify(value)) }))
  }

  /** @param {{type: string, id: string}} of */
  state(of, name = "state") {
    const runner = this.runners.get(of.type),
      at = runner?.f.states.findIndex((s) => s.name === name) ?? -1
    return structuredClone(runner?.state.get(textOf(of.id))?.[at])
  }
}

/** @param {...any} functions @returns {any} */
export const application = (...functions) => new Application(functions)
