// Buffer, as in https://nodejs.org/api/buffer.html.
import { ENCODINGS, encodingOf, utf8, utf16le } from "./bufferencodings.ts"
import { inRange, numberMethods } from "./buffernumbers.ts"
import { bytesOf } from "./encoding.ts"
import { define, unsupported } from "./unsupported.ts"

type Pattern = string | number | Uint8Array
type Argument = number | string | undefined

class Bytes extends Uint8Array {}

const index = (name: string, value: unknown) => inRange(name, value, 0, Number.MAX_SAFE_INTEGER)

function checked(value: unknown) {
  if (value instanceof Uint8Array) return value
  throw new TypeError("the argument must be a Buffer or a Uint8Array")
}

const patternOf = (value: Pattern, encoding: Argument) =>
  typeof value === "string" ? encodingOf(encoding).encode(value) : typeof value === "number" ? Uint8Array.of(value) : checked(value)

/** Splits arguments in which an encoding follows up to two optional numbers. */
function withEncoding([a, b, c]: Argument[]): [Argument, (number | undefined)?, (number | undefined)?] {
  return typeof a === "string" ? [a] : typeof b === "string" ? [b, a] : [c, a, b]
}

function from(value: unknown, second?: Argument, length?: number): Uint8Array {
  if (typeof value === "string") return new Bytes(encodingOf(typeof second === "string" && second).encode(value))
  if (value instanceof ArrayBuffer) return new Bytes(value, Number(second ?? 0), length)
  if (value instanceof String) return from(`${value}`, second)
  if (typeof value === "object" && value !== null) {
    if ("length" in value) return new Bytes(value as number[])
    if ("type" in value && value.type === "Buffer" && "data" in value) return from(value.data)
  }
  throw new TypeError("the first argument must be a string, an array, a Buffer or an ArrayBuffer")
}

function alloc(size: number, value?: Pattern, encoding?: string) {
  const bytes = new Bytes(index("size", typeof size === "number" ? Math.floor(size) : size))
  return value ? methods.fill.call(bytes, value, encoding) : bytes
}

function compare(a: Uint8Array, b: Uint8Array) {
  const shared = Math.min(checked(a).length, checked(b).length)
  let i = 0
  while (i < shared && a[i] === b[i]) i++
  return Math.sign((a[i] ?? -1) - (b[i] ?? -1))
}

const search = (step: 1 | -1) =>
  function (this: Uint8Array, value: Pattern, ...rest: Argument[]) {
    const [encoding, offset] = withEncoding(rest)
    if (encodingOf(encoding) === utf16le) unsupported("searching a Buffer in UTF-16")
    const pattern = patternOf(value, encoding)
    const last = this.length - pattern.length
    let at = Math.trunc(Number(offset))
    at = Number.isNaN(at) ? (step > 0 ? 0 : this.length) : at < 0 ? at + this.length : at
    if (pattern.length === 0) return Math.min(Math.max(at, 0), last)
    for (at = step > 0 ? Math.max(at, 0) : Math.min(at, last); at >= 0 && at <= last; at += step) {
      if (this[at] === pattern[0] && pattern.every((byte, i) => this[at + i] === byte)) return at
    }
    return -1
  }

const swap = (size: number) =>
  function (this: Uint8Array) {
    if (this.length % size) throw new RangeError(`the length must be a multiple of ${size}`)
    for (let i = 0; i < this.length; i += size) this.subarray(i, i + size).reverse()
    return this
  }

const methods = {
  slice: Uint8Array.prototype.subarray,
  indexOf: search(1),
  lastIndexOf: search(-1),
  swap16: swap(2),
  swap32: swap(4),
  swap64: swap(8),
  includes(this: Uint8Array, value: Pattern, ...rest: Argument[]) {
    return search(1).call(this, value, ...rest) >= 0
  },
  toString(this: Uint8Array, encoding?: string, start = 0, end = this.length) {
    const whole = start === 0 && end === this.length
    return encodingOf(encoding).decode(whole ? this : bytesOf(this).subarray(Math.max(start, 0), Math.max(end, 0)))
  },
  toJSON(this: Uint8Array) {
    return { type: "Buffer", data: [...this] }
  },
  equals(this: Uint8Array, other: Uint8Array) {
    return compare(this, other) === 0
  },
  compare(this: Uint8Array, other: Uint8Array, otherStart = 0, otherEnd = other.length, start = 0, end = this.length) {
    const own = this.subarray(index("sourceStart", start), inRange("sourceEnd", end, 0, this.length))
    return compare(own, other.subarray(index("targetStart", otherStart), inRange("targetEnd", otherEnd, 0, other.length)))
  },
  copy(this: Uint8Array, target: Uint8Array, at = 0, start = 0, end = this.length) {
    const into = bytesOf(target).subarray(index("targetStart", at))
    const bytes = this.subarray(inRange("sourceStart", start, 0, this.length), Math.min(index("sourceEnd", end), start + into.length))
    into.set(bytes)
    return bytes.length
  },
  write(this: Uint8Array, text: string, ...rest: Argument[]) {
    if (typeof text !== "string") throw new TypeError("the argument must be a string")
    const [name, offset = 0, length = this.length] = withEncoding(rest)
    const into = this.subarray(inRange("offset", offset, 0, this.length), offset + inRange("length", length, 0, this.length))
    const encoding = encodingOf(name)
    if (encoding === utf8) return new TextEncoder().encodeInto(text, into).written
    const bytes = encoding.encode(text).subarray(0, encoding === utf16le ? into.length & ~1 : into.length)
    into.set(bytes)
    return bytes.length
  },
  fill(this: Uint8Array, value: Pattern, ...rest: Argument[]) {
    const [encoding, start = 0, end = this.length] = withEncoding(rest)
    const into = this.subarray(index("offset", start), inRange("end", end, 0, this.length))
    const pattern = patternOf(value || 0, encoding)
    if (pattern.length === 0 && into.length > 0) throw new TypeError("the fill value contains no bytes")
    for (let i = 0; i < into.length; i++) into[i] = pattern[i % pattern.length] as number
    return this
  },
}

// Old libraries call Buffer without new, so it cannot be a class.
function Buffer(value: unknown, second?: Argument, length?: number) {
  return typeof value === "number" ? alloc(value) : from(value, second, length)
}
Object.setPrototypeOf(Buffer, Uint8Array)
Object.defineProperty(Buffer, Symbol.species, { value: Bytes })
Object.assign(Buffer, {
  prototype: Bytes.prototype,
  from,
  alloc,
  compare,
  allocUnsafe: (size: number) => alloc(size),
  allocUnsafeSlow: (size: number) => alloc(size),
  isBuffer: (value: unknown) => value instanceof Bytes,
  isEncoding: (name: unknown) => typeof name === "string" && ENCODINGS.has(name.toLowerCase()),
  byteLength: (value: string | ArrayBuffer, encoding?: string) =>
    (typeof value === "string" ? from(value, encoding) : bytesOf(value)).length,
  concat(parts: Uint8Array[], length = parts.reduce((sum, part) => sum + part.length, 0)) {
    const whole = alloc(parts.length && length)
    let at = 0
    for (const part of parts) at += methods.copy.call(checked(part), whole, at)
    return whole
  },
})
define(Bytes.prototype, { ...methods, ...numberMethods, toLocaleString: methods.toString, constructor: Buffer })
define(globalThis, { Buffer })
