// Columns and state as a script declares them. Type names and kinds follow abi/README.md.

/** The kinds of weir.h. @type {Record<string, number>} */
const PLAIN = {
  bool: 1,
  int8: 2,
  int16: 3,
  int32: 4,
  int64: 5,
  float32: 6,
  float64: 7,
  utf8: 9,
  binary: 10,
  date32: 11,
  timestamp: 12,
}
export const BOOL = 1,
  INT8 = 2,
  INT16 = 3,
  INT32 = 4,
  INT64 = 5,
  FLOAT32 = 6,
  FLOAT64 = 7,
  DECIMAL = 8,
  UTF8 = 9,
  BINARY = 10,
  DATE32 = 11,
  TIMESTAMP = 12,
  LIST = 13,
  STRUCT = 14,
  MAP = 15
const MAP_KEYS = [BOOL, INT8, INT16, INT32, INT64, UTF8, DATE32, TIMESTAMP]
const MAX_LEVELS = 16
const DAY = 86_400_000

/** A nullable type. A plain column uses a question mark instead. */
export class Nullable {
  /** @param {unknown} of */
  constructor(of) {
    this.of = of
  }
}

/** A column that is a map. */
export class Dict {
  /** @param {unknown} key @param {unknown} value */
  constructor(key, value) {
    this.key = key
    this.value = value
  }
}

/** The type of a column or of a nested value. base/value.h reads it. */
export class Type {
  nullable = false
  exact = false // an int64 that is a bigint here
  precision = 0
  scale = 0
  /** @type {string[]} */
  names = [] // of a struct's members
  /** @type {Type[]} */
  kids = []

  /** @param {string} text @param {number} kind @param {Partial<Type>} [more] */
  constructor(text, kind, more) {
    this.text = text
    this.kind = kind
    Object.assign(this, more)
  }

  toString() {
    return this.text + (this.nullable ? "?" : "")
  }

  /** The members of a struct as a schema. */
  get columns() {
    return this.names.map((name, i) => `${name}:${this.kids[i]}`).join()
  }

  /** The members of a struct as a row of state. @returns {string} */
  get fields() {
    return this.kind === STRUCT ? this.names.map((name, i) => `${i + 1}:${name}:${this.kids[i]}`).join() : `1:value:${this}`
  }

  /** Whether a row has columns that are lists, structs or maps. */
  get nested() {
    return this.kids.some((kid) => kid.kind >= LIST)
  }
}

/**
 * Returns the type of a declaration: a string, a list with one element, or an object of columns.
 * @param {unknown} of
 * @returns {Type}
 */
export function typeOf(of, level = 1) {
  if (level > MAX_LEVELS) throw new TypeError(`the type is nested more than ${MAX_LEVELS} levels deep`)
  if (of instanceof Nullable) return Object.assign(typeOf(of.of, level), { nullable: true })
  if (typeof of === "string") return plain(of)
  if (Array.isArray(of)) {
    if (of.length !== 1) throw new TypeError('a list must have exactly one element type, as in ["utf8"]')
    const item = typeOf(of[0], level + 1)
    return new Type(`list<${item}>`, LIST, { kids: [item] })
  }
  if (of instanceof Dict) {
    const key = typeOf(of.key, level + 2),
      value = typeOf(of.value, level + 2)
    checkMapKey(key)
    return new Type(`map<${key},${value}>`, MAP, { kids: [key, value] })
  }
  if (typeof of !== "object" || !of) throw new TypeError(`${of} is not a column type`)
  const names = Object.keys(of)
  if (!names.length) throw new TypeError("a row requires at least one column")
  const type = new Type("", STRUCT, { names })
  type.kids = names.map((name) => {
    try {
      return typeOf(/** @type {Record<string, unknown>} */ (of)[name], level + 1)
    } catch (e) {
      throw prefixed(name, e)
    }
  })
  type.text = `struct<${type.columns}>`
  return type
}

/** @param {string} text */
function plain(text) {
  const nullable = text.endsWith("?"),
    name = nullable ? text.slice(0, -1) : text
  if (name === "bigint") return new Type("int64", INT64, { nullable, exact: true })
  if (Object.hasOwn(PLAIN, name)) return new Type(name, PLAIN[name] ?? 0, { nullable })
  const [, digits, places] = /^decimal\((\d+),(\d+)\)$/.exec(name) ?? []
  if (!digits) {
    throw new TypeError(
      `unknown type "${text}"; available: ${Object.keys(PLAIN).join(", ")}, bigint and decimal(10,2), with ? for a nullable column`,
    )
  }
  const precision = Number(digits),
    scale = Number(places)
  if (precision < 1 || precision > 38 || scale > precision)
    throw new TypeError(`${name}: the precision must be 1 to 38, and the scale must not exceed it`)
  return new Type(name, DECIMAL, { nullable, precision, scale })
}

/** @param {Type} key */
export function checkMapKey(key) {
  if (!MAP_KEYS.includes(key.kind) || key.nullable)
    throw new TypeError(`invalid map key type ${key}; use utf8, bool, an integer, date32 or timestamp`)
}

