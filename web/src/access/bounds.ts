import type { MessageInitShape } from '@bufbuild/protobuf'
import type { NamespaceLimits, NamespaceLimitsSchema } from '../api/gen/weir/v1/system_pb'

type Name = 'slots' | 'pipelines' | 'modules' | 'moduleBytes' | 'cpuMillicores' | 'guestMemory' | 'totalMemory' | 'pipelineMemory' | 'queryMemory' | 'hosts' | 'directories'

interface Field {
  name: Name
  shown: string
  /** The number of API units per displayed unit. */
  unit?: number
  /** An example value. It is set only for fields that are not numeric. */
  text?: string
}

const mib = 1 << 20

export const limitFields: readonly Field[] = [
  { name: 'slots', shown: 'Slots' },
  { name: 'pipelines', shown: 'Pipelines' },
  { name: 'modules', shown: 'Modules' },
  { name: 'moduleBytes', shown: 'Module storage (MiB)', unit: mib },
  { name: 'cpuMillicores', shown: 'Function CPU (cores per worker)', unit: 1000 },
  { name: 'guestMemory', shown: 'Function memory (MiB per worker)', unit: mib },
  { name: 'totalMemory', shown: 'Total memory (MiB per worker)', unit: mib },
  { name: 'pipelineMemory', shown: 'Memory per pipeline (MiB per worker)', unit: mib },
  { name: 'queryMemory', shown: 'Memory per query (MiB)', unit: mib },
  { name: 'hosts', shown: 'Allowed hosts', text: '*.example.com, 10.0.0.0/8' },
  { name: 'directories', shown: 'Allowed directories', text: '/data/team-a' },
]

/** written formats limits as the values of the form's fields. */
export function written(l: NamespaceLimits | undefined): Partial<Record<Name, string>> {
  return Object.fromEntries(limitFields.map((f) => [f.name, f.text ? (l?.[f.name] ?? '') : l?.[f.name] ? String(Number(l[f.name]) / (f.unit ?? 1)) : '']))
}

/** limitsOf parses the form's fields. It returns undefined if a numeric field is invalid. */
export function limitsOf(typed: Partial<Record<Name, string>>): MessageInitShape<typeof NamespaceLimitsSchema> | undefined {
  const number = (name: Name) => Math.round(Number(typed[name]?.trim() || 0) * (limitFields.find((f) => f.name === name)?.unit ?? 1))
  if (limitFields.some((f) => !f.text && !(number(f.name) >= 0 && Number.isSafeInteger(number(f.name))))) return undefined
  return {
    slots: number('slots'),
    pipelines: number('pipelines'),
    modules: number('modules'),
    moduleBytes: BigInt(number('moduleBytes')),
    cpuMillicores: number('cpuMillicores'),
    guestMemory: BigInt(number('guestMemory')),
    totalMemory: BigInt(number('totalMemory')),
    pipelineMemory: BigInt(number('pipelineMemory')),
    queryMemory: BigInt(number('queryMemory')),
    hosts: typed.hosts?.trim() ?? '',
    directories: typed.directories?.trim() ?? '',
  }
}
