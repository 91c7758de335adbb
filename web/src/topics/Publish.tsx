import { useState } from 'react'
import { topics } from '../api/client'
import { Act } from '../ui/Act'
import { recordOf, type Field } from './shape'
import { useFields } from './useFields'

const utf8 = new TextEncoder()

/** Publish writes one record, to try something out: by a form with the topic's columns, or as text. */
export function Publish({ namespace, name, readers }: { namespace: string; name: string; readers: string[] }) {
  const fields = useFields(namespace, name, readers)
  const [key, setKey] = useState('')
  const [typed, type] = useState<Record<string, string>>({})
  const [written, write] = useState<string>() // by hand
  const [sent, setSent] = useState(0)
  const form = fields.data ?? []
  const byForm = form.length > 0 && written === undefined
  const value = byForm ? recordOf(form, typed) : (written ?? '')
  const publish = () => topics.publish({ namespace, topic: name, records: [{ key: key ? utf8.encode(key) : undefined, value: utf8.encode(value) }] })
  return (
    <form className="card tasks" onSubmit={(e) => e.preventDefault()} aria-label="Publish a record">
      <div className="controls" style={{ alignItems: 'end' }}>
        <label className="field">
          Key (optional)
          <input value={key} onChange={(e) => setKey(e.target.value)} />
        </label>
        {byForm && form.map((f) => <Input key={f.name} field={f} value={typed[f.name] ?? ''} change={(v) => type({ ...typed, [f.name]: v })} />)}
      </div>
      <label className="field">
        Value
        <textarea rows={byForm ? 3 : 8} spellCheck={false} value={value} onChange={(e) => write(e.target.value)} />
      </label>
      <div className="controls">
        <Act label="Publish" tone="primary" disabled={value === ''} act={publish} done={() => setSent(sent + 1)} />
        {written !== undefined && form.length > 0 && (
          <button type="button" onClick={() => write(undefined)}>
            Back to the form
          </button>
        )}
        {sent > 0 && (
          <span className="good" role="status">
            {sent} published
          </span>
        )}
      </div>
    </form>
  )
}

function Input({ field: f, value, change }: { field: Field; value: string; change: (value: string) => void }) {
  return (
    <label className="field">
      <span>
        {f.name} <span className="dim">{f.type}</span>
      </span>
      {f.type === 'bool' ? (
        <select value={value} onChange={(e) => change(e.target.value)}>
          <option value="" />
          <option>true</option>
          <option>false</option>
        </select>
      ) : (
        <input value={value} placeholder={f.type === 'timestamp' ? new Date().toISOString() : ''} onChange={(e) => change(e.target.value)} />
      )}
    </label>
  )
}
