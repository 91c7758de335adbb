import { create } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { StandingSchema } from '../api/gen/weir/v1/observe_pb'
import { brief, choose, groupOf, rests } from './standings'

const all = [
  create(StandingSchema, { name: 'calm', state: 'running', readRate: 5, deadLetters: 1n }),
  create(StandingSchema, { name: 'Broken', state: 'failed' }),
  create(StandingSchema, { name: 'night', state: 'running', asleep: true }),
  create(StandingSchema, { name: 'busy', state: 'running', readRate: 900, lagRecords: 7n }),
  create(StandingSchema, { name: 'again', state: 'restarting' }),
  create(StandingSchema, { name: 'poor', state: 'starting', waiting: 'slots' }),
  create(StandingSchema, { name: 'off', state: 'stopped' }),
]
const names = (...by: Parameters<typeof choose> extends [unknown, ...infer R] ? R : never) => choose(all, ...by).map((s) => s.name)

test('failed pipelines sort first, then blocked pipelines, then pipelines with dead letters', () => {
  expect(names('', 'all', 'state')).toEqual(['Broken', 'again', 'poor', 'calm', 'busy', 'night', 'off'])
})

test('numeric columns sort in descending order', () => {
  expect(names('', 'running', 'read')).toEqual(['busy', 'calm'])
  expect(names('', 'running', 'dead')).toEqual(['calm', 'busy'])
  expect(names('', 'all', 'name')[0]).toBe('Broken')
})

test('the name filter matches substrings and ignores case', () => {
  expect(names(' BRO', 'all', 'state')).toEqual(['Broken'])
  expect(names('n', 'asleep', 'state')).toEqual(['night'])
})

test('created and stopped pipelines are grouped as stopped', () => {
  expect(['created', 'stopped', 'draining'].map((state) => groupOf({ state, asleep: false, waiting: '' }))).toEqual(['stopped', 'stopped', 'running'])
})

test('an error summary contains only the cause', () => {
  expect(brief('sink.shop cannot write: http://shop answers 503')).toBe('http://shop answers 503')
  expect(brief('http sink: failed after retrying for 26.4s: http://shop answers 503')).toBe('http://shop answers 503')
  expect(brief('operator sink.dst: open writer p1.sink.dst.0: file /out: non-retryable error: open /out: no such file')).toBe('file /out: open /out: no such file')
  expect(brief('slots: 3 are missing')).toBe('slots: 3 are missing')
})

test('a waiting pipeline is grouped as blocked unless it has failed', () => {
  expect(['created', 'running', 'failed'].map((state) => groupOf({ state, asleep: false, waiting: 'needs 200 slots' }))).toEqual(['blocked', 'blocked', 'failed'])
  expect(rests({ state: 'created', error: '', waiting: 'needs 200 slots' })).toBe(true)
  expect(rests({ state: 'running', error: '', waiting: 'it cannot write' })).toBe(false)
})
