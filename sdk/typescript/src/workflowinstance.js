// The part of application() in testing.js that starts and completes the steps of workflows.
import { decodeMessage } from "./endpoint.js"

/** @typedef {import("./runner.js").Runner} Runner */
/** @typedef {import("./runner.js").Steps} Steps */
/** @typedef {import("./workflowrunner.js").Address} Address */
/** @typedef {import("./workflowrunner.js").Message} Message */
/** @typedef {import("./workflowrunner.js").Run} Run */
/** @typedef {import("./workflowrunner.js").Step} Step */
/** @typedef {import("./workflowrunner.js").WorkflowRunner} WorkflowRunner */

/** The type of the addresses at which steps receive their outcomes. A callee sees one as its caller. */
export const STEP = "io.weir/call"

/** The type name of the message that cancels a child workflow. */
const CANCEL_CALL = "io.weir/cancel-call"

/** @param {Run | undefined} run */
const pendingOf = (run) => run?.steps.filter((s) => s.pending) ?? []

/** @param {Step} step */
function describe({ head }) {
  if (!head.step) return `request to ${head.endpoint}`
  if (head.step === "call") return `call to ${head.type}/${head.id}`
  return head.step === "signal" ? `signal ${head.typename}` : "sleep"
}

/**
 * What an instance requires of its application.
 * @typedef {object} Application
 * @property {number} clock
 * @property {any[]} queue the messages in flight
 * @property {any[]} waiting the delayed messages
 * @property {{instance: Instance, step: Step}[]} steps by the ID of their address
 * @property {{to: Address, reason: string}[]} invalidSignals
 * @property {(address: Address) => Instance | undefined} instanceAt
 * @property {(runner: Runner, m: Message, handling: Steps) => Steps} attempt runs a handler and sends its output; false if it failed
 */

/** One address of a workflow. */
export class Instance {
  /** @type {Run | undefined} */
  run
  /** @type {Message[]} */
  mailbox = []
  /** @type {Message[]} */
  signals = []

  /** @param {Application} app @param {WorkflowRunner} runner */
  constructor(app, runner) {
    this.app = app
    this.runner = runner
  }

  get awaiting() {
    return pendingOf(this.run).map(describe)
  }

  /** @param {Message} message @param {Uint8Array} [progress] @returns {Run} */
  start(message, progress) {
    const seed = this.runner.seed + ++this.runner.calls
    return { message, progress, clock: this.app.clock, seed, steps: [], completions: [], delivered: 0, sent: [] }
  }

  /** @param {Message} m @returns {Steps} */
  *receive(m) {
    const declared = this.runner.f.workflow
    if (m.typename === CANCEL_CALL) {
      this.mailbox = this.mailbox.filter((queued) => queued.from !== m.from)
      if (this.run?.message.from === m.from) yield* this.cancel()
    } else if (declared?.read_only.includes(m.typename))
      yield* this.app.attempt(this.runner, m, this.runner.replay({ ...this.start(m, this.run?.progress), readOnly: true }))
    else if (declared?.signals.includes(m.typename)) this.signals.push(m)
    else if (this.awaits(m)) this.app.queue.push({ to: m.from, code: "failed", error: `call cycle: ${m.to.type}/${m.to.id} is suspended` })
    else this.mailbox.push(m)
    yield* this.resume()
  }

  /** Reports whether one of the address's own pending calls has led to a message. @param {Message | undefined} m @returns {boolean} */
  awaits(m) {
    const call = m?.from?.type === STEP ? this.app.steps[Number(m.from.id)] : undefined
    return call?.step.pending === true && (call.instance === this || this.awaits(call.instance.run?.message))
  }

  /** @param {Step} step @param {any} outcome */
  complete(step, { typename = "", value, code = "", error = "", effect }) {
    this.record(step, { typename, code, effect, error: error && `${describe(step)}: ${error}` }, value ?? "")
  }

  /** Records the first outcome of a step. @param {Step} step @param {object} head @param {string | Uint8Array} body */
  record(step, head, body) {
    if (step.pending) this.run?.completions.push({ step, head: { status: 0, headers: {}, time: this.app.clock * 1000, ...head }, body })
    step.pending = false
  }

  /** @returns {Steps} */
  *cancel() {
    if (!this.run || this.run.canceled) return // a compensation must not be interrupted
    this.run.canceled = true
    for (const step of pendingOf(this.run)) {
      const { step: kind, type, id } = step.head,
        effect = kind === "sleep" || kind === "signal" ? undefined : "unknown"
      this.complete(step, { code: "canceled", effect, error: `the workflow was canceled${effect ? ` (effect: ${effect})` : ""}` })
      if (kind === "call" && this.app.instanceAt({ type, id }))
        this.app.queue.push({ to: { type, id }, from: step.address, typename: CANCEL_CALL })
    }
    yield* this.resume()
  }

  /** Runs handlers until one must wait or the mailbox is empty. @returns {Steps} */
  *resume() {
    for (;;) {
      const next = this.run ? undefined : this.mailbox.shift(),
        run = next ? this.start(next) : this.run
      if (!run) return
      const waiting = () => run.suspended && run.delivered === run.completions.length
      if (waiting()) this.offer()
      if (waiting()) return
      this.run = undefined
      try {
        this.run = yield* this.takeTurn(run)
      } finally {
        if (this.run !== run) for (const step of run.steps) step.pending = false
      }
    }
  }

  /** Completes a step with the oldest signal that any step awaits, or else the requests that have responses. */
  offer() {
    const pending = pendingOf(this.run)
    for (const [at, m] of this.signals.entries()) {
      const step = pending.find(({ head }) => head.step === "signal" && head.typename === m.typename)
      if (step) return this.complete(step, this.signals.splice(at, 1)[0])
    }
    for (const step of pending) if (step.response) this.record(step, ...decodeMessage(step.response))
  }

  /** Replays a handler and starts its new steps. @param {Run} run @returns {Steps} the handler that the address has afterward */
  *takeTurn(run) {
    const known = run.steps.length
    if (!(yield* this.app.attempt(this.runner, run.message, this.runner.replay(run)))) return undefined
    for (const step of run.steps.slice(known)) this.startStep(step, run.message.to)
    return run.suspended ? run : run.successor && this.start(run.successor, run.progress)
  }

  /** @param {Step} step @param {Address} own */
  startStep(step, own) {
    const { app } = this,
      { step: kind, type, id, typename, ms, until, invalid } = step.head
    step.address = { type: STEP, id: `${app.steps.push({ instance: this, step }) - 1}` }
    if (kind === "call") app.queue.push({ to: { type, id }, from: step.address, typename, value: step.body })
    if (step.rejects) {
      step.due = step.rejects.due
      app.invalidSignals.push({ to: own, reason: invalid })
    } else if (ms !== undefined) step.due = app.clock + Math.max(ms, 0)
    else if (until !== undefined) step.due = Math.max(app.clock, until / 1000)
    const outcome = kind === "sleep" ? {} : { code: "timeout", error: "timed out" }
    if (step.due !== undefined) app.waiting.push({ to: step.address, due: step.due, ...outcome })
  }
}
