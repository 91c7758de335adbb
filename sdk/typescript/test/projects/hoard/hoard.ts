// A function whose global cache fills the memory of its instance.
import { map } from "weir"

const cache: Uint8Array[] = []

export const hoard = map({ in: { size: "int32" }, out: { token: "utf8" } } as const, (row) => {
  cache.push(new Uint8Array(row.size))
  return { token: crypto.randomUUID() }
})
