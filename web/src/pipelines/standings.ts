import { timestampMs } from '@bufbuild/protobuf/wkt'
import type { Standing } from '../api/gen/weir/v1/observe_pb'
import { has } from '../ui/Search'

/** Group is a filter for the list of pipelines. */
export type Group = 'all' | 'failed' | 'restarting' | 'blocked' | 'running' | 'asleep' | 'stopped' | 'finished'

/** groups is ordered by how urgently a pipeline requires attention. */
export const groups: readonly Group[] = ['all', 'failed', 'restarting', 'blocked', 'running', 'asleep', 'stopped', 'finished']

export function groupOf(s: Pick<Standing, 'state' | 'asleep' | 'waiting'>): Group {
  switch (s.state) {
    case 'failed':
    case 'restarting':
    case 'finished':
      return s.state
  }
  if (s.waiting) return 'blocked'
  if (s.asleep) return 'asleep'
  switch (s.state) {
    case 'created':
    case 'stopped':
      return 'stopped'
  }
  return 'running'
}

/** Order is the sort key of the list. Numbers are sorted in descending order. */
export type Order = 'state' | 'name' | 'read' | 'behind' | 'dead' | 'checkpoint'

const numbers: Partial<Record<Order, (s: Standing) => number>> = {
  read: (s) => s.readRate,
  behind: (s) => Number(s.lagRecords),
  dead: (s) => Number(s.deadLetters),
  checkpoint: (s) => (s.lastCheckpoint ? timestampMs(s.lastCheckpoint) : 0),
}

/** urgency returns a sort rank: failed, restarting and blocked pipelines first, then those with dead letters or incomplete results. */
function urgency(s: Standing): number {
  const group = groups.indexOf(groupOf(s))
  return group > 3 && (s.deadLetters > 0n || s.incomplete.length > 0) ? 3.5 : group
}

/** choose filters and sorts a list. */
export function choose(all: readonly Standing[], wanted: string, group: Group, order: Order): Standing[] {
  const value = numbers[order]
  const byName = (a: Standing, b: Standing) => (a.name < b.name ? -1 : 1)
  return all
    .filter((s) => (group === 'all' || groupOf(s) === group) && has(s.name, wanted))
    .sort((a, b) => (value ? value(b) - value(a) : order === 'name' ? 0 : urgency(a) - urgency(b)) || byName(a, b))
}

// The prefixes of an error message that precede its cause: the location and the failed operation.
const before = [/^operator (?:".*?"(?: \(line \d+\))?|\S+): /, /^(?:cannot )?open (reader|writer) \S+: /, /^sink\.\S+ cannot write: /, /^[^:]*: failed after retrying for \S+: /, /non-retryable error: /]

/** brief reduces an error message to its cause, because only a few words fit. */
export function brief(problem: string): string {
  return before.reduce((text, part) => text.replace(part, ''), problem)
}

/** rests reports whether a pipeline has a problem to show instead of metrics. */
export function rests(s: Pick<Standing, 'state' | 'error' | 'waiting'>): boolean {
  return (s.state === 'failed' && s.error !== '') || (s.state === 'created' && s.waiting !== '')
}
