// The URL parser and serializer of https://url.spec.whatwg.org.
import { encodeControls, parseHost, percentEncoder } from "./urlhost.ts"

export interface Parts {
  scheme: string
  username: string
  password: string
  host?: string
  port: string
  /** A string is an opaque path, as in a mailto: URL. */
  path: string | string[]
  query?: string
  fragment?: string
}

export const DEFAULT_PORTS = new Map(Object.entries({ ftp: "21", file: "", http: "80", https: "443", ws: "80", wss: "443" }))
export const isSpecial = (url: Parts) => DEFAULT_PORTS.has(url.scheme)

export const encodeFragment = percentEncoder(' "<>`')
export const encodeUserinfo = percentEncoder(' "#<>?^`{}/:;=@[\\\\\\]|')
const encodeSegment = percentEncoder(' "#<>?^`{}')
const encodePlainQuery = percentEncoder(' "#<>')
const encodeSpecialQuery = percentEncoder(" \"#<>'")
export const encodeQuery = (url: Parts, query: string) => (isSpecial(url) ? encodeSpecialQuery : encodePlainQuery)(query)

export const withoutNewlines = (text: string) => text.replace(/[\t\n\r]/g, "")
export const withSlashes = (url: Parts, text: string) => (isSpecial(url) ? text.replaceAll("\\", "/") : text)

/** Splits a string at the first separator. */
export function cut(text: string, separator: string): [string, string | undefined] {
  const at = text.indexOf(separator)
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)]
}

const DRIVE = /^[a-z][:|](\/|$)/i

