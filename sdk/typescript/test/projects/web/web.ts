// Uses of web APIs whose results in the sandbox are compared with those in Node.js.
import { createHash } from "node:crypto"
import { map } from "weir"
import { bufferCalls } from "./buffers.ts"
import { encodings, hashes } from "./bytes.ts"
import { DATE_STRINGS } from "./dates.ts"
import { regexpCalls } from "./regexps.ts"
import { parsedJSON, parsedURLs } from "./texts.ts"

function attempt(f: () => unknown) {
  try {
    return f()
  } catch (e) {
    return (e as Error).name
  }
}

const URLS = [
  ..."https://EXAMPLE.com:443/a/./b/../c?x=1&y=é#f http://u:p%40@h:81 http:h //other/p ../up?q ?q #f /C:/x file:///C|/../a".split(" "),
  ..."http://münchen.de http://例え.jp http://0x7f.1 http://1.2.3.4.5 http://[1:0:0:2:0:0:0:3]:80 http://[::ffff:1.2.3.4]".split(" "),
  ..."mailto:a@b foo://h foo:/.//p blob:https://a.b/id http://h:99999 http://a%20b http:// https:\\\\h\\p".split(" "),
  " http://h/a b\t'?c d'#e f` ",
]
const TIMES = ["1883-01-01", "1969-12-31T23:59:59.999Z", "2026-03-08T06:59:59Z", "2026-03-08T07:00Z", "2026-09-03T04:05:06.078Z"]
  .concat("2040-12-31T12:00Z", "2041-07-01", "2400-03-12T07:00Z", "2400-03-12T06:59Z", "-000005-01-01")
  .map((text) => new Date(text))
const ZONES = ["UTC", "America/New_York", "europe/paris", "Asia/Kathmandu", "Australia/Lord_Howe", "Etc/GMT+5", "+05:30"]
const CLOCK = { hour: "2-digit", minute: "2-digit", second: "2-digit" } as const
const FORMATS: [string, Intl.DateTimeFormatOptions][] = [
  ["en-US", { hour12: false, year: "numeric", month: "2-digit", day: "2-digit", ...CLOCK, era: "short" }], // luxon
  ["en-US", { hourCycle: "h23", year: "numeric", month: "numeric", day: "2-digit", ...CLOCK }], // date-fns-tz
  ["en-US", { hour: "numeric", timeZoneName: "longOffset" }],
  ["en", { dateStyle: "full", timeStyle: "short" }],
  ["en-GB", { day: "numeric", month: "short", year: "numeric" }],
  ...["en-US", "en-CA", "en-GB", "de-DE", "sv-SE"].map((locale): [string, object] => [locale, {}]),
]

