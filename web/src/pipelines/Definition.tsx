import { useMutation, useQueryClient } from '@tanstack/react-query'
import { Suspense, useEffect, useMemo, useState } from 'react'
import { useLocation } from 'wouter'
import { pipelines } from '../api/client'
import { problemOf } from '../api/problem'
import { later } from '../app/later'
import { at, useFilter } from '../app/place'
import { spoken } from '../editor/spoken'
import { statementAt } from '../sql/statements'
import { ProblemBox } from '../ui/view'
import { warningsState } from './ApplyWarnings'
import { Changes } from './Changes'
import { CreateTopics } from './CreateTopics'
import { UpdateOptions } from './UpdateOptions'
import { losing, useChecked } from './useChecked'
import { useDraft } from './useDraft'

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
  const { text, setText, outdated, forget } = useDraft(of && `${namespace}/${of}`, file)
  const [allowDroppedState, allow] = useState(false)
  const [wantsBackfill, setBackfill] = useState(false)
  const [cascade, setCascade] = useState(false)
  const [line] = useFilter('line')
  const highlight = useMemo(() => (line && text === file ? statementAt(file, Number(line)) : undefined), [line, text, file])
  const [, go] = useLocation()
  const queries = useQueryClient()
  const found = useChecked(namespace, text, savepoint, file)
  const diff = found.checked?.diff
  const canBackfill = diff !== undefined && diff.exists && !savepoint
  const backfill = canBackfill && wantsBackfill
  const apply = useMutation({
    mutationFn: () => pipelines.applyPipeline({ namespace, file: text, allowDroppedState, fromSavepoint: savepoint, backfill, cascade }),
    onSuccess: async ({ pipeline, warnings }) => {
      forget()
      await queries.invalidateQueries()
      if (pipeline) go(at(namespace, 'pipelines', pipeline.replaces || pipeline.name) + (tab ? `?show=${tab}` : ''), { state: warningsState(diff?.exists ? warnings : []) })
    },
  })
  const another = diff !== undefined && diff.exists && diff.name !== of
  const same = diff !== undefined && diff.exists && !savepoint && found.checked?.lines.length === 0 && diff.graph.length === 0
  const [sure, setSure] = useState('')
  const backfills = backfill || (diff?.backfills.length ?? 0) > 0
  const blocked = !diff || (same && !backfill) || apply.isPending || (losing(diff) && !allowDroppedState && !backfills) || (another && sure !== diff.name)
  const verb = diff ? `${!diff.exists ? 'Create' : backfill ? 'Backfill and replace' : 'Replace'} ${diff.name}` : 'Apply'
  useEffect(() => setSure(''), [diff?.name])
  return (
    <>
      {outdated && <ProblemBox problem={{ text: 'The pipeline has changed since you started editing.', hint: 'Applying your draft reverts that change. Check the differences below.' }} />}
      <Suspense fallback={<div className="card editor" />}>
        <Editor label="Pipeline file" value={text} change={setText} language={spoken(text)} problems={found.checked?.problems ?? []} highlight={highlight} />
      </Suspense>
      {diff && (
        <UpdateOptions
          diff={diff}
          unchanged={same}
          rejected={apply.isError}
          backfill={canBackfill ? { checked: backfill, set: setBackfill } : undefined}
          dropState={{ checked: allowDroppedState, set: allow }}
          cascade={{ checked: cascade, set: setCascade }}
        />
      )}
      <div className="controls">
        <button type="button" className="primary" disabled={blocked} onClick={() => apply.mutate()}>
          {apply.isPending ? 'Applying …' : verb}
        </button>
        {of && text !== file && (
          <button type="button" onClick={() => setText(file)}>
            Discard draft
          </button>
        )}
        <CreateTopics namespace={namespace} problems={found.checked?.problems ?? []} />
        {another && (
          <label className="hot">
            <input type="checkbox" checked={sure === diff.name} onChange={(e) => setSure(e.target.checked ? diff.name : '')} /> Pipeline {diff.name} already exists: replace its definition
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
