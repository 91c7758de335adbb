// Function declarations: their inputs and outputs, and the arguments of their handlers.
import { endpointOf } from "./endpoint.js"
import { ATTEMPT, CLOCK, host, KEY, KIND, TIME, WATERMARK } from "./host.js"
import { checkMapKey, STRUCT, typeOf, zero } from "./schema.js"
import { outcome, told } from "./typed.js"

/** @typedef {import("./schema.js").Type} Type */
/** @typedef {import("./host.js").Host} Host */
/** @typedef {(...args: any[]) => any} Handler */
/** @typedef {{ttl?: number, onRead?: boolean, maxBytes?: number}} Keep */
/** @typedef {{name: string, type: Type, key: string[], broadcast?: boolean, handle?: Handler}} Input */
/** @typedef {{name: string, kind: "value" | "map" | "list", type: Type, key?: Type, keep: Keep, shared?: boolean}} State */
/** @typedef {{name: string, event: boolean, handle?: Handler}} Timer */

/** The kinds of handler results, as in base/bridge.c. */
export const ROW = 0,
  WHETHER = 1,
  COLUMNS = 2

/** A named part of a declaration, such as state, an output or a timer. */
export class Named {
  /** @param {string} what @param {any} [of] @param {any} [more] */
  constructor(what, of, more) {
    this.what = what
    this.of = of
    this.more = more
  }
}

/** @param {unknown} of */
function rowType(of) {
  const type = typeOf(of)
  if (type.kind !== STRUCT) throw new TypeError("a row must be an object of columns")
  return type
}

/** @param {string | readonly string[]} key @param {Type} type */
function keyOf(key, type) {
  const names = typeof key === "string" ? [key] : [...key]
  for (const name of names) {
    if (!type.names.includes(name)) throw new TypeError(`key ${name} is not a column; available: ${type.names.join(", ")}`)
  }
  return names
}

/** A function that pipelines run. */
export class Declared {
  /** @type {Input[]} */
  inputs = []
  /** @type {{name: string, type: Type}[]} */
  outputs = []
  /** @type {State[]} */
  states = []
  /** @type {Timer[]} */
  timers = []
  /** @type {string[]} */
  endpoints = []
  /** @type {Record<string, {given: any, defaults: any}>} */
  configs = {}
  /** @type {string | undefined} of a stateful function */
  type
  /** @type {{signals: string[], read_only: string[]} | undefined} of a workflow */
  workflow
  /** @type {{removes: boolean, merges: boolean} | undefined} of an aggregate function that keeps state */
  aggregate

  /**
   * @param {string | readonly string[]} key
   * @param {Record<string, any>} spec
   * @param {Handler | undefined} handle
   */
  constructor(key, spec, handle, gives = ROW) {
    this.where = new Error().stack ?? "" // locates the declaration, for failures without a line
    const { in: row, out, state, changelog, doc = "", ...named } = spec
    this.gives = gives
    this.doc = doc
    this.changelog = Boolean(changelog)
    const type = rowType(row)
    this.inputs.push({ name: "in", type, key: keyOf(key, type), handle })
    this.keyed = this.inputs[0]?.key.length !== 0
    if (out) this.outputs.push({ name: "out", type: rowType(out) })
    this.emits = Boolean(out)
    this.guesses = false // the output columns are those that the handler returns for an empty row
    if (state) this.state("state", state instanceof Named ? state : new Named("value", state))
    this.named = named
    for (const [name, n] of Object.entries(named)) this.name(name, n)
    this.inputs.sort((a, b) => Number(Boolean(a.broadcast)) - Number(Boolean(b.broadcast))) // broadcast inputs come last
    this.states.sort((a, b) => Number(Boolean(a.shared)) - Number(Boolean(b.shared)))
    if (this.states.at(-1)?.shared && !this.inputs.at(-1)?.broadcast)
      throw new TypeError(`${this.states.at(-1)?.name} requires a broadcast input: declare one with broadcast({…})`)
    if (!this.keyed && (this.states.some((s) => !s.shared) || this.timers.length))
      throw new TypeError("only a keyed function has state and timers")
  }

