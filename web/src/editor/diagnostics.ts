import type { Diagnostic } from '@codemirror/lint'
import type { Text } from '@codemirror/state'
import type { Problem } from '../api/gen/weir/v1/pipeline_pb'

/** diagnostics converts problems to editor diagnostics, each from the problem's position to the end of that word. */
export function diagnostics(doc: Text, problems: readonly Pick<Problem, 'line' | 'column' | 'message' | 'hint'>[]): Diagnostic[] {
  return problems.map((p) => {
    const line = doc.line(Math.min(Math.max(p.line, 1), doc.lines))
    const from = Math.min(line.from + Math.max(p.column, 1) - 1, line.to)
    const word = /^[\w.-]+|^\S/.exec(line.text.slice(from - line.from))?.[0].length ?? 0
    return { from, to: Math.min(from + word, line.to), severity: 'error', message: p.hint ? `${p.message}\n${p.hint}` : p.message }
  })
}
