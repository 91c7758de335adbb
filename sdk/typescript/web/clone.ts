// structuredClone, as in https://html.spec.whatwg.org/multipage/structured-data.html.
import { DOMException } from "./exception.ts"
import { define, unsupported } from "./unsupported.ts"

const ERRORS = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError]

function clone(value: unknown, seen: Map<object, unknown>): unknown {
  if (typeof value === "function" || typeof value === "symbol" || [WeakMap, WeakSet, Promise].some((type) => value instanceof type)) {
    throw new DOMException(`${String(value)} could not be cloned.`, "DataCloneError")
  }
  if (typeof value !== "object" || value === null) return value
  if (seen.has(value)) return seen.get(value)
  const copy = shallow(value, seen)
  seen.set(value, copy)
  if (value instanceof Map && copy instanceof Map) {
    for (const [k, v] of value) copy.set(clone(k, seen), clone(v, seen))
  } else if (value instanceof Set && copy instanceof Set) {
    for (const v of value) copy.add(clone(v, seen))
  } else if (value instanceof Error) {
    define(copy, { stack: value.stack, ...("cause" in value && { cause: clone(value.cause, seen) }) })
  } else if (Array.isArray(copy) || Object.getPrototypeOf(copy) === Object.prototype) {
    for (const [k, v] of Object.entries(value)) {
      Object.defineProperty(copy, k, { value: clone(v, seen), writable: true, enumerable: true, configurable: true })
    }
  }
  return copy
}

/** Returns a copy of a value without the values that it contains. */
function shallow(value: object, seen: Map<object, unknown>): object {
  if (Array.isArray(value)) return new Array(value.length)
  if (value instanceof Date) return new Date(value.getTime())
  if (value instanceof RegExp) return new RegExp(value.source, value.flags)
  if (value instanceof Map) return new Map()
  if (value instanceof Set) return new Set()
  if (value instanceof ArrayBuffer) return value.slice(0)
  if (value instanceof Error) return new (ERRORS.find((type) => type.name === value.name) ?? Error)(value.message)
  if ([Boolean, Number, String, BigInt].some((type) => value instanceof type)) return Object(value.valueOf())
  if (!ArrayBuffer.isView(value)) return {}
  const type = Reflect.get(globalThis, Reflect.get(value, Symbol.toStringTag))
  return new type(clone(value.buffer, seen), value.byteOffset, "length" in value ? value.length : value.byteLength)
}

define(globalThis, {
  structuredClone: (value: unknown, options?: { transfer?: unknown[] }) =>
    options?.transfer?.length ? unsupported("structuredClone with transfer") : clone(value, new Map()),
})
