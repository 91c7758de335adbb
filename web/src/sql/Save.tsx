import { useMutation } from '@tanstack/react-query'
import { useState } from 'react'
import { useLocation } from 'wouter'
import { problemOf } from '../api/problem'
import { at } from '../app/place'
import { ProblemBox } from '../ui/view'
import { columnsOf, declarationOf } from './columns'
import { hand } from './handover'
import { pipelineOf, viewsRead } from './pipelineOf'
import type { Answer } from './run'

/** Save converts a query to a pipeline definition, and opens it in the pipeline editor for review. */
export function Save({ namespace, text, plan }: { namespace: string; text: string; plan: Answer | undefined }) {
  const [, go] = useLocation()
  const [name, setName] = useState<string>()
  const make = useMutation({
    mutationFn: async (view: string) => {
      const own = `${namespace}/`
      const read = (plan?.graph ?? []).filter((o) => o.kind === 'source' && o.topic.startsWith(own)).map((o) => o.topic.slice(own.length))
      const undeclared = (t: string) => !new RegExp(`create\\s+(temporary\\s+)?table\\s+(if not exists\\s+)?\`?${t}\`?[\\s(]`, 'i').test(text)
      const described = [...new Set(read)].filter(undeclared)
      const views = await Promise.all(viewsRead(plan?.graph ?? []).filter(undeclared).map((v) => declarationOf(namespace, v)))
      const tables = await Promise.all(described.map(async (topic) => ({ topic, columns: await columnsOf(namespace, topic) })))
      hand(pipelineOf(view, text, tables, views))
    },
    onSuccess: () => go(at(namespace, 'new')),
  })
  if (name === undefined) {
    return (
      <button type="button" disabled={!plan || plan.graph.length === 0} onClick={() => setName('')}>
        Save as pipeline
      </button>
    )
  }
  return (
    <form
      className="act"
      onSubmit={(e) => {
        e.preventDefault()
        make.mutate(name)
      }}
    >
      <input autoFocus aria-label="View name" placeholder="View name" pattern="[a-zA-Z][a-zA-Z0-9_]*" required value={name} onChange={(e) => setName(e.target.value)} />
      <button type="submit" className="primary" disabled={make.isPending}>
        Continue
      </button>
      <button type="button" onClick={() => setName(undefined)}>
        Cancel
      </button>
      {make.error && <ProblemBox problem={problemOf(make.error)} />}
    </form>
  )
}
