// The client of Weir's plain HTTP API. It needs only fetch. client.d.ts documents it.
import { parse, stringify } from "./exactjson.js"

/** @import { CallOptions, ClientOptions, Key, NewRecord, PublishOptions, ReadOptions, StartOptions, WorkflowStatus } from "./client.d.ts" */
/** @typedef {[string, string][]} Query */
/** @typedef {PublishOptions & { body?: unknown, typename?: string, anonymous?: boolean }} Request */

// The server writes to a stream at least every 15 seconds.
const STREAM_TIMEOUT = 45_000
const RESULT_WAIT = "25s" // below the idle timeouts of common proxies
const COMMAND_RETRY = 60_000
const FIRST_BACKOFF = 100
const MAX_BACKOFF = 5000
const RETRIED_CODES = ["unavailable", "internal", "unknown"]

export class WeirError extends Error {
  /** @param {{ code: string, message: string, hint?: string }} error */
  constructor({ code, message, hint = "" }) {
    super(hint ? `${message}; ${hint}` : message)
    this.name = "WeirError"
    this.code = code
    this.hint = hint
  }
}

export class WorkflowError extends WeirError {
  /** @param {WorkflowStatus} status */
  constructor(status) {
    super({ code: "aborted", message: status.error ?? `the workflow was ${status.state}` })
    this.name = "WorkflowError"
    this.status = status
  }
}

export class Client {
  #options
  /** @type {Promise<string> | undefined} The last result of a token function. */
  #token

  /** @param {ClientOptions} [options] */
  constructor(options = {}) {
    this.#options = options
  }

  /** @param {string} topic @param {NewRecord | readonly NewRecord[]} records @param {PublishOptions} [options] */
  async publish(topic, records, options) {
    await this.write(topic, records, options)
  }

  /** @param {string} topic @param {NewRecord | readonly NewRecord[]} records @param {PublishOptions} [options] */
  async write(topic, records, { idempotencyKey, signal } = {}) {
    const body = [records].flat().map(checkFields).map(encodeRecord)
    const response = await this.#send(`topics/${encodeURIComponent(topic)}/batch`, [], { body, idempotencyKey, signal })
    parse(await response.text()) // fails for a response that is not from Weir
    return response.headers.get("Weir-Position") || "now"
  }

  /** @param {string} topic @param {CallOptions & { from?: string | number, follow?: boolean }} [options] */
  async *read(topic, { from = "start", follow = false, signal } = {}) {
    const path = `topics/${encodeURIComponent(topic)}/records`
    for await (const record of this.#stream(path, [["follow", String(follow)]], ["from", String(from)], follow, signal)) {
      yield decodeRecord(record)
    }
  }

  /** @param {string} sql @param {readonly Key[]} [parameters] @param {ReadOptions} [options] */
  async sql(sql, parameters = [], options = {}) {
    /** @type {(value: unknown) => unknown} */
    const encode = (value) => (Array.isArray(value) ? value.map(encode) : value instanceof Date ? { timestamp: value } : value)
    /** @type {{ columns: { name: string }[], rows: unknown[][] }} */
    const result = await this.#call("sql", encodeAfter(options), { body: { sql, parameters: encode(parameters) }, signal: options.signal })
    return { ...result, rows: result.rows.map((row) => Object.fromEntries(result.columns.map((c, i) => [c.name, row[i]]))) }
  }

