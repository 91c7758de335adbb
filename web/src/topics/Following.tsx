import { useEffect, useState } from 'react'
import { topics } from '../api/client'
import type { Record as TopicRecord } from '../api/gen/weir/v1/topic_pb'
import { isGone, problemOf, type Problem } from '../api/problem'
import { text } from '../format/format'
import { useSeen } from '../pipelines/useStatus'
import { has } from '../ui/Search'
import { ProblemBox } from '../ui/view'
import { RecordTable } from './RecordTable'

const most = 200 // the maximum number of records on the page
const againMs = 2000

/** Following shows records as they arrive, newest first. */
export function Following({ namespace, name, contains }: { namespace: string; name: string; contains: string }) {
  const [records, setRecords] = useState<TopicRecord[]>([])
  const [problem, setProblem] = useState<Problem>()
  const seen = useSeen()
  useEffect(() => {
    if (!seen) return
    const ending = new AbortController()
    const follow = async () => {
      while (!ending.signal.aborted) {
        try {
          for await (const { records: more } of topics.read({ namespace, topic: name, from: { case: 'end', value: true } }, { signal: ending.signal })) {
            const fit = more.filter((r) => has(`${text(r.key)} ${r.json || text(r.value)}`, contains))
            if (fit.length > 0) setRecords((old) => [...fit.reverse(), ...old].slice(0, most))
          }
        } catch (err) {
          if (ending.signal.aborted) return
          if (!isGone(err)) {
            setProblem(problemOf(err))
            return
          }
        }
        await new Promise((again) => setTimeout(again, againMs))
      }
    }
    setProblem(undefined)
    void follow()
    return () => ending.abort()
  }, [namespace, name, contains, seen])
  if (problem) return <ProblemBox problem={problem} />
  return records.length > 0 ? <RecordTable records={records} /> : <p className="empty">Waiting for the next record …</p>
}
