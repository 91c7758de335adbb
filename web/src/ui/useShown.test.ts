import { expect, test } from 'vitest'
import { rowHeight, rowsAt } from './useShown'

test('all visible rows and few others are rendered at any scroll position', () => {
  const length = 1000
  const height = 900
  for (let above = -200; above < length * rowHeight; above += 61) {
    const { from, to } = rowsAt(above, height, length)
    const first = Math.floor(Math.max(above, 0) / rowHeight)
    const last = Math.min(Math.ceil((above + height) / rowHeight), length)
    expect(from <= first && to >= last && to - from < 130).toBe(true)
  }
  expect(rowsAt(0, height, 3)).toEqual({ from: 0, to: 3 })
})
