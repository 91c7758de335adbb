import { Code, ConnectError } from '@connectrpc/connect'
import { topics } from '../api/client'
import type { Problem } from '../api/gen/weir/v1/pipeline_pb'
import { Act } from '../ui/Act'

const defaultPartitions = 8

// The hint for a missing topic contains the command that creates it.
const command = /weir topic create ([\w.-]*\w)(?![\w./-])(?: --partitions (\d+))?/

/** CreateTopics is a button that creates the topics which a pipeline definition requires. */
export function CreateTopics({ namespace, problems }: { namespace: string; problems: readonly Problem[] }) {
  const missing = new Map<string, number>()
  for (const { hint } of problems) {
    const [, name, partitions] = command.exec(hint) ?? []
    if (name && name !== 'NAME') missing.set(name, Number(partitions ?? defaultPartitions))
  }
  if (missing.size === 0) return null
  const create = async () => {
    for (const [name, partitions] of missing) {
      await topics.createTopic({ namespace, name, partitions }).catch((err: unknown) => {
        if (ConnectError.from(err).code !== Code.AlreadyExists) throw err
      })
    }
  }
  return <Act label={`Create missing ${missing.size === 1 ? 'topic' : 'topics'}: ${[...missing.keys()].join(', ')}`} tone="primary" act={create} />
}
