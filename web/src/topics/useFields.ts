import { useQuery } from '@tanstack/react-query'
import { pipelines, topics } from '../api/client'
import { parsed } from '../ui/Json'
import { text } from '../format/format'
import { fieldsOf, type Field } from './shape'

/** useFields infers the fields of a topic from a pipeline that reads it, or otherwise from its newest record. */
export function useFields(namespace: string, topic: string, readers: readonly string[]) {
  return useQuery({
    queryKey: ['fields', namespace, topic, readers.join()],
    refetchInterval: false,
    retry: false,
    queryFn: async (): Promise<Field[]> => {
      for (const name of readers.filter((r) => !r.includes('/')).slice(0, 3)) {
        const { graph } = await pipelines.getPipeline({ namespace, name })
        const source = graph.find((o) => o.kind === 'source' && o.topic === `${namespace}/${topic}` && o.config.includes('"json"'))
        const fields = fieldsOf(source?.columns ?? '')
        if (fields.length > 0) return fields
      }
      const { records } = await topics.search({ namespace, topic, limit: 1 })
      const value = parsed(records[0] ? records[0].json || text(records[0].value) : '')
      if (typeof value !== 'object' || value === null || Array.isArray(value)) return []
      return Object.entries(value).map(([name, v]) => ({ name, type: typeof v === 'number' ? 'float64' : typeof v === 'boolean' ? 'bool' : typeof v === 'string' ? 'utf8' : 'struct', nullable: true }))
    },
  })
}
