import { useState } from 'react'
import { system } from '../api/client'
import type { Namespace } from '../api/gen/weir/v1/system_pb'
import { Act } from '../ui/Act'
import { limitFields, limitsOf, written } from './bounds'

/** Limits is the form that edits a namespace's limits. An empty field means no limit. */
export function Limits({ of, done }: { of: Namespace; done: () => void }) {
  const [typed, type] = useState(() => written(of.limits))
  const limits = limitsOf(typed)
  return (
    <form className="card tasks" onSubmit={(e) => e.preventDefault()} aria-label={`Limits of ${of.name}`}>
      <h2>Limits of {of.name}</h2>
      <p className="dim">Leave a field empty to remove its limit. Existing resources are kept; only requests that increase usage are rejected.</p>
      <div className="controls" style={{ alignItems: 'end' }}>
        {limitFields.map((f) => (
          <label key={f.name} className="field">
            {f.shown}
            <input value={typed[f.name] ?? ''} inputMode={f.text ? 'text' : 'decimal'} placeholder={f.text} onChange={(e) => type({ ...typed, [f.name]: e.target.value })} />
          </label>
        ))}
      </div>
      <div className="controls">
        <Act label="Save" tone="primary" disabled={!limits} act={() => system.setNamespaceLimits({ name: of.name, limits })} done={done} />
        <button type="button" onClick={done}>
          Cancel
        </button>
      </div>
    </form>
  )
}
