// Misbehaves in the way that each row requests, and keeps a counter that must not be affected.
import { keyed, row } from "weir"
import { deep } from "./library.ts"

const Ask = row({ what: "utf8" })
const Count = row({ what: "utf8", rows: "int64" })

const kept: unknown[] = []

export const everybody = keyed("what", { in: Ask, state: { rows: "int64" }, out: Count }, (ask, seen, out) => {
  seen.rows++
  switch (ask.what) {
    case "throw":
      throw new RangeError("a bad row")
    case "first":
      if (seen.rows === 1) throw new Error("the first row")
      break
    case "throw a text":
      throw "a text" // not an Error, so it has no line
    case "in another file":
      return deep(undefined)
    case "recursion": {
      const deeper = (n: number): number => deeper(n + 1) + 1
      return { what: ask.what, rows: deeper(0) }
    }
    case "recursion in C": {
      const deeper = (): unknown => [0].map(deeper)
      return { what: String(deeper()), rows: 0 }
    }
    case "memory":
      for (;;) kept.push(new Uint8Array(1 << 24).fill(1))
    case "loop":
      while (ask.what === "loop");
      break
    case "promise":
      return Promise.resolve({ what: ask.what, rows: 1 }) as never
    case "type":
      return { what: ask.what, rows: "many" as never }
    case "caught":
      try {
        out.emit({ what: "half a row", rows: "many" as never })
      } catch {
        return null
      }
      break
    case "null":
      return { what: null as never, rows: 1 }
    case "fraction":
      return { what: ask.what, rows: 1.5 }
    case "large":
      return { what: ask.what, rows: 2 ** 60 }
    case "state":
      seen.rows = "many" as never
      break
    case "half a character":
      return { what: ask.what + "🚂"[0], rows: seen.rows }
    case "print":
      console.log("a line", { of: ["two", 2] })
      console.error("and an error")
  }
  return { what: ask.what, rows: seen.rows }
})
