import { timestampFromMs } from '@bufbuild/protobuf/wkt'
import { expect, test } from 'vitest'
import { ago, bytes, count, duration, moment, percent, rate, text } from './format'

test('counts are whole up to ten thousand, then three digits', () => {
  expect([0, 7, 9999, 10_000, 123_456, 1_234_567n, 99_999_999].map(count)).toEqual(['0', '7', '9,999', '10.0 k', '123 k', '1.23 M', '100.0 M'])
})

test('bytes have binary units', () => {
  expect([0, 1023, 1024, 1_572_864n, 5 * 1024 ** 3].map(bytes)).toEqual(['0 B', '1023 B', '1.00 KiB', '1.50 MiB', '5.00 GiB'])
})

test('a slow rate keeps its tenths', () => {
  expect([0, 0.25, 9.94, 12, 2_220_000].map(rate)).toEqual(['0/s', '0.3/s', '9.9/s', '12/s', '2.22 M/s'])
})

test('a ratio beyond its bounds is shown at them', () => {
  expect([-0.1, 0.456, 1.2].map(percent)).toEqual(['0%', '46%', '100%'])
})

test('a duration has the unit that it is read in', () => {
  expect([4, 999, 1000, 59_000, 60_000, 3_600_000 * 5 + 60_000, 86_400_000 * 3].map(duration)).toEqual([
    '4 ms', '999 ms', '1.0 s', '59 s', '1 min', '5 h 1 min', '3 days',
  ])
})

test('times are in UTC, and none is nothing', () => {
  const t = timestampFromMs(Date.UTC(2026, 0, 5, 9, 0, 10, 250))
  expect([moment(t), moment(undefined), ago(t, Date.UTC(2026, 0, 5, 9, 2, 11)), ago(t, Date.UTC(2026, 0, 5, 9, 0, 11))]).toEqual(['2026-01-05 09:00:10Z', '', '2 min ago', 'now'])
})

test('bytes that are no text are shown as what they are', () => {
  expect([text(new Uint8Array([0x61, 0xc3, 0xa9])), text(new Uint8Array([0xff, 0x00])), text(undefined)]).toEqual(['aé', '0xff00', ''])
})
