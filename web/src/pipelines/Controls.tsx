import { Code, ConnectError } from '@connectrpc/connect'
import { useState } from 'react'
import { useLocation } from 'wouter'
import { pipelines } from '../api/client'
import type { PipelineStatus } from '../api/gen/weir/v1/pipeline_pb'
import { at } from '../app/place'
import { Act } from '../ui/Act'

/** Controls are what can be done to a pipeline as it stands. */
export function Controls({ namespace, name, status }: { namespace: string; name: string; status: PipelineStatus }) {
  const [, go] = useLocation()
  const [refused, setRefused] = useState(false)
  const remove = (acceptDataLoss: boolean) =>
    pipelines.deletePipeline({ namespace, name, acceptDataLoss }).catch((err: unknown) => {
      if (ConnectError.from(err).code === Code.FailedPrecondition) setRefused(true)
      throw err
    })
  const leave = () => go(at(namespace, 'pipelines'))
  const p = status.pipeline
  const rests = p?.desired === 'stopped' || p?.state === 'failed' || p?.state === 'finished'
  if (!rests) return <Act label="Stop" sure="The pipeline takes a final checkpoint and can be resumed later." act={() => pipelines.stopPipeline({ namespace, name })} />
  return (
    <>
      <Act label="Resume" tone="primary" act={() => pipelines.resumePipeline({ namespace, name })} />
      <Act label="Delete" tone="danger" sure={`Permanently delete ${name} and its state?`} act={() => remove(false)} done={leave} />
      {refused && <Act label="Delete anyway" tone="danger" sure={`Permanently delete ${name}, and discard its unfinished work?`} act={() => remove(true)} done={leave} />}
    </>
  )
}
