// One call of a workflow's handler. When no promise callback is left to run, it receives one completion from the host, so
// branches interleave in the same way in every replay. See "Completions" in abi/README.md.
import { useCombinators } from "./combinators.js"
import { encodeMessage, lineOf } from "./endpoint.js"
import { CLOCK } from "./host.js"
import { isRequired, STEP } from "./promisegraph.js"
import { Withdrawable } from "./withdrawable.js"

/** @typedef {import("./host.js").Host} Host */
/** @typedef {import("./promisegraph.js").Traced} Traced */
/**
 * @typedef {object} Step
 * @property {Traced} promise
 * @property {boolean} isWait it is a sleep or a signal wait
 * @property {(outcome: any, body: Uint8Array) => void} receive resolves the promise, or throws
 * @property {(error: unknown) => void} reject
 * @property {(() => void)[]} [followers] run after the callbacks of the promise
 */

export class StepError extends Error {
  /** @param {string} message @param {string} code */
  constructor(message, code) {
    super(message)
    this.name = "StepError"
    this.code = code
    if (code === "canceled") Object.defineProperty(this, "endsBranch", { value: true }) // not an unhandled rejection
  }
}

export class Execution {
  /** @type {Map<number, Step>} by index */
  pending = new Map()
  steps = 0
  /** @type {Traced[]} the sleeps and signal waits that have started since the last completion or race */
  recentWaits = []
  /** @type {(() => void)[]} */
  idleCallbacks = []
  /** @type {"running" | "returned" | "failed"} the state of the handler's own promise */
  state = "running"
  canceled = false
  suspended = false
  ended = false

  /** @param {Host} run */
  constructor(run) {
    this.run = run
    /** @type {number} */
    this.now = run.fact(CLOCK)
  }

  get phase() {
    return this.canceled ? "canceled" : "normal"
  }

  /** Calls the handler, and returns its promise. @param {() => any} handle */
  async begin(handle) {
    this.run.execution = this
    useCombinators(this)
    try {
      const answer = await handle()
      this.state = "returned"
      return answer
    } catch (e) {
      this.state = "failed"
      throw e
    }
  }

  end() {
    this.ended = true
    this.run.execution = undefined
    useCombinators(undefined)
    for (const step of this.pending.values()) step.promise[STEP] = undefined // frees the handler without the cycle collector
    this.pending.clear()
  }

  /** Starts a call, a sleep or a request. @param {any} head @param {string | Uint8Array} body @param {Step["receive"]} read */
  start(head, body, read) {
    const { promise, resolve, reject } = Promise.withResolvers()
    this.issue({ promise, isWait: head.step === "sleep", receive: (outcome, value) => resolve(read(outcome, value)), reject }, head, body)
    return promise
  }

  /**
   * Awaits a signal that can be decoded. Others become dead letters.
   * @param {import("./stateful.js").MessageType} type @param {number | undefined} timeout
   */
  startSignal(type, timeout) {
    const { promise, resolve, reject } = /** @type {PromiseWithResolvers<any> & {promise: Withdrawable}} */ (Withdrawable.withResolvers())
    const head = { step: "signal", typename: type.name },
      since = this.now
    let index = 0
    /** @type {Step["receive"]} */
    const receive = (outcome, value) => {
      this.check(outcome)
      try {
        resolve(type.decode(value))
        promise.onToggle = undefined
      } catch (e) {
        index = this.issue(step, { ...head, invalid: `${e}`, index }, "")
      }
    }
    const step = { promise, isWait: true, receive, reject }
    promise.onToggle = (active) => {
      if (this.ended || this.run.settledAt(promise)) return
      if (active) index = this.issue(step, { ...head, ms: timeout && Math.max(Math.ceil(timeout - (this.now - since)), 0) }, "")
      else if (this.pending.delete(index)) this.run.request(encodeMessage({ step: "withdraw", index }, ""))
    }
    promise.setActive(true)
    return promise
  }

  /** @param {Step} step @param {object} head @param {string | Uint8Array} body @returns {number} the index */
  issue(step, head, body) {
    this.run.issue(typeof body === "string" ? lineOf(head) + body.toWellFormed() : encodeMessage(head, body))
    this.pending.set(this.steps, step)
    step.promise[STEP] = step
    if (step.isWait) this.recentWaits.push(step.promise)
    return this.steps++
  }

  /** Throws the error of a completion, if it has one. @param {any} outcome @param {object} [response] */
  check({ error, code, effect }, response) {
    if (code) throw Object.assign(new StepError(error, code), effect && { effect }, effect === "completed" && { response })
  }

  /** Runs a callback when all branches are waiting. @param {() => void} callback */
  whenIdle(callback) {
    if (this.ended) callback()
    else this.idleCallbacks.push(callback)
  }

  /** Runs a callback when steps have completed and their branches have reacted. @param {Step[]} steps @param {() => void} callback */
  afterSteps(steps, callback) {
    let missing = steps.length
    if (!missing) callback()
    const countDown = () => --missing || callback()
    for (const step of steps) {
      step.followers ??= []
      step.followers.push(countDown)
    }
  }

  /** Resumes a handler whose branches are all waiting. Returns false if the call has ended. */
  deliver() {
    let resumed = false
    try {
      const hasCallbacks = this.idleCallbacks.length > 0
      if (hasCallbacks) for (const callback of this.idleCallbacks.splice(0)) callback()
      resumed = hasCallbacks || (this.mustWait() && this.receiveNext())
      return resumed
    } finally {
      if (!resumed) this.end()
    }
  }

  mustWait() {
    if (this.state === "running" || !this.pending.size) return this.pending.size > 0
    const skipsWaits = this.state === "failed" && !this.canceled // they could delay the failure indefinitely
    let unchecked = this.pending.size
    for (const [index, step] of this.pending) {
      if (!unchecked--) break
      if (!(skipsWaits && step.isWait) && isRequired(this.run, step)) return true
      this.pending.delete(index) // moves it to the end, so that it is not checked for each completion
      this.pending.set(index, step)
    }
    return false
  }

  receiveNext() {
    const outcome = this.run.next()
    this.suspended = !outcome
    if (!outcome) return false
    const step = /** @type {Step} */ (this.pending.get(outcome.index))
    this.pending.delete(outcome.index)
    step.promise[STEP] = undefined
    this.now = Math.max(this.now, Math.floor(outcome.time / 1000))
    this.canceled ||= outcome.code === "canceled"
    this.recentWaits.length = 0
    if (step.followers) this.idleCallbacks = step.followers
    try {
      step.receive(outcome, outcome.body)
    } catch (e) {
      step.reject(e)
    }
    return true
  }
}
