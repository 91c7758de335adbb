import { bytes, text } from '../format/format'
import { Json, parsedExactly } from './Json'

/** Content shows a record's key, headers and value. A JSON value is collapsible. */
export function Content({ recordKey, value, headers = {}, size }: { recordKey: Uint8Array | undefined; value: string; headers?: Record<string, Uint8Array>; size: number }) {
  const json = parsedExactly(value)
  const named = Object.entries(headers)
  return (
    <>
      <div className="line small dim" style={{ marginBottom: 8 }}>
        {recordKey && (
          <span>
            Key <code>{text(recordKey)}</code>
          </span>
        )}
        <span>{bytes(size)}</span>
        <button type="button" className="quiet" onClick={() => void navigator.clipboard.writeText(value)}>
          Copy value
        </button>
      </div>
      {named.length > 0 && (
        <dl className="facts">
          {named.map(([name, v]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd className="mono">{text(v)}</dd>
            </div>
          ))}
        </dl>
      )}
      {json === undefined ? <pre style={{ whiteSpace: 'pre-wrap', margin: 0 }}>{value || '(empty)'}</pre> : <Json value={json} />}
    </>
  )
}
