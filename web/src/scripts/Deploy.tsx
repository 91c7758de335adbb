import { useMutation, useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { useLocation } from 'wouter'
import { topics } from '../api/client'
import { problemOf } from '../api/problem'
import { at } from '../app/place'
import { columnsOf } from '../sql/columns'
import { hand } from '../sql/handover'
import { ProblemBox } from '../ui/view'
import { pipelineOf, type Script } from './script'

const topicName = '[\\w.\\-]+'

/** Deploy generates a pipeline that calls the function, and opens it for review. */
export function Deploy({ namespace, script }: { namespace: string; script: Script }) {
  const [, go] = useLocation()
  const list = useQuery({ queryKey: ['script', 'topics', namespace], queryFn: () => topics.listTopics({ namespace }), refetchInterval: false })
  const names = list.data?.topics.filter((t) => t.system === '').map((t) => t.name) ?? []
  const [enteredSource, setSource] = useState<string>()
  const [enteredSink, setSink] = useState<string>()
  const source = enteredSource ?? names[0] ?? (list.isPending ? '' : 'events')
  const sink = enteredSink ?? (source && `${source}-${script.name}`)
  const open = useMutation({
    // A topic that is missing or empty has no known columns. The function's parameters are then its columns.
    mutationFn: async () => hand(pipelineOf(script, source, await columnsOf(namespace, source).catch(() => []), sink)),
    onSuccess: () => go(at(namespace, 'new')),
  })
  return (
    <form
      onSubmit={(e) => {
        e.preventDefault()
        open.mutate()
      }}
    >
      <h2>Deploy</h2>
      <p className="dim">The pipeline reads JSON records, passes their fields to the arguments of the same name, and adds the result as the field {script.name}.</p>
      <div className="controls">
        <label>
          Source topic <input required list="source-topics" pattern={topicName} value={source} onChange={(e) => setSource(e.target.value)} />
        </label>
        <datalist id="source-topics">
          {names.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <label>
          Output topic <input required pattern={topicName} value={sink} onChange={(e) => setSink(e.target.value)} />
        </label>
        <button type="submit" disabled={open.isPending}>
          Review pipeline
        </button>
      </div>
      {open.error && <ProblemBox problem={problemOf(open.error)} />}
    </form>
  )
}