  /** @param {string} name @param {Named} n */
  name(name, n) {
    if (!(n instanceof Named))
      throw new TypeError(`${name}: expected a declaration such as output({…}), value({…}), mapOf("utf8", "int64") or eventTimer()`)
    if (name in contextOf(undefined, /** @type {any} */ ({ emit: () => undefined })))
      throw new TypeError(`${name} is a reserved name; choose another`)
    if (n.what === "output") this.outputs.push({ name, type: rowType(n.of) })
    else if (n.what === "timer") this.timers.push({ name, event: n.of })
    else if (n.what === "endpoint") this.endpoints.push(name)
    else if (n.what === "signal") throw new TypeError(`${name}: only a workflow() can await signals`)
    else if (n.what === "config") this.configs[name] = { given: structure(n.of), defaults: n.of }
    else if (n.what === "input") {
      const type = rowType(n.of)
      this.inputs.push({ name, type, key: keyOf(n.more, type) })
    } else if (n.what === "broadcast") this.inputs.push({ name, type: rowType(n.of), key: [], broadcast: true })
    else this.state(name, n)
  }

  /** @param {string} name @param {Named} n */
  state(name, n) {
    const { key, shared, ...keep } = n.more ?? {}
    const type = n.what === "value" ? rowType(n.of) : typeOf(n.of)
    if (type.nullable) throw new TypeError(`${name}: values cannot be null`)
    /** @type {State} */
    const state = { name, kind: /** @type {State["kind"]} */ (n.what), type, keep, shared }
    if (n.what === "map") {
      state.key = typeOf(key)
      checkMapKey(state.key)
    }
    this.states.push(state)
  }

  /** @param {string} name @param {Handler} handle */
  on(name, handle) {
    const port = [...this.inputs.slice(1), ...this.timers].find((p) => p.name === name)
    if (!port) throw new TypeError(`${name} is not an input or a timer of this function`)
    if (port.handle) throw new TypeError(`${name} has two handlers`)
    port.handle = handle
    return this
  }

  /** Reports missing parts, after the whole script has been loaded. */
  finish() {
    const first = this.inputs[0]
    if (this.guesses && first?.handle) {
      const state = this.states[0]
      const rows = [zero(first.type), ...(state ? [zero(state.type)] : [])]
      this.outputs.push({ name: "out", type: rowType(outcome(first.handle, rows)) })
      this.emits = true
      this.guesses = false
    }
    for (const port of [...this.inputs, ...this.timers]) {
      if (!port.handle) throw new TypeError(`${port.name} has no handler: add .on("${port.name}", …) to the function`)
    }
  }

  /** Adds the context members that only some functions have. @param {any} _context @param {Host} _run */
  extend(_context, _run) {}

  /** @returns {string[]} the capabilities that it needs */
  get requires() {
    const nested = [...this.inputs, ...this.outputs].some((p) => p.type.nested)
    return [
      ...(this.states.some((s) => s.kind !== "value") ? ["hosted_state"] : []),
      ...(this.inputs.some((p) => p.broadcast) ? ["broadcast"] : []),
      ...(nested ? ["nested"] : []),
      ...(this.changelog ? ["changelog"] : []),
    ]
  }

  /** Applies the pipeline's configuration. @param {string} text */
  configure(text) {
    const given = text ? JSON.parse(text) : {}
    const known = Object.values(this.configs).flatMap((c) => Object.keys(c.defaults))
    for (const name of Object.keys(given)) {
      if (!known.includes(name)) throw new TypeError(`unknown config field "${name}"; the function has ${known.join(", ") || "none"}`)
    }
    for (const { given: target, defaults } of Object.values(this.configs)) {
      for (const [name, usual] of Object.entries(defaults)) {
        const value = given[name] ?? structure(usual)
        if (typeof value !== typeof usual || Array.isArray(value) !== Array.isArray(usual)) {
          throw new TypeError(`config: ${name}: expected a value like ${JSON.stringify(usual)}, got ${JSON.stringify(value)}`)
        }
        target[name] = value
      }
    }
  }
}

