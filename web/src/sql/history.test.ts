import { expect, test } from 'vitest'
import { withEntry, type Entry } from './history'
import { mask, redacted } from './redact'

const entry = (sql: string): Entry => ({ sql, startedMs: 0 })

test('the history lists each query once, newest first, within its limits', () => {
  expect(['a', 'b', 'a'].map(entry).reduce(withEntry, []).map((e) => e.sql)).toEqual(['a', 'b'])
  expect(Array.from({ length: 150 }, (_, i) => entry(String(i))).reduce(withEntry, []).at(-1)?.sql).toBe('50')
  expect(['a'.repeat(300_000), 'b'.repeat(300_000), 'c'.repeat(600_000)].map(entry).reduce(withEntry, []).map((e) => e.sql[0])).toEqual(['b'])
})

test.each([
  ["'password' = 'it''s', 'table' = 't'", "'password' = '***', 'table' = 't'"],
  [`'properties.sasl.jaas.config'='M required password="x";'`, "'properties.sasl.jaas.config'='***'"],
  ["'url' = 'postgres://me:p@ss@db/shop'", "'url' = 'postgres://me:***@db/shop'"],
  ["'url' = 'jdbc:mysql://db:3306/shop?password=x&ssl=1'", "'url' = 'jdbc:mysql://db:3306/shop?password=***&ssl=1'"],
  ["'password' /* c */ = 'x'", "'password' /* c */ = '***'"],
  [`'password'="it's"`, `'password'="***"`],
  ["'password' = 'unfinish", "'password' = '***"],
])('the password in %s is removed', (sql, expected) => expect(redacted(sql)).toBe(expected.replace('***', mask)))

test.each(["'https://x.example:8080/@bob'", "'password' = '${secret:pw}'", "'url' = 'postgres://me:${secret:pw}@db/shop'", "'key' = 'id', 'url' = 'mysql://db:3306/shop'"])('%s is kept', (sql) => expect(redacted(sql)).toBe(sql))
