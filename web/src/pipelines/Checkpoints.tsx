import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { observe, pipelines } from '../api/client'
import type { Checkpoint } from '../api/gen/weir/v1/pipeline_pb'
import type { Savepoint } from '../api/gen/weir/v1/savepoint_pb'
import { savepoints } from '../api/more'
import { at } from '../app/place'
import { ago, bytes, duration, moment } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { save } from './save'

/** Checkpoints are the last ones, of which few are kept, and savepoints, which stay. */
export default function Checkpoints({ namespace, name }: { namespace: string; name: string }) {
  const kept = useQuery({ queryKey: ['checkpoints', namespace, name], queryFn: () => pipelines.listCheckpoints({ namespace, name }) })
  const past = useQuery({ queryKey: ['history', namespace, name, 60], queryFn: () => observe.getHistory({ namespace, name, minutes: 60 }) })
  const saved = useQuery({ queryKey: ['savepoints', namespace, name], queryFn: () => savepoints.listSavepoints({ namespace, pipeline: name }) })
  return (
    <>
      <div className="head">
        <h2>Savepoints</h2>
        <span className="dim">Savepoints are kept until you delete them, and you can start a pipeline from one.</span>
        <div className="end">
          <Act label="Create savepoint" act={() => savepoints.createSavepoint({ namespace, pipeline: name })} />
        </div>
      </div>
      <Show view={viewOf(saved, (k) => k.savepoints.length === 0)} empty="No savepoints.">
        {(k) => <Savepoints namespace={namespace} name={name} list={k.savepoints} />}
      </Show>
      <h2>Checkpoints</h2>
      <Show view={viewOf(kept, (l) => l.checkpoints.length === 0)} empty="No checkpoints yet.">
        {(l) => <List kept={l.checkpoints} past={past.data?.checkpoints ?? []} />}
      </Show>
    </>
  )
}

function List({ kept, past }: { kept: Checkpoint[]; past: Checkpoint[] }) {
  const files = new Set(kept.map((c) => c.id))
  const measured = new Map(past.map((c) => [c.id, c]))
  const all = [...kept.map((c) => measured.get(c.id) ?? c), ...past.filter((c) => !files.has(c.id))].sort((a, b) => Number(b.id - a.id))
  const longest = Math.max(...all.map((c) => c.durationMs), 1)
  return (
    <Table
      caption="Checkpoints"
      rows={all}
      rowKey={(c) => String(c.id)}
      columns={[
        { name: 'Checkpoint', cell: (c) => String(c.id) },
        { name: 'Committed', cell: (c) => <span title={moment(c.committed)}>{ago(c.committed)}</span> },
        {
          name: 'Duration',
          cell: (c) =>
            c.durationMs > 0 && (
              <span className="line" style={{ flexWrap: 'nowrap' }}>
                <span className="load" style={{ width: 90 }}>
                  <span className="work" style={{ width: `${(c.durationMs / longest) * 100}%` }} />
                </span>
                <span className="number">{duration(c.durationMs)}</span>
              </span>
            ),
        },
        { name: 'Incremental size', number: true, cell: (c) => (c.sizeBytes ? bytes(c.sizeBytes) : '') },
        { name: 'Full size', number: true, cell: (c) => bytes(c.totalBytes) },
        { name: 'Output', cell: (c) => (c.published ? 'published' : <span className="hot">pending</span>) },
        { name: 'Revision', number: true, cell: (c) => String(c.revision) },
        { name: 'Files', cell: (c) => (files.has(c.id) ? 'retained' : <span className="dim">deleted</span>) },
      ]}
    />
  )
}

function Savepoints({ namespace, name, list }: { namespace: string; name: string; list: Savepoint[] }) {
  return (
    <Table
      caption="Savepoints"
      rows={list}
      rowKey={(s) => s.id}
      columns={[
        { name: 'Savepoint', cell: (s) => s.id },
        { name: 'Created', cell: (s) => <span title={moment(s.created)}>{ago(s.created)}</span> },
        { name: 'Revision', number: true, cell: (s) => String(s.revision) },
        { name: 'Checkpoint', number: true, cell: (s) => String(s.checkpoint) },
        { name: 'Label', cell: (s) => s.label },
        {
          name: '',
          cell: (s) => (
            <span className="line">
              <Link className="button" href={`${at(namespace, 'new')}?copy=${encodeURIComponent(name)}&savepoint=${encodeURIComponent(s.id)}`}>
                Start from savepoint
              </Link>
              <Act label="Export" act={() => save(`${s.id}.savepoint`, savepoints.exportSavepoint({ namespace, id: s.id }))} />
              <Act label="Delete" tone="danger" sure={`Permanently delete ${s.id}?`} act={() => savepoints.deleteSavepoint({ namespace, id: s.id })} />
            </span>
          ),
        },
      ]}
    />
  )
}
