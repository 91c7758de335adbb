// The JavaScript part of base/bridge.c: runs the script, describes its functions and locates failures. Only the
// interpreter includes this file.
import { deliver } from "./endpoint.js"
import { contextOf, Declared, Graph } from "./function.js"
import { DEBUG, ERROR, INFO, setHost, WARNING } from "./host.js"
import { manifestOf } from "./manifest.js"
import { check, typeOf } from "./schema.js"

/** @typedef {import("./schema.js").Type} Type */
/** @typedef {import("./function.js").Handler} Handler */
/**
 * The additional functions of base/bridge.c.
 * @typedef {object} More
 * @property {(size: number) => ArrayBuffer} entropy returns cryptographically secure bytes
 * @property {(code: Uint8Array) => Record<string, unknown>} run
 * @property {(lines: Uint8Array, sources: string[]) => void} sourceMap
 * @property {(line: number, column: number) => [string, number]} sourceLine maps a position in the bundle to its source
 * @property {(text: string) => Uint8Array} encode
 * @property {(bytes: Uint8Array) => string} decode
 * @property {object} native see ../web/native.ts
 */

/** The script's assets, which platform/tools/modulefile creates. CODE is the name of the code file in stack traces. */
const FOLDER = "javascript/",
  MAIN = `${FOLDER}main`,
  CODE = `${FOLDER}code.js`,
  SOURCES = `${FOLDER}sources`,
  LINES = `${FOLDER}lines`

/** @type {[string, Declared][]} */
let declared = []
/** @type {Graph | undefined} the pipeline that the script declares */
let graph
/** @type {import("./host.js").Host & More} */
let host

/** @param {import("./host.js").Host & More} bridge @param {Record<string, Uint8Array>} assets */
export function load(bridge, assets) {
  host = bridge
  host.round = []
  const main = assets[MAIN],
    code = assets[CODE]
  if (!main || !code)
    throw new Error("this module is the JavaScript runtime and requires a script; use the script as the module, such as clicks.ts")
  const lines = assets[LINES],
    sources = assets[SOURCES]
  if (lines && sources) host.sourceMap(lines, JSON.parse(host.decode(sources)))
  host.asset = (name) => {
    const data = name.startsWith(FOLDER) ? undefined : assets[name]
    if (data) return data
    const there = Object.keys(assets).filter((a) => !a.startsWith(FOLDER))
    throw new Error(`the module has no asset "${name}"; it has ${there.join(", ") || "none"}`)
  }
  setHost(host)
  Object.defineProperty(globalThis, Symbol.for("weir.native"), { value: host.native })
  const exported = host.run(code)
  declared = Object.entries(exported).filter(/** @returns {e is [string, Declared]} */ (e) => e[1] instanceof Declared)
  graph = Object.values(exported).find((e) => e instanceof Graph)
  if (!declared.length) throw new Error(`${host.decode(main)} exports no function; write: export const NAME = keyed("…", …)`)
  return declared.map(([name, f]) => describe(name, f))
}

export const endRound = () => deliver(host)

/** A function in the form of function_read in base/bridge.c. @param {string} name @param {Declared} f */
function describe(name, f) {
  let context
  try {
    f.finish()
    context = contextOf(f, host)
  } catch (e) {
    if (e instanceof Error) e.stack = f.where
    throw e
  }
  const first = /** @type {import("./function.js").Input} */ (f.inputs[0])
  const key = f.keyed ? typeOf({ k: "bool" }) : undefined
  if (key) {
    key.names = first.key
    key.kids = first.key.map((n) => /** @type {Type} */ (first.type.kids[first.type.names.indexOf(n)]))
  }
  return {
    name,
    key,
    type: f.type,
    requires: f.requires.join(),
    gives: f.gives,
    emits: f.emits,
    awaits: f.endpoints.length > 0 || Boolean(f.workflow),
    context,
    declared: f,
    inputs: f.inputs.map((p) => ({
      name: p.name,
      columns: p.type.columns,
      key: p.key.join(),
      broadcast: Boolean(p.broadcast),
      type: p.type,
      handle: p.handle,
    })),
    outputs: f.outputs.map((p) => ({ name: p.name, columns: p.type.columns, type: p.type })),
    states: f.states.map((s) => ({
      name: s.name,
      kind: s.kind,
      value: s.type.fields,
      key: s.key && `${s.key}`,
      type: s.type,
      keyType: s.key,
      maxBytes: s.keep.maxBytes ?? 0,
      shared: Boolean(s.shared),
    })),
    timers: f.timers.map((t) => ({ name: t.name, event: t.event, handle: t.handle })),
  }
}

export const manifest = () => JSON.stringify(manifestOf(declared, graph))

/** @param {number} index @param {string} text */
export const configure = (index, text) => declared[index]?.[1].configure(text)

/** Explains what is wrong with a value that the bridge could not write. @param {Type} type @param {any} value */
export function explain(type, value) {
  check(type, value)
  throw new TypeError(`invalid value for type ${type}`)
}

// ---- Maps, which have no form in C ----

/** Returns the alternating keys and values of a Map, and undefined for any other value. @param {any} map */
export function entriesOf(map) {
  return map instanceof Map ? [...map].flat() : undefined
}

