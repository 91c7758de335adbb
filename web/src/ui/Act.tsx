import { useMutation, useQueryClient } from '@tanstack/react-query'
import { useState } from 'react'
import { problemOf } from '../api/problem'
import { ProblemBox } from './view'

/** Act is a button that does something, says what went wrong, and asks first where it cannot be taken back. */
export function Act({ label, sure, tone, disabled, act, done }: {
  label: string
  sure?: string
  tone?: 'primary' | 'danger'
  disabled?: boolean
  act: () => Promise<unknown>
  done?: () => void
}) {
  const queries = useQueryClient()
  const [asking, setAsking] = useState(false)
  const run = useMutation({
    mutationFn: act,
    onSuccess: async () => {
      setAsking(false)
      done?.()
      await queries.invalidateQueries()
    },
  })
  return (
    <span className="act">
      {asking ? (
        <>
          <span>{sure}</span>
          <button type="button" className={tone} autoFocus disabled={run.isPending} onClick={() => run.mutate()}>
            {label}
          </button>
          <button type="button" onClick={() => setAsking(false)}>
            Cancel
          </button>
        </>
      ) : (
        <button type="button" className={tone} disabled={disabled || run.isPending} onClick={() => (sure ? setAsking(true) : run.mutate())}>
          {run.isPending ? `${label} …` : label}
        </button>
      )}
      {run.isError && <ProblemBox problem={problemOf(run.error)} />}
    </span>
  )
}
