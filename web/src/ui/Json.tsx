const most = 200 // entries of one object or list

/** parsed parses JSON. It returns undefined if the text is invalid. */
export function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** ExactNumber is a JSON number as it was written. A JavaScript number would round it. */
class ExactNumber {
  readonly digits: string

  constructor(digits: string) {
    this.digits = digits
  }
}

/** parsedExactly is like parsed, but keeps every digit of the numbers for Json to show. */
export function parsedExactly(text: string): unknown {
  if (parsed(text) === undefined) return undefined
  const numbers: string[] = []
  const indexed = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) => (token.startsWith('"') ? token : String(numbers.push(token) - 1)))
  return JSON.parse(indexed, (_, value: unknown) => (typeof value === 'number' ? new ExactNumber(numbers[value] ?? '') : value))
}

/** Json shows a value, with all but its first levels collapsed. */
export function Json({ value, name, depth = 0 }: { value: unknown; name?: string | undefined; depth?: number }) {
  const label = name !== undefined && <span className="name">{name}: </span>
  if (typeof value !== 'object' || value === null || value instanceof ExactNumber) {
    return (
      <div className={depth === 0 ? 'json' : undefined}>
        {label}
        <span className={typeof value === 'string' ? 'text' : 'plain'}>{typeof value === 'string' ? value : value instanceof ExactNumber ? value.digits : JSON.stringify(value)}</span>
      </div>
    )
  }
  const entries = Object.entries(value)
  const size = Array.isArray(value) ? `[${entries.length}]` : `{${entries.length}}`
  return (
    <details className={depth === 0 ? 'json' : undefined} open={depth < 2 && entries.length <= 40}>
      <summary>
        {label}
        <span className="dim">{size}</span>
      </summary>
      <div>
        {entries.slice(0, most).map(([key, entry]) => (
          <Json key={key} name={key} value={entry} depth={depth + 1} />
        ))}
        {entries.length > most && <div className="dim">… and {entries.length - most} more</div>}
      </div>
    </details>
  )
}
