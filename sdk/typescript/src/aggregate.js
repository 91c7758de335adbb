// Aggregate functions for SQL, with an accumulator per group. Each row of a call is a group; see section 9 of abi/README.md.
import { Declared } from "./function.js"
import { BINARY, FLOAT32, FLOAT64, INT64, LIST, MAP, STRUCT, typeOf, zero } from "./schema.js"

/** @typedef {import("./schema.js").Type} Type */
/** @typedef {(state: any, row: any) => void} Step */

/** Rejects an async step, whose changes would come after the state is stored. @param {unknown} result */
function synchronous(result) {
  if (result instanceof Promise) throw new TypeError("add, remove and merge must not be async")
}

/** Converts a value to a form that JSON can hold. @param {Type} type @param {any} v @returns {any} */
function plain(type, v) {
  const [first, second] = /** @type {[Type, Type]} */ (type.kids)
  if (v === null || v === undefined) return null
  if (type.kind === STRUCT)
    return Object.fromEntries(type.names.map((name, i) => [name, plain(/** @type {Type} */ (type.kids[i]), v[name])]))
  if (type.kind === LIST) return v.map((/** @type {any} */ item) => plain(first, item))
  if (type.kind === MAP) return [...v].map(([key, item]) => [plain(first, key), plain(second, item)])
  if (type.kind === BINARY) return [...v]
  if (typeof v === "number" && !Number.isFinite(v)) {
    if (type.kind !== FLOAT32 && type.kind !== FLOAT64) throw new RangeError(`only a float field of the state can contain ${v}`)
    return `${v}` // JSON.stringify would write null
  }
  return type.kind === INT64 && type.exact ? `${v}` : v
}

/** The inverse of plain. Missing members get their initial values. @param {Type} type @param {any} v @returns {any} */
function whole(type, v) {
  const [first, second] = /** @type {[Type, Type]} */ (type.kids)
  if (v === null || v === undefined) return zero(type)
  if (type.kind === STRUCT)
    return Object.fromEntries(type.names.map((name, i) => [name, whole(/** @type {Type} */ (type.kids[i]), v[name])]))
  if (type.kind === LIST) return v.map((/** @type {any} */ item) => whole(first, item))
  if (type.kind === MAP) return new Map(v.map((/** @type {[any, any]} */ [key, item]) => [whole(first, key), whole(second, item)]))
  if (type.kind === BINARY) return Uint8Array.from(v)
  if (type.kind === FLOAT32 || type.kind === FLOAT64) return Number(v)
  return type.kind === INT64 && type.exact ? BigInt(v) : v
}

export class Aggregate extends Declared {
  /** @param {{takes: any, gives: any, state: any, doc?: string, add: Step, remove?: Step, merge?: Step, result: (state: any) => any}} spec */
  constructor(spec) {
    const { takes, gives, state, doc, add, remove, merge, result } = spec
    const names = Object.keys(takes),
      only = names.length === 1 ? /** @type {string} */ (names[0]) : "",
      type = typeOf(state),
      item = only ? takes[only] : takes
    /** @param {Step | undefined} step @param {any} kept @param {any[]} values */
    const each = (step, kept, values) => {
      for (const v of values) synchronous(step?.(kept, only ? { [only]: v } : v))
    }
    /** @param {Uint8Array | null} bytes */
    const open = (bytes) => (bytes ? whole(type, JSON.parse(new TextDecoder().decode(bytes))) : zero(type))
    /** @param {any} group */
    const handle = (group) => {
      const kept = open(group.state)
      each(add, kept, group.add)
      each(remove, kept, group.remove)
      for (const part of group.merge) synchronous(merge?.(kept, open(part)))
      return { state: new TextEncoder().encode(JSON.stringify(plain(type, kept))), value: result(kept) }
    }
    const rows = { state: "binary?", add: [item], remove: [item], merge: ["binary"] }
    super([], { in: rows, out: { state: "binary", value: gives }, doc }, handle)
    this.aggregate = { removes: Boolean(remove), merges: Boolean(merge) }
  }
}

/** @param {any} spec */
export const aggregate = (spec) => new Aggregate(spec)
