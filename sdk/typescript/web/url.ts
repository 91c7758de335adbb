// URL and URLSearchParams, as in https://url.spec.whatwg.org.
import { define, wellFormed } from "./unsupported.ts"
import { percentDecode, percentEncoder } from "./urlhost.ts"
import * as parser from "./urlparser.ts"

type Pair = [string, string]

const encodeForm = percentEncoder("!-)+,/:-@[-^`{-~")

function parseForm(text: string) {
  const pairs: Pair[] = []
  for (const pair of text.replaceAll("+", " ").split("&")) {
    const at = pair.indexOf("=")
    if (pair) pairs.push(at < 0 ? [percentDecode(pair), ""] : [percentDecode(pair.slice(0, at)), percentDecode(pair.slice(at + 1))])
  }
  return pairs
}

/** Connects parameters to a URL: replaces them with its query, and reports their changes. */
let attach: (parameters: URLSearchParams, query: string, changed: (query: string) => void) => void

class URLSearchParams {
  #pairs: Pair[]
  #changed?: (query: string) => void

  static {
    attach = (parameters, query, changed) => {
      parameters.#pairs = parseForm(query)
      parameters.#changed = changed
    }
  }

  constructor(init: unknown = "") {
    if (typeof init !== "object" || init === null) {
      this.#pairs = init === "" ? [] : parseForm(wellFormed(init).replace(/^\?/, ""))
      return
    }
    const pairs = Symbol.iterator in init ? [...(init as Iterable<Iterable<unknown>>)] : Object.entries(init)
    this.#pairs = pairs.map((pair) => {
      const parts = typeof pair === "object" ? Array.from(pair, wellFormed) : []
      if (parts.length !== 2) throw new TypeError("Each query pair must be an iterable [name, value] tuple")
      return parts as Pair
    })
  }

  #update(pairs: Pair[]) {
    this.#pairs = pairs
    this.#changed?.(this.toString())
  }

  static #matches(name: unknown, value?: unknown) {
    const n = wellFormed(name)
    const v = value === undefined ? undefined : wellFormed(value)
    return (pair: Pair) => pair[0] === n && (v === undefined || pair[1] === v)
  }

  get size() {
    return this.#pairs.length
  }
  append(name: unknown, value: unknown) {
    this.#pairs.push([wellFormed(name), wellFormed(value)])
    this.#update(this.#pairs)
  }
  delete(name: unknown, value?: unknown) {
    this.#update(this.#pairs.filter((pair) => !URLSearchParams.#matches(name, value)(pair)))
  }
  get(name: unknown) {
    return this.#pairs.find(URLSearchParams.#matches(name))?.[1] ?? null
  }
  getAll(name: unknown) {
    return this.#pairs.filter(URLSearchParams.#matches(name)).map(([, value]) => value)
  }
  has(name: unknown, value?: unknown) {
    return this.#pairs.some(URLSearchParams.#matches(name, value))
  }
  set(name: unknown, value: unknown) {
    const matches = URLSearchParams.#matches(name)
    const first = this.#pairs.findIndex(matches)
    const others = this.#pairs.filter((pair) => !matches(pair))
    this.#update(others.toSpliced(first < 0 ? others.length : first, 0, [wellFormed(name), wellFormed(value)]))
  }
  sort() {
    this.#update(this.#pairs.toSorted(([a], [b]) => (a < b ? -1 : Number(a > b))))
  }
  forEach(callback: (value: string, name: string, parameters: this) => void, self?: unknown) {
    for (const [name, value] of this) callback.call(self, value, name, this)
  }
  *entries(): Generator<Pair> {
    for (let i = 0; i < this.#pairs.length; i++) yield [...(this.#pairs[i] as Pair)] // the list can be replaced meanwhile
  }
  *keys() {
    for (const [name] of this) yield name
  }
  *values() {
    for (const [, value] of this) yield value
  }
  [Symbol.iterator]() {
    return this.entries()
  }
  toString() {
    return this.#pairs.map((pair) => pair.map((part) => encodeForm(part).replaceAll(" ", "+")).join("=")).join("&")
  }
  get [Symbol.toStringTag]() {
    return "URLSearchParams"
  }
}

function parseWithBase(input: unknown, base: unknown) {
  if (base === undefined) return parser.parse(wellFormed(input))
  const parent = parser.parse(wellFormed(base))
  return parent && parser.parse(wellFormed(input), parent)
}

function invalid(input: unknown): never {
  throw Object.assign(new TypeError("Invalid URL"), { code: "ERR_INVALID_URL", input: `${input}` })
}

