import type { DiffPipelineResponse } from '../api/gen/weir/v1/pipeline_pb'
import { losing } from './useChecked'

interface Option {
  checked: boolean
  set: (checked: boolean) => void
}

interface Props {
  diff: DiffPipelineResponse
  unchanged: boolean
  /** The server rejected the last attempt. Some reasons, such as deleted input, are detected only then. */
  rejected: boolean
  /** Undefined if a backfill is not possible. */
  backfill: Option | undefined
  dropState: Option
  cascade: Option
}

/** UpdateOptions offers the choices that the server's messages call --backfill, --allow-dropped-state and --cascade. */
export function UpdateOptions({ diff, unchanged, rejected, backfill, dropState, cascade }: Props) {
  const automatic = diff.backfills.length > 0
  const incomplete = automatic ? [] : diff.startsEmpty
  const mayDrop = dropState.checked || (rejected && diff.exists) || (!automatic && (losing(diff) || incomplete.length > 0))
  const mayCascade = cascade.checked || (rejected && diff.exists)
  if (!backfill && !mayDrop && !mayCascade) return null
  return (
    <div className="options" role="group" aria-label="Update options">
      {automatic && !dropState.checked && <p>Applying this change starts a backfill of {diff.backfills.join(', ')} automatically.</p>}
      {incomplete.length > 0 && <p className="hot">Without a backfill, {incomplete.join(', ')} would omit the input that the pipeline has already read.</p>}
      {backfill && (
        <>
          <Checkbox option={backfill} label={`Backfill ${incomplete.join(', ') || (unchanged ? 'all results' : 'the changed results')}`} flag="--backfill" />
          <p className="dim small">Recomputes the results from the sources. The current results stay readable until the new ones have caught up.</p>
        </>
      )}
      {mayDrop && (
        <>
          <Checkbox option={dropState} label="Allow state to be dropped" flag="--allow-dropped-state" />
          <p className="dim small">{backfill?.checked ? 'Accepts incomplete results if the sources cannot be read again in full.' : 'Discards the affected state. The change applies only to new input.'}</p>
        </>
      )}
      {mayCascade && (
        <>
          <Checkbox option={cascade} label="Allow readers to break or become stale" flag="--cascade" />
          <p className="dim small">Update or backfill the pipelines that read these results afterward.</p>
        </>
      )}
    </div>
  )
}

function Checkbox({ option, label, flag }: { option: Option; label: string; flag: string }) {
  return (
    <label>
      <input type="checkbox" checked={option.checked} onChange={(e) => option.set(e.target.checked)} /> {label} <code className="dim">{flag}</code>
    </label>
  )
}
