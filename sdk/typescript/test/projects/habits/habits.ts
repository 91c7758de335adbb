// Changes state in ways that storage does not preserve, and reports what each row finds.
import { keyed, type Of, row } from "weir"

const State = row({ count: "int64", rough: "float32", name: "utf8?", a: ["int64"], b: ["int64"] })

export const habits: ((state: Of<typeof State>) => unknown)[] = [
  (s) => s.count++,
  (s) => s.a.push(s.count),
  (s) => s.b.splice(0),
  (s) => Object.assign(s, { b: s.a }),
  (s) => Object.assign(s, { undeclared: 1 }),
  (s) => Object.assign(s, { name: undefined }),
  (s) => Object.assign(s, { name: "\ud800" }),
  (s) => Object.assign(s, { count: -0 }),
  (s) => Object.assign(s, { rough: s.rough + 0.1 }),
  (s) => Object.assign(s.a, { label: "a" }),
  Object.freeze,
]

export const apply = keyed("key", { in: { key: "int64", habit: "int64" }, state: State, out: { found: "utf8" } }, (step, s) => {
  const found = JSON.stringify([step, s, Object.keys(s), Object.keys(s.a), Object.is(s.count, -0), s.a === s.b])
  habits[step.habit]?.(s)
  return { found }
})
