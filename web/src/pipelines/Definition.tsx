import { useMutation, useQueryClient } from '@tanstack/react-query'
import { Suspense, useEffect, useState } from 'react'
import { useLocation } from 'wouter'
import { pipelines } from '../api/client'
import { problemOf } from '../api/problem'
import { later } from '../app/later'
import { at } from '../app/place'
import { spoken } from '../editor/spoken'
import { ProblemBox } from '../ui/view'
import { Changes } from './Changes'
import { CreateTopics } from './CreateTopics'
import { losing, useChecked } from './useChecked'

const Editor = later(() => import('../editor/Editor'))

interface Props {
  namespace: string
  file: string
  /** The pipeline whose file it is; none for a new one. */
  of?: string
  savepoint?: string
  /** The tab of the pipeline's page to open after it was applied. */
  tab?: string
}

/** Definition is a pipeline's text, to read and to change. What a change would do is said before it does it, with the name of whom it does it to. */
export default function Definition({ namespace, file, of = '', savepoint = '', tab }: Props) {
  const [text, setText] = useState(file)
  const [allowDroppedState, allow] = useState(false)
  const [backfill, setBackfill] = useState(false)
  const [, go] = useLocation()
  const queries = useQueryClient()
  const found = useChecked(namespace, text, savepoint)
  const diff = found.checked?.diff
  const apply = useMutation({
    mutationFn: () => pipelines.applyPipeline({ namespace, file: text, allowDroppedState, fromSavepoint: savepoint, backfill }),
    onSuccess: async ({ pipeline }) => {
      await queries.invalidateQueries()
      if (pipeline) go(at(namespace, 'pipelines', pipeline.name) + (tab ? `?show=${tab}` : ''))
    },
  })
  const another = diff !== undefined && diff.exists && diff.name !== of
  const same = diff !== undefined && diff.exists && !savepoint && found.checked?.lines.length === 0 && diff.graph.length === 0
  const [sure, setSure] = useState('')
  const blocked = !diff || same || apply.isPending || (losing(diff) && !allowDroppedState) || (another && sure !== diff.name)
  const verb = diff ? (diff.exists ? `Replace ${diff.name}` : `Create ${diff.name}`) : 'Apply'
  useEffect(() => setSure(''), [diff?.name])
  return (
    <>
      <Suspense fallback={<div className="card editor" />}>
        <Editor label="Pipeline file" value={text} change={setText} language={spoken(text)} problems={found.checked?.problems ?? []} />
      </Suspense>
      <div className="controls">
        <button type="button" className="primary" disabled={blocked} onClick={() => apply.mutate()}>
          {apply.isPending ? 'Applying …' : verb}
        </button>
        <CreateTopics namespace={namespace} problems={found.checked?.problems ?? []} />
        {another && (
          <label className="hot">
            <input type="checkbox" checked={sure === diff.name} onChange={(e) => setSure(e.target.checked ? diff.name : '')} /> Pipeline {diff.name} already exists: replace its definition
          </label>
        )}
        {losing(diff) && (
          <label>
            <input type="checkbox" checked={allowDroppedState} onChange={(e) => allow(e.target.checked)} /> Allow state to be dropped
          </label>
        )}
        {diff && diff.beginsEmpty.length > 0 && (
          <label>
            <input type="checkbox" checked={backfill} onChange={(e) => setBackfill(e.target.checked)} /> Backfill {diff.beginsEmpty.join(', ')} from the topics first
          </label>
        )}
        <span className="dim" role="status">
          {found.checking ? 'Checking …' : same ? 'No changes.' : found.checked && found.checked.problems.length > 0 ? `${found.checked.problems.length} ${found.checked.problems.length === 1 ? 'error' : 'errors'}` : ''}
        </span>
      </div>
      {apply.error && <ProblemBox problem={problemOf(apply.error)} />}
      {found.problem && <ProblemBox problem={found.problem} />}
      {found.checked?.problems.map((p) => (
        <ProblemBox key={`${p.line}:${p.column}:${p.message}`} problem={{ text: `${p.line ? `Line ${p.line}, column ${p.column}: ` : ''}${p.message}`, hint: p.hint }} />
      ))}
      {diff && !same && <Changes diff={diff} lines={found.checked?.lines ?? []} />}
    </>
  )
}
