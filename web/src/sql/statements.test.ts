import { expect, test } from 'vitest'
import { defines, hasPlan, statementAt } from './statements'

const script = ["SET 'a' = ';';", '-- a comment;', 'CREATE FUNCTION f AS $$', 'return 1;', '$$; /* ; */', 'SELECT 1; SELECT', '  2', ''].join('\n')

test('a line belongs to the statement around it', () => {
  expect(statementAt(script, 1)).toEqual({ firstLine: 1, lastLine: 1, text: "SET 'a' = ';';" })
  expect(statementAt(script, 4)).toEqual({ firstLine: 3, lastLine: 5, text: 'CREATE FUNCTION f AS $$\nreturn 1;\n$$;' })
  expect(statementAt(script, 6)).toEqual({ firstLine: 6, lastLine: 7, text: 'SELECT 1; SELECT\n  2' })
  expect([0, 2, 9].map((line) => statementAt(script, line))).toEqual([undefined, undefined, undefined])
})

test.each([
  ["SET 'a' = 'b'; CREATE MATERIALIZED VIEW v AS SELECT 1;", true, false],
  ['-- SELECT\ndrop pipeline p', true, false],
  ['INSERT INTO t SELECT * FROM u', true, true],
  ['CREATE TABLE t (a INT); SELECT * FROM t', false, true],
  ['SET', false, true],
  ['', false, false],
])('classifies %j', (sql, persistent, planned) => {
  expect([defines(sql), hasPlan(sql)]).toEqual([persistent, planned])
})
