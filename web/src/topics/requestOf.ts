import { timestampFromMs, type Timestamp } from '@bufbuild/protobuf/wkt'

interface Wanted {
  contains: string
  key: string
  partition: string
  from: string
}

interface Request {
  contains: string
  key?: Uint8Array
  partitions: number[]
  before?: bigint
  beforeTime?: Timestamp
}

/** requestOf builds a search request from the form. In `from`, a number is an inclusive sequence; anything else is a time, by default in UTC. */
export function requestOf({ contains, key, partition, from }: Wanted): Request {
  const out: Request = { contains, partitions: partition === '' ? [] : [Number(partition)] }
  if (key) out.key = new TextEncoder().encode(key)
  if (/^\d+$/.test(from.trim())) out.before = BigInt(from.trim()) + 1n
  else if (from.trim()) {
    const text = from.trim().replace(' ', 'T')
    const ms = Date.parse(/[zZ]|[+-]\d\d:?\d\d$/.test(text) ? text : text.includes('T') ? `${text}Z` : text)
    if (!Number.isNaN(ms)) out.beforeTime = timestampFromMs(ms)
  }
  return out
}
