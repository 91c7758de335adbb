import { create } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { NamespaceLimitsSchema } from '../api/gen/weir/v1/system_pb'
import { limitsOf, written } from './bounds'

test('limits survive formatting and parsing', () => {
  const l = create(NamespaceLimitsSchema, { slots: 8, moduleBytes: 5n << 20n, cpuMillicores: 500, hosts: '10.0.0.0/8' })
  expect(written(l)).toMatchObject({ slots: '8', moduleBytes: '5', cpuMillicores: '0.5', pipelines: '', hosts: '10.0.0.0/8', directories: '' })
  expect(limitsOf(written(l))).toEqual({ slots: 8, pipelines: 0, modules: 0, moduleBytes: 5n << 20n, cpuMillicores: 500, guestMemory: 0n, totalMemory: 0n, pipelineMemory: 0n, queryMemory: 0n, hosts: '10.0.0.0/8', directories: '' })
})

test('non-numeric and negative limits are invalid', () => {
  expect(limitsOf({ slots: 'many' })).toBeUndefined()
  expect(limitsOf({ slots: '-1' })).toBeUndefined()
})
