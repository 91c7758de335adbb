import { keepPreviousData, useQuery } from '@tanstack/react-query'
import { useState, type ReactNode } from 'react'
import { Link } from 'wouter'
import { pipelines } from '../api/client'
import type { DeadLetter, GraphOperator, ListDeadLettersResponse } from '../api/gen/weir/v1/pipeline_pb'
import { at, useFilter } from '../app/place'
import { ago, count, moment, text } from '../format/format'
import { Act } from '../ui/Act'
import { Content } from '../ui/Content'
import { OpenTable } from '../ui/OpenTable'
import { Show, viewOf } from '../ui/view'
import { OperatorLink, OperatorSql } from './OperatorSql'
import { Reasons } from './Reasons'

/** DeadLetters are the records that could not be handled: the newest first, by reason, to be replayed or deleted. */
export default function DeadLetters({ namespace, name, graph, file }: { namespace: string; name: string; graph: GraphOperator[]; file: string }) {
  const [reason, setReason] = useFilter('reason', '', true)
  const [done, setDone] = useFilter('done')
  const [before, setBefore] = useState(0n)
  const open = done === ''
  const list = useQuery({
    queryKey: ['dead letters', namespace, name, reason, open, String(before)],
    queryFn: () => pipelines.listDeadLetters({ namespace, name, limit: 100, newest: true, reason, open, before }),
    refetchInterval: 30_000, // the server looks through all of them
    placeholderData: keepPreviousData,
  })
  return (
    <Show view={viewOf(list, (l) => l.reasons.length === 0)} empty="No dead letters.">
      {(l) => (
        <>
          <Reasons reasons={l.reasons} graph={graph} chosen={reason} choose={setReason} />
          <Letters
            key={`${reason} ${before}`}
            namespace={namespace}
            name={name}
            reason={reason}
            list={l}
            graph={graph}
            file={file}
            older={() => setBefore(l.letters.at(-1)?.id ?? 0n)}
            newest={before > 0n ? () => setBefore(0n) : undefined}
            all={
              <label>
                <input type="checkbox" checked={!open} onChange={(e) => setDone(e.target.checked ? 'too' : '')} /> Include replayed records
              </label>
            }
          />
        </>
      )}
    </Show>
  )
}

interface Props {
  namespace: string
  name: string
  reason: string
  list: ListDeadLettersResponse
  graph: GraphOperator[]
  file: string
  older: () => void
  newest: (() => void) | undefined
  all: ReactNode
}

function Letters({ namespace, name, reason, list, graph, file, older, newest, all }: Props) {
  const [chosen, choose] = useState<ReadonlySet<bigint>>(new Set())
  const ids = list.letters.filter((d) => chosen.has(d.id)).map((d) => d.id)
  const last = list.letters[0]?.id ?? 0n
  const some = ids.length > 0
  const which = some ? `${ids.length} selected` : reason ? 'all with this reason' : 'all'
  const toggle = (id: bigint) =>
    choose((old) => {
      const next = new Set(old)
      if (!next.delete(id)) next.add(id)
      return next
    })
  const from = (d: DeadLetter) => (d.topic ? `${d.topic}/${d.partition}@${d.sequence}` : '')
  return (
    <>
      <div className="controls">
        <span className="dim">{count(list.total)} total</span>
        {all}
        <Act label={`Replay ${which}`} tone="primary" disabled={list.total === 0n} sure="The records are delivered to the queries that rejected them." act={() => pipelines.replayDeadLetters({ namespace, name, ids, reason: some ? '' : reason })} done={() => choose(new Set())} />
        <Act label={`Delete ${which}`} tone="danger" disabled={list.total === 0n} sure="The records are deleted permanently." act={() => pipelines.deleteDeadLetters({ namespace, name, ids, reason: some ? '' : reason, upTo: some ? 0n : last })} done={() => choose(new Set())} />
      </div>
      {list.letters.length === 0 ? (
        <p className="empty">No matching dead letters.</p>
      ) : (
        <OpenTable
          caption="Dead letters"
          rows={list.letters}
          rowKey={(d) => String(d.id)}
          columns={[
            { name: '', width: '38px', cell: (d) => <input type="checkbox" aria-label={`Select ${d.id}`} checked={chosen.has(d.id)} onClick={(e) => e.stopPropagation()} onChange={() => toggle(d.id)} /> },
            { name: 'Time', width: '134px', cell: (d) => <span title={moment(d.time)}>{ago(d.time)}</span> },
            { name: 'Operator', width: '18%', className: 'second', cell: (d) => <OperatorLink graph={graph} id={d.operator} /> },
            { name: 'Reason', width: '38%', className: 'wide', opens: true, cell: (d) => (d.replayed ? <span className="dim">replayed · {d.reason}</span> : d.reason) },
            { name: 'Record', className: 'second mono', cell: (d) => text(d.value) },
          ]}
        >
          {(d) => (
            <>
              <p className="bad" style={{ marginTop: 0, whiteSpace: 'pre-wrap' }}>
                {d.reason}
              </p>
              <OperatorSql file={file} line={graph.find((o) => o.operator === d.operator)?.line ?? 0} />
              {d.topic && (
                <p>
                  Read from <Link href={`${at(namespace, 'topics', d.topic.replace(/^.*\//, ''))}?before=${d.sequence}&partition=${d.partition}`}>{from(d)}</Link>
                </p>
              )}
              <Content recordKey={d.key} value={text(d.value)} size={d.value?.length ?? 0} />
            </>
          )}
        </OpenTable>
      )}
      <div className="controls">
        {newest && (
          <button type="button" onClick={newest}>
            Newest
          </button>
        )}
        {list.letters.length >= 100 && (
          <button type="button" onClick={older}>
            Older
          </button>
        )}
      </div>
    </>
  )
}
