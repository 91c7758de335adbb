import { cellsOf, type Cell } from './cells'

// A spreadsheet evaluates a field that starts with one of these characters, even in quotes.
const formula = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]/

function field({ kind, text }: Cell): string {
  if (kind !== 'text') return text
  return `"${formula.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`
}

/** csvOf formats a result as RFC 4180 CSV. NULL is an empty field, and text that looks like a formula gets a leading apostrophe. */
export function csvOf(columns: readonly string[], rows: readonly string[]): string {
  const header = columns.map((text): Cell => ({ kind: 'text', text }))
  return [header, ...rows.map(cellsOf)].map((cells) => `${cells.map(field).join(',')}\r\n`).join('')
}
