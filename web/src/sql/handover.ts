import { useEffect, useState } from 'react'

// A query that becomes a pipeline is passed through session storage, because it may be too long for a URL.
const key = 'weir-draft'

export function hand(text: string): void {
  sessionStorage.setItem(key, text)
}

/** useHanded returns what was handed over, once. It is removed only after the page is shown, because React can repeat a render. */
export function useHanded(): string {
  const [text] = useState(() => sessionStorage.getItem(key) ?? '')
  useEffect(() => sessionStorage.removeItem(key), [])
  return text
}
