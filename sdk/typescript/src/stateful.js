// Stateful functions, which have an address and exchange messages. Messages are rows; see section 9 of abi/README.md.
import { plainCollections } from "./endpoint.js"
import { Declared, Named } from "./function.js"

/** @typedef {import("./host.js").Host} Host */
/** @typedef {{type: string, id: string}} Address */
/** @typedef {(...args: any[]) => any} Handler */

const MESSAGES = { id: "utf8", caller_type: "utf8?", caller_id: "utf8?", typename: "utf8", value: "binary?" }
const SENT = { type: "utf8", id: "utf8", typename: "utf8", value: "binary?", op: "int8", delay_ms: "int64", token: "utf8?" }
const EGRESS = { egress: "utf8", typename: "utf8", key: "binary?", value: "binary?" }
const REQUESTS = {
  method: "utf8",
  url: "utf8",
  headers: "utf8?",
  body: "binary?",
  handler: "utf8",
  payload: "binary?",
  timeout_ms: "int64",
  attempts: "int32",
}
const [SEND, DELAY, CANCEL] = [0, 1, 2]
const ANSWER = "io.weir/answer"

/** The encoding of a message type, and the name by which receivers identify it. */
export class MessageType {
  /** @param {string} name @param {(value: any) => Uint8Array} encode @param {(bytes: Uint8Array) => any} decode */
  constructor(name, encode, decode) {
    this.name = name
    this.encode = encode
    this.decode = decode
  }
}

/** @param {string} text */
const encode = (text) => new TextEncoder().encode(text)
/** @param {Uint8Array} bytes */
const decode = (bytes) => new TextDecoder().decode(bytes)

export const json = (name = "io.weir/json") =>
  new MessageType(
    name,
    (v) => encode(JSON.stringify(v, plainCollections)),
    (b) => JSON.parse(decode(b)),
  )
export const text = (name = "io.weir/text") => new MessageType(name, encode, decode)
export const bytes = (name = "io.weir/bytes") =>
  new MessageType(
    name,
    (v) => v,
    (b) => b,
  )

/** @param {string} name @param {MessageType} type */
export const egress = (name, type) => new Named("egress", name, type)
export const http = () => new Named("http")

export class Stateful extends Declared {
  /** @type {Map<string, {type: MessageType, handle: Handler}>} by type name */
  handlers = new Map()
  /** @type {Map<string, Handler>} by the name of the requests */
  answers = new Map()
  /** @type {Handler | undefined} */
  rest
  /** @type {any} the current message */
  message

  /** @param {string} type @param {Record<string, any>} spec */
  constructor(type, spec) {
    const ways = Object.entries(spec).filter(([, n]) => n instanceof Named && ["egress", "http"].includes(n.what))
    const others = Object.fromEntries(Object.entries(spec).filter(([name]) => !ways.some(([way]) => way === name)))
    super("id", { ...others, in: MESSAGES, messages: new Named("output", SENT) }, undefined)
    if (!/^[\w.-]+\/[\w.-]+$/.test(type)) throw new TypeError(`type "${type}": expected namespace/name, such as com.example/counter`)
    if (this.timers.length || this.inputs.length > 1 || this.outputs.length > 1 || spec.out) {
      throw new TypeError(
        "a stateful function supports only state, config(), egress() and http(); instead of a timer, send a delayed message",
      )
    }
    this.type = type
    this.ways = ways
    const input = /** @type {import("./function.js").Input} */ (this.inputs[0])
    input.name = "messages"
    input.handle = (message, state, out) => this.receive(message, state, out)
    for (const [what, columns] of /** @type {const} */ ([
      ["egress", EGRESS],
      ["http", REQUESTS],
    ])) {
      if (ways.some(([, n]) => n.what === what)) this.name(what === "http" ? "requests" : what, new Named("output", columns))
    }
  }

  /** @param {any} what a message type, or the name of requests @param {Handler} handle */
  on(what, handle) {
    if (what instanceof MessageType) {
      if (this.handlers.has(what.name)) throw new TypeError(`messages of type "${what.name}" have two handlers`)
      this.handlers.set(what.name, { type: what, handle })
    } else {
      if (!this.ways.some(([name, n]) => name === what && n.what === "http"))
        throw new TypeError(`${what} is not an http() of this function`)
      this.answers.set(what, handle)
    }
    return this
  }

  /** @param {Handler} handle */
  onOther(handle) {
    this.rest = handle
    return this
  }

