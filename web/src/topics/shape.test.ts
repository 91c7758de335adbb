import { expect, test } from 'vitest'
import { fieldsOf, recordOf } from './shape'

test('columns are parsed with their types, including nested columns', () => {
  expect(fieldsOf('a:utf8,b:struct<c:int32,d:map<utf8,int8>>?,`e,f`:int64')).toEqual([
    { name: 'a', type: 'utf8', nullable: false },
    { name: 'b', type: 'struct<c:int32,d:map<utf8,int8>>', nullable: true },
    { name: 'e,f', type: 'int64', nullable: false },
  ])
  expect(fieldsOf('')).toEqual([])
})

test('a form becomes JSON without losing a digit', () => {
  const fields = fieldsOf('id:int64,price:decimal(10,2),ok:bool,note:utf8?,tags:list<utf8>')
  expect(recordOf(fields, { id: '12345678901234567890', price: '1.50', ok: 'true', note: '', tags: '["a"]' })).toBe('{"id":"12345678901234567890","price":"1.50","ok":true,"tags":["a"]}')
  expect(recordOf(fields, { id: '7' })).toBe('{"id":7}')
})
