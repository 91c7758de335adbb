import { useQueryClient } from '@tanstack/react-query'
import { useEffect } from 'react'
import { system } from '../api/client'
import { useGone } from '../api/link'

const againMs = 2000

/** Gone shows one notice for the whole page while the server is unreachable, and refreshes the data when it is back. */
export function Gone() {
  const gone = useGone()
  const queries = useQueryClient()
  useEffect(() => {
    if (!gone) return
    const again = setInterval(() => void system.getVersion({}).then(() => queries.invalidateQueries(), () => undefined), againMs)
    return () => clearInterval(again)
  }, [gone, queries])
  return gone ? (
    <p className="gone" role="alert">
      The server is not responding. The data shown may be out of date. Reconnecting automatically.
    </p>
  ) : null
}
