import { useSyncExternalStore } from 'react'

// Tracks whether the server is reachable. A single call can fail briefly, for example during a leader change, so the
// server counts as unreachable only after two consecutive failures.
const enough = 2
const listeners = new Set<() => void>()
let failures = 0

function change(to: number): void {
  const before = failures >= enough
  failures = to
  if (before !== failures >= enough) for (const tell of listeners) tell()
}

export const answered = () => change(0)
export const unanswered = () => change(failures + 1)

function subscribe(tell: () => void): () => void {
  listeners.add(tell)
  return () => listeners.delete(tell)
}

/** useGone reports whether the server is unreachable. */
export function useGone(): boolean {
  return useSyncExternalStore(subscribe, () => failures >= enough)
}