/** Copies a value through JSON. @param {any} value */
const structure = (value) => JSON.parse(JSON.stringify(value))

/**
 * Returns the last argument of handlers. Its members do not use `this`, so they can be destructured.
 * @param {Declared | undefined} f
 * @param {Host} run
 * @returns {any}
 */
export function contextOf(f, run) {
  const context = {
    emit: run.emit(f && !f.emits ? -1 : 0),
    random: () => run.random(),
    get time() {
      return run.fact(TIME)
    },
    get watermark() {
      return run.fact(WATERMARK)
    },
    get now() {
      return run.fact(CLOCK)
    },
    get attempt() {
      return run.fact(ATTEMPT)
    },
    get key() {
      return run.fact(KEY)
    },
    get kind() {
      return run.fact(KIND)
    },
    forget() {
      f?.states.forEach((s, i) => {
        if (s.kind === "value") Object.assign(run.value(i), zero(s.type))
        else if (!s.shared) run.clear(i)
      })
    },
  }
  for (const [name, n] of Object.entries(f?.named ?? {})) {
    /** @param {{name: string}[]} list */
    const place = (list) => list.findIndex((p) => p.name === name)
    if (n.what === "output") Object.assign(context, { [name]: { emit: run.emit(place(f?.outputs ?? [])) } })
    else if (n.what === "timer") Object.assign(context, { [name]: timer(run, place(f?.timers ?? [])) })
    else if (n.what === "endpoint") Object.assign(context, { [name]: endpointOf(run, name) })
    else if (n.what === "config") Object.assign(context, { [name]: f?.configs[name]?.given })
    else if (n.what === "map") Object.assign(context, { [name]: new StoredMap(run, place(f?.states ?? [])) })
    else if (n.what === "list") Object.assign(context, { [name]: new StoredList(run, place(f?.states ?? [])) })
    else if (n.what === "value") {
      const at = place(f?.states ?? [])
      Object.defineProperty(context, name, { enumerable: true, get: () => run.value(at) })
    }
  }
  f?.extend(context, run)
  return context
}

/** @param {Host} run @param {number} at */
const timer = (run, at) => ({
  /** @param {number} time */
  set: (time) => run.timer(at, time, true),
  /** @param {number} time */
  delete: (time) => run.timer(at, time, false),
})

/** A map that stays in the host. Each access reads one entry. */
class StoredMap {
  /** @param {Host} run @param {number} at */
  constructor(run, at) {
    this.run = run
    this.at = at
  }

  /** @param {any} key */
  get(key) {
    return this.run.get(this.at, key)
  }

  /** @param {any} key */
  has(key) {
    return this.run.get(this.at, key) !== undefined
  }

  /** @param {any} key @param {any} value */
  set(key, value) {
    if (value === undefined) throw new TypeError("a map value cannot be undefined; use delete(key) to remove an entry")
    this.run.put(this.at, key, value)
    return this
  }

  /** @param {any} key */
  delete(key) {
    this.run.put(this.at, key, undefined)
  }

  clear() {
    this.run.clear(this.at)
  }

  *keys() {
    for (const [key] of this) yield key
  }

  *values() {
    for (const [, value] of this) yield value
  }

  entries() {
    return this[Symbol.iterator]()
  }

  [Symbol.iterator]() {
    return this.run.scan(this.at)
  }
}

/** A list that stays in the host. */
class StoredList {
  /** @param {Host} run @param {number} at */
  constructor(run, at) {
    this.run = run
    this.at = at
  }

  /** @param {any} value */
  push(value) {
    this.run.append(this.at, value)
  }

  clear() {
    this.run.clear(this.at)
  }

