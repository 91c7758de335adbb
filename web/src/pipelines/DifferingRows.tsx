/** Rows shows the rows of a key on one side of a comparison. */
export function Rows({ rows }: { rows: string[] }) {
  if (rows.length === 0) return <span className="dim">no such row</span>
  return <code style={{ whiteSpace: 'pre-wrap', overflowWrap: 'anywhere' }}>{rows.join('\n')}</code>
}
