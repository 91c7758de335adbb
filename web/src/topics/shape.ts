/** Field is a column that the records of a topic are expected to have. */
export interface Field {
  name: string
  type: string
  nullable: boolean
}

/** fieldsOf parses columns in the API's notation: a:utf8,b:list<int32>?,… Names are in backquotes where required. */
export function fieldsOf(columns: string): Field[] {
  const out: Field[] = []
  let depth = 0
  let part = ''
  let quoted = false
  for (const c of `${columns},`) {
    if (c === '`') quoted = !quoted
    if (!quoted && c === '<') depth++
    if (!quoted && c === '>') depth--
    if (c !== ',' || depth > 0 || quoted) {
      part += c
      continue
    }
    const [, ticked, plain, type = ''] = /^\s*(?:`([^`]*)`|([^:`]+)):(.*)$/.exec(part) ?? []
    const name = ticked ?? plain
    if (name) out.push({ name, type: type.replace(/\?$/, ''), nullable: type.endsWith('?') })
    part = ''
  }
  return out
}

const numbers = /^(int|float|decimal)/

/** valueOf converts a field's input to a JSON value, or to undefined to omit the field. A number that JavaScript would round stays a string. */
export function valueOf(f: Field, typed: string): unknown {
  if (typed === '') return f.nullable ? undefined : f.type === 'utf8' ? '' : undefined
  if (f.type === 'bool') return typed === 'true'
  if (numbers.test(f.type)) return String(Number(typed)) === typed ? Number(typed) : typed
  if (/^(list|struct|map)/.test(f.type)) {
    try {
      return JSON.parse(typed)
    } catch {
      return typed // the server reports the error
    }
  }
  return typed
}

/** recordOf returns the JSON record for the values of a form. */
export function recordOf(fields: readonly Field[], typed: Readonly<Record<string, string>>): string {
  const members = fields.flatMap((f) => {
    const input = typed[f.name] ?? ''
    const value = valueOf(f, input)
    if (value === undefined) return []
    // Nested values are copied as typed, so that the numbers in them keep every digit.
    return `${JSON.stringify(f.name)}:${typeof value === 'object' ? input.trim() : JSON.stringify(value)}`
  })
  return `{${members.join(',')}}`
}
