// A function's environment: files, a configuration, several inputs, row kinds, context values and metrics.
import { asset, config, count, input, keyed, map, mapOf } from "weir"

const countries: Record<string, string> = JSON.parse(new TextDecoder().decode(asset("countries.json")))

const Order = { id: "utf8", country: "utf8", at: "timestamp" } as const
const Told = { id: "utf8", what: "utf8" } as const

export const names = keyed(
  "id",
  {
    in: Order,
    out: Told,
    payments: input({ order: "utf8", cents: "int64" }, "order"),
    seen: mapOf("utf8", "int64", { ttl: 60_000 }),
    limits: config({ cents: 100, mark: "!" }),
  },
  (order, _, out) => {
    count("orders")
    out.seen.set(order.country, (out.seen.get(order.country) ?? 0) + 1)
    const same =
      out.random() < 1 &&
      /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/.test(crypto.randomUUID()) &&
      out.key === order.id &&
      out.time === order.at &&
      out.attempt === 1
    const seen = [...out.seen].map(([country, n]) => `${countries[country]} ${n}`).join()
    return { id: order.id, what: `${seen}${out.limits.mark} ${same}` }
  },
).on("payments", (payment, _, out) => {
  return { id: payment.order, what: payment.cents > out.limits.cents ? "much" : "little" }
})

/** Retracts each row that it emits. */
export const undone = map({ in: Told, out: Told, changelog: true }, (told, out) => {
  out.emit(told)
  out.emit(told, { kind: "delete" })
})

export const kinds = map({ in: Told, out: Told, changelog: true }, (told, out) => {
  out.emit({ id: told.id, what: out.kind })
})
