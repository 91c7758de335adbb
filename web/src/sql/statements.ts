const parts = /(\$(?:[A-Za-z_]\w*)?\$)[^]*?\1|'(?:[^']|'')*'|`[^`]*`|--[^\n]*|\/\*[^]*?\*\/|;|\s+|[^]/g

/** Excerpt is a part of a script. Lines start at 1. */
export interface Excerpt {
  firstLine: number
  lastLine: number
  text: string
}

/** statementsOf splits a script into its statements, without the comments between them. */
export function statementsOf(script: string): Excerpt[] {
  const statements: Excerpt[] = []
  let line = 1
  let current: Excerpt | undefined
  let begin = 0
  for (const { 0: token, index } of script.matchAll(parts)) {
    const significant = !/^(\s|--|\/\*)/.test(token)
    if (significant && !current) {
      current = { firstLine: line, lastLine: line, text: '' }
      statements.push(current)
      begin = index
    }
    line += token.split('\n').length - 1
    if (significant && current) Object.assign(current, { lastLine: line, text: script.slice(begin, index + token.length) })
    if (token === ';') current = undefined
  }
  return statements
}

/** statementAt returns the statement at a line. If several statements share the line, it returns all of them. */
export function statementAt(script: string, line: number): Excerpt | undefined {
  const found = statementsOf(script).filter((s) => s.firstLine <= line && line <= s.lastLine)
  const [first, last] = [found[0], found.at(-1)]
  return first && last && { firstLine: first.firstLine, lastLine: last.lastLine, text: found.map((s) => s.text).join(' ') }
}

/** lastStatement returns the offset of the last statement: after the last semicolon that is followed by more than whitespace and comments. */
export function lastStatement(text: string): number {
  let begin = 0
  let pending = -1 // the offset after the last semicolon
  for (const m of text.matchAll(parts)) {
    if (m[0] === ';') pending = m.index + 1
    else if (pending >= 0 && !/^(\s|--|\/\*)/.test(m[0])) {
      begin = pending
      pending = -1
    }
  }
  const blank = /^(\s|--[^\n]*\n|\/\*[^]*?\*\/)*/.exec(text.slice(begin))?.[0].length ?? 0
  return begin + blank
}

/** defines reports whether a script consists of persistent definitions and their settings. */
export function defines(script: string): boolean {
  const statements = statementsOf(script).filter((s) => !/^(;|set\b)/i.test(s.text))
  return statements.length > 0 && statements.every((s) => /^(create|alter|drop|insert)\b/i.test(s.text))
}

const explain = 'EXPLAIN '

/** hasPlan reports whether EXPLAIN applies to the last statement of a script. */
export function hasPlan(script: string): boolean {
  const last = script.slice(lastStatement(script))
  return script.trim() !== '' && (!/^(create|alter|drop)\b/i.test(last) || /^create\s+table\b[^]*\)\s*as\s+(select|with)\b/i.test(last))
}

/** explained adds EXPLAIN to the last statement of a script, unless that is an EXPLAIN, SHOW or DESCRIBE statement. */
export function explained(text: string): string {
  const at = lastStatement(text)
  return /^(explain|show|describe|desc)\b/i.test(text.slice(at)) ? text : text.slice(0, at) + explain + text.slice(at)
}

/** asWritten maps the position of an error in the output of explained back to the user's text. */
export function asWritten<P extends { line: number; column: number }>(text: string, problem: P): P {
  const at = lastStatement(text)
  const line = text.slice(0, at).split('\n').length
  const column = at - text.lastIndexOf('\n', at - 1)
  const moved = explained(text) !== text && problem.line === line && problem.column > column
  return moved ? { ...problem, column: Math.max(problem.column - explain.length, column) } : problem
}
