/** Cell is one value of a result row. */
export interface Cell {
  kind: 'null' | 'number' | 'text'
  text: string
}

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},]/g

/** cellsOf splits a row, which is a JSON array. Numbers are not parsed, so they keep every digit. */
export function cellsOf(row: string): Cell[] {
  const cells: Cell[] = []
  let depth = 0
  let start = 1
  for (const { 0: token, index } of row.matchAll(tokens)) {
    if (token === '[' || token === '{') depth++
    else if (token === ']' || token === '}') depth--
    if ((token === ',' && depth === 1) || (depth === 0 && index > start)) {
      cells.push(cellOf(row.slice(start, index).trim()))
      start = index + 1
    }
  }
  return cells
}

function cellOf(json: string): Cell {
  if (json === 'null') return { kind: 'null', text: '' }
  if (json.startsWith('"')) return { kind: 'text', text: JSON.parse(json) as string }
  return { kind: /^-?\d/.test(json) ? 'number' : 'text', text: json }
}
