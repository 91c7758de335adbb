import { bytes, duration } from '../format/format'

/** kept says for how long a topic keeps its records. */
export function kept(ageMs: number, size: number): string {
  const limits = [ageMs && duration(ageMs), size && bytes(size)].filter(Boolean)
  return limits.join(', ') || 'unlimited'
}
