import { keepPreviousData, useInfiniteQuery } from '@tanstack/react-query'
import { topics } from '../api/client'
import { problemOf } from '../api/problem'
import { useFilter } from '../app/place'
import { ago, count } from '../format/format'
import { Search } from '../ui/Search'
import { ProblemBox } from '../ui/view'
import { Following } from './Following'
import { RecordTable } from './RecordTable'
import { requestOf } from './requestOf'

/** Records are those of a topic, the newest first. The server looks for them, and says how far it came. */
export function Records({ namespace, name, partitions }: { namespace: string; name: string; partitions: number }) {
  const [contains, setContains] = useFilter('contains')
  const [key, setKey] = useFilter('key')
  const [partition, setPartition] = useFilter('partition')
  const [from, setFrom] = useFilter('before') // a sequence, or a time
  const [follow, setFollow] = useFilter('follow')
  const request = requestOf({ contains, key, partition, from })
  const found = useInfiniteQuery({
    queryKey: ['records', namespace, name, contains, key, partition, from],
    queryFn: ({ pageParam, signal }) => topics.search({ namespace, topic: name, ...request, ...pageParam }, { signal }),
    initialPageParam: {},
    getNextPageParam: (last) => (last.before > 0n ? { before: last.before, beforeRow: last.beforeRow } : undefined),
    refetchInterval: false,
    enabled: !follow,
    placeholderData: keepPreviousData,
  })
  const pages = found.data?.pages ?? []
  const records = pages.flatMap((p) => p.records)
  const looked = pages.reduce((sum, p) => sum + p.scanned, 0n)
  const last = pages.at(-1)
  return (
    <>
      <div className="controls">
        <Search label="Search records" value={contains} set={setContains} wait />
        <Search label="Filter by key" value={key} set={setKey} wait />
        <select aria-label="Partition" value={partition} onChange={(e) => setPartition(e.target.value)}>
          <option value="">All partitions</option>
          {Array.from({ length: partitions }, (_, i) => (
            <option key={i} value={i}>
              Partition {i}
            </option>
          ))}
        </select>
        <Search label="Up to sequence or time" value={from} set={setFrom} wait />
        <label>
          <input type="checkbox" checked={follow !== ''} onChange={(e) => setFollow(e.target.checked ? 'on' : '')} /> Follow
        </label>
        {!follow && (
          <button type="button" disabled={found.isFetching} onClick={() => void found.refetch()}>
            Refresh
          </button>
        )}
      </div>
      {follow ? (
        <Following namespace={namespace} name={name} contains={contains} />
      ) : (
        <>
          {found.error && <ProblemBox problem={problemOf(found.error)} />}
          {records.length > 0 && <RecordTable records={records} />}
          {last && records.length === 0 && <p className="empty">{last.before > 0n ? 'No matches so far.' : looked > 0n ? 'No matching records.' : 'No records yet.'}</p>}
          {last && (
            <div className="controls">
              {found.hasNextPage && (
                <button type="button" disabled={found.isFetchingNextPage} onClick={() => void found.fetchNextPage()}>
                  {found.isFetchingNextPage ? 'Searching …' : 'Search older records'}
                </button>
              )}
              <span className="dim" role="status">
                Scanned {count(looked)} {looked === 1n ? 'record' : 'records'}
                {last.before > 0n ? `, back to ${ago(last.oldestScanned)}` : ' (the entire topic)'}
              </span>
            </div>
          )}
        </>
      )}
    </>
  )
}