/** @param {string} name @param {unknown} e */
function prefixed(name, e) {
  if (e instanceof Error) e.message = `${name}: ${e.message}`
  return e
}

/**
 * Returns the initial state of a key.
 * @param {Type} type
 * @returns {any}
 */
export function zero(type) {
  if (type.nullable) return null
  switch (type.kind) {
    case BOOL:
      return false
    case DECIMAL:
      return type.scale ? `0.${"0".repeat(type.scale)}` : "0"
    case UTF8:
      return ""
    case BINARY:
      return new Uint8Array(0)
    case LIST:
      return []
    case MAP:
      return new Map()
    case STRUCT:
      return Object.fromEntries(type.names.map((name, i) => [name, zero(/** @type {Type} */ (type.kids[i]))]))
    default:
      return type.exact ? 0n : 0
  }
}

/** @type {Record<number, number>} */
const BITS = { [INT8]: 8, [INT16]: 16, [INT32]: 32 }

/**
 * Throws if a value is invalid. The sandbox also calls it to explain a value that it has rejected.
 * @param {Type} type
 * @param {any} value
 * @returns {void}
 */
export function check(type, value, where = "") {
  const kind = type.kind
  /** @param {string} text */
  const wrong = (text, Kind = TypeError) => new Kind(where ? `${where}: ${text}` : text)
  /** @param {string} want */
  const other = (want) => wrong(`expected ${want}, got ${nameOf(value)}`)
  if (value === null || value === undefined) {
    if (type.nullable) return
    throw wrong(`expected ${type}, got ${value}; use ${kind < LIST ? `${type}?` : "nullable(…)"} if it may be null`)
  }
  if (type.exact) {
    if (typeof value !== "bigint") throw other("a bigint")
    if (BigInt.asIntN(64, value) !== value) throw wrong(`${value} does not fit in 64 bits`, RangeError)
  } else if (kind === BOOL) {
    if (typeof value !== "boolean") throw other("a boolean")
  } else if (kind === UTF8) {
    if (typeof value !== "string") throw other("a string")
  } else if (kind === DECIMAL) {
    if (typeof value !== "string") throw other("a decimal string")
    checkDecimal(type, value, wrong)
  } else if (kind === BINARY) {
    if (!(value instanceof Uint8Array)) throw other("a Uint8Array")
  } else if (kind === LIST) {
    if (!Array.isArray(value)) throw other("an array")
    for (const [i, item] of value.entries()) check(/** @type {Type} */ (type.kids[0]), item, `${where}[${i}]`)
  } else if (kind === MAP) {
    if (!(value instanceof Map)) throw other("a Map")
    for (const [key, item] of value) {
      check(/** @type {Type} */ (type.kids[0]), key, `${where}: key`)
      check(/** @type {Type} */ (type.kids[1]), item, `${where}[${key}]`)
    }
  } else if (kind === STRUCT) {
    if (typeof value !== "object" || Array.isArray(value) || value instanceof Map) throw other(`an object with ${type.names.join(", ")}`)
    for (const [i, name] of type.names.entries()) check(/** @type {Type} */ (type.kids[i]), value[name], where ? `${where}.${name}` : name)
  } else {
    if (typeof value !== "number") throw other("a number")
    if (kind === FLOAT32 || kind === FLOAT64) return
    if (kind === TIMESTAMP) {
      if (!(Math.abs(value) < 9.2e15))
        throw wrong(`${value} is not a valid time; expected milliseconds since the epoch, as returned by Date.now()`, RangeError)
      return
    }
    if (kind === DATE32) {
      if (value % DAY !== 0 || !(Math.abs(value / DAY) < 2 ** 31))
        throw wrong(`${value} is not a valid date; expected the time of midnight UTC`, RangeError)
      return
    }
    if (!Number.isInteger(value)) throw wrong(`${value} is not a valid ${type.text}; round it`, RangeError)
    if (kind === INT64 && !Number.isSafeInteger(value))
      throw wrong(`${value} exceeds the safe integer range; declare it as bigint`, RangeError)
    const half = 2 ** ((BITS[kind] ?? 64) - 1)
    if (value < -half || value >= half) throw wrong(`${value} is out of range for ${type.text}`, RangeError)
  }
}

/** @param {Type} type @param {string} value @param {(text: string, Kind?: any) => Error} wrong */
function checkDecimal(type, value, wrong) {
  const [whole, , before = "", after = ""] = /^([+-]?)(\d*)(?:\.(\d*))?$/.exec(value) ?? []
  if (whole === undefined || !(before + after)) throw wrong(`"${value}" is not a valid decimal`)
  if (/[1-9]/.test(after.slice(type.scale))) throw wrong(`${value} has more than ${type.scale} decimal places; round it`, RangeError)
  if (before.replace(/^0+/, "").length > type.precision - type.scale)
    throw wrong(`${value} has more than ${type.precision} digits`, RangeError)
}

/** @param {any} value */
function nameOf(value) {
  if (typeof value !== "object") return `a ${typeof value}`
  const name = value.constructor?.name || "Object"
  return /^[AEIO]/.test(name) ? `an ${name}` : `a ${name}`
}
