import type { Timestamp } from '@bufbuild/protobuf/wkt'
import { timestampMs } from '@bufbuild/protobuf/wkt'

// How quantities are written, here alone. Large ones are cut to three digits, since
// they are read at a glance; whoever needs the last digit asks with -o json.

const steps = ['', ' k', ' M', ' G', ' T', ' P']

function scaled(value: number, base: number, units: readonly string[]): string {
  let v = value
  let unit = 0
  while (Math.abs(v) >= base && unit < units.length - 1) {
    v /= base
    unit++
  }
  const digits = unit === 0 || Math.abs(v) >= 100 ? 0 : Math.abs(v) >= 10 ? 1 : 2
  return v.toFixed(digits) + (units[unit] ?? '')
}

export function count(n: bigint | number): string {
  const v = Number(n)
  return Math.abs(v) < 10_000 ? v.toLocaleString('en-GB', { maximumFractionDigits: 0 }) : scaled(v, 1000, steps)
}

export function bytes(n: bigint | number): string {
  return scaled(Number(n), 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB', ' PiB'])
}

export function rate(perSecond: number): string {
  return `${perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : scaled(perSecond, 1000, steps)}/s`
}

export function percent(ratio: number): string {
  return `${Math.round(Math.min(Math.max(ratio, 0), 1) * 100)}%`
}

export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`
  if (ms < 60_000) return `${(ms / 1000).toFixed(ms < 10_000 ? 1 : 0)} s`
  const minutes = Math.floor(ms / 60_000)
  if (minutes < 60) return `${minutes} min`
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`
  return `${Math.floor(minutes / 1440)} days`
}

/** moment is a point in time, in UTC as everywhere in Weir; empty for none. */
export function moment(t: Timestamp | undefined): string {
  return t ? new Date(timestampMs(t)).toISOString().replace('T', ' ').replace(/\.\d+Z$/, 'Z') : ''
}

export function ago(t: Timestamp | undefined, now = Date.now()): string {
  if (!t) return ''
  const ms = now - timestampMs(t)
  return ms < 1500 ? 'now' : `${duration(ms)} ago`
}

/** text shows bytes as the text that they mostly are, and others in hexadecimal. */
export function text(b: Uint8Array | undefined): string {
  if (!b) return ''
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(b)
  } catch {
    return `0x${Array.from(b, (x) => x.toString(16).padStart(2, '0')).join('')}`
  }
}
