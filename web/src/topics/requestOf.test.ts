import { timestampMs } from '@bufbuild/protobuf/wkt'
import { expect, test } from 'vitest'
import { requestOf } from './requestOf'

const of = (from: string) => requestOf({ contains: '', key: '', partition: '', from })

test('a sequence selects its record and earlier records', () => {
  expect(of(' 41 ').before).toBe(42n)
})

test('times default to UTC, and incomplete times are ignored', () => {
  const ms = (text: string) => {
    const t = of(text).beforeTime
    return t && timestampMs(t)
  }
  expect([ms('2026-01-05 09:00'), ms('2026-01-05T09:00:30Z'), ms('2026-01-05T10:00+01:00'), ms('2026-01-05'), ms('2026-x')]).toEqual([
    Date.UTC(2026, 0, 5, 9), Date.UTC(2026, 0, 5, 9, 0, 30), Date.UTC(2026, 0, 5, 9), Date.UTC(2026, 0, 5), undefined,
  ])
})

test('partition 0 is a filter, and an empty partition selects all', () => {
  expect([requestOf({ contains: '', key: 'é', partition: '0', from: '' }), of('')]).toEqual([{ contains: '', key: new Uint8Array([0xc3, 0xa9]), partitions: [0] }, { contains: '', partitions: [] }])
})
