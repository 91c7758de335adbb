import type { Part } from './difference'

const signs: Record<Part['kind'], string> = { added: '+ ', removed: '− ', same: '  ', skipped: '  ' }

/** TextDifference shows a line-by-line diff. */
export function TextDifference({ parts }: { parts: readonly Part[] }) {
  return (
    <div className="card diff" tabIndex={0} role="region" aria-label="Definition diff">
      {parts.map((l, i) => (
        <div key={i} className={l.kind}>
          {signs[l.kind]}
          {l.text}
        </div>
      ))}
    </div>
  )
}
