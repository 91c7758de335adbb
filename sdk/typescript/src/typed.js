// Rows that are derived from types: keyed<Visit, Total>("user", …). Types are erased when the script runs, so
// platform/tools/modulefile/typed.go passes them before the other arguments.
import { Dict, Nullable } from "./schema.js"

const TYPES = "$types"

/** @param {any} t @returns {any} */
function column(t) {
  if (typeof t === "string") return t
  if (t.list) return [column(t.list)]
  if (t.map) return new Dict(column(t.map[0]), column(t.map[1]))
  if (t.null) return new Nullable(column(t.null))
  return row(t.struct)
}

/** @param {[string, any][]} members */
const row = (members) => Object.fromEntries(members.map(([name, t]) => [name, column(t)]))

/** Returns the rows that a call derives from types, if any. @param {any} first @returns {Record<string, any> | undefined} */
export function told(first) {
  const types = first?.[TYPES]
  return types && Object.fromEntries(Object.entries(types).map(([name, members]) => [name, row(members)]))
}

/** Infers the column type of a value. @param {any} v @returns {any} */
function guess(v) {
  if (typeof v === "string") return "utf8"
  if (typeof v === "number") return "float64"
  if (typeof v === "boolean") return "bool"
  if (typeof v === "bigint") return "bigint"
  if (v instanceof Uint8Array) return "binary"
  if (Array.isArray(v) && v.length) return [guess(v[0])]
  if (v && Object.getPrototypeOf(v) === Object.prototype) return guessRow(v)
  throw new TypeError("specify the output type as the last type argument: keyed<Visit, Total, Out>(…)")
}

/** @param {any} row */
const guessRow = (row) => Object.fromEntries(Object.entries(row ?? {}).map(([name, v]) => [name, guess(v)]))

/**
 * Returns the columns that a handler emits for an empty row.
 * @param {(...args: any[]) => any} handle @param {any[]} rows
 */
export function outcome(handle, rows) {
  /** @type {any[]} */
  const given = []
  const out = {
    emit: (/** @type {any} */ row) => void given.push(row),
    random: () => 0,
    forget: () => undefined,
    time: 0,
    watermark: 0,
    now: 0,
    attempt: 1,
    kind: "insert",
    key: "",
  }
  try {
    const answer = handle(...rows, out)
    if (answer) given.push(answer)
  } catch {
    // rows that were emitted before the error may suffice
  }
  return guess(given[0])
}
