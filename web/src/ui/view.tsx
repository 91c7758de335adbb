import type { UseQueryResult } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { isGone, problemOf, type Problem } from '../api/problem'

/** View is all that a part of a page can be. */
export type View<T> =
  | { kind: 'loading' }
  | { kind: 'error'; problem: Problem }
  | { kind: 'empty' }
  | { kind: 'stale'; data: T; problem: Problem | undefined } // what was last heard; without a problem the page's head says why
  | { kind: 'ready'; data: T }

export function viewOf<T>(query: Pick<UseQueryResult<T>, 'data' | 'error'>, isEmpty: (data: T) => boolean = () => false): View<T> {
  const { data, error } = query
  if (data === undefined) return error ? { kind: 'error', problem: problemOf(error) } : { kind: 'loading' }
  if (error) return { kind: 'stale', data, problem: isGone(error) ? undefined : problemOf(error) }
  return isEmpty(data) ? { kind: 'empty' } : { kind: 'ready', data }
}

export function Show<T>({ view, empty, children }: { view: View<T>; empty?: ReactNode; children: (data: T) => ReactNode }) {
  switch (view.kind) {
    case 'loading':
      return <p className="dim appears">Loading …</p>
    case 'error':
      return <ProblemBox problem={view.problem} />
    case 'empty':
      return <div className="empty">{empty}</div>
    case 'stale':
    case 'ready': // both have the same elements, so that forms keep their input while the server is unreachable
      return (
        <>
          {view.kind === 'stale' && view.problem && <ProblemBox problem={view.problem} />}
          <div className={view.kind === 'stale' ? 'stale' : 'current'}>{children(view.data)}</div>
        </>
      )
  }
}

export function ProblemBox({ problem }: { problem: Problem }) {
  return (
    <div className="problem" role="alert">
      <p>{problem.text}</p>
      {problem.hint && <p className="hint">{problem.hint}</p>}
    </div>
  )
}
