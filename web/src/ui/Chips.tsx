export interface Chip<T extends string> {
  value: T
  name: string
  count?: number
  bad?: boolean
}

/** Chips shows filter buttons for a list, each with its number of matches. */
export function Chips<T extends string>({ label, chips, chosen, choose }: { label: string; chips: Chip<T>[]; chosen: T; choose: (value: T) => void }) {
  return (
    <div className="chips" role="group" aria-label={label}>
      {chips.map((c) => (
        <button key={c.value} type="button" className={c.bad ? 'bad' : undefined} aria-pressed={c.value === chosen} onClick={() => choose(c.value)}>
          {c.name} {c.count !== undefined && <span>{c.count.toLocaleString('en-GB')}</span>}
        </button>
      ))}
    </div>
  )
}
