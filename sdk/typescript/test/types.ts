// Type checks of functions, including code that the compiler must reject. tsc checks this file, which is never run.
import { columns, endpoint, eventTimer, input, keyed, map, mapOf, nullable, type Of, output, row, scalar } from "weir"
import { harness } from "weir/testing"

const Visit = row({ user: "utf8", at: "timestamp", tags: ["utf8"], place: nullable({ lat: "float64" }), price: "decimal(10,2)?" })
const Total = row({ user: "utf8", visits: "int64" })

const visit: Of<typeof Visit> = { user: "ann", at: 0, tags: ["a"], place: null, price: "1.50" }
// @ts-expect-error a decimal is a string
visit.price = 1.5
// @ts-expect-error only a nullable column can be null
visit.user = null
// @ts-expect-error unknown column type
row({ user: "text" })

const f = keyed(
  "user",
  {
    in: Visit,
    state: { n: "int64" },
    out: Total,
    quiet: eventTimer(),
    late: output(Total),
    days: mapOf("date32", "bool"),
    pay: input({ by: "utf8" }, "by"),
  },
  (visit, state, out) => {
    state.n += visit.tags.length + (visit.place?.lat ?? 0)
    out.days.set(visit.at, true)
    out.quiet.set(visit.at)
    out.late.emit({ user: visit.user, visits: state.n })
    // @ts-expect-error unknown column
    visit.name
    // @ts-expect-error unknown member of the state
    state.m = 1
    // @ts-expect-error a column is missing
    out.emit({ user: visit.user })
    // @ts-expect-error the values of the map are booleans
    out.days.set(visit.at, "yes")
    return { user: visit.user, visits: state.n }
  },
)
  .on("quiet", (at, state, out) => out.emit({ user: out.key, visits: at + state.n }))
  .on("pay", (pay) => {
    pay.by.length
  })
keyed(["user", "at"], { in: Visit, out: Total }, (_, __, out) => ({ user: out.key[0], visits: out.key[1] }))
// @ts-expect-error only inputs and timers are handled
f.on("late", () => undefined)
// @ts-expect-error the key is a column
keyed("name", { in: Visit, out: Total }, () => null)
// @ts-expect-error a row has all its columns
map({ in: Visit, out: Total }, (visit) => ({ user: visit.user }))
// @ts-expect-error the handler must be synchronous
map({ in: Visit, out: Total }, async (visit) => ({ user: visit.user, visits: 1 }))
// @ts-expect-error a numeric column cannot hold strings
columns({ in: Visit, out: Total }, ({ user }) => ({ user, visits: user }))

const h = harness(f)
h.send(visit)
const visits: number | undefined = h.rows()[0]?.visits
const days: Map<number, boolean> | undefined = h.state("days", "ann")
// @ts-expect-error the rows of an output have its columns
h.rows("late")[0]?.at

export { days, visits }

export const fee = scalar(["int64", "utf8?"], "int64", (cents, country) => (country === null ? 0 : cents))
export const risk = scalar(["utf8"], "float64", { api: endpoint() }, async (merchant, { api }) => (await api.get(merchant)).json<number>())
// @ts-expect-error: the result is not a string
scalar(["int64"], "utf8", (n) => n)
