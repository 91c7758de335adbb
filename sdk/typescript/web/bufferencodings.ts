// The text encodings of Buffer.
import { fromCodeUnits, TextDecoder, TextEncoder } from "./encoding.ts"
import { native } from "./native.ts"

export interface Encoding {
  encode(text: string): Uint8Array
  decode(bytes: Uint8Array): string
}

const codeUnits = (text: string) => Uint16Array.from({ length: text.length }, (_, i) => text.charCodeAt(i))

export const utf8: Encoding = {
  encode: (text) => encoder.encode(text),
  decode: (bytes) => native.toText(bytes) ?? decoder.decode(bytes),
}
const encoder = new TextEncoder()
const decoder = new TextDecoder("utf-8", { ignoreBOM: true })

export const utf16le: Encoding = {
  encode: (text) => new Uint8Array(codeUnits(text).buffer),
  decode: (bytes) => fromCodeUnits([...new Uint16Array(new Uint8Array(bytes).buffer, 0, bytes.length >> 1)]),
}

const latin1: Encoding = { encode: native.fromLatin1, decode: native.toLatin1 }
const hex: Encoding = { encode: native.fromHex, decode: native.toHex }
const base64: Encoding = { encode: native.fromBase64, decode: native.toBase64 }

export const ENCODINGS = new Map(
  Object.entries<Encoding>({
    utf8,
    "utf-8": utf8,
    utf16le,
    "utf-16le": utf16le,
    ucs2: utf16le,
    "ucs-2": utf16le,
    latin1,
    binary: latin1,
    ascii: { ...latin1, decode: (bytes) => latin1.decode(Uint8Array.from(bytes, (byte) => byte & 127)) },
    hex,
    base64,
    base64url: { ...base64, decode: (bytes) => base64.decode(bytes).replaceAll("=", "").replaceAll("+", "-").replaceAll("/", "_") },
  }),
)

export function encodingOf(name: unknown) {
  const encoding = name ? (ENCODINGS.get(name as string) ?? ENCODINGS.get(`${name}`.toLowerCase())) : utf8
  if (!encoding) throw new TypeError(`Unknown encoding: ${name}`)
  return encoding
}
