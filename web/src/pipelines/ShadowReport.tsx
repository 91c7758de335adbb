import { type ShadowOutput, ShadowRun_State } from '../api/gen/weir/v1/shadow_pb'
import { count } from '../format/format'
import { Table } from '../ui/Table'
import { Rows } from './DifferingRows'

const tones: Partial<Record<ShadowRun_State, string>> = {
  [ShadowRun_State.IDENTICAL]: 'good',
  [ShadowRun_State.DIFFERENT]: 'bad',
  [ShadowRun_State.FAILED]: 'bad',
  [ShadowRun_State.INCONCLUSIVE]: 'hot',
  [ShadowRun_State.NOT_PREVIEWED]: 'hot',
}

/** Result shows the state of a shadow run, or of a pipeline in a preview. */
export function Result({ state }: { state: ShadowRun_State }) {
  return <span className={`state ${tones[state] ?? 'rest'}`}>{ShadowRun_State[state].toLowerCase().replace('_', ' ')}</span>
}

/** Output shows the differing keys of a view or sink, with a label for each version. */
export function Output({ output, before, after }: { output: ShadowOutput; before: string; after: string }) {
  const { name, key, keys, differingKeys, differences } = output
  return (
    <>
      <h3 style={{ margin: '16px 0 8px' }}>
        {name}: {count(differingKeys)} of {count(keys)} keys differ
      </h3>
      {differingKeys > differences.length && <p className="dim">The first {count(differences.length)} keys are shown.</p>}
      {differences.length > 0 && (
        <Table
          caption={`Differing keys of ${name}`}
          rows={differences}
          rowKey={(d) => d.key}
          columns={[
            { name: `Key (${key.join(', ') || 'none'})`, className: 'mono', cell: (d) => d.key },
            { name: before, cell: (d) => <Rows rows={d.productionRows} /> },
            { name: after, cell: (d) => <Rows rows={d.shadowRows} /> },
          ]}
        />
      )}
    </>
  )
}
