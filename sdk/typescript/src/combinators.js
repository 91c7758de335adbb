// Promise.race, any, all and allSettled during a workflow's handler. Unlike the native functions, they order settled promises
// by completion, record the losers of a race, and delay the rejection of `all` until its calls and requests have completed.
import { FEEDS, LOST, STEP, stepsOf } from "./promisegraph.js"
import { Withdrawable } from "./withdrawable.js"

/** @typedef {import("./execution.js").Execution} Execution */
/** @typedef {import("./promisegraph.js").Traced} Traced */
/** @typedef {"race" | "any" | "all" | "allSettled"} Kind */

const NATIVE = { race: Promise.race, any: Promise.any, all: Promise.all, allSettled: Promise.allSettled }

class Combination {
  /** @type {PromiseWithResolvers<any> | undefined} dropped when it settles, so that a loser does not retain the result */
  resolvers
  /** @type {any[]} */
  outcomes = []
  decided = false

  /** @param {Execution} execution @param {Kind} kind @param {Traced[]} members */
  constructor(execution, kind, members) {
    this.execution = execution
    this.phase = execution.phase
    this.kind = kind
    this.members = members
    this.missing = members.length
    this.recentWaits = kind === "race" || kind === "any" ? execution.recentWaits.splice(0) : []
    const order = members.map((member) => execution.run.settledAt(member) || Number.MAX_VALUE)
    const positions = [...members.keys()]
    if (order.some((at) => at < Number.MAX_VALUE)) positions.sort((a, b) => (order[a] ?? 0) - (order[b] ?? 0))
    this.withdrawable = positions.map((i) => this.subscribe(i)).filter((link) => link instanceof Withdrawable)
    this.resolvers = (this.withdrawable.length ? Withdrawable : Promise).withResolvers()
    if (this.result instanceof Withdrawable) {
      this.result.sources = this.withdrawable
      this.result.setActive(true)
    }
  }

  get result() {
    return this.resolvers?.promise
  }

  /** @param {number} i */
  subscribe(i) {
    /** @type {Traced} */
    const link = /** @type {Traced} */ (this.members[i]).then(
      (value) => this.receive(i, true, value),
      (error) => this.receive(i, false, error),
    )
    link[FEEDS] = this
    return link
  }

  /** @param {number} i @param {boolean} fulfilled @param {any} value */
  receive(i, fulfilled, value) {
    const { kind, outcomes } = this
    if (this.decided) return
    if (kind === "race" || (kind === "any" && fulfilled)) return this.win(fulfilled, value)
    if (kind === "all" && !fulfilled) return this.rejectAfterSteps(value)
    if (kind === "allSettled") outcomes[i] = fulfilled ? { status: "fulfilled", value } : { status: "rejected", reason: value }
    else outcomes[i] = value
    if (--this.missing) return
    if (kind === "any") this.settle(false, new AggregateError(outcomes, `all promises were rejected; the last with ${messageOf(value)}`))
    else this.settle(true, outcomes)
  }

  unsettled() {
    return this.members.filter((member) => !this.execution.run.settledAt(member))
  }

  /** @param {boolean} fulfilled @param {any} value */
  win(fulfilled, value) {
    if (this.phase === this.execution.phase) return this.dropLosers(fulfilled, value)
    // The workflow was canceled during the race, so the other members must be able to compensate.
    const { execution } = this
    this.decided = true
    execution.whenIdle(() => {
      const steps = stepsOf(execution.run, this.unsettled(), execution.pending)
      if (steps.length) execution.afterSteps(steps, () => this.win(fulfilled, value))
      else this.dropLosers(fulfilled, value)
    })
  }

  /** @param {boolean} fulfilled @param {any} value */
  dropLosers(fulfilled, value) {
    const losers = this.unsettled()
    // Nothing connects `new Promise((_, reject) => flow.sleep(ms).then(() => reject(...)))` to its sleep.
    if (losers.some((loser) => !loser[STEP])) for (const wait of this.recentWaits) wait[LOST] = this.execution.phase
    for (const loser of losers) loser[LOST] = this.execution.phase
    this.withdraw()
    this.settle(fulfilled, value)
  }

  /** Keeps a compensation from overtaking the calls and requests of the other members. @param {any} error */
  rejectAfterSteps(error) {
    const { execution } = this
    this.decided = true
    execution.whenIdle(() => {
      const others = this.unsettled()
      const steps = stepsOf(execution.run, others, execution.pending).filter((step) => !step.isWait)
      for (const other of others) if (other[STEP]) other[LOST] = this.execution.phase
      this.withdraw()
      execution.afterSteps(steps, () => this.settle(false, error))
    })
  }

  withdraw() {
    for (const link of this.withdrawable.splice(0)) link.setActive(false)
  }

  /** @param {boolean} fulfilled @param {any} value */
  settle(fulfilled, value) {
    this.resolvers?.[fulfilled ? "resolve" : "reject"](value)
    Object.assign(this, { decided: true, resolvers: undefined, members: [], outcomes: [], recentWaits: [] })
  }
}

/** The host recognizes a cancellation by its message. @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? `${error.name}: ${error.message}` : `a value of type ${typeof error}`)

/** @type {Execution | undefined} */
let current

/** @param {Kind} kind @returns {(values: Iterable<any>) => Promise<any> | undefined} */
const combinator = (kind) => (values) => {
  try {
    const members = [...values].map((value) => (value instanceof Promise ? value : Promise.resolve(value)))
    return current && members.length ? new Combination(current, kind, members).result : Reflect.apply(NATIVE[kind], Promise, [members])
  } catch (e) {
    return Promise.reject(e)
  }
}

const WRAPPED = { race: combinator("race"), any: combinator("any"), all: combinator("all"), allSettled: combinator("allSettled") }

/** Installs the functions for a handler, or restores the native ones. @param {Execution | undefined} execution */
export function useCombinators(execution) {
  current = execution
  const functions = /** @type {typeof NATIVE} */ (execution ? WRAPPED : NATIVE)
  Promise.race = functions.race
  Promise.any = functions.any
  Promise.all = functions.all
  Promise.allSettled = functions.allSettled
}
