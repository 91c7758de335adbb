import { StateChange_Kind as Kind, type DiffPipelineResponse } from '../api/gen/weir/v1/pipeline_pb'
import { Table } from '../ui/Table'
import { nameOf } from './operatorName'
import { TextDifference } from './TextDifference'
import type { Part } from './difference'

const kinds: Record<Kind, [text: string, tone: string]> = {
  [Kind.UNSPECIFIED]: ['', ''],
  [Kind.KEPT]: ['kept', 'good'],
  [Kind.NEW]: ['new', 'good'],
  [Kind.DROPPED]: ['dropped', 'bad'],
  [Kind.INCOMPATIBLE]: ['incompatible', 'bad'],
}

/** Changes shows how applying a definition would change the pipeline's text, job and state. */
export function Changes({ diff, lines }: { diff: DiffPipelineResponse; lines: Part[] }) {
  const state = diff.state.filter((s) => diff.exists && s.kind !== Kind.KEPT)
  return (
    <>
      {lines.length > 0 && (
        <>
          <h2>Changes to {diff.name}</h2>
          <TextDifference parts={lines} />
        </>
      )}
      {diff.exists && diff.graph.length > 0 && (
        <>
          <h2>Job graph changes</h2>
          <pre>{diff.graph.join('\n')}</pre>
        </>
      )}
      {state.length > 0 && (
        <>
          <h2>State changes</h2>
          <Table
            caption="State changes"
            rows={state}
            rowKey={(s) => `${s.operator}.${s.state}`}
            columns={[
              { name: 'Operator', cell: nameOf },
              { name: 'State', cell: (s) => s.state },
              { name: 'Change', cell: (s) => <span className={kinds[s.kind][1]}>{kinds[s.kind][0]}</span> },
              { name: 'Before', cell: (s) => s.was },
              { name: 'After', cell: (s) => s.now },
            ]}
          />
        </>
      )}
    </>
  )
}
