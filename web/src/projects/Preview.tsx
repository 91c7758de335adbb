import type { MessageInitShape } from '@bufbuild/protobuf'
import { useMutation } from '@tanstack/react-query'
import { useEffect, useRef } from 'react'
import { type DeploymentSchema, type ObjectChange, ObjectChange_Outcome, type PreviewRow } from '../api/gen/weir/v1/changeset_pb'
import { problemOf } from '../api/problem'
import { download } from '../pipelines/save'
import { Output, Result } from '../pipelines/ShadowReport'
import { Table } from '../ui/Table'
import { ProblemBox } from '../ui/view'
import { changeSets } from './client'

/** A line has the fields of a row in weir diff --preview -o json. */
const lineOf = ({ pipeline, output, key, row, deployedCount, newCount }: PreviewRow) =>
  `${JSON.stringify({ pipeline, output, key, row, deployed_count: Number(deployedCount), new_count: Number(newCount) })}\n`

/** Preview computes and shows the stored rows that a deployment would change. Unmounting it cancels the computation. */
export function Preview({ namespace, deployment }: { namespace: string; deployment: MessageInitShape<typeof DeploymentSchema> }) {
  const running = useRef<AbortController>(null)
  useEffect(() => () => running.current?.abort(), [])
  const preview = useMutation({
    mutationFn: async (allRows: boolean) => {
      running.current = new AbortController()
      const pages: Blob[] = [] // the browser can keep blobs on disk
      let objects: ObjectChange[] = []
      for await (const response of changeSets.previewChangeSet({ namespace, deployment, allRows }, { signal: running.current.signal })) {
        pages.push(new Blob(response.rows.map(lineOf)))
        objects = response.objects
      }
      if (allRows) download(`${deployment.project?.name}-preview.jsonl`, new Blob(pages))
      return objects
    },
  })
  const button = (label: string, allRows: boolean) => (
    <button type="button" disabled={preview.isPending} onClick={() => preview.mutate(allRows)}>
      {preview.isPending && preview.variables === allRows ? `${label} …` : label}
    </button>
  )
  return (
    <>
      <p className="act">
        {button('Preview the rows', false)}
        {button('Download all differing rows', true)}
      </p>
      {preview.isError && <ProblemBox problem={problemOf(preview.error)} />}
      {preview.data && <Reports objects={preview.data} />}
    </>
  )
}

function Reports({ objects }: { objects: ObjectChange[] }) {
  const refused = objects.find((o) => o.outcome === ObjectChange_Outcome.REFUSED)
  const reports = objects.flatMap((o) => (o.preview ? [{ pipeline: o.name, run: o.preview }] : []))
  const differing = reports.flatMap(({ pipeline, run }) => run.outputs.filter((output) => output.differingKeys > 0).map((output) => ({ pipeline, output })))
  if (refused) return <p className="bad">{`Nothing was previewed, because ${refused.kind} ${refused.name} is refused: ${refused.problems[0]?.message}`}</p>
  if (reports.length === 0) return <p>The plan recomputes no stored rows.</p>
  return (
    <>
      <Table
        caption="Preview by pipeline"
        rows={reports}
        rowKey={(r) => r.pipeline}
        columns={[
          { name: 'Pipeline', cell: (r) => r.pipeline },
          { name: 'Preview', cell: (r) => <Result state={r.run.state} /> },
          { name: 'Details', cell: (r) => [r.run.summary, ...r.run.notes].map((line, i) => <div key={i}>{line}</div>) },
        ]}
      />
      {differing.map(({ pipeline, output }) => (
        <Output key={`${pipeline} ${output.name}`} output={output} before="Deployed" after="New" />
      ))}
      {differing.length > 0 && <p className="dim">These rows are a sample. The download contains every differing row in full.</p>}
    </>
  )
}
