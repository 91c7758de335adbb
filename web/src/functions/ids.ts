/** idsOf returns the distinct address IDs in state keys. A key is the ID, or a list that ends with the ID. */
export function idsOf(keys: readonly string[]): string[] {
  const out = new Set<string>()
  for (const key of keys) {
    try {
      const value: unknown = JSON.parse(key)
      out.add(String(Array.isArray(value) ? value.at(-1) : value))
    } catch {
      out.add(key)
    }
  }
  return [...out].sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
}
