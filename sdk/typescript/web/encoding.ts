// atob, btoa, TextEncoder and TextDecoder, as in https://encoding.spec.whatwg.org.
import { DOMException } from "./exception.ts"
import { native } from "./native.ts"
import { define, unsupported, wellFormed } from "./unsupported.ts"

// The runtime's own classes are fast, but handle only valid UTF-8.
const nativeEncoder = new globalThis.TextEncoder()
const nativeDecoder = new globalThis.TextDecoder()

function atob(input: unknown) {
  let text = `${input}`.replace(/[\t\n\f\r ]/g, "")
  if (text.length % 4 === 0) text = text.replace(/==?$/, "")
  if (text.length % 4 === 1 || /[^A-Za-z0-9+/]/.test(text)) throw new DOMException("Invalid character", "InvalidCharacterError")
  return native.toLatin1(native.fromBase64(text))
}

function btoa(input: unknown) {
  const text = `${input}`
  if (/[\u0100-\uffff]/.test(text)) throw new DOMException("Invalid character", "InvalidCharacterError")
  return native.toBase64(native.fromLatin1(text))
}

export function fromCodeUnits(units: number[]) {
  const parts: string[] = []
  for (let i = 0; i < units.length; i += 8192) parts.push(String.fromCharCode(...units.slice(i, i + 8192)))
  return parts.join("")
}

export function bytesOf(data: ArrayBufferLike | ArrayBufferView) {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
  if (data instanceof ArrayBuffer) return new Uint8Array(data)
  throw new TypeError("the argument must be an ArrayBuffer or an ArrayBufferView")
}

export class TextEncoder {
  readonly encoding = "utf-8"

  encode(text: unknown = "") {
    return nativeEncoder.encode(wellFormed(text))
  }

  encodeInto(text: string, into: Uint8Array) {
    const bytes = this.encode(text)
    let written = Math.min(bytes.length, into.length)
    while (((bytes[written] ?? 0) & 0xc0) === 0x80) written--
    into.set(bytes.subarray(0, written))
    return { read: nativeDecoder.decode(bytes.subarray(0, written)).length, written }
  }
}

/** Decodes the complete characters of some bytes, and returns how many bytes that was. It calls invalid for each error. */
type Decode = (bytes: Uint8Array, invalid: () => string) => [text: string, used: number]

const decodeUTF8: Decode = (bytes, invalid) => {
  let text = native.toText(bytes)
  if (text !== undefined) return [text, bytes.length]
  text = ""
  let valid = 0 // the start of the current run of valid characters
  let at = 0
  while (at < bytes.length) {
    const first = bytes[at] as number
    if (first < 0x80) {
      at++
      continue
    }
    const length = first < 0xc2 || first > 0xf4 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4
    let low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80
    let high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf
    let seen = 1
    for (; seen < length && (bytes[at + seen] ?? 0) >= low && (bytes[at + seen] ?? 0) <= high; low = 0x80, high = 0xbf) seen++
    if (seen < length && at + seen === bytes.length) break
    if (seen !== length) {
      text += nativeDecoder.decode(bytes.subarray(valid, at)) + invalid()
      valid = at + seen
    }
    at += seen
  }
  return [text + nativeDecoder.decode(bytes.subarray(valid, at)), at]
}

const decodeUTF16 =
  (littleEndian: boolean): Decode =>
  (bytes, invalid) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    const units = Array.from({ length: bytes.length >> 1 }, (_, i) => view.getUint16(2 * i, littleEndian))
    if ((units.at(-1) ?? 0) >> 10 === 0xd800 >> 10) units.pop()
    return [fromCodeUnits(units).replace(/\p{Surrogate}/gu, invalid), 2 * units.length]
  }

const WINDOWS_1252 = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ"

const decodeWindows1252: Decode = (bytes) => [
  native.toLatin1(bytes).replace(/[\x80-\x9f]/g, (control) => WINDOWS_1252.charAt(control.charCodeAt(0) & 31)),
  bytes.length,
]

const ENCODINGS: [name: string, labels: string, decode: Decode][] = [
  ["utf-8", "utf8 unicode-1-1-utf-8 unicode11utf8 unicode20utf8 x-unicode20utf8", decodeUTF8],
  ["utf-16le", "utf-16 ucs-2 unicode unicodefeff csunicode iso-10646-ucs-2", decodeUTF16(true)],
  ["utf-16be", "unicodefffe", decodeUTF16(false)],
  ["windows-1252", "latin1 l1 ascii us-ascii cp1252 x-cp1252 cp819 ibm819 iso-8859-1 iso8859-1 iso88591 iso_8859-1", decodeWindows1252],
]

const NO_BYTES = new Uint8Array(0)

export class TextDecoder {
  readonly encoding: string
  readonly fatal: boolean
  readonly ignoreBOM: boolean
  #decode: Decode
  #pending = NO_BYTES
  #started = false

  constructor(label: unknown = "utf-8", options?: { fatal?: boolean; ignoreBOM?: boolean }) {
    const wanted = `${label}`.trim().toLowerCase()
    const found = ENCODINGS.find(([name, labels]) => name === wanted || labels.split(" ").includes(wanted))
    ;[this.encoding, , this.#decode] = found ?? unsupported(`the encoding "${label}"`)
    this.fatal = Boolean(options?.fatal)
    this.ignoreBOM = Boolean(options?.ignoreBOM)
  }

  decode(data: ArrayBufferLike | ArrayBufferView = NO_BYTES, options?: { stream?: boolean }) {
    const fresh = this.#decode === decodeUTF8 && !options && !this.#started && !this.#pending.length
    const whole = fresh && data instanceof Uint8Array && native.toText(data)
    if (whole && whole[0] !== "\ufeff") return whole
    const bytes = this.#pending.length ? Uint8Array.from([...this.#pending, ...bytesOf(data)]) : bytesOf(data)
    const started = this.#started
    this.#pending = NO_BYTES
    this.#started = false
    const invalid = () => {
      if (this.fatal) throw new TypeError(`The encoded data was not valid for encoding ${this.encoding}`)
      return "\ufffd"
    }
    let [text, used] = this.#decode(bytes, invalid)
    if (options?.stream) {
      this.#pending = bytes.slice(used)
      this.#started = started || text !== ""
    } else if (used < bytes.length) text += invalid()
    return !started && !this.ignoreBOM && text.startsWith("\ufeff") ? text.slice(1) : text
  }
}

define(globalThis, { atob, btoa, TextEncoder, TextDecoder })
