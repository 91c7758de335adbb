// Gives handlers the console, the clock and the random numbers of their call, as the sandbox does.
import crypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import { format } from "node:util"
import { CLOCK, DEBUG, ERROR, INFO, WARNING } from "../host.js"

/** @param {unknown} value */
export const inspect = (value) => format("%s", value)

/** @param {import("./host.js").ProcessHost} host */
export function installGlobals(host) {
  for (const [name, level] of Object.entries({ debug: DEBUG, trace: DEBUG, log: INFO, info: INFO, warn: WARNING, error: ERROR }))
    Object.assign(console, { [name]: (/** @type {unknown[]} */ ...args) => host.log(level, format(...args)) })

  const systemTime = Date.now
  Date.now = () => (host.call ? Math.floor(host.fact(CLOCK)) : systemTime())
  globalThis.Date = new Proxy(Date, {
    construct: (target, args, subclass) => Reflect.construct(target, args.length ? args : [Date.now()], subclass),
    apply: () => new Date().toString(),
  })
  Date.prototype.constructor = Date

  const formats = Intl.DateTimeFormat.prototype
  const { formatToParts } = formats
  const boundFormat = /** @type {() => (date: unknown) => string} */ (Object.getOwnPropertyDescriptor(formats, "format")?.get)
  formats.formatToParts = function (date = Date.now()) {
    return formatToParts.call(this, date)
  }
  Object.defineProperty(formats, "format", {
    get() {
      const format = boundFormat.call(this)
      return (/** @type {unknown} */ date = Date.now()) => format(date)
    },
  })

  const systemRandom = Math.random
  Math.random = () => (host.call ? host.random() : systemRandom())

  /** @template {ArrayBufferView} T @param {T} into */
  const getRandomValues = (into) => {
    const bytes = new Uint8Array(into.buffer, into.byteOffset, into.byteLength)
    const call = host.call
    if (call?.entropy)
      bytes.set(crypto.hash("shake256", `${call.entropyReads++}:${call.entropy}`, { outputLength: bytes.length, outputEncoding: "buffer" }))
    else crypto.randomFillSync(bytes)
    return into
  }
  const randomUUID = () => {
    const digits = getRandomValues(Buffer.alloc(16)).toString("hex")
    const variant = "89ab"[Number.parseInt(digits.charAt(16), 16) & 3]
    return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, `$1-$2-4$3-${variant}$4-$5`)
  }
  const systemBytes = crypto.randomBytes
  /** @param {number} size @param {any} [callback] */
  const randomBytes = (size, callback) => (callback ? systemBytes(size, callback) : getRandomValues(Buffer.alloc(size)))
  Object.assign(globalThis.crypto, { getRandomValues, randomUUID })
  Object.assign(crypto, { randomUUID, randomBytes })
  syncBuiltinESMExports()
}
