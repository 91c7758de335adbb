// JSON without rounding. JSON.parse and JSON.stringify offer no portable access to the text of a number, so such numbers pass
// through them as strings with a prefix that the data cannot predict.
const PREFIX = `bigint-${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}:`
const PREFIXED = new RegExp(`"${PREFIX}(-?\\d+)"`, "g")
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
// A double holds any number with at most 15 digits.
const MANY_DIGITS = /[\d.]{16}/

/** @param {string} number */
const significantDigits = (number) => number.replace(/[eE].*|[-.]/g, "").replace(/^0+|0+$/g, "")

/** Parses JSON. A number that would be rounded becomes a bigint or a string. @param {string} text @returns {any} */
export function parse(text) {
  if (!MANY_DIGITS.test(text)) return JSON.parse(text)
  const quoted = text.replace(STRING_OR_NUMBER, (token) => {
    if (token.startsWith('"')) return token
    if (/^-?\d+$/.test(token)) return Number.isSafeInteger(Number(token)) ? token : `"${PREFIX}${token}"`
    return significantDigits(token) === significantDigits(String(Number(token))) ? token : `"${token}"`
  })
  return JSON.parse(quoted, (_, value) =>
    typeof value === "string" && value.startsWith(PREFIX) ? BigInt(value.slice(PREFIX.length)) : value,
  )
}

/** Writes JSON, with a bigint as a number. It rejects values that JSON.stringify would replace with null or {}. @param {unknown} root */
export function stringify(root) {
  return JSON.stringify(root, (_, value) => {
    if (typeof value === "number" && !Number.isFinite(value)) throw new RangeError(`${value} cannot be written as JSON`)
    if (value instanceof Map) throw new TypeError("a Map cannot be written as JSON; convert it with Object.fromEntries(map)")
    if (value instanceof Set) throw new TypeError("a Set cannot be written as JSON; convert it with [...set]")
    return typeof value === "bigint" ? PREFIX + value : value
  }).replace(PREFIXED, "$1")
}
