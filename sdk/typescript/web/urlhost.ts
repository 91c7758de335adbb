// The hosts of URLs, and percent-encoding, as in https://url.spec.whatwg.org.
import { TextDecoder, TextEncoder } from "./encoding.ts"
import { native } from "./native.ts"
import { unsupported } from "./unsupported.ts"

const encoder = new TextEncoder()
const decoder = new TextDecoder("utf-8", { ignoreBOM: true })

/** Returns a function that percent-encodes controls, non-ASCII characters, and those of a regular expression's class. */
export function percentEncoder(more: string) {
  const pattern = new RegExp(`[^ -~]+${more && `|[${more}]`}`, "g")
  const hex = (byte: number) => `%${byte.toString(16).toUpperCase().padStart(2, "0")}`
  return (text: string) => text.replace(pattern, (run) => Array.from(encoder.encode(run), hex).join(""))
}

export const encodeControls = percentEncoder("")

const decodeUTF8 = (bytes: Uint8Array) => native.toText(bytes) ?? decoder.decode(bytes)

export const percentDecode = (text: string) => (text.includes("%") ? decodeUTF8(native.fromPercent(text)) : text)

/** Returns the serialized host, or undefined if it is invalid. */
export function parseHost(text: string, special: boolean) {
  if (text.startsWith("[")) return text.endsWith("]") ? parseIPv6(text.slice(1, -1)) : undefined
  if (!special) return /[\0\t\n\r #/:<>?@[\\\]^|]/.test(text) ? undefined : encodeControls(text)
  const domain = percentDecode(text)
  if (!domain || /[\0- #%/:<>?@[\\\]^|\x7f\ufffd]/.test(domain)) return undefined
  const ascii = toASCII(domain)
  return /(^|\.)(\d+|0x[0-9a-f]*)\.?$/.test(ascii) ? parseIPv4(ascii) : ascii
}

// For these letters, the mapping of UTS 46 is lowercasing. It has exceptions for the capital sharp s and sigma.
const PLAIN_LETTERS = /^[!-~ß-öø-ıĴ-ľŁ-ňŊ-žά-ώа-џぁ-ゖァ-ヺー一-龥가-힣]*$/

function toASCII(domain: string) {
  const lower = domain.toLowerCase().normalize("NFC")
  if (!PLAIN_LETTERS.test(lower) || /[ẞΣ]|(^|\.)xn--[^.]*[^!-~]/u.test(domain)) unsupported(`the international domain name "${domain}"`)
  return lower.replace(/[^.]+/g, (label) => (/[^!-~]/.test(label) ? `xn--${punycode(label)}` : label))
}

/** Encodes a label as in RFC 3492. */
function punycode(label: string) {
  const points = Array.from(label, (c) => c.charCodeAt(0))
  const digit = (d: number) => "abcdefghijklmnopqrstuvwxyz0123456789".charAt(d)
  const basic = label.replace(/[^!-~]/g, "")
  let out = basic && `${basic}-`
  for (let n = 128, delta = 0, bias = 72, done = basic.length; done < points.length; n++, delta++) {
    const next = Math.min(...points.filter((p) => p >= n))
    delta += (next - n) * (done + 1)
    n = next
    for (const point of points) {
      if (point < n) delta++
      if (point !== n) continue
      let q = delta
      for (let k = 36; ; k += 36) {
        const t = Math.min(Math.max(k - bias, 1), 26)
        if (q < t) break
        out += digit(t + ((q - t) % (36 - t)))
        q = Math.floor((q - t) / (36 - t))
      }
      out += digit(q)
      delta = Math.floor(delta / (done === basic.length ? 700 : 2))
      delta += Math.floor(delta / ++done)
      for (bias = 0; delta > 455; bias += 36) delta = Math.floor(delta / 35)
      bias += Math.floor((36 * delta) / (delta + 38))
      delta = 0
    }
  }
  return out
}

function parseIPv4(text: string) {
  const number = (part: string) => {
    if (/^0x[0-9a-f]*$/.test(part)) return Number.parseInt(`0${part.slice(2)}`, 16)
    return /^(0[0-7]*|[1-9]\d*)$/.test(part) ? Number.parseInt(part, part.startsWith("0") ? 8 : 10) : Number.POSITIVE_INFINITY
  }
  const parts = text.replace(/\.$/, "").split(".").map(number)
  const last = parts.pop() as number
  if (parts.length > 3 || parts.some((n) => n > 255) || last >= 256 ** (4 - parts.length)) return undefined
  const address = parts.reduce((sum, n, i) => sum + n * 256 ** (3 - i), last)
  return [24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join(".")
}

function parseIPv6(text: string) {
  const hexadecimal = text.replace(/(?<=:)(?:(?:0|[1-9]\d*)\.){3}(?:0|[1-9]\d*)$/, (dotted) => {
    const hex = dotted.split(".").map((n) => Number(n).toString(16).padStart(2, "0"))
    return hex.join("").length === 8 ? `${hex[0]}${hex[1]}:${hex[2]}${hex[3]}` : "invalid"
  })
  const [head = [], tail, ...more] = hexadecimal.split("::").map((half) => (half ? half.split(":") : []))
  const missing = 8 - head.length - (tail?.length ?? 0)
  if (more.length || (tail ? missing < 1 : missing !== 0)) return undefined
  const pieces = [...head, ...new Array<string>(missing).fill("0"), ...(tail ?? [])]
  if (!pieces.every((piece) => /^[0-9a-f]{1,4}$/i.test(piece))) return undefined
  const full = `:${pieces.map((piece) => Number.parseInt(piece, 16).toString(16)).join(":")}:`
  const zeros = (full.match(/(:0){2,}:/g) ?? []).reduce((longest, run) => (run.length > longest.length ? run : longest), "")
  return `[${(zeros ? full.replace(zeros, "::") : full).replace(/^:(?!:)|(?<!:):$/g, "")}]`
}
