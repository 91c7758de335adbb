import { expect, test } from 'vitest'
import { difference } from './difference'

const signs = { same: ' ', added: '+', removed: '-', skipped: '…' }
const shown = (a: string, b: string) => difference(a, b).map((p) => (p.kind === 'skipped' ? '…' : signs[p.kind] + p.text)).join('|')

test('equal texts have no diff, regardless of how they end', () => {
  expect(difference('a\nb\n', 'a\nb')).toEqual([])
})

test('unchanged lines are found between removed and added lines', () => {
  expect(shown('a\nb\nc\nd', 'a\nx\nc\nd\ne')).toBe(' a|-b|+x| c| d|+e')
  expect(shown('', 'a')).toBe('-|+a')
})

test('lines far from a change are omitted', () => {
  const lines = Array.from({ length: 20 }, (_, i) => String(i))
  expect(shown(lines.join('\n'), lines.with(10, 'ten').join('\n'))).toBe('…| 7| 8| 9|-10|+ten| 11| 12| 13|…')
})