/** @param {any[]} flat */
export function mapFrom(flat) {
  const map = new Map()
  for (let i = 0; i < flat.length; i += 2) map.set(flat[i], flat[i + 1])
  return map
}

// ---- Columns ----

/** The array types in which the bridge reads a handler's columns. */
const ARRAYS = [Array, Float64Array, Float32Array, Int32Array, Int16Array, Int8Array, BigInt64Array]

/** Returns the columns of an output in order, each preceded by its form. @param {any} given @param {Type} type @param {number} rows */
export function columnsOf(given, type, rows) {
  if (typeof given !== "object" || !given) throw new TypeError(`expected an object with the columns ${type.names.join(", ")}, got ${given}`)
  return type.names.flatMap((name) => {
    const column = given[name],
      form = ARRAYS.findIndex((A) => column instanceof A)
    if (form < 0) throw new TypeError(`${name}: expected an array or a typed array such as Float64Array`)
    if (column.length !== rows) throw new RangeError(`${name}: got ${column.length} values for ${rows} rows`)
    return [form, column]
  })
}

// ---- Error locations ----

/** Describes an exception with the script line that threw it, or else the declaring line. @param {any} e @param {Declared} [f] */
export function reason(e, f) {
  const where = (e instanceof Error && lineOf(e.stack ?? "")) || lineOf(f?.where ?? "")
  const text = e instanceof Error ? `${e.name}: ${e.message}` : inspect(e)
  return where ? `${where}: ${text}` : text
}

/** Returns the innermost line of user code in a stack trace, or of a package if there is none. @param {string} stack */
function lineOf(stack) {
  let other = ""
  for (const [, line, column] of stack.matchAll(/javascript\/code\.js:(\d+)(?::(\d+))?/g)) {
    const place = host.sourceLine(Number(line), Number(column ?? 1)).join(":")
    if (!place.includes("node_modules/")) return place
    other ||= place
  }
  return other
}

// ---- Globals that scripts and packages expect ----

/** @param {any} value @returns {string} */
function inspect(value) {
  if (typeof value === "string") return value
  if (value instanceof Error) return reason(value)
  try {
    return (
      JSON.stringify(value, (_, v) =>
        typeof v === "bigint" ? `${v}n` : v instanceof Map ? Object.fromEntries(v) : v instanceof Set ? [...v] : v,
      ) ?? String(value)
    )
  } catch {
    return String(value)
  }
}

/** @param {number} level */
const log =
  (level) =>
  (/** @type {any[]} */ ...args) =>
    host.log(level, args.map(inspect).join(" "))

class TextEncoder {
  encoding = "utf-8"
  encode(text = "") {
    return host.encode(String(text))
  }
}

class TextDecoder {
  encoding = "utf-8"
  /** @param {ArrayBuffer | ArrayBufferView} [data] */
  decode(data = new Uint8Array(0)) {
    if (data instanceof Uint8Array) return host.decode(data)
    return host.decode(ArrayBuffer.isView(data) ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength) : new Uint8Array(data))
  }
}

Math.random = () => host.random()

const crypto = {
  /** @template {ArrayBufferView} T @param {T} into */
  getRandomValues(into) {
    const bytes = new Uint8Array(into.buffer, into.byteOffset, into.byteLength)
    for (let at = 0; at < bytes.length; at += 65536) bytes.set(new Uint8Array(host.entropy(Math.min(bytes.length - at, 65536))), at)
    return into
  },
  randomUUID() {
    const digits = [...crypto.getRandomValues(new Uint8Array(16))].map((b) => b.toString(16).padStart(2, "0")).join("")
    const variant = "89ab"[parseInt(digits.charAt(16), 16) & 3]
    return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, `$1-$2-4$3-${variant}$4-$5`)
  },
}

Object.assign(globalThis, {
  crypto,
  console: { debug: log(DEBUG), log: log(INFO), info: log(INFO), warn: log(WARNING), error: log(ERROR), trace: log(DEBUG) },
  TextEncoder,
  TextDecoder,
  structuredClone: clone,
})

// QuickJS ignores the locale. The files in ../web replace the methods that a script mentions by name.
for (const type of [Number, BigInt, Date, String])
  for (const name of type === String
    ? ["localeCompare", "toLocaleLowerCase", "toLocaleUpperCase"]
    : ["toLocaleString", ...(type === Date ? ["toLocaleDateString", "toLocaleTimeString"] : [])]) {
    const value = () => {
      const error = new Error(`${name} is available in the sandbox only if the script contains its name`)
      Promise.reject(error) // fails the row even if a library catches the error
      throw error
    }
    Object.defineProperty(type.prototype, name, { value, writable: true, configurable: true })
  }

/** @param {any} value @returns {any} */
function clone(value) {
  if (typeof value !== "object" || value === null) return value
  if (value instanceof Date) return new Date(value)
  if (value instanceof Map) return new Map([...value].map(([k, v]) => [clone(k), clone(v)]))
  if (value instanceof Set) return new Set([...value].map(clone))
  if (ArrayBuffer.isView(value)) return /** @type {any} */ (value).slice()
  if (Array.isArray(value)) return value.map(clone)
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [k, clone(v)]))
}
