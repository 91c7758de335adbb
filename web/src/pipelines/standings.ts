import { timestampMs } from '@bufbuild/protobuf/wkt'
import type { Standing } from '../api/gen/weir/v1/observe_pb'
import { has } from '../ui/Search'

/** Group is what a list of pipelines is narrowed down to. */
export type Group = 'all' | 'failed' | 'restarting' | 'blocked' | 'running' | 'asleep' | 'stopped' | 'finished'

/** groups are in the order in which they want somebody. */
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

/** Order is by what a list is sorted, the larger first where it is a number. */
export type Order = 'state' | 'name' | 'read' | 'behind' | 'dead' | 'checkpoint'

const numbers: Partial<Record<Order, (s: Standing) => number>> = {
  read: (s) => s.readRate,
  behind: (s) => Number(s.lagRecords),
  dead: (s) => Number(s.deadLetters),
  checkpoint: (s) => (s.lastCheckpoint ? timestampMs(s.lastCheckpoint) : 0),
}

/** urgency says who comes first: what is broken, then what lacks something, then what refused records. */
function urgency(s: Standing): number {
  const group = groups.indexOf(groupOf(s))
  return group > 3 && (s.deadLetters > 0n || s.incomplete.length > 0) ? 3.5 : group
}

/** choose narrows a list down and sorts it. */
export function choose(all: readonly Standing[], wanted: string, group: Group, order: Order): Standing[] {
  const value = numbers[order]
  const byName = (a: Standing, b: Standing) => (a.name < b.name ? -1 : 1)
  return all
    .filter((s) => (group === 'all' || groupOf(s) === group) && has(s.name, wanted))
    .sort((a, b) => (value ? value(b) - value(a) : order === 'name' ? 0 : urgency(a) - urgency(b)) || byName(a, b))
}

// What stands before the reason of a problem: where it was, and what was tried.
const before = [/^operator (?:".*?"(?: \(line \d+\))?|\S+): /, /^(?:cannot )?open (reader|writer) \S+: /, /^sink\.\S+ cannot write: /, /^[^:]*: failed after retrying for \S+: /, /non-retryable error: /]

/** brief leaves all but the reason out of a problem: there is room for a few words. */
export function brief(problem: string): string {
  return before.reduce((text, part) => text.replace(part, ''), problem)
}

/** rests tells that a pipeline has no numbers to show, but a problem. */
export function rests(s: Pick<Standing, 'state' | 'error' | 'waiting'>): boolean {
  return (s.state === 'failed' && s.error !== '') || (s.state === 'created' && s.waiting !== '')
}
