// crypto.subtle.digest, with the algorithms of FIPS 180-4.
import { bytesOf } from "./encoding.ts"
import { DOMException } from "./exception.ts"
import { define, unsupported } from "./unsupported.ts"

/** Returns a padded message. */
function pad(message: Uint8Array, blockBytes: number) {
  const padded = new Uint8Array(Math.ceil((message.length + 1 + blockBytes / 8) / blockBytes) * blockBytes)
  padded.set(message)
  padded[message.length] = 0x80
  const view = new DataView(padded.buffer)
  view.setBigUint64(padded.length - 8, BigInt(message.length) * 8n)
  return view
}

const word64 = (x: bigint) => x & 0xffff_ffff_ffff_ffffn

const primes: bigint[] = []
for (let n = 2n; primes.length < 80; n++) if (primes.every((p) => n % p)) primes.push(n)

/** Returns the first 64 bits of the fractions of the square or cube roots of the first primes, which are SHA-2's constants. */
function roots(degree: bigint, count: number) {
  return primes.slice(0, count).map((prime) => {
    const scaled = prime << (64n * degree)
    for (let x = 1n << 68n; ;) {
      const next = ((degree - 1n) * x + scaled / x ** (degree - 1n)) / degree
      if (next >= x) return word64(x)
      x = next
    }
  })
}

const INITIAL = roots(2n, 16)
const ROUNDS = roots(3n, 80)
const high = (word: bigint) => Number(word >> 32n) | 0
const ROUNDS_32 = ROUNDS.slice(0, 64).map(high)

type Eight<T> = [T, T, T, T, T, T, T, T]
const at = <T>(words: T[], i: number) => words[i] as T
const rotate = (x: number, n: number) => (x >>> n) | (x << (32 - n))
const bytesOf32 = (words: number[]) => Uint8Array.from(words.flatMap((w) => [w >> 24, w >> 16, w >> 8, w]))

function sha1(message: Uint8Array) {
  const padded = pad(message, 64)
  let state = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0]
  for (let block = 0; block < padded.byteLength; block += 64) {
    const w: number[] = []
    let [a, b, c, d, e] = state as Eight<number>
    for (let i = 0; i < 80; i++) {
      w[i] = i < 16 ? padded.getInt32(block + 4 * i) : rotate(at(w, i - 3) ^ at(w, i - 8) ^ at(w, i - 14) ^ at(w, i - 16), 31)
      let f = (b ^ c ^ d) + (i < 40 ? 0x6ed9eba1 : 0xca62c1d6)
      if (i < 20) f = ((b & c) | (~b & d)) + 0x5a827999
      else if (i >= 40 && i < 60) f = ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc
      ;[a, b, c, d, e] = [(rotate(a, 27) + f + e + at(w, i)) | 0, a, rotate(b, 2), c, d]
    }
    state = [a, b, c, d, e].map((word, i) => (word + at(state, i)) | 0)
  }
  return bytesOf32(state)
}

function sha256(message: Uint8Array) {
  const padded = pad(message, 64)
  let state = INITIAL.slice(0, 8).map(high)
  for (let block = 0; block < padded.byteLength; block += 64) {
    const w: number[] = []
    let [a, b, c, d, e, f, g, h] = state as Eight<number>
    for (let i = 0; i < 64; i++) {
      if (i < 16) w[i] = padded.getInt32(block + 4 * i)
      else {
        const x = at(w, i - 15)
        const y = at(w, i - 2)
        w[i] =
          (at(w, i - 16) + (rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)) + at(w, i - 7) + (rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10))) | 0
      }
      const t1 = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + at(ROUNDS_32, i) + at(w, i)
      const t2 = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))
      ;[a, b, c, d, e, f, g, h] = [(t1 + t2) | 0, a, b, c, (d + t1) | 0, e, f, g]
    }
    state = [a, b, c, d, e, f, g, h].map((word, i) => (word + at(state, i)) | 0)
  }
  return bytesOf32(state)
}

const rotate64 = (x: bigint, n: bigint) => (x >> n) | (x << (64n - n)) // the caller drops the bits above 64

function sha512(message: Uint8Array, initial: bigint[]) {
  const padded = pad(message, 128)
  let state = initial
  for (let block = 0; block < padded.byteLength; block += 128) {
    const w: bigint[] = []
    let [a, b, c, d, e, f, g, h] = state as Eight<bigint>
    for (let i = 0; i < 80; i++) {
      if (i < 16) w[i] = padded.getBigUint64(block + 8 * i)
      else {
        const x = at(w, i - 15)
        const y = at(w, i - 2)
        const mixed = (rotate64(x, 1n) ^ rotate64(x, 8n) ^ (x >> 7n)) + (rotate64(y, 19n) ^ rotate64(y, 61n) ^ (y >> 6n))
        w[i] = word64(at(w, i - 16) + at(w, i - 7) + mixed)
      }
      const t1 = h + (rotate64(e, 14n) ^ rotate64(e, 18n) ^ rotate64(e, 41n)) + ((e & f) ^ (~e & g)) + at(ROUNDS, i) + at(w, i)
      const t2 = (rotate64(a, 28n) ^ rotate64(a, 34n) ^ rotate64(a, 39n)) + ((a & b) ^ (a & c) ^ (b & c))
      ;[a, b, c, d, e, f, g, h] = [word64(t1 + t2), a, b, c, word64(d + t1), e, f, g]
    }
    state = [a, b, c, d, e, f, g, h].map((word, i) => word64(word + at(state, i)))
  }
  return bytesOf32(state.flatMap((word) => [high(word), Number(word & 0xffff_ffffn)]))
}

const ALGORITHMS = new Map<string, (message: Uint8Array) => Uint8Array>([
  ["SHA-1", sha1],
  ["SHA-256", sha256],
  ["SHA-384", (message) => sha512(message, INITIAL.slice(8)).slice(0, 48)],
  ["SHA-512", (message) => sha512(message, INITIAL.slice(0, 8))],
])

const subtle = {
  async digest(algorithm: string | { name: string }, data: ArrayBuffer | ArrayBufferView) {
    const hash = ALGORITHMS.get((typeof algorithm === "string" ? algorithm : algorithm.name).toUpperCase())
    if (!hash) throw new DOMException("Unrecognized algorithm name", "NotSupportedError")
    return hash(bytesOf(data)).buffer
  },
}
for (const name of "encrypt decrypt sign verify generateKey deriveKey deriveBits importKey exportKey wrapKey unwrapKey".split(" ")) {
  define(subtle, { [name]: () => unsupported(`crypto.subtle.${name}`) })
}

define(globalThis.crypto, { subtle })
