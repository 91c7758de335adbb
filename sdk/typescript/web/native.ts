// The functions of ../base/bytes.h.

interface Native {
  toLatin1(bytes: Uint8Array): string
  /** Keeps the low byte of each code unit. */
  fromLatin1(text: string): Uint8Array
  toHex(bytes: Uint8Array): string
  /** Stops at the first invalid pair of digits. */
  fromHex(text: string): Uint8Array
  toBase64(bytes: Uint8Array): string
  /** Accepts both alphabets, skips other characters, and stops at the padding. */
  fromBase64(text: string): Uint8Array
  /** Encodes a well-formed string in UTF-8, and decodes each percent sign with two hexadecimal digits. */
  fromPercent(text: string): Uint8Array
  /** Decodes UTF-8, or returns undefined if it is invalid. */
  toText(bytes: Uint8Array): string | undefined
  /** Hashes the concatenation of bytes and of strings in UTF-8. */
  digest(algorithm: number, parts: (string | Uint8Array)[]): Uint8Array
}

/** The order is that of digest_kind in ../base/digest.h. */
export const ALGORITHMS = ["md5", "sha1", "sha224", "sha256", "sha384", "sha512"]

function outdated() {
  throw new Error("the JavaScript runtime is older than the weir command; upgrade the project's weir package")
}

export const native: Native = Reflect.get(globalThis, Symbol.for("weir.native")) ?? new Proxy({}, { get: () => outdated })
