import { useMutation } from '@tanstack/react-query'
import { ObjectChange_Outcome, type ChangeSet } from '../api/gen/weir/v1/changeset_pb'
import { problemOf } from '../api/problem'
import { Act } from '../ui/Act'
import { ProblemBox } from '../ui/view'
import { changeSets } from './client'
import { isChanged, Objects } from './Objects'
import { Preview } from './Preview'

/** Rollback plans the definitions of an earlier change set, and applies exactly the plan that it has shown. */
export function Rollback({ namespace, to }: { namespace: string; to: ChangeSet }) {
  const deployment = { project: { name: to.project }, restore: to.id }
  const planning = useMutation({ mutationFn: () => changeSets.planChangeSet({ namespace, deployment }) })
  const plan = planning.data
  const losses = plan?.objects.filter((o) => o.losses.length > 0).map((o) => o.name) ?? []
  const refused = plan?.objects.some((o) => o.outcome === ObjectChange_Outcome.REFUSED)
  return (
    <>
      <p>
        <button type="button" disabled={planning.isPending} onClick={() => planning.mutate()}>
          Plan a rollback to change set {String(to.id)}
        </button>
      </p>
      {planning.isError && <ProblemBox problem={problemOf(planning.error)} />}
      {plan && !plan.objects.some(isChanged) && <p>The project already has these definitions.</p>}
      {plan?.objects.some(isChanged) && (
        <>
          <Objects caption="Plan of the rollback" objects={plan.objects} />
          {!refused && <Preview namespace={namespace} deployment={deployment} />}
          <Act
            label="Roll back"
            tone={losses.length > 0 ? 'danger' : 'primary'}
            sure={losses.length > 0 ? `Accept the losses of ${losses.join(', ')}?` : 'Apply this plan?'}
            disabled={refused}
            act={() => changeSets.applyChangeSet({ namespace, deployment, digest: plan.digest, acceptLosses: losses })}
            done={() => planning.reset()}
          />
        </>
      )}
    </>
  )
}
