// Unit tests of each rule. The golden test in ../testdata covers them only in combination.
import assert from "node:assert/strict"
import { test } from "node:test"
import { MINUTE, SECOND } from "weir"
import { harness } from "weir/testing"
import { durations, LIMIT } from "./durations.ts"

const nine = Date.UTC(2026, 0, 5, 9)

test("an END before its START waits for it", () => {
  const h = harness(durations)
  h.send({ id: "a", kind: "END", at: nine }, { id: "a", kind: "START", at: nine - MINUTE })
  assert.deepEqual(h.rows(), [{ id: "a", start: nine - MINUTE, end: nine, seconds: 60 }])
})

test("a run without an END is given up after four hours", () => {
  const h = harness(durations)
  h.send({ id: "a", kind: "START", at: nine })
  h.advance(nine + LIMIT - SECOND)
  assert.deepEqual(h.rows("gave_up"), [])
  h.advance(nine + LIMIT)
  assert.deepEqual(h.rows("gave_up"), [{ id: "a", start: nine }])
  assert.equal(h.state("run", "a"), undefined)
})
