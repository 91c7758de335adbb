import { useQuery } from '@tanstack/react-query'
import { Link } from 'wouter'
import { at } from '../app/place'
import { quoted } from '../sql/columns'
import { ResultTable, shownRows } from '../sql/Rows'
import { all } from '../sql/run'
import { Show, viewOf } from '../ui/view'

// Each refresh reads the view again, so a slow query is repeated less often.
const refreshMs = 2000
const idleFactor = 10

const natural = new Intl.Collator('en', { numeric: true })

/** ViewRows shows some rows of a view and keeps them up to date. */
export function ViewRows({ namespace, name }: { namespace: string; name: string }) {
  const result = useQuery({
    queryKey: ['view rows', namespace, name],
    queryFn: async () => {
      const start = performance.now()
      const answer = await all(namespace, `SELECT * FROM ${quoted(name)} LIMIT ${shownRows + 1}`)
      // A view has no order; sorting keeps the rows in place between refreshes.
      return { answer: { ...answer, rows: answer.rows.toSorted(natural.compare) }, tookMs: performance.now() - start }
    },
    refetchInterval: (query) => Math.max(refreshMs, idleFactor * (query.state.data?.tookMs ?? 0)),
  })
  return (
    <Show view={viewOf(result)}>
      {({ answer }) => (
        <>
          {answer.rows.length === 0 && <p className="empty">No rows yet. Results appear after the next checkpoint.</p>}
          <ResultTable answer={answer} label={`Rows of ${name}`} />
          <p className="small">
            {answer.rows.length > shownRows && `Showing a sample of ${shownRows} rows. `}
            <Link href={`${at(namespace, 'sql')}?table=${encodeURIComponent(name)}`}>Query {name} in SQL</Link>
          </p>
        </>
      )}
    </Show>
  )
}