// Most URLs are already in their serialized form. This matches those with a domain, and without a port, credentials or dot segments.
const SERIALIZED = /^(https?):\/\/((?:[a-z0-9-]+\.)*[a-z][a-z0-9-]*)(?:\/([\w!$-/:;=@~]*))?(?:\?([!$-&(-;=?-~]*))?(?:#([!#-;=?-_a-~]*))?$/
const DOT_SEGMENT = /(?:^|\/)(?:\.|%2[eE])/

/** Returns undefined for an invalid URL. */
export function parse(input: string, base?: Parts): Parts | undefined {
  const match = SERIALIZED.exec(input)
  const path = match?.[3] ?? ""
  if (!match || DOT_SEGMENT.test(path)) return parseAndNormalize(input, base)
  const scheme = match[1] as string
  return { scheme, username: "", password: "", host: match[2], port: "", path: path.split("/"), query: match[4], fragment: match[5] }
}

function parseAndNormalize(input: string, base?: Parts): Parts | undefined {
  const [beforeFragment, fragment] = cut(withoutNewlines(input.replace(/^[\0- ]+|(?<![\0- ])[\0- ]+$/g, "")), "#")
  const [beforeQuery, query] = cut(beforeFragment, "?")
  const scheme = /^([a-z][a-z0-9+.-]*):/i.exec(beforeQuery)?.[1]?.toLowerCase()
  const url: Parts = { scheme: scheme ?? base?.scheme ?? "", username: "", password: "", port: "", path: [] }
  const rest = withSlashes(url, scheme ? beforeQuery.slice(scheme.length + 1) : beforeQuery)
  const parent = !scheme || (isSpecial(url) && scheme === base?.scheme) ? base : undefined
  if (!scheme && (!base || (typeof base.path === "string" && (beforeFragment || fragment === undefined)))) return undefined
  if (url.scheme === "file" && !parent) url.host = ""
  if (rest.startsWith("//") || (isSpecial(url) && url.scheme !== "file" && !parent)) {
    if (!parseAuthorityAndPath(url, rest)) return undefined
  } else if (parent) {
    Object.assign(url, parent, { query: rest ? undefined : parent.query })
    if (rest) resolvePath(url, rest)
  } else if (rest.startsWith("/") || url.scheme === "file") {
    appendPath(url, [], rest.replace(/^\//, ""))
  } else {
    url.path = encodeControls(rest).replace(/ $/, "%20")
  }
  if (query !== undefined) url.query = encodeQuery(url, query)
  url.fragment = fragment === undefined ? undefined : encodeFragment(fragment)
  return url
}

function parseAuthorityAndPath(url: Parts, text: string) {
  const rest = isSpecial(url) && url.scheme !== "file" ? text.replace(/^\/+/, "") : text.slice(2)
  const [authority, path] = url.scheme === "file" && DRIVE.test(rest) ? ["", rest] : cut(rest, "/")
  const at = url.scheme === "file" ? -1 : authority.lastIndexOf("@")
  if (at >= 0) [url.username = "", url.password = ""] = cut(authority.slice(0, at), ":").map((part) => encodeUserinfo(part ?? ""))
  const [host, port] = splitPort(url, authority.slice(at + 1))
  if (path !== undefined || isSpecial(url)) appendPath(url, [], path ?? "")
  return (host || (at < 0 && port === undefined)) && setHost(url, host) && (!port || (/^\d+$/.test(port) && setPort(url, port)))
}

export function splitPort(url: Parts, text: string): [string, string | undefined] {
  const match = url.scheme === "file" ? null : /^((?:\[[^\]]*\]|[^:[])*):(.*)$/s.exec(text)
  return match ? [match[1] as string, match[2]] : [text, undefined]
}

/** Returns false, and changes nothing, if the host is invalid. */
export function setHost(url: Parts, text: string) {
  const host = url.scheme === "file" && !text ? "" : parseHost(text, isSpecial(url))
  if (host !== undefined) url.host = url.scheme === "file" && host === "localhost" ? "" : host
  return host !== undefined
}

/** Returns false, and changes nothing, if the port is out of range. */
export function setPort(url: Parts, digits: string) {
  const port = Number(digits)
  if (port <= 65535) url.port = String(port) === DEFAULT_PORTS.get(url.scheme) ? "" : String(port)
  return port <= 65535
}

const isDriveRoot = (url: Parts, path: string[]) => url.scheme === "file" && path.length === 1 && /^[a-z]:$/i.test(path[0] as string)

/** Resolves a relative path against the one that a URL has inherited. */
function resolvePath(url: Parts, text: string) {
  const relative = text.replace(/^\//, "")
  const path = url.scheme === "file" && DRIVE.test(relative) ? [] : url.path.slice(0, relative === text ? undefined : 1)
  appendPath(url, isDriveRoot(url, [...path]) ? [...path] : [...path].slice(0, -1), relative)
}

/** Sets a URL's path to some segments, followed by those of a text. */
export function appendPath(url: Parts, path: string[], text: string) {
  text.split("/").forEach((segment, i, all) => {
    const dots = segment.replace(/%2e/gi, ".")
    if (dots === ".." && !isDriveRoot(url, path)) path.pop()
    if (dots === "." || dots === "..") {
      if (i === all.length - 1) path.push("")
    } else if (url.scheme === "file" && !path.length && DRIVE.test(segment)) path.push(`${segment[0]}:`)
    else path.push(encodeSegment(segment))
  })
  url.path = path
}

export const pathOf = ({ path }: Parts) => (typeof path === "string" ? path : path.length ? `/${path.join("/")}` : "")
export const hostOf = ({ host = "", port }: Parts) => host + (port && `:${port}`)

export function serialize(url: Parts) {
  const credentials = url.username + (url.password && `:${url.password}`)
  const path = pathOf(url)
  const authority = url.host !== undefined ? `//${credentials && `${credentials}@`}${hostOf(url)}` : path.startsWith("//") ? "/." : ""
  const optional = (prefix: string, text?: string) => (text === undefined ? "" : prefix + text)
  return `${url.scheme}:${authority}${path}${optional("?", url.query)}${optional("#", url.fragment)}`
}
