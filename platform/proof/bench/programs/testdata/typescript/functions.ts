import { MINUTE, eventTimer, keyed, map, mapOf, row } from "weir"
import * as logic from "./logic.ts"

const GAP = 30 * MINUTE

const Request = row({ ip: "utf8", route: "utf8", status: "int64", size: "int64", browser: "utf8", visitor: "utf8", region: "utf8", db_ms: "int64", message: "utf8" })
export const logs = map({ in: { line: "utf8", context: "utf8" }, out: Request }, (log) => logic.enrich(log.line, log.context))

const Touch = row({ host: "utf8", path: "utf8", campaign: "utf8", term: "utf8", account: "utf8" })
export const campaigns = map({ in: { url: "utf8", cookie: "utf8" }, out: Touch }, (visit) => logic.attribute(visit.url, visit.cookie))

export const keywords = map({ in: { text: "utf8" }, out: { words: "int64", keywords: "utf8" } }, (review) => logic.keywords(review.text))

const Click = row({ user: "utf8", page: "utf8", at: "timestamp" })
const Open = row({ end: "timestamp?", clicks: "int64", recent: ["utf8"] })
const Session = row({ user: "utf8", clicks: "int64", pages: "int64", top: "utf8", path: "utf8" })

export const sessions = keyed("user", { in: Click, state: Open, out: Session, counts: mapOf("utf8", "int64"), quiet: eventTimer() }, (c, open, out) => {
  if (open.end !== null) {
    out.quiet.delete(open.end + GAP)
    if (c.at - open.end >= GAP) finish(open, out)
  }
  open.end = c.at
  open.clicks++
  if (open.recent.push(c.page) > 10) open.recent.shift()
  out.counts.set(c.page, (out.counts.get(c.page) ?? 0) + 1)
  out.quiet.set(c.at + GAP)
}).on("quiet", (_, open, out) => finish(open, out))

function finish(open: any, out: any) {
  out.emit(logic.summary(out.key, open.clicks, open.recent, [...out.counts.entries()]))
  out.counts.clear()
  out.forget()
}
