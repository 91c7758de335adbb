// Workflows: stateful functions whose handlers await calls, signals, sleeps and endpoints.
import { decodeMessage, encodeMessage } from "./endpoint.js"
import { Execution } from "./execution.js"
import { Named } from "./function.js"
import { CLOCK } from "./host.js"
import { Stateful } from "./stateful.js"

/** @typedef {import("./host.js").Host} Host */
/** @typedef {import("./stateful.js").MessageType} MessageType */

/** @param {MessageType} type */
export const signal = (type) => new Named("signal", type)

/** @param {[string, any]} entry */
const isSignal = ([, n]) => n instanceof Named && n.what === "signal"

/** @param {number | undefined} duration */
function milliseconds(duration) {
  if (duration !== undefined && !Number.isFinite(duration)) throw new RangeError(`${duration} is not a number of milliseconds`)
  return duration && Math.trunc(duration)
}

/** @param {Host} run */
function executionOf(run) {
  if (!run.execution) throw new TypeError("steps are available only in the handlers of a workflow")
  return run.execution
}

/** Returns the methods that a workflow adds to its context. @param {Host} run */
function methodsOf(run) {
  /** Starts a step that returns its value. @param {object} head @param {MessageType} [type] @param {Uint8Array} [body] */
  const step = (head, type, body) =>
    executionOf(run).start(head, body ?? "", (outcome, value) => {
      executionOf(run).check(outcome)
      if (type && outcome.typename !== type.name) throw new TypeError(`received a reply of type ${outcome.typename}, expected ${type.name}`)
      return type?.decode(value)
    })
  /** @param {string} request @returns {(type: MessageType, value: any) => void} */
  const passMessage = (request) => (type, value) => {
    run.request(encodeMessage({ step: request, typename: type.name }, type.encode(value)))
  }
  return {
    /** @param {{type: string, id: string}} to @param {MessageType} type @param {any} value @param {MessageType} reply @param {number} [timeout] */
    call: (to, type, value, reply, timeout) =>
      step({ step: "call", type: to.type, id: to.id, typename: type.name, ms: milliseconds(timeout) }, reply, type.encode(value)),
    /** @param {number} duration */
    sleep: (duration) => step({ step: "sleep", ms: milliseconds(duration ?? Number.NaN) }),
    /** @param {number | Date} time */
    sleepUntil(time) {
      const ms = time instanceof Date ? time.getTime() : time
      if (!Number.isFinite(ms)) throw new RangeError(`${time} is not a valid time`)
      return step({ step: "sleep", until: Math.ceil(ms) * 1000 })
    },
    continueAsNew: passMessage("continue"),
    publish: passMessage("publish"),
    /** @param {MessageType} type */
    progress(type) {
      const encoded = run.request(encodeMessage({ step: "progress" }, ""))
      if (!encoded) return undefined
      const [{ typename }, value] = decodeMessage(encoded)
      if (typename && typename !== type.name) throw new TypeError(`the progress has type ${typename}, expected ${type.name}`)
      return typename ? type.decode(value) : undefined
    },
  }
}

class Workflow extends Stateful {
  /** @type {WeakMap<object, Host>} by context */
  hosts = new WeakMap()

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
    return new Execution(/** @type {Host} */ (this.hosts.get(out))).begin(() => super.receive(message, state, out))
  }

  /** @param {any} context @param {Host} run */
  extend(context, run) {
    super.extend(context, run)
    this.hosts.set(context, run)
    const taken = ["call", "sleep"].find((name) => name in context || this.signals.some(([signal]) => signal === name))
    if (taken) throw new TypeError(`${taken} is a reserved name; choose another`)
    Object.defineProperty(context, "now", { enumerable: true, get: () => run.execution?.now ?? run.fact(CLOCK) })
    for (const [name, { of }] of this.signals) {
      if (name in context) throw new TypeError(`${name} is a reserved name; choose another`)
      /** @param {number} [timeout] */
      const wait = (timeout) => executionOf(run).startSignal(of, milliseconds(timeout))
      context[name] = { wait }
    }
    // A declaration with a name such as `progress` hides that method.
    for (const [name, method] of Object.entries(methodsOf(run))) if (!(name in context)) context[name] = method
  }
}

/** @param {string} type @param {Record<string, any>} [spec] */
export const workflow = (type, spec = {}) => new Workflow(type, spec)
