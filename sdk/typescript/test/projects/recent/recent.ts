// Emits the page that precedes each visit, from the order of a Map in state.
import { dict, keyed } from "weir"

const Visit = { user: "utf8", page: "utf8" } as const

export const track = keyed("user", { in: Visit, state: { pages: dict("utf8", "int64") }, out: { page: "utf8" } }, (visit, state) => {
  const [older = "", newer = older] = state.pages.keys()
  if (state.pages.set(visit.page, 1).size > 2) state.pages.delete(older)
  return { page: newer }
})
