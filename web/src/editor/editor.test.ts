import { Text } from '@codemirror/state'
import { expect, test } from 'vitest'
import { diagnostics } from './diagnostics'
import { spoken } from './spoken'

test('SQL scripts are distinguished from pipeline files', () => {
  expect(['-- a comment\n/* and\nanother */ insert\ninto', 'CREATE TABLE t (a INT)', 'pipeline: select\nsources: {}', '# create table\npipeline: x', ''].map(spoken)).toEqual(['sql', 'sql', 'yaml', 'yaml', 'yaml'])
})

test('a diagnostic marks its word, and stays within an edited document', () => {
  const doc = Text.of(['pipeline: x', 'sorces: {}'])
  const at = (line: number, column: number) => diagnostics(doc, [{ line, column, message: 'no', hint: 'yes' }])[0]
  expect(at(2, 1)).toMatchObject({ from: 12, to: 18, message: 'no\nyes' })
  expect(at(9, 99)).toMatchObject({ from: 22, to: 22 })
  expect(at(0, 0)).toMatchObject({ from: 0, to: 8 })
})
