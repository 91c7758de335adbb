import { useEffect, useRef, useState } from 'react'
import { type Verification as Report, Verification_Verdict as Verdict, type VerifiedResult } from '../api/gen/weir/v1/verify_pb'
import { verifier } from '../api/more'
import { count } from '../format/format'
import { Act } from '../ui/Act'
import { Table } from '../ui/Table'
import { Rows } from './DifferingRows'

const tones: Partial<Record<Verdict, string>> = { [Verdict.EQUAL]: 'good', [Verdict.DIFFERENT]: 'bad', [Verdict.INCONCLUSIVE]: 'hot' }

const needsRepair = (r: VerifiedResult) => r.name.startsWith('sink ') && r.differingKeys > r.repairedKeys + r.supersededKeys

/** Verification compares the results of a pipeline with recomputed ones, and repairs its database tables. */
export default function Verification({ namespace, name }: { namespace: string; name: string }) {
  const [report, setReport] = useState<Report>()
  const call = useRef<AbortController>(null)
  useEffect(() => () => call.current?.abort(), [])
  const run = (method: 'verifyPipeline' | 'repairPipeline') => async () => {
    call.current = new AbortController()
    setReport(undefined)
    setReport((await verifier[method]({ namespace, name }, { signal: call.current.signal })).verification)
  }
  return (
    <>
      <p>Recompute the views and database tables from the input, and list the keys that differ. The pipeline keeps running. Leaving this page cancels the verification.</p>
      <div className="row">
        <Act label="Verify" tone="primary" act={run('verifyPipeline')} />{' '}
        <Act label="Repair" sure="Rewrite the missing and altered rows?" tone="danger" disabled={!report?.results.some(needsRepair)} act={run('repairPipeline')} />
      </div>
      <div role="status">
        {report && (
          <h2>
            {report.checkpoint > 0 ? `Checkpoint ${report.checkpoint}` : 'Result'}: <Badge verdict={report.verdict} />
          </h2>
        )}
        {report?.reason && <p>Reason: {report.reason}</p>}
      </div>
      {report?.results.map((result) => (
        <Result key={result.name} result={result} />
      ))}
      {report && report.skippedSinks.length > 0 && <p className="dim">Skipped sinks that do not write to a SQL database: {report.skippedSinks.join(', ')}</p>}
    </>
  )
}

function Badge({ verdict }: { verdict: Verdict }) {
  return <span className={`state ${tones[verdict] ?? 'rest'}`}>{Verdict[verdict].toLowerCase()}</span>
}

function Result({ result: r }: { result: VerifiedResult }) {
  return (
    <section aria-label={r.name}>
      <h3>
        {r.name}: <Badge verdict={r.verdict} />
      </h3>
      {r.reason && <p>Reason: {r.reason}</p>}
      {(!r.reason || r.differences.length > 0) && (
        <p>
          Expected rows: {count(r.expectedRows)}. Actual rows: {count(r.actualRows)}. Differing keys: {count(r.differingKeys)}.
          {r.repairedKeys > 0 && ` Repaired keys: ${count(r.repairedKeys)}.`}
          {r.supersededKeys > 0 && ` Keys that the pipeline has written since: ${count(r.supersededKeys)}.`}
        </p>
      )}
      {r.notes.map((note) => (
        <p key={note}>Note: {note}</p>
      ))}
      {r.differingKeys + r.unprovenKeys > r.differences.length && <p className="dim">Only {count(r.differences.length)} keys are shown.</p>}
      {r.differences.length > 0 && (
        <Table
          caption={`Differing keys of ${r.name}`}
          rows={r.differences.map((d, index) => ({ ...d, index }))}
          rowKey={(d) => String(d.index)}
          columns={[
            { name: 'Key', className: 'mono', cell: (d) => (d.unproven ? `${d.key} (unproven)` : d.key) },
            { name: 'Expected', cell: (d) => <Rows rows={d.expectedRows} /> },
            { name: 'Actual', cell: (d) => <Rows rows={d.actualRows} /> },
          ]}
        />
      )}
    </section>
  )
}