const clean = (value: unknown) => parser.withoutNewlines(wellFormed(value))

class URL {
  #url: parser.Parts
  #parameters?: URLSearchParams

  constructor(input: unknown, base?: unknown) {
    this.#url = parseWithBase(input, base) ?? invalid(input)
  }

  static canParse(input: unknown, base?: unknown) {
    return parseWithBase(input, base) !== undefined
  }
  static parse(input: unknown, base?: unknown) {
    return URL.canParse(input, base) ? new URL(input, base) : null
  }

  get #hasAuthority() {
    return Boolean(this.#url.host) && this.#url.scheme !== "file"
  }

  #attachParameters() {
    if (!this.#parameters) return
    attach(this.#parameters, this.#url.query ?? "", (query) => {
      this.#url.query = query || undefined
    })
  }

  #setHost(value: unknown, withPort: boolean) {
    const url = this.#url
    const [host, port] = parser.splitPort(url, parser.withSlashes(url, clean(value)).replace(/[/?#].*/s, ""))
    if (typeof url.path === "string" || (port !== undefined && !withPort)) return
    if (!host && (port !== undefined || url.username || url.password || url.port)) return
    if (parser.setHost(url, host) && port) this.port = port
  }

  get href(): string {
    return parser.serialize(this.#url)
  }
  set href(value: unknown) {
    this.#url = parser.parse(wellFormed(value)) ?? invalid(value)
    this.#attachParameters()
  }
  get origin(): string {
    const url = this.#url
    if (url.scheme === "blob") return /^https?:/.test(URL.parse(this.pathname)?.href ?? "") ? new URL(this.pathname).origin : "null"
    return parser.DEFAULT_PORTS.get(url.scheme) ? `${url.scheme}://${this.host}` : "null"
  }
  get protocol(): string {
    return `${this.#url.scheme}:`
  }
  set protocol(value: unknown) {
    const url = this.#url
    const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(`${clean(value)}:`)?.[1]?.toLowerCase()
    if (!scheme || parser.DEFAULT_PORTS.has(scheme) !== parser.isSpecial(url)) return
    if ((scheme === "file" && (url.username || url.password || url.port)) || (url.scheme === "file" && !url.host)) return
    url.scheme = scheme
    if (url.port) parser.setPort(url, url.port)
  }
  get username(): string {
    return this.#url.username
  }
  set username(value: unknown) {
    if (this.#hasAuthority) this.#url.username = parser.encodeUserinfo(wellFormed(value))
  }
  get password(): string {
    return this.#url.password
  }
  set password(value: unknown) {
    if (this.#hasAuthority) this.#url.password = parser.encodeUserinfo(wellFormed(value))
  }
  get host(): string {
    return parser.hostOf(this.#url)
  }
  set host(value: unknown) {
    this.#setHost(value, true)
  }
  get hostname(): string {
    return this.#url.host ?? ""
  }
  set hostname(value: unknown) {
    this.#setHost(value, false)
  }
  get port(): string {
    return this.#url.port
  }
  set port(value: unknown) {
    const digits = /^\d+/.exec(clean(value))?.[0]
    if (this.#hasAuthority && digits) parser.setPort(this.#url, digits)
    else if (`${value}` === "") this.#url.port = ""
  }
  get pathname(): string {
    return parser.pathOf(this.#url)
  }
  set pathname(value: unknown) {
    const url = this.#url
    const text = parser.withSlashes(url, clean(value))
    if (typeof url.path === "string") return
    if (text || parser.isSpecial(url) || url.host === undefined) parser.appendPath(url, [], text.replace(/^\//, ""))
    else url.path = []
  }
  get search(): string {
    return this.#url.query ? `?${this.#url.query}` : ""
  }
  set search(value: unknown) {
    this.#url.query = `${value}` ? parser.encodeQuery(this.#url, clean(`${value}`.replace(/^\?/, ""))) : undefined
    this.#attachParameters()
  }
  get searchParams() {
    if (!this.#parameters) {
      this.#parameters = new URLSearchParams()
      this.#attachParameters()
    }
    return this.#parameters
  }
  get hash(): string {
    return this.#url.fragment ? `#${this.#url.fragment}` : ""
  }
  set hash(value: unknown) {
    this.#url.fragment = `${value}` ? parser.encodeFragment(clean(`${value}`.replace(/^#/, ""))) : undefined
  }
  toString() {
    return this.href
  }
  toJSON() {
    return this.href
  }
  get [Symbol.toStringTag]() {
    return "URL"
  }
}

define(globalThis, { URL, URLSearchParams })
