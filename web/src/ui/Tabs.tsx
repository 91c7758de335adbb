import type { ReactNode } from 'react'
import { useFilter } from '../app/place'

/** useTab keeps the chosen part of a page in its address. */
export function useTab<T extends string>(names: readonly [T, ...T[]]): [T, (name: T) => void] {
  const [value, set] = useFilter('show', names[0], true)
  return [names.find((n) => n === value) ?? names[0], set]
}

/** Tabs choose a part of a page. Notes stand behind the names, such as how many wait there. */
export function Tabs<T extends string>({ names, chosen, choose, notes = {} }: { names: readonly T[]; chosen: T; choose: (name: T) => void; notes?: Partial<Record<T, ReactNode>> }) {
  return (
    <div className="tabs" role="group" aria-label="Page sections">
      {names.map((name) => (
        <button key={name} type="button" aria-pressed={name === chosen} onClick={() => choose(name)}>
          {name}
          {notes[name] ? <b>{notes[name]}</b> : null}
        </button>
      ))}
    </div>
  )
}
