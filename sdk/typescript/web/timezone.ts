import { LAST_YEAR, ZONES } from "weir:zones"

export interface Zone {
  name: string
  /** Returns the offset from UTC at a time, both in milliseconds. */
  offset(time: number): number
}

const zones = new Map<string, Zone>()
let lines: Map<string, [name: string, transitions: string]> | undefined

export function findZone(name: string): Zone {
  const key = name.toLowerCase()
  const zone = zones.get(key) ?? fixedZone(key) ?? namedZone(key)
  if (!zone) throw new RangeError(`Invalid time zone specified: ${name}`)
  zones.set(key, zone)
  return zone
}

function fixedZone(name: string): Zone | undefined {
  if (/^(etc\/)?(utc|gmt|uct|universal|zulu|greenwich|gmt[+-]?0)$/.test(name)) return { name: "UTC", offset: () => 0 }
  const [, sign, hours, minutes = "00"] = /^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$/.exec(name) ?? []
  const offset = Number(`${sign}1`) * (60 * Number(hours) + Number(minutes)) * 60_000
  return sign ? { name: `${offset ? sign : "+"}${hours}:${minutes}`, offset: () => offset } : undefined
}

function namedZone(key: string): Zone | undefined {
  lines ??= new Map(
    ZONES.split("\n").flatMap((line) => {
      const [names = "", transitions = ""] = line.split("\t")
      return names.split(" ").map((name): [string, [string, string]] => [name.toLowerCase(), [name, transitions]])
    }),
  )
  const [name, transitions] = lines.get(key) ?? []
  if (!name || !transitions) return undefined
  const numbers = transitions.split(" ").map((n) => 1000 * Number.parseInt(n, 36))
  const offsets = numbers.filter((_, i) => i % 2 === 0)
  const starts: number[] = []
  for (let i = 1; i < numbers.length; i += 2) starts.push((starts.at(-1) ?? 0) + (numbers[i] as number))
  const offset = (time: number) => {
    const listed = withinTable(time)
    let low = 0
    for (let high = starts.length; low < high;) {
      const middle = (low + high) >> 1
      if ((starts[middle] as number) <= listed) low = middle + 1
      else high = middle
    }
    return offsets[low] as number
  }
  return { name, offset }
}

/** Moves a time after the table into a late year that has the same calendar, and therefore the same transitions. */
function withinTable(time: number) {
  const year = new Date(time).getUTCFullYear()
  if (year <= LAST_YEAR) return time
  const calendar = (y: number) => `${new Date(Date.UTC(y, 0)).getUTCDay()}${new Date(Date.UTC(y, 2)).getUTCDay()}`
  let same = LAST_YEAR
  while (calendar(same) !== calendar(year)) same--
  return time - Date.UTC(year, 0) + Date.UTC(same, 0)
}
