import { useCallback, useSyncExternalStore } from 'react'

/** useNarrow reports whether the page is at most px wide, by default as on a phone. The stylesheets use the same breakpoints. */
export function useNarrow(px: 820 | 1180 = 820): boolean {
  const query = `(max-width: ${px}px)`
  const subscribe = useCallback(
    (tell: () => void) => {
      const narrow = window.matchMedia(query)
      narrow.addEventListener('change', tell)
      return () => narrow.removeEventListener('change', tell)
    },
    [query],
  )
  return useSyncExternalStore(subscribe, () => window.matchMedia(query).matches)
}
