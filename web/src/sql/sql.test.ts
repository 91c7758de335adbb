import { expect, test } from 'vitest'
import { append, apply, netRows } from './run'
import { asWritten, explained, lastStatement } from './statements'

test('the last statement starts after the last semicolon outside strings and comments', () => {
  for (const [text, rest] of [
    ['SELECT 1', 'SELECT 1'],
    ["SET 'a' = ';';\n-- then; this\nSELECT ';' ; \n", "SELECT ';' ; \n"],
    ['CREATE TABLE `a;b` (n INT); /* ; */ SELECT 2;', 'SELECT 2;'],
    ['SELECT $a$ $$; x $a$', 'SELECT $a$ $$; x $a$'],
    ['', ''],
  ] as const) expect(text.slice(lastStatement(text))).toBe(rest)
})

test('EXPLAIN is added to queries, but not to SHOW', () => {
  expect(explained('SHOW TABLES')).toBe('SHOW TABLES')
  expect(explained("SET 'a' = 'b'; SELECT 1")).toBe("SET 'a' = 'b'; EXPLAIN SELECT 1")
})

test('error positions exclude the added EXPLAIN', () => {
  const at = (line: number, column: number) => asWritten('SET x;\n SELECT a\nFROM b', { line, column })
  expect([at(2, 17), at(2, 2), at(3, 6), at(1, 5)]).toEqual([{ line: 2, column: 9 }, { line: 2, column: 2 }, { line: 3, column: 6 }, { line: 1, column: 5 }])
})

test('a bounded result keeps its first rows', () => {
  expect([['[1]', '[2]'], ['[3]', '[4]'], ['[5]']].reduce((rows, more) => append(rows, more, 3), [])).toEqual(['[1]', '[2]', '[3]'])
})

test('each retraction removes one row', () => {
  expect(apply(['[1]', '[2]', '[1]'], ['[1]', '[3]', '[2]', '[9]'], new Uint8Array([1, 2, 3, 3]))).toEqual(['[1]', '[3]'])
  expect(apply([], ['[1]', '[1]'], new Uint8Array())).toEqual(['[1]', '[1]'])
})

test('the row count excludes retracted rows', () => {
  expect([netRows(2000, new Uint8Array()), netRows(4, new Uint8Array([0, 1, 2, 0])), netRows(1, new Uint8Array([3]))]).toEqual([2000, 2, -1])
})
