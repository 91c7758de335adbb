import { expect, test } from 'vitest'
import { idsOf } from './ids'

test('IDs are deduplicated and sorted in natural order', () => {
  expect(idsOf(['"acct-10"', '"acct-2"', '["acct-10"]', 'plain', '7'])).toEqual(['7', 'acct-2', 'acct-10', 'plain'])
})
