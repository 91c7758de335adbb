import { renderToStaticMarkup } from 'react-dom/server'
import { expect, test } from 'vitest'
import { recordOf } from '../topics/shape'
import { Json, parsedExactly } from '../ui/Json'
import { cellsOf } from './cells'
import { csvOf } from './csv'

test('numbers keep every digit, also in nested values', () => {
  const row = String.raw`[9007199254740993,-123456789012345678.90,null,"a,\"]\\",[9007199254740993,{"k":"}"}],true]`
  expect(cellsOf(row).map((c) => `${c.kind} ${c.text}`)).toEqual([
    'number 9007199254740993', 'number -123456789012345678.90', 'null ', 'text a,"]\\', 'text [9007199254740993,{"k":"}"}]', 'text true',
  ])
  expect(cellsOf('[]')).toEqual([])
})

test('records are shown and published with every digit', () => {
  expect(renderToStaticMarkup(Json({ value: parsedExactly('{"a1":"2","id":[9007199254740993,1.50]}') }))).toMatch(/>2<.*>9007199254740993<.*>1\.50</)
  expect(parsedExactly('1.2.3')).toBeUndefined()
  expect(recordOf([{ name: 'ids', type: 'list<int64>', nullable: false }], { ids: '[9007199254740993]' })).toBe('{"ids":[9007199254740993]}')
})

test('CSV quotes text, and disarms formulas but not negative numbers', () => {
  const rows = [String.raw`["=1+1",-5]`, String.raw`[" @SUM(A1)",null]`, String.raw`["a,\"b\"\n",""]`, String.raw`["\t1","-5"]`]
  expect(csvOf(['+name', 'n'], rows)).toBe(`"'+name","n"\r\n"'=1+1",-5\r\n"' @SUM(A1)",\r\n"a,""b""\n",""\r\n"'\t1","'-5"\r\n`)
})
