import { useEffect } from 'react'

/** useTitle sets the page title, which the browser shows in its tab and history. */
export function useTitle(...parts: string[]): void {
  const title = [...parts, 'Weir'].join(' · ')
  useEffect(() => {
    document.title = title
  }, [title])
}
