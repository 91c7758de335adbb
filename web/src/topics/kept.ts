import { bytes, duration } from '../format/format'

/** kept formats the retention limits of a topic. */
export function kept(ageMs: number, size: number): string {
  const limits = [ageMs && duration(ageMs), size && bytes(size)].filter(Boolean)
  return limits.join(', ') || 'unlimited'
}
