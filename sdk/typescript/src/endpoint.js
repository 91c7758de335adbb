// Endpoints. The promise of a missing response never settles: the host discards the handler's effects, sends its requests,
// and calls it again from the start. A handler runs in rounds: it receives the responses to the requests of a round only
// when no promise callback is left to run. Concurrent branches therefore interleave in the same way in every replay.
// Workflows use execution.js instead of rounds.

/** @typedef {import("./host.js").Host} Host */
/** @typedef {{json?: any, body?: string | Uint8Array, params?: any, headers?: any}} Options */

const NEWLINE = 10
const OPTIONS = ["json", "body", "params", "headers"]

/** @param {object | string} head an object, or its JSON */
export const lineOf = (head) => `${typeof head === "string" ? head : JSON.stringify(head)}\n`

/** Returns the ABI's encoding of a request or response. @param {object | string} head @param {string | Uint8Array} body */
export function encodeMessage(head, body) {
  const encoder = new TextEncoder()
  if (typeof body === "string") return encoder.encode(lineOf(head) + body)
  if (!(body instanceof Uint8Array)) throw new TypeError("body must be a string or a Uint8Array; use json for other values")
  const line = encoder.encode(lineOf(head))
  const whole = new Uint8Array(line.length + body.length)
  whole.set(line)
  whole.set(body, line.length)
  return whole
}

/** @param {Uint8Array} encoded @returns {[any, Uint8Array]} the head and the body */
export function decodeMessage(encoded) {
  const end = encoded.indexOf(NEWLINE)
  return [JSON.parse(new TextDecoder().decode(encoded.subarray(0, end))), encoded.slice(end + 1)]
}

/**
 * Passes a request to the host.
 * @param {Host} run @param {string} head @param {string | Uint8Array} body
 * @param {(head: any, body: Uint8Array) => any} read converts the response
 */
function issue(run, head, body, read) {
  if (run.execution) return run.execution.start(head, body, read)
  const encoded = run.request(encodeMessage(head, body))
  return new Promise((resolve) => run.round.push(encoded && (() => resolve(decodeMessage(encoded))))).then(([outcome, received]) =>
    read(outcome, received),
  )
}

/** Ends a round, and reports whether it has delivered responses. It delivers none if one is missing. @param {Host} run */
export function deliver(run) {
  if (run.execution) return run.execution.deliver()
  const round = run.round.splice(0)
  if (round.includes(undefined)) return false
  for (const settle of round) settle?.()
  return round.length > 0
}

/** @type {InstanceType<typeof TextDecoder> | undefined} */
let decoder

class EndpointResponse {
  /** @param {number} status @param {Record<string, string>} headers @param {Uint8Array} body */
  constructor(status, headers, body) {
    this.status = status
    this.ok = status >= 200 && status < 300
    this.headers = headers
    this.body = body
  }

  text() {
    decoder ??= new TextDecoder()
    return decoder.decode(this.body)
  }

  json() {
    try {
      const text = this.text()
      return JSON.parse(text[0] === "\uFEFF" ? text.slice(1) : text)
    } catch (e) {
      throw new SyntaxError(`the response with status ${this.status} is not JSON: ${e instanceof Error ? e.message : e}`)
    }
  }
}

export class EndpointError extends Error {
  /** @param {string} message @param {EndpointResponse} response */
  constructor(message, response) {
    super(message)
    this.name = "EndpointError"
    this.response = response
  }
}

/** Returns the entries of an object, Map or URLSearchParams. @param {string} option @param {any} given @returns {[string, any][]} */
function entriesOf(option, given) {
  const entries = typeof given !== "object" ? [given] : Symbol.iterator in given ? [...given] : Object.entries(given)
  if (!entries.every((entry) => Array.isArray(entry) && entry.length === 2))
    throw new TypeError(`${option} must be an object, a Map or a URLSearchParams`)
  return entries
}

/** Reports whether a body is a URLSearchParams, which exists only if the script uses it. @param {unknown} body @returns {boolean} */
const isForm = (body) => typeof URLSearchParams === "function" && body instanceof URLSearchParams

/** Converts the value of a parameter or header. @param {string} name @param {any} value */
function textOf(name, value) {
  if (value instanceof Date) return value.toISOString()
  if (value.toString === Object.prototype.toString) throw new TypeError(`${name}: expected a string, number or boolean, got an object`)
  return `${value}`
}

/** @param {any} given @returns {Record<string, string>} */
function headersOf(given) {
  const present = entriesOf("headers", given).filter(([, value]) => value != null)
  return Object.fromEntries(present.map(([name, value]) => [name.toLowerCase(), textOf(name, value)]))
}

/** @param {string} path @param {any} params */
function withQuery(path, params) {
  const query = entriesOf("params", params)
    .flatMap(([name, values]) => [values].flat().map((value) => [name, value]))
    .filter(([, value]) => value != null)
    .map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(textOf(name, value))}`)
    .join("&")
  return query ? `${path}${path.includes("?") ? "&" : "?"}${query}` : path
}

/** Returns the object through which handlers call an endpoint. @param {Host} run @param {string} endpoint */
export function endpointOf(run, endpoint) {
  /** @type {Map<string, string>} the JSON that precedes the path in a request without headers, by method and content type */
  const starts = new Map()
  /** @param {string} method @param {string} path @param {string} contentType @param {Record<string, string>} headers */
  const headOf = (method, path, contentType, headers) => {
    if (contentType) headers["content-type"] ??= contentType
    return JSON.stringify({ endpoint, method: method.toUpperCase(), headers, path })
  }
  /** @param {any} outcome @param {Uint8Array} received */
  const read = (outcome, received) => {
    const response = new EndpointResponse(outcome.status, outcome.headers, received)
    if (!outcome.error) return response
    run.execution?.check(outcome, response)
    throw new EndpointError(outcome.error, response)
  }
  /** @param {string} method @param {string} path @param {Options} options */
  const request = (method, path = "", options = {}) => {
    if (typeof options !== "object") throw new TypeError("the request options must be an object, such as { body } or { json }")
    for (const name in options)
      if (!OPTIONS.includes(name) && Object.hasOwn(options, name))
        throw new TypeError(`unknown request option ${name}; use json, body, params or headers`)
    let contentType = ""
    let body = options.body ?? ""
    if (body && isForm(body)) {
      body = `${body}`
      contentType = "application/x-www-form-urlencoded"
    }
    if (options.json !== undefined) {
      if (options.body !== undefined) throw new TypeError("a request cannot have both json and body")
      body = JSON.stringify(options.json, plainCollections)
      contentType = "application/json"
    }
    const target = options.params == null ? path : withQuery(path, options.params)
    if (options.headers != null) return issue(run, headOf(method, target, contentType, headersOf(options.headers)), body, read)
    const key = `${method} ${contentType}`
    if (!starts.has(key)) starts.set(key, headOf(method, "", contentType, {}).slice(0, -'""}'.length))
    return issue(run, `${starts.get(key)}${JSON.stringify(target)}}`, body, read)
  }
  /** @param {string} method @returns {(path?: string, options?: Options) => Promise<any>} */
  const using = (method) => (path, options) => request(method, path, options)
  return { request, get: using("GET"), post: using("POST"), put: using("PUT"), patch: using("PATCH"), delete: using("DELETE") }
}

/** Converts the collections that JSON.stringify would write as {}. @param {string} _ @param {unknown} value */
export function plainCollections(_, value) {
  return value instanceof Map ? Object.fromEntries(value) : value instanceof Set ? [...value] : value
}
