// Workflows: stateful functions whose handlers await calls, signals, sleeps and endpoints.
import { encodeMessage, issue } from "./endpoint.js"
import { Named } from "./function.js"
import { CLOCK } from "./host.js"
import { Stateful } from "./stateful.js"

/** @typedef {import("./host.js").Host} Host */
/** @typedef {import("./stateful.js").MessageType} MessageType */

export class StepError extends Error {
  /** @param {string} message @param {string} code */
  constructor(message, code) {
    super(message)
    this.name = "StepError"
    this.code = code
  }
}

/** @param {MessageType} type */
export const signal = (type) => new Named("signal", type)

/** @param {[string, any]} entry */
const isSignal = ([, n]) => n instanceof Named && n.what === "signal"

/** @param {number | undefined} duration */
function milliseconds(duration) {
  if (duration !== undefined && !Number.isFinite(duration)) throw new RangeError(`${duration} is not a number of milliseconds`)
  return duration && Math.trunc(duration)
}

/** Awaits a signal that can be decoded. Others become dead letters. @param {Host} run @param {MessageType} type @param {number} [ms] */
async function nextSignal(run, type, ms) {
  /** @type {string | undefined} */
  let invalid
  for (;;) {
    const [outcome, value] = await issue(run, { step: "signal", typename: type.name, ms, invalid }, "")
    run.applyOutcome?.(outcome)
    try {
      return type.decode(value)
    } catch (e) {
      invalid = `${e}`
    }
  }
}

class Workflow extends Stateful {
  /** @type {number | undefined} the handler's clock after its last step */
  resumed

  /** @param {string} type @param {Record<string, any>} spec */
  constructor(type, spec) {
    super(type, Object.fromEntries(Object.entries(spec).filter((entry) => !isSignal(entry))))
    this.signals = Object.entries(spec).filter(isSignal)
    this.workflow = { signals: [...new Set(this.signals.map(([, n]) => n.of.name))], read_only: /** @type {string[]} */ ([]) }
  }

  /** @param {MessageType} type @param {(...args: any[]) => any} handle */
  onReadOnly(type, handle) {
    this.workflow.read_only.push(type.name)
    return this.on(type, handle)
  }

  finish() {
    super.finish()
    const both = this.workflow.signals.find((name) => this.handlers.has(name))
    if (both) throw new TypeError(`"${both}" is the type name of a signal and of a handler's messages; give one of them another name`)
  }

  /** @param {any} message @param {any} state @param {any} out */
  receive(message, state, out) {
    this.resumed = undefined
    return super.receive(message, state, out)
  }

  /** @param {any} context @param {Host} run */
  extend(context, run) {
    super.extend(context, run)
    run.applyOutcome = (outcome, response) => {
      const time = Math.floor(outcome.time / 1000)
      if (time > (this.resumed ?? 0)) {
        this.resumed = time
        if (outcome.clock) run.request(encodeMessage({ step: "clock" }, `${outcome.time}`))
      }
      if (!outcome.code) return
      const { error, code, effect } = outcome
      throw Object.assign(new StepError(error, code), effect && { effect }, effect === "completed" && { response })
    }
    /** Awaits a step, and returns its value. @param {object} head @param {MessageType} [type] @param {Uint8Array} [body] */
    const step = async (head, type, body) => {
      const [outcome, value] = await issue(run, head, body ?? "")
      run.applyOutcome?.(outcome)
      if (type && outcome.typename !== type.name) throw new TypeError(`received a reply of type ${outcome.typename}, expected ${type.name}`)
      return type?.decode(value)
    }
    const taken = ["call", "sleep"].find((name) => name in context)
    if (taken) throw new TypeError(`${taken} is a reserved name; choose another`)
    Object.defineProperty(context, "now", { enumerable: true, get: () => this.resumed ?? run.fact(CLOCK) })
    /** @param {{type: string, id: string}} to @param {MessageType} type @param {any} value @param {MessageType} reply @param {number} [timeout] */
    context.call = (to, type, value, reply, timeout) =>
      step({ step: "call", type: to.type, id: to.id, typename: type.name, ms: milliseconds(timeout) }, reply, type.encode(value))
    context.sleep = /** @param {number} duration */ (duration) => step({ step: "sleep", ms: milliseconds(duration ?? Number.NaN) })
    for (const [name, { of }] of this.signals) {
      if (name in context) throw new TypeError(`${name} is a reserved name; choose another`)
      /** @param {number} [timeout] */
      const wait = (timeout) => nextSignal(run, of, milliseconds(timeout))
      context[name] = { wait }
    }
  }
}

/** @param {string} type @param {Record<string, any>} [spec] */
export const workflow = (type, spec = {}) => new Workflow(type, spec)
