// Every type is read from the input, stored in state, and written to the output.
import { dict, keyed, listOf, mapOf, nullable, type Of, output, row } from "weir"

const Stop = row({ name: "utf8", after: "int32?" })

export const Trip = row({
  id: "bigint",
  done: "bool",
  wheels: "int8",
  rank: "int16?",
  share: "float64",
  rough: "float32",
  price: "decimal(30,2)?",
  day: "date32",
  at: "timestamp",
  seal: "binary?",
  stops: [Stop],
  tags: nullable(dict("utf8", "bigint")),
})

const Seen = row({
  done: "bool",
  rank: "int16?",
  rough: "float32",
  total: "decimal(30,2)",
  first: "date32?",
  last: "timestamp?",
  seal: "binary",
  stops: [Stop],
  tags: dict("utf8", "bigint"),
})

const Known = row({ id: "bigint", days: ["date32"], names: ["utf8"], share: "float64" })

/** Adds each trip to the state of its ID, and returns the result. */
export const again = keyed(
  "id",
  { in: Trip, out: Trip, state: Seen, days: mapOf("date32", "float64"), names: listOf(Stop), known: output(Known) },
  (trip, seen, out): Of<typeof Trip> => {
    seen.done ||= trip.done
    seen.rank = trip.rank ?? seen.rank
    seen.rough += trip.rough
    seen.total = trip.price ?? seen.total
    seen.first = Math.min(trip.day, seen.first ?? trip.day)
    seen.last = Math.max(trip.at, seen.last ?? trip.at)
    seen.seal = new Uint8Array([...seen.seal, ...(trip.seal ?? [])])
    seen.stops.push(...trip.stops)
    for (const [name, value] of trip.tags ?? []) seen.tags.set(name, value)
    out.days.set(trip.day, (out.days.get(trip.day) ?? 0) + trip.share)
    for (const stop of trip.stops) out.names.push(stop)
    if (trip.done) {
      const share = [...out.days.values()].reduce((sum, s) => sum + s, 0)
      out.known.emit({ id: trip.id, days: [...out.days.keys()], names: [...out.names].map((s) => s.name), share })
    }
    return { ...trip, ...seen, price: seen.total, day: seen.first, at: seen.last, tags: seen.tags.size ? seen.tags : null }
  },
)
