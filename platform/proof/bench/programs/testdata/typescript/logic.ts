// The logic that the sandbox and Node.js share.
import { createHash } from "node:crypto"

const ACCESS = /^(\S+) \S+ \S+ \[([^\]]+)\] "(\w+) ([^ ?"]+)[^"]*" (\d{3}) (\d+) "[^"]*" "([^"]*)"$/
const NUMBER = /\/\d+/g
const BROWSER = /(Firefox|Chrome|Safari|curl)\/(\d+)/
const EMAIL = /[\w.+-]+@[\w-]+\.[\w.]+/g
const REGIONS: Record<string, string> = { DE: "emea", US: "amer", BR: "amer", JP: "apac" }

export function enrich(line: string, context: string) {
  const m = ACCESS.exec(line)
  if (!m) throw new Error("not an access log line")
  const c = JSON.parse(context)
  return {
    ip: m[1], route: `${m[3]} ${m[4].replace(NUMBER, "/:id")}`, status: Number(m[5]), size: Number(m[6]),
    browser: BROWSER.exec(m[7])?.[1] ?? "other", visitor: createHash("sha256").update(c.user.id).digest("hex").slice(0, 16),
    region: REGIONS[c.user.geo.country] ?? "other",
    db_ms: c.spans.reduce((sum: number, s: { name: string; ms: number }) => sum + (s.name === "db" ? s.ms : 0), 0),
    message: c.message.replace(EMAIL, "<email>"),
  }
}

/** Reads the campaign from a URL, and the account from a cookie that contains JSON in Base64. */
export function attribute(address: string, cookie: string) {
  const { hostname, pathname, searchParams } = new URL(address)
  const { account } = JSON.parse(Buffer.from(cookie, "base64").toString())
  return { host: hostname, path: pathname, campaign: searchParams.get("utm_campaign") ?? "", term: searchParams.get("q") ?? "", account }
}

const STOP_WORDS = new Set(["the", "and", "was", "with"])

/** Returns the number of words of a text, and the three most frequent. */
export function keywords(text: string) {
  const words = text.toLowerCase().split(/\s+/)
  const counts = new Map<string, number>()
  for (const word of words.map((w) => w.replace(/[.,!]+$/, ""))) if (!STOP_WORDS.has(word)) counts.set(word, (counts.get(word) ?? 0) + 1)
  const ranked = [...counts].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1))
  return { words: words.length, keywords: ranked.slice(0, 3).map(([word]) => word).join(" ") }
}

/** The entries must be sorted by page. */
export function summary(user: string, clicks: number, recent: string[], counts: [string, number][]) {
  return { user, clicks, pages: counts.length, top: counts.reduce((a, b) => (b[1] > a[1] ? b : a))[0], path: recent.join(">") }
}