  [Symbol.iterator]() {
    return this.run.scan(this.at)
  }
}

/** Declares a row, so that an error in it is reported at its declaration. @param {any} columns */
export function row(columns) {
  rowType(columns)
  return columns
}

/** Declares a function whose rows are derived from types. @param {any} key @param {Record<string, any>} rows @param {Handler} handle */
function typed(key, rows, handle) {
  const f = new Declared(key, rows, handle)
  f.guesses = !rows.out
  return f
}

/** @param {any} spec @param {Handler} handle */
export function map(spec, handle) {
  const rows = told(spec)
  return rows ? typed([], rows, handle) : new Declared([], spec, handle)
}
/** @param {any} spec @param {Handler} handle */
export function filter(spec, handle) {
  const rows = told(spec) ?? spec
  return new Declared([], { ...rows, out: rows.in }, handle, WHETHER)
}
/** @param {any} spec @param {Handler} handle */
export const columns = (spec, handle) => new Declared([], spec, handle, COLUMNS)
/** @param {readonly any[]} takes @param {any} gives @param {any} endpoints or else the function @param {any} [call] */
export function scalar(takes, gives, endpoints, call) {
  const names = takes.map((_, i) => `arg${i}`)
  const spec = { in: Object.fromEntries(names.map((name, i) => [name, takes[i]])), out: { value: gives } }
  /** @param {any} row */
  const values = (row) => names.map((name) => row[name])
  if (!call) return new Declared([], spec, (row) => ({ value: endpoints(...values(row)) ?? null }))
  return new Declared([], { ...endpoints, ...spec }, async (row, context) => ({ value: (await call(...values(row), context)) ?? null }))
}
/** @param {any} key @param {any} spec @param {Handler} handle */
export function keyed(key, spec, handle) {
  const rows = told(key)
  if (rows) return typed(spec, rows, handle)
  if (typeof spec === "function")
    throw new TypeError("the script's types were not compiled; in Node.js tests, pass --import weir/typescript")
  if (!key?.length) throw new TypeError('a key needs at least one column, as in keyed("user", …)')
  return new Declared(key, spec, handle)
}

/** @param {any} of @param {Keep} [keep] */
export const value = (of, keep) => new Named("value", of, keep)
/** @param {any} key @param {any} value @param {Keep} [keep] */
export const mapOf = (key, value, keep) => new Named("map", value, { ...keep, key })
/** @param {any} of @param {Keep} [keep] */
export const listOf = (of, keep) => new Named("list", of, keep)
/** @param {any} of */
export const output = (of) => new Named("output", of)
/** @param {any} of @param {any} [key] */
export const input = (of, key = []) => new Named("input", of, key)
/** @param {any} of */
export const broadcast = (of) => new Named("broadcast", of)
/** @param {any} key @param {any} value */
export const shared = (key, value) => new Named("map", value, { key, shared: true })
/** @param {any} defaults */
export const config = (defaults) => new Named("config", defaults)
export const endpoint = () => new Named("endpoint")
export const eventTimer = () => new Named("timer", true)
export const processingTimer = () => new Named("timer", false)

/** A pipeline that the script declares itself. */
export class Graph {
  /** @param {any} file */
  constructor({ sources = {}, ...rest }) {
    /** @param {[string, any]} source */
    const written = ([name, s]) => [name, typeof s.columns === "object" ? { ...s, columns: rowType(s.columns).columns } : s]
    this.file = { ...rest, sources: Object.fromEntries(Object.entries(sources).map(written)) }
  }
}
/** @param {any} file */
export const pipeline = (file) => new Graph(file)

/** @param {string} name */
export const asset = (name) => host().asset(name)
/** @param {string} name @param {number} [add] */
export const count = (name, add = 1) => host().metric(0, name, add)
/** @param {string} name @param {number} value */
export const gauge = (name, value) => host().metric(1, name, value)
/** @param {string} name @param {number} value */
export const observe = (name, value) => host().metric(2, name, value)
