// Values that a script computes when it is imported.
import { map } from "weir"

const Row = { id: "utf8" } as const
const values = `${Date.now()} ${crypto.randomUUID()} `

export const append = map({ in: Row, out: Row }, (row) => ({ id: row.id + values }))