  /** @param {CallOptions} [options] */
  async views(options = {}) {
    return (await this.#call("views", [], options)).views
  }

  /** @param {string} view @param {Key} key @param {ReadOptions} [options] */
  async lookup(view, key, options) {
    return (await this.lookupMany(view, [key], options))[0]
  }

  /** @param {string} view @param {readonly Key[]} keys @param {ReadOptions} [options] */
  async lookupMany(view, keys, options = {}) {
    const query = [...encodeKeys(keys), ...encodeAfter(options)]
    return keys.length ? (await this.#call(`views/${encodeURIComponent(view)}/rows`, query, options)).rows : []
  }

  /** @param {string} view @param {Key} [prefix] @param {ReadOptions} [options] */
  async lookupPrefix(view, prefix, options = {}) {
    return (await this.#call(`views/${encodeURIComponent(view)}/rows`, [...encodePrefix(prefix), ...encodeAfter(options)], options)).rows
  }

  /** @param {string} view @param {CallOptions & { keys?: readonly Key[], prefix?: Key, cursor?: string }} [options] */
  subscribe(view, { keys, prefix, cursor = "", signal } = {}) {
    if (keys?.length === 0) throw new RangeError("keys must contain at least one key; omit it for all rows")
    const query = [...encodeKeys(keys ?? []), ...encodePrefix(prefix)]
    return this.#stream(`views/${encodeURIComponent(view)}/changes`, query, ["cursor", cursor], true, signal)
  }

  /** @param {Record<string, Key>} binding @param {CallOptions & { views?: readonly string[], ttl?: number }} [options] */
  async createSession(binding, { views, ttl, signal } = {}) {
    // JSON omits undefined, which would widen the session. The server rejects null.
    const bind = Object.fromEntries(Object.entries(binding).map(([column, value]) => [column, value ?? null]))
    return decodeSession(await this.#call("sessions", [], { body: { bind, views, ttl_seconds: ttl && ttl / 1000 }, signal }))
  }

  /** @param {string} tokenId @param {string} idToken @param {CallOptions} [options] */
  async exchangeIdToken(tokenId, idToken, { signal } = {}) {
    const request = { body: { id_token: idToken }, anonymous: true, signal }
    return decodeSession(await this.#call(`sessions/oidc/${encodeURIComponent(tokenId)}`, [], request))
  }

  /** @param {string} type @param {string} id @param {unknown} value @param {PublishOptions & { committed?: boolean }} [options] */
  async call(type, id, value, { committed = true, idempotencyKey, signal } = {}) {
    const path = `functions/${[...type.split("/"), id].map(encodeURIComponent).join("/")}`
    const response = await this.#send(path, [["committed", String(committed)]], { body: value ?? null, idempotencyKey, signal })
    if (response.status === 204) return undefined
    if (response.headers.get("Content-Type") === "application/json") return parse(await response.text())
    return new Uint8Array(await response.arrayBuffer())
  }

  /** @param {string} type @param {string} id */
  workflow(type, id) {
    const path = `workflows/${[...type.split("/"), id].map(encodeURIComponent).join("/")}`
    /** @param {string} action @param {Query} query @param {unknown} body @param {Request} options */
    const post = (action, query, body, { typename, idempotencyKey, signal }) => {
      typename ??= body instanceof Uint8Array ? "io.weir/bytes" : "io.weir/json"
      idempotencyKey ||= toBase64(crypto.getRandomValues(new Uint8Array(16)))
      return this.#retried(`${path}/${action}`, query, { body: body ?? null, typename, idempotencyKey, signal }, COMMAND_RETRY)
    }
    return {
      /** @param {unknown} value @param {StartOptions} [options] */
      start: async (value, options = {}) => (await post("start", startQuery(options), value, options)).created,
      /** @param {string} typename @param {unknown} value @param {PublishOptions} [options] */
      signal: async (typename, value, options) => {
        await post("signal", [], value, { ...options, typename })
      },
      /** @param {CallOptions & { force?: boolean }} [options] */
      cancel: async ({ force = false, signal } = {}) => {
        await this.#call(`${path}/cancel`, [["force", String(force)]], { body: {}, signal })
      },
      /** @param {CallOptions} [options] */
      status: async (options = {}) => decodeStatus(await this.#call(path, [], options)),
      /** @param {CallOptions} [options] */
      result: async (options = {}) => {
        for (;;) {
          const status = decodeStatus(await this.#retried(path, [["wait", RESULT_WAIT]], options, this.#options.reconnectFor ?? 300_000))
          if (status.state === "completed") return status.result
          if (status.ended) throw new WorkflowError(status)
        }
      },
    }
  }

  /**
   * Repeats an idempotent call while the server is unavailable.
   * @param {string} path @param {Query} query @param {Request} options @param {number} limit
   */
  async #retried(path, query, options, limit) {
    const deadline = Date.now() + limit
    for (let backoff = FIRST_BACKOFF; ; backoff = Math.min(2 * backoff, MAX_BACKOFF)) {
      try {
        return await this.#call(path, query, options)
      } catch (e) {
        const transient = e instanceof WeirError ? [...RETRIED_CODES, "deadline_exceeded"].includes(e.code) : e instanceof TypeError
        if (!transient || options.signal?.aborted || Date.now() >= deadline) throw e
      }
      await new Promise((resolve) => setTimeout(resolve, (backoff * (1 + Math.random())) / 2))
    }
  }

  /** @param {string} path @param {Query} query @param {Request} options */
  async #send(path, query, options) {
    const source = options.anonymous ? undefined : this.#options.token
    if (typeof source !== "function") return this.#fetch(path, query, options, source)
    for (let renewed = false; ; renewed = true) {
      this.#token ??= Promise.resolve(source()).catch((e) => {
        this.#token = undefined
        throw e
      })
      const token = this.#token
      try {
        return await this.#fetch(path, query, options, await token)
      } catch (e) {
        if (renewed || !this.#renews(e)) throw e
        if (this.#token === token) this.#token = undefined
      }
    }
  }

  /** Reports whether a new token can fix an error. @param {unknown} e */
  #renews(e) {
    return typeof this.#options.token === "function" && e instanceof WeirError && e.code === "unauthenticated"
  }

  /** @param {string} path @param {Query} query @param {Request} options @param {string} [token] */
  async #fetch(path, query, { body, typename, idempotencyKey, signal }, token) {
    const { url = "http://127.0.0.1:7070", namespace } = this.#options
    const parameters = new URLSearchParams(query)
    const headers = new Headers({ "Content-Type": "application/json" })
    if (namespace) parameters.set("namespace", namespace)
    if (token) headers.set("Authorization", `Bearer ${token}`)
    if (idempotencyKey) headers.set("Idempotency-Key", idempotencyKey)
    if (typename) headers.set("Weir-Typename", typename)
    const request = body === undefined ? { headers, signal } : { headers, signal, method: "POST", body: encodeBody(body, typename) }
    const response = await fetch(`${url.replace(/\/+$/, "")}/v1/${path}?${parameters}`, request)
    if (response.ok) return response
    const text = await response.text()
    if (text.startsWith('{"code"')) throw new WeirError(JSON.parse(text))
    // The response is not from Weir, but for example from a proxy.
    const code = response.status >= 500 ? "unavailable" : "invalid_argument"
    throw new WeirError({ code, message: `HTTP ${response.status}: ${text.slice(0, 200)}` })
  }

  /** @param {string} path @param {Query} query @param {Request} options */
  async #call(path, query, options) {
    return parse(await (await this.#send(path, query, options)).text())
  }

  /**
   * Yields the events of a stream, and resumes after the last one if the connection fails.
   * @param {string} path @param {Query} query @param {[string, string]} position @param {boolean} endless @param {AbortSignal} [signal]
   */
  async *#stream(path, query, position, endless, signal) {
    let deadline = 0 // a stream that never opened is not retried
    for (let backoff = FIRST_BACKOFF; ; backoff = Math.min(2 * backoff, MAX_BACKOFF)) {
      const attempt = new AbortController()
      let opened = false
      try {
        const either = signal ? AbortSignal.any([signal, attempt.signal]) : attempt.signal
        const response = await watched(this.#send(path, [...query, position], { signal: either }), attempt)
        opened = true
        position[1] = response.headers.get("Weir-Cursor") ?? position[1]
        for await (const line of lines(response, attempt)) {
          const event = parse(line)
          if (event.error) throw new WeirError(event.error)
          position[1] = event.cursor
          backoff = FIRST_BACKOFF
          yield event
        }
        if (!endless) return
      } catch (e) {
        const permanent = e instanceof SyntaxError || (e instanceof WeirError && !RETRIED_CODES.includes(e.code))
        if ((permanent && !(opened && this.#renews(e))) || signal?.aborted || (!opened && Date.now() >= deadline)) throw e
      } finally {
        attempt.abort()
      }
      if (opened) deadline = Date.now() + (this.#options.reconnectFor ?? 300_000)
      await new Promise((resolve) => setTimeout(resolve, (backoff * (1 + Math.random())) / 2))
    }
  }
}

/** Aborts an attempt if the server stays silent. @template T @param {Promise<T>} promise @param {AbortController} attempt */
function watched(promise, attempt) {
  const timer = setTimeout(() => attempt.abort(new Error("the server did not respond")), STREAM_TIMEOUT)
  return promise.finally(() => clearTimeout(timer))
}

/** @param {Response} response @param {AbortController} attempt */
async function* lines(response, attempt) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  for (let pending = ""; reader;) {
    const { done, value } = await watched(reader.read(), attempt)
    if (done) return
    const parts = value.split("\n")
    parts[0] = pending + parts[0]
    pending = parts.pop() ?? ""
    yield* parts.filter(Boolean)
  }
}

/** @param {readonly Key[]} keys @returns {Query} */
const encodeKeys = (keys) => keys.map((key) => ["key", stringify([key].flat())])

/** @param {Key | undefined} prefix @returns {Query} */
const encodePrefix = (prefix) => (prefix === undefined ? [] : [["prefix", stringify([prefix].flat())]])

/** @param {{ token: string, expires: string }} session */
const decodeSession = ({ token, expires }) => ({ token, expires: new Date(expires) })

/** @param {Uint8Array} bytes */
const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))

/** @param {string} text */
const fromBase64 = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0))

/** @param {NewRecord} record */
function encodeRecord({ key, value, headers, time }) {
  return {
    ...(key instanceof Uint8Array ? { key_base64: toBase64(key) } : { key }),
    ...(value instanceof Uint8Array ? { value_base64: toBase64(value) } : value === null ? { tombstone: true } : { value }),
    headers,
    time,
  }
}

/** @param {any} record */
function decodeRecord({ key_base64, value_base64, value_text, tombstone, time, ...record }) {
  if (key_base64 !== undefined) record.key = fromBase64(key_base64)
  if (value_base64 !== undefined) record.value = fromBase64(value_base64)
  if (value_text !== undefined) record.value = new TextEncoder().encode(value_text)
  if (tombstone) record.value = null
  if (time) record.time = new Date(time)
  return record
}

// The fields of a StoredRecord, so that a record that was read can be published again.
const recordFields = new Set(["value", "key", "headers", "time", "partition", "sequence", "cursor", "damage"])

/** @param {NewRecord} record */
function checkFields(record) {
  const unknown = Object.keys(record).find((name) => !recordFields.has(name))
  if (unknown !== undefined) throw new TypeError(`unknown record field ${JSON.stringify(unknown)}; publish an event as { value: event }`)
  return record
}

/** @param {unknown} body @param {string} [typename] */
function encodeBody(body, typename) {
  return body instanceof Uint8Array ? new Uint8Array(body) : typename === "io.weir/text" ? String(body) : stringify(body)
}

/** @param {StartOptions} options @returns {Query} */
function startQuery({ delay, at, cron, timeZone, reuse }) {
  const all = { delay: delay === undefined ? undefined : `${delay}ms`, at: at?.toISOString(), cron, time_zone: timeZone, reuse }
  return Object.entries(all).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]]))
}

/** @param {any} status @returns {WorkflowStatus} */
function decodeStatus({ progress_base64, result_base64, result_typename: _, next_start, ...status }) {
  if (progress_base64 !== undefined) status.progress = fromBase64(progress_base64)
  if (result_base64 !== undefined) status.result = fromBase64(result_base64)
  if (next_start) status.nextStart = new Date(next_start)
  return status
}

/** @param {ReadOptions} options @returns {Query} */
function encodeAfter({ after }) {
  return after ? [["after", after]] : []
}
