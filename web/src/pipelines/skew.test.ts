import { expect, test } from 'vitest'
import { skewOf } from './skew'

test('a task with twice its share is reported', () => {
  expect(skewOf([1000, 9000, 1000, 1000])).toMatch(/^Data skew: task 1 processes 75% of all records/)
})

test('no skew is reported for even load, a single task or few records', () => {
  expect([[1000, 1900, 1100], [9000], [0, 12], []].map(skewOf)).toEqual(['', '', '', ''])
})
