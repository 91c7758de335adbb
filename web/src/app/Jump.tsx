import { useQuery } from '@tanstack/react-query'
import { useEffect, useRef, useState } from 'react'
import { useLocation } from 'wouter'
import { functions, observe, topics } from '../api/client'
import { at } from './place'

interface Goal {
  kind: string
  name: string
  href: string
}

const most = 12

/** find returns the destinations whose names contain a string, with prefix matches first. */
export function find(goals: Goal[], wanted: string): Goal[] {
  const text = wanted.trim().toLowerCase()
  const rank = (g: Goal) => g.name.toLowerCase().indexOf(text)
  return goals
    .filter((g) => rank(g) >= 0)
    .sort((a, b) => rank(a) - rank(b) || a.name.length - b.name.length)
    .slice(0, most)
}

/** useJumpKey opens the dialog on Ctrl-K, or on / unless the user is typing in a field. */
export function useJumpKey(open: () => void): void {
  const latest = useRef(open)
  latest.current = open
  useEffect(() => {
    const press = (e: KeyboardEvent) => {
      const typing = e.composedPath().some((x) => x instanceof HTMLElement && (x.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(x.tagName)))
      if ((e.key === 'k' && (e.ctrlKey || e.metaKey)) || (e.key === '/' && !typing && !e.ctrlKey && !e.metaKey)) {
        e.preventDefault()
        latest.current()
      }
    }
    window.addEventListener('keydown', press)
    return () => window.removeEventListener('keydown', press)
  }, [])
}

/** Jump is a dialog that navigates to any object in a namespace by a part of its name. */
export function Jump({ namespace, close }: { namespace: string; close: () => void }) {
  const [, go] = useLocation()
  const [wanted, setWanted] = useState('')
  const [chosen, choose] = useState(0)
  const box = useRef<HTMLDialogElement>(null)
  useEffect(() => box.current?.showModal(), [])
  const all = useQuery({
    queryKey: ['goals', namespace],
    refetchInterval: false,
    queryFn: async (): Promise<Goal[]> => {
      const [p, t, f] = await Promise.all([observe.listStandings({ namespace }), topics.listTopics({ namespace }), functions.listFunctions({ namespace })])
      return [
        ...p.standings.map((x) => ({ kind: 'pipeline', name: x.name, href: at(namespace, 'pipelines', x.name) })),
        ...t.topics.filter((x) => x.system === '').map((x) => ({ kind: 'topic', name: x.name, href: at(namespace, 'topics', x.name) })),
        ...f.functions.map((x) => ({ kind: 'function', name: x.type, href: at(namespace, 'functions', ...x.type.split('/')) })),
      ]
    },
  })
  const goals = find(all.data ?? [], wanted)
  const leave = (g: Goal | undefined) => {
    if (!g) return
    go(g.href)
    close()
  }
  return (
    <dialog ref={box} className="jumps" aria-label="Go to" onClose={close} onClick={(e) => e.target === box.current && close()}>
      <input
        aria-label="Pipeline, topic or function name"
        placeholder="Search pipelines, topics and functions …"
        role="combobox"
        aria-expanded={goals.length > 0}
        aria-controls="goals"
        aria-activedescendant={goals.length > 0 ? `goal-${chosen}` : undefined}
        autoFocus
        value={wanted}
        onChange={(e) => {
          setWanted(e.target.value)
          choose(0)
        }}
        onKeyDown={(e) => {
          const step = e.key === 'ArrowDown' ? 1 : e.key === 'ArrowUp' ? -1 : 0
          if (step !== 0) {
            e.preventDefault()
            choose((c) => (c + step + goals.length) % Math.max(goals.length, 1))
          } else if (e.key === 'Enter') leave(goals[chosen])
        }}
      />
      {goals.length > 0 ? (
        <ul id="goals" role="listbox" aria-label="Search results">
          {goals.map((g, i) => (
            <li key={`${g.kind} ${g.name}`} id={`goal-${i}`} role="option" aria-selected={i === chosen} onClick={() => leave(g)}>
              {g.name} <span className="dim">{g.kind}</span>
            </li>
          ))}
        </ul>
      ) : (
        <p className="dim">{all.isPending ? 'Searching …' : 'No matches.'}</p>
      )}
    </dialog>
  )
}