export const groups: Record<string, () => unknown[]> = {
  ...Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`buffers${i}`, () => bufferCalls(i + 1, attempt)])),
  ...Object.fromEntries(["md5", "sha1", "sha224", "SHA-256", "sha384", "RSA-SHA512"].map((name) => [name, () => hashes(name, attempt)])),
  ...Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`regexps${i}`, () => regexpCalls(1000 * i + 1, attempt)])),
  generatedEncodings: () => encodings(attempt),
  parsedDates: () => DATE_STRINGS.map((text) => `${text}: ${Date.parse(text)} ${new Date(text).getTime()}`),
  ...Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`json${i}`, () => parsedJSON(1000 * i + 1, attempt)])),
  ...Object.fromEntries(Array.from({ length: 5 }, (_, i) => [`urls${i}`, () => parsedURLs(1000 * i + 1, attempt)])),
  deepJSON: () => [JSON.parse("[".repeat(1000) + "]".repeat(1000)).length, attempt(() => JSON.parse('{"a":['.repeat(1e5))) !== undefined],
  sortedTies: () =>
    [3, 10, 30].flatMap((length) => {
      const indexes = Array.from({ length }, (_, i) => i)
      return [[...indexes].sort((a, b) => (a % 3 < b % 3 ? -1 : 1)).join(), [...indexes].sort((a, b) => (a % 3 > b % 3 ? 1 : -1)).join()]
    }),
  url: () =>
    URLS.flatMap((text) =>
      [undefined, "https://h/a/b?old"].map((base) =>
        attempt(() => {
          const url = new URL(text, base)
          const parsed = [url.href, url.origin, url.host, url.username, url.pathname, url.search, url.hash, [...url.searchParams]]
          url.searchParams.append("a b", "&=+é")
          url.searchParams.sort()
          return [parsed, Object.assign(url, { protocol: "ws", port: "80", pathname: "x y/..", hash: "#h" }).toJSON()]
        }),
      ),
    ),
  encoding: () => [
    ...["YQ==", "YW I", "/+8", "Y", "YQ=", "é"].map((text) => attempt(() => atob(text))),
    ...["", "a", "ab", "ab\xff", "€"].map((text) => attempt(() => btoa(text))),
    ...["utf-8", "utf-16le", "utf-16be", "latin1"].flatMap((label) =>
      [false, true].map((fatal) =>
        attempt(() => {
          const decoder = new TextDecoder(label, { fatal })
          return [[0xef, 0xbb, 0xbf, 0xe2, 0x82], [0xac, 0, 0xed, 0xa0, 0x80, 0xd8], []].map((bytes) =>
            decoder.decode(new Uint8Array(bytes), { stream: bytes.length > 0 }),
          )
        }),
      ),
    ),
    [...new TextEncoder().encode("é\ud800😀")],
    new TextEncoder().encodeInto("a😀", new Uint8Array(4)),
  ],
  clone() {
    const bytes = new Uint8Array([1, 2, 3])
    const value = { self: {}, bytes, part: bytes.subarray(1), pattern: /a/g, error: new RangeError("r"), map: new Map([[1, new Date(0)]]) }
    value.self = value
    const copy = structuredClone(value)
    copy.bytes[1] = 9
    const refused = attempt(() => structuredClone({ attempt }))
    return [copy.self === copy, [...copy.part], bytes[1], `${copy.pattern}`, `${copy.error}`, [...copy.map], refused]
  },
  ...Object.fromEntries(
    ZONES.map((timeZone) => [
      timeZone,
      () => FORMATS.map(([locale, options]) => TIMES.map(new Intl.DateTimeFormat(locale, { ...options, timeZone }).format)),
    ]),
  ),
  dates: () => [
    ...TIMES.map((t) => [t.toLocaleString("en-US", { timeZone: "Asia/Tokyo" }), t.toLocaleTimeString("en-GB", { timeZone: "UTC" })]),
    Intl.DateTimeFormat("en-US", { ...CLOCK, timeZone: "America/Chicago", timeZoneName: "short" }).formatToParts(TIMES[4]),
    attempt(() => new Intl.DateTimeFormat("en-US", { timeZone: "Mars/Olympus" })),
  ],
  numbers: () =>
    [-0, 1.005, -1234567.891, 1e21, 1.5e-7, Number.NaN, 12345678901234567890n].flatMap((n) =>
      [{}, { maximumFractionDigits: 2 }, { style: "percent" }, { style: "currency", currency: "EUR" }].map((o) =>
        n.toLocaleString("en-US", o as object),
      ),
    ),
  bigint: () => [8, 31, 32, 33, 64, 128].flatMap((bits) => [-1n, 5n, 2n ** 127n, -(2n ** 70n)].map((n) => `${BigInt.asUintN(bits, n)}`)),
  mixedComparisons: () => {
    const numbers = [0, 0.5, 1, 3, 128, 2 ** 31, 2 ** 47, 2 ** 64].flatMap((n) => [n, -n])
    return numbers.map((n) => BigInt(Math.trunc(n))).map((big) => numbers.map((n) => `${big < n} ${n < big} ${big >= n}`))
  },
  regexp: () => [
    ...[/[\W_]+/giu, /[^\W\d]/giu, /\W/giu, /\b/giu, /\p{Lu}/giu, /\P{L}/giu, /[\W]/gi].map((r) => "Task-list ſ\u212a é1".replace(r, "#")),
    ...[/^(?:(\d+)|([a-z]+)|-)+$/, /(?:(\d)|(-)|(a)){2,}?b/, /(?:(1)|(2)){2}/, /(?<=(?:(-)|(2))+)a/, /((\d)?(-)?)*/].map((r) =>
      r.exec("12-ab"),
    ),
  ],
  collation: () =>
    [{}, { numeric: true }, { sensitivity: "base" } as const].map((o) =>
      ["b", "B", "a10", "A9", "a 9", "é", "E", "e", "_z", "Ñu", "nz"].sort((a, b) => a.localeCompare(b, "en", o)),
    ),
}

/** Each of these fails its row, although the error is caught. */
export const unsupported: Record<string, () => unknown> = {
  'Intl.DateTimeFormat with the locale "ja-JP"': () => new Date(0).toLocaleDateString("ja-JP"),
  "Intl.RelativeTimeFormat": () => new Intl.RelativeTimeFormat("en").format(1, "day"),
  'the encoding "shift_jis"': () => new TextDecoder("shift_jis"),
  'the hash algorithm "sha3-256"': () => createHash("sha3-256"),
  'comparing the character "ж" by locale': () => "a".localeCompare("ж"),
}

export async function digests() {
  const out = []
  for (const algorithm of ["SHA-1", "SHA-256", "SHA-384", "sha-512"]) {
    for (const length of [0, 55, 56, 111, 112, 300]) {
      out.push(new Uint8Array(await crypto.subtle.digest(algorithm, new Uint8Array(length).fill(200))).join())
    }
  }
  return out
}

export const evaluate = map({ in: { name: "utf8" }, out: { json: "utf8" } }, ({ name }, out) => {
  const emit = (value: unknown) => out.emit({ json: JSON.stringify(value) })
  if (name === "digests") digests().then(emit)
  else emit(groups[name]?.() ?? attempt(() => unsupported[name]?.()))
})