  finish() {
    super.finish()
    for (const [name, n] of this.ways) {
      if (n.what === "http" && !this.answers.has(name))
        throw new TypeError(`${name} has no response handler: add .on("${name}", …) to the function`)
    }
  }

  /** @param {any} message @param {any} state @param {any} out */
  receive(message, state, out) {
    this.message = message
    const known = this.handlers.get(message.typename)
    if (known) {
      if (!message.value) throw new TypeError(`a message of type ${message.typename} has no value`)
      return known.handle(known.type.decode(message.value), state, out)
    }
    if (message.typename === ANSWER && this.answers.size) {
      const { handler, payload, body, ...answer } = JSON.parse(decode(message.value))
      const handle = this.answers.get(handler)
      if (!handle) throw new TypeError(`received an HTTP response for "${handler}", but this version of the function has no such handler`)
      return handle({ status: 0, headers: {}, error: "", ...answer, body: fromBase64(body), payload: fromBase64(payload) }, state, out)
    }
    if (this.rest) return this.rest({ typename: message.typename, value: message.value }, state, out)
    throw new TypeError(
      `no handler for messages of type "${message.typename}"; handled types: ${[...this.handlers.keys()].join(", ") || "none"}`,
    )
  }

  /** @param {any} context @param {Host} run */
  extend(context, run) {
    const at = /** @param {string} name */ (name) => this.outputs.findIndex((o) => o.name === name)
    const emit = run.emit(0)
    /** @param {number} op @param {number} delay @param {Address} to @param {MessageType} type @param {any} value @param {string | null} token */
    const send = (op, delay, to, type, value, token) =>
      emit({ type: to.type, id: to.id, typename: type.name, value: type.encode(value), op, delay_ms: delay, token })
    const caller = () => (this.message.caller_type === null ? undefined : { type: this.message.caller_type, id: this.message.caller_id })
    Object.defineProperties(context, {
      self: { enumerable: true, get: () => ({ type: this.type, id: this.message.id }) },
      caller: { enumerable: true, get: caller },
    })
    Object.assign(context, {
      /** @param {Address} to @param {MessageType} type @param {any} value */
      send: (to, type, value) => send(SEND, 0, to, type, value, null),
      /** @param {number} delay @param {Address} to @param {MessageType} type @param {any} value @param {string} [token] */
      sendAfter: (delay, to, type, value, token) => send(DELAY, delay, to, type, value, token ?? null),
      /** @param {string} token */
      cancel: (token) => emit({ type: "", id: "", typename: "", value: null, op: CANCEL, delay_ms: 0, token }),
      /** @param {MessageType} type @param {any} value */
      reply: (type, value) => {
        const to = caller()
        if (to) send(SEND, 0, to, type, value, null)
      },
    })
    for (const [name, n] of this.ways) {
      if (name in context) throw new TypeError(`${name} is a reserved name; choose another`)
      if (n.what === "egress") {
        const out = run.emit(at("egress")),
          { of, more } = n
        /** @param {string} key @param {any} value */
        const give = (key, value) => out({ egress: of, typename: more.name, key: key ? encode(key) : null, value: more.encode(value) })
        context[name] = { send: give }
        continue
      }
      const out = run.emit(at("requests"))
      /** @param {any} request @param {Uint8Array} [payload] */
      const ask = ({ method = "GET", url, headers, body, timeout = 0, attempts = 0 }, payload) =>
        out({
          method,
          url,
          headers: headers ? JSON.stringify(headers) : null,
          body: typeof body === "string" ? encode(body) : (body ?? null),
          handler: name,
          payload: payload ?? null,
          timeout_ms: timeout,
          attempts,
        })
      context[name] = { send: ask }
    }
  }
}

const BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

/** @param {string | null | undefined} text */
function fromBase64(text) {
  const digits = (text ?? "").replace(/=+$/, ""),
    out = new Uint8Array(Math.floor((digits.length * 3) / 4))
  for (let i = 0, bits = 0, held = 0, at = 0; i < digits.length; i++) {
    held = (held << 6) | BASE64.indexOf(/** @type {string} */ (digits[i]))
    bits += 6
    if (bits >= 8) {
      bits -= 8
      out[at++] = (held >> bits) & 255
      held &= (1 << bits) - 1
    }
  }
  return out
}

/** @param {string} type @param {Record<string, any>} [spec] */
export const stateful = (type, spec = {}) => new Stateful(type, spec)
