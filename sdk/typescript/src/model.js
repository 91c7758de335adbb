// ONNX models that the host evaluates, as in abi/README.md, section 11.

import { host } from "./host.js"

const ERROR = 0,
  BOOLEAN = 3,
  TEXT = 4
const HEADER = 8

/** The models that the script has declared. @type {Set<string>} */
export const models = new Set()

/** @typedef {import("./index.js").Features} Features */

class Model {
  #name

  /** @param {string} name */
  constructor(name) {
    this.#name = new TextEncoder().encode(name)
  }

  /** @param {Features} features */
  predict(features) {
    const result = host().predictNumbers?.(this.#name, features) ?? host().predict(this.#request([features]))
    return Array.isArray(result) ? result : valuesOf(result)
  }

  /** @param {readonly Features[]} rows */
  predictBatch(rows) {
    const values = valuesOf(host().predict(this.#request(rows)))
    const size = values.length / rows.length
    return rows.map((_, i) => values.slice(i * size, (i + 1) * size))
  }

  /** @param {readonly Features[]} rows */
  #request(rows) {
    const texts = [this.#name]
    const numbers = rows.map((row) => numbersOf(row, texts))
    const width = numbers[0]?.length ?? 0
    if (rows.length > 1 && numbers.some((row, i) => row.length !== width || rows[i]?.length !== rows[0]?.length))
      throw new RangeError("the rows have different numbers of values or of strings")
    let at = HEADER + 8 * width * rows.length
    const request = new Uint8Array(texts.reduce((size, text) => size + 4 + text.length, at))
    const view = new DataView(request.buffer)
    const all = new Float64Array(request.buffer, HEADER, width * rows.length)
    view.setUint32(0, rows.length, true)
    view.setUint32(4, all.length, true)
    for (let i = 0; i < numbers.length; i++) all.set(/** @type {ArrayLike<number>} */ (numbers[i]), i * width)
    for (const text of texts) {
      view.setUint32(at, text.length, true)
      request.set(text, at + 4)
      at += 4 + text.length
    }
    return request
  }
}

/** Returns the numbers of a row, and appends its strings. @param {Features} row @param {Uint8Array[]} texts */
function numbersOf(row, texts) {
  if (row instanceof Float64Array || row instanceof Float32Array) return row
  const numbers = []
  for (let i = 0; i < row.length; i++) {
    const x = row[i]
    if (typeof x === "number") numbers.push(x)
    else if (typeof x === "string") texts.push(new TextEncoder().encode(x))
    else if (typeof x === "boolean" || typeof x === "bigint" || x === null) numbers.push(Number(x ?? NaN))
    else throw new TypeError(`feature ${i} must be a number, a string or null, but its type is ${typeof x}`)
  }
  return numbers
}

/** @param {Uint8Array} response @returns {(number | boolean | string)[]} */
function valuesOf(response) {
  if (response[0] === ERROR) throw new RangeError(new TextDecoder().decode(response.subarray(HEADER)))
  if (response[0] !== TEXT) {
    const numbers = Array.from(new Float64Array(response.buffer, HEADER))
    return response[0] === BOOLEAN ? numbers.map(Boolean) : numbers
  }
  const view = new DataView(response.buffer)
  const texts = []
  for (let at = HEADER, end = 0; at < response.length; at = end) {
    end = at + 4 + view.getUint32(at, true)
    texts.push(new TextDecoder("utf-8", { ignoreBOM: true }).decode(response.subarray(at + 4, end)))
  }
  return texts
}

/** @param {string} name */
export function model(name) {
  models.add(name)
  return new Model(name)
}
