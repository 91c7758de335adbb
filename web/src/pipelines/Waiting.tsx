import type { FunctionsStatus } from '../api/gen/weir/v1/pipeline_pb'
import { ago, bytes, count } from '../format/format'
import { Facts } from '../ui/Facts'
import { ProblemBox } from '../ui/view'

/** Waiting is what stateful functions wait for. */
export function Waiting({ functions: f }: { functions: FunctionsStatus }) {
  return (
    <>
      <Facts
        facts={[
          ['In flight between functions', bytes(f.loopBytes)],
          ['Remote functions', `${count(f.messagesWaiting)} messages queued, ${count(f.requestsInFlight)} requests in flight`],
          ['Delayed messages (last checkpoint)', count(f.delayed)],
          ['Waiting for an unknown function type', f.parked > 0n && `${count(f.parked)} addresses`],
          ['Quarantined', f.quarantined > 0n && `${count(f.quarantined)} addresses`],
        ]}
      />
      {f.problem && <ProblemBox problem={{ text: `${ago(f.problemTime)}: ${f.problem}`, hint: '' }} />}
    </>
  )
}
