import { useEffect, useState } from 'react'

const restMs = 250

/** Search is a search field. With `wait`, it calls `set` only after a pause in typing, because that may cause a request. */
export function Search({ label, value, set, wait = false }: { label: string; value: string; set: (value: string) => void; wait?: boolean }) {
  const [typed, type] = useState(value)
  useEffect(() => type(value), [value])
  useEffect(() => {
    if (!wait || typed === value) return
    const rest = setTimeout(() => set(typed), restMs)
    return () => clearTimeout(rest)
  }, [typed, value, wait, set])
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={`${label} …`}
      value={typed}
      onChange={(e) => {
        type(e.target.value)
        if (!wait) set(e.target.value)
      }}
    />
  )
}

/** has reports whether a string contains another, ignoring case. */
export function has(text: string, wanted: string): boolean {
  return text.toLowerCase().includes(wanted.trim().toLowerCase())
}
