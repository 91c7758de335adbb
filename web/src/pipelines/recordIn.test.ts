import { expect, test } from 'vitest'
import { recordIn } from './recordIn'

test('record positions are parsed from function and source errors', () => {
  expect(recordIn('function f refused a record of default/events, partition 1, sequence 42, row 0: no')).toEqual({ topic: 'events', partition: '1', sequence: '42' })
  expect(recordIn('record at events partition 0 sequence 7 row 3 cannot be decoded')).toEqual({ topic: 'events', partition: '0', sequence: '7' })
  expect(recordIn('a worker was lost')).toBeUndefined()
})
