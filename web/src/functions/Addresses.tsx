import { useQuery } from '@tanstack/react-query'
import { useState } from 'react'
import { state } from '../api/more'
import { has } from '../ui/Search'
import { idsOf } from './ids'

const looked = 2000n // the number of entries to read from the last checkpoint
const shown = 60

/** Addresses selects an address of a function type, either by ID or from those that have state in the last checkpoint. */
export function Addresses({ namespace, pipeline, type, id, choose }: { namespace: string; pipeline: string; type: string; id: string; choose: (id: string) => void }) {
  const [wanted, want] = useState(id)
  const known = useQuery({
    queryKey: ['addresses', namespace, pipeline, type],
    refetchInterval: false,
    retry: false,
    queryFn: async () => {
      const keys: string[] = []
      let more = false
      for await (const a of state.dumpState({ namespace, pipeline, operator: type, limit: looked })) {
        keys.push(...a.entries.map((e) => e.key))
        more = a.more
      }
      return { ids: idsOf(keys), more }
    },
  })
  const ids = (known.data?.ids ?? []).filter((x) => has(x, wanted))
  return (
    <>
      <form
        className="controls"
        onSubmit={(e) => {
          e.preventDefault()
          choose(wanted.trim())
        }}
      >
        <label>
          ID <input value={wanted} placeholder="acct-7" onChange={(e) => want(e.target.value)} />
        </label>
        <button type="submit" className="primary" disabled={wanted.trim() === ''}>
          Show
        </button>
        {known.data && known.data.ids.length > 0 && (
          <span className="dim small">
            {ids.length} of {known.data.ids.length}
            {known.data.more && '; the list is incomplete'}
          </span>
        )}
      </form>
      {ids.length > 0 && (
        <div className="chips" role="group" aria-label="Addresses with state">
          {ids.slice(0, shown).map((x) => (
            <button
              key={x}
              type="button"
              aria-pressed={x === id}
              onClick={() => {
                want(x)
                choose(x)
              }}
            >
              {x}
            </button>
          ))}
          {ids.length > shown && <span className="dim">and {ids.length - shown} more; type part of an ID to filter</span>}
        </div>
      )}
    </>
  )
}
