import { useQuery } from '@tanstack/react-query'
import { observe } from '../api/client'
import type { TaskStatus } from '../api/gen/weir/v1/observe_pb'
import type { GraphOperator } from '../api/gen/weir/v1/pipeline_pb'
import { bytes, count } from '../format/format'
import { Facts } from '../ui/Facts'
import { Table } from '../ui/Table'
import { Show, viewOf } from '../ui/view'
import { behind } from './live'
import { Load } from './Load'
import { nameIn } from './operatorName'
import { eventTime, some } from './Operators'
import { OperatorSql } from './OperatorSql'
import { skewOf } from './skew'

/** Tasks shows the tasks of one operator side by side, which makes data skew visible. */
export function Tasks({ namespace, name, id, graph, file, close }: { namespace: string; name: string; id: string; graph: GraphOperator[]; file: string; close: () => void }) {
  const operator = graph.find((o) => o.operator === id)
  const list = useQuery({ queryKey: ['tasks', namespace, name, id], queryFn: () => observe.listTasks({ namespace, name, operator: id }), refetchInterval: 3000 })
  return (
    <section className="card tasks" aria-label={`Tasks of ${nameIn(graph, id)}`}>
      <div className="head" style={{ margin: 0 }}>
        <h2>{nameIn(graph, id)}</h2>
        {operator && !operator.label && <span className="dim">{operator.kind}</span>}
        <div className="end">
          <button type="button" onClick={close}>
            All operators
          </button>
        </div>
      </div>
      <OperatorSql file={file} line={operator?.line ?? 0} />
      {operator && (
        <Facts
          facts={[
            ['Topic', operator.topic],
            ['Inputs', operator.inputs.map((i) => `${nameIn(graph, i.operator)}${i.key.length ? ` keyed by ${i.key.join(', ')}` : ''}`).join('; ')],
            ['Output columns', operator.columns && <code>{operator.columns.replaceAll(',', ', ')}</code>],
            ['Keyed state', operator.state.join(', ')],
            ['Operator ID', operator.label && <code>{id}</code>],
          ]}
        />
      )}
      <Show view={viewOf(list, (l) => l.tasks.length === 0)} empty="No tasks are running.">
        {(l) => <List tasks={l.tasks} />}
      </Show>
    </section>
  )
}

function List({ tasks }: { tasks: TaskStatus[] }) {
  const read = tasks.map((t) => Number((t.numbers?.recordsIn || t.numbers?.recordsOut) ?? 0n))
  const most = Math.max(...read, 1)
  const skew = skewOf(read)
  return (
    <>
      {skew && <p className="hot">{skew}</p>}
      <Table
        caption="Tasks"
        rows={tasks}
        rowKey={(t) => String(t.task)}
        columns={[
          { name: 'Task', number: true, cell: (t) => t.task },
          { name: 'Utilization', cell: (t) => <Load busy={t.numbers?.busyRatio ?? 0} held={t.numbers?.backpressuredRatio ?? 0} /> },
          {
            name: 'Records',
            cell: (t) => {
              const n = read[tasks.indexOf(t)] ?? 0
              return (
                <span className="line" style={{ flexWrap: 'nowrap' }}>
                  <span className="load" style={{ width: 90 }}>
                    <span className="work" style={{ width: `${(n / most) * 100}%` }} />
                  </span>
                  <span className="number">{count(n)}</span>
                </span>
              )
            },
          },
          { name: 'Lag', number: true, cell: (t) => some(t.numbers?.lagRecords ?? 0n) },
          { name: 'Watermark', number: true, cell: (t) => eventTime(behind(t.numbers?.watermark)) },
          { name: 'Keys', number: true, cell: (t) => some(t.numbers?.stateKeys ?? 0n) },
          { name: 'State size', number: true, cell: (t) => (t.numbers?.stateBytes ? bytes(t.numbers.stateBytes) : '') },
          { name: 'Dead letters', number: true, cell: (t) => some(t.numbers?.deadLetters ?? 0n) },
          { name: 'Worker', cell: (t) => t.worker },
          { name: 'Problem', cell: (t) => <span className="bad">{t.problem}</span> },
        ]}
      />
    </>
  )
}
